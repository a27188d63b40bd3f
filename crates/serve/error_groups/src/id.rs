//! The id of an error group, as users see it.

use base::{Error, Result};
use exceptions::cut;

/// Reverses the hexadecimal form of a group's number.
pub fn parse_id(id: &str) -> Result<u64> {
    let number = u64::from_str_radix(id, 16).ok().filter(|number| format!("{number:016x}") == id);
    number.ok_or_else(|| {
        Error::invalid(format!(
            "{:?} is not the id of an error; an id has 16 hexadecimal digits in lower case",
            cut(id, 64)
        ))
    })
}
