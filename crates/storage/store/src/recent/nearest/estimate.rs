//! Estimates the time at which one part of a result ends. With that bound, a part that draws on many long
//! runs copies and sorts only its own rows.

/// A run whose rows are assumed to be spread evenly from `near` to `far`, inclusive. Times ascend in the read
/// direction.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    pub near: i64,
    pub far: i64,
    pub bytes: u64,
}

/// Returns the exclusive end time of a part that starts at `first` and holds about `bytes` of rows, found by
/// binary search. Returns `None` if the part would reach `last`, so that it takes all remaining rows.
pub fn end_of_part(extents: &[Extent], first: i64, last: i64, bytes: u64) -> Option<i64> {
    let bytes_until = |end: i64| -> f64 {
        let share = |extent: &Extent| {
            let near = i128::from(extent.near);
            let far = i128::from(extent.far);
            let inside = (far.min(end.into()) - near.max(first.into()) + 1).max(0);
            extent.bytes as f64 * inside as f64 / (far - near + 1) as f64
        };
        extents.iter().map(share).sum()
    };
    let last = last.min(extents.iter().map(|extent| extent.far).max()?);
    if bytes_until(last) <= bytes as f64 {
        return None;
    }
    let mut low = first.max(extents.iter().map(|extent| extent.near).min()?);
    let mut high = last;
    while low < high {
        // The middle is rounded down, also of negative times.
        let middle = ((i128::from(low) + i128::from(high)) >> 1) as i64;
        if bytes_until(middle) < bytes as f64 { low = middle + 1 } else { high = middle }
    }
    (low < last).then(|| low + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_ends_behind_its_share_of_all_runs() {
        let extents =
            [Extent { near: -100, far: -1, bytes: 1000 }, Extent { near: -50, far: 49, bytes: 3000 }];
        assert_eq!(end_of_part(&extents, i64::MIN, i64::MAX, 900), Some(-40));
        assert_eq!(end_of_part(&extents, -40, i64::MAX, 1900), Some(10));
        assert_eq!(end_of_part(&extents, 10, i64::MAX, 1200), None);
        assert_eq!(end_of_part(&extents, i64::MIN, -41, 900), None);
        assert_eq!(end_of_part(&[], 0, 9, 1), None);
    }
}
