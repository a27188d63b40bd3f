//! Number literals.

use query_shared::go;

/// Value of `vector(value)` in Loki. Its front end prints the query with six decimals for the queriers, which
/// parse it again.
pub fn round_vector_value(value: f64) -> f64 {
    go::parse_float(&write_fixed(value)).unwrap_or(value)
}

/// Formats `value` with six decimals.
pub fn write_fixed(value: f64) -> String {
    go::format_float(value, b'f', 6)
}

/// Formats `value` as Go does: as short as possible, with an exponent if its magnitude is below 1e-4 or at
/// least 1e21. Values without a literal, such as NaN, are written as an expression such as `(0 / 0)`.
pub fn write(value: f64) -> String {
    if value.is_nan() {
        return "(0 / 0)".to_owned();
    }
    if value.is_infinite() {
        let sign = if value < 0.0 { "-" } else { "" };
        return format!("({sign}1e+308 * 10)");
    }
    if value == 0.0 && value.is_sign_negative() {
        // `-0` would parse as a duration.
        return "(0 * -1)".to_owned();
    }
    let magnitude = value.abs();
    let has_exponent = magnitude != 0.0 && !(1e-4..1e21).contains(&magnitude);
    go::format_float(value, if has_exponent { b'e' } else { b'f' }, -1)
}
