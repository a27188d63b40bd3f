//! Decodes the chunks, indexes and delete requests in Loki's bucket.
