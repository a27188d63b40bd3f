//! Parsing and formatting of numbers, durations, sizes and strings with the rules and error texts of Go. Clients of
//! Loki see these texts in `__error_details__`.

mod duration;
mod float;
mod integer;
mod quote;
mod size;

pub use model::go_regex::decode_utf8;

pub use duration::{parse_duration_ns, seconds};
pub use float::{format_float, format_g, max, min, parse_float};
pub use integer::parse_int;
pub use quote::{quote, unescape, unquote};
pub use size::parse_size;

#[cfg(test)]
mod tests;
