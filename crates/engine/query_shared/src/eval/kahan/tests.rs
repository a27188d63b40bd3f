use super::*;

#[test]
fn sums_and_means_keep_the_low_digits() {
    let numbers = [1.0, 1e100, 1.0, -1e100];
    assert_eq!(numbers.into_iter().collect::<KahanSum>().value(), 2.0);
    assert_eq!(numbers.into_iter().collect::<KahanMean>().value(), 0.5);
    assert_eq!([1.5e308; 4].into_iter().collect::<KahanMean>().value(), 1.5e308);
    assert_eq!([1e308, f64::INFINITY].into_iter().collect::<KahanSum>().value(), f64::INFINITY);
    assert!([f64::NEG_INFINITY, f64::INFINITY].into_iter().collect::<KahanMean>().value().is_nan());
}
