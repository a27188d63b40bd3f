//! Decodes the blocks in Tempo's bucket.
