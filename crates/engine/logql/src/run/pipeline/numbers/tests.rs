use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn short_decimals_have_the_value_that_go_parses(text in "[0-9]{1,9}(\\.[0-9]{0,9})?|[0-9._e-]{0,4}") {
        if let Some(value) = short_decimal(&text) {
            prop_assert_eq!(Some(value), go::parse_float(&text).ok());
        }
    }
}
