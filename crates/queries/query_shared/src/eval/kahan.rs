//! Sums and means that compensate for rounding errors, as Prometheus computes them. The method is Kahan
//! summation with Neumaier's improvement.

/// A compensated sum. The order of the values affects at most its last digits.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct KahanSum {
    sum: f64,
    /// Sum of the rounding errors of all additions.
    compensation: f64,
}

impl KahanSum {
    /// Adds `value`.
    #[inline]
    pub fn add(&mut self, value: f64) {
        let sum = self.sum + value;
        if sum.is_infinite() {
            self.compensation = 0.0;
        } else if self.sum.abs() >= value.abs() {
            self.compensation += self.sum - sum + value;
        } else {
            self.compensation += value - sum + self.sum;
        }
        self.sum = sum;
    }

    /// Adds all values of `other`.
    #[inline]
    pub fn merge(&mut self, other: Self) {
        self.add(other.sum);
        if self.sum.is_finite() {
            self.compensation += other.compensation;
        }
    }

    /// Compensated sum of all values.
    #[inline]
    pub fn value(self) -> f64 {
        if self.sum.is_infinite() { self.sum } else { self.sum + self.compensation }
    }

    /// Two numbers whose exact sum is this sum. Adding both to another sum loses no digits.
    #[inline]
    pub fn parts(self) -> [f64; 2] {
        [self.sum, self.compensation]
    }

    /// Multiplies the sum by `factor`.
    #[inline]
    pub fn scale(&mut self, factor: f64) {
        self.sum *= factor;
        self.compensation *= factor;
    }
}

impl FromIterator<f64> for KahanSum {
    fn from_iter<T: IntoIterator<Item = f64>>(values: T) -> Self {
        let mut sum = Self::default();
        values.into_iter().for_each(|value| sum.add(value));
        sum
    }
}

/// Compensated mean that does not overflow when the sum of the values would.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct KahanMean {
    /// Sum of the values; their mean if `is_incremental`.
    sum: KahanSum,
    count: f64,
    /// Set when the sum overflowed. From then on the mean is updated with each value.
    is_incremental: bool,
}

impl KahanMean {
    /// Adds `value`.
    #[inline]
    pub fn add(&mut self, value: f64) {
        let count = self.count + 1.0;
        if !self.is_incremental {
            let mut sum = self.sum;
            sum.add(value);
            // Keep summing unless this value turns a finite sum into an infinite one. In that case, switch to
            // a running mean.
            if self.count == 0.0 || !sum.value().is_infinite() || self.sum.value().is_infinite() {
                (self.sum, self.count) = (sum, count);
                return;
            }
            self.is_incremental = true;
            self.sum.scale(1.0 / self.count);
        }
        self.sum.scale(self.count / count);
        self.sum.add(value / count);
        self.count = count;
    }

    /// Adds all values of `other`. Neither mean may be empty.
    pub fn merge(&mut self, other: Self) {
        let mut sum = self.sum;
        let count = self.count + other.count;
        sum.merge(other.sum);
        let overflows =
            sum.value().is_infinite() && self.sum.value().is_finite() && other.sum.value().is_finite();
        let is_incremental = overflows || self.is_incremental || other.is_incremental;
        if is_incremental {
            // Returns a part's contribution to the combined mean: its sum divided by the total count.
            let share = |mut part: Self| {
                part.sum.scale(if part.is_incremental { part.count } else { 1.0 } / count);
                part.sum
            };
            sum = share(*self);
            sum.merge(share(other));
        }
        *self = Self { sum, count, is_incremental };
    }

    /// Mean of all values; NaN without values.
    #[inline]
    pub fn value(self) -> f64 {
        if self.is_incremental { self.sum.value() } else { self.sum.value() / self.count }
    }
}

impl FromIterator<f64> for KahanMean {
    fn from_iter<T: IntoIterator<Item = f64>>(values: T) -> Self {
        let mut mean = Self::default();
        values.into_iter().for_each(|value| mean.add(value));
        mean
    }
}

#[cfg(test)]
mod tests;
