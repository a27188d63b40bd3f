//! A list that grows in fixed-size chunks, so that only the first chunk is ever reallocated. A `Vec` that
//! doubles leaves holes of its old sizes in the heap and can be half empty.

/// Items per chunk, a power of two.
const CHUNK_ITEMS: usize = 64;

/// A list of chunks. Every chunk except the last has exactly `CHUNK_ITEMS` items.
#[derive(Debug)]
pub struct ChunkedVec<T>(Vec<Vec<T>>);

impl<T> Default for ChunkedVec<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T> ChunkedVec<T> {
    /// Number of items.
    pub fn len(&self) -> usize {
        self.0.last().map_or(0, |last| (self.0.len() - 1) * CHUNK_ITEMS + last.len())
    }

    /// The item at `index`.
    pub fn get(&self, index: usize) -> Option<&T> {
        self.0.get(index / CHUNK_ITEMS)?.get(index % CHUNK_ITEMS)
    }

    /// The item at `index`.
    pub fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        self.0.get_mut(index / CHUNK_ITEMS)?.get_mut(index % CHUNK_ITEMS)
    }

    /// Appends an item.
    pub fn push(&mut self, item: T) {
        if let Some(last) = self.0.last_mut().filter(|last| last.len() < CHUNK_ITEMS) {
            return last.push(item);
        }
        // Most lists have only a few items.
        let capacity = if self.0.is_empty() { 1 } else { CHUNK_ITEMS };
        let mut chunk = Vec::with_capacity(capacity);
        chunk.push(item);
        self.0.push(chunk);
    }

    /// Items in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().flatten()
    }

    /// Items in order.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().flatten()
    }
}

#[cfg(test)]
mod tests;
