//! Plans and runs the import of Loki's and Tempo's buckets.
