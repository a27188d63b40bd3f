//! Removes chosen data from storage: rows that somebody asks to delete, and ordinary traces after a while. Retention by age and by size
//! is part of `store`.

pub mod deletes;
pub mod sampling;
