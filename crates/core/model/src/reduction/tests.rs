use super::*;

#[test]
fn a_cell_includes_its_end_and_excludes_its_start() {
    let grid = TimeGrid { edge_ns: 7, width_ns: 10 };
    let ends: Vec<i64> = [-4, -3, -2, 7, 8, 17, 18].iter().map(|ts| grid.cell_end_ns(*ts)).collect();
    assert_eq!(ends, [-3, -3, 7, 7, 17, 17, 27]);
    assert!(grid.is_one_cell(8, 17));
    assert!(!grid.is_one_cell(7, 8));
    assert!(!grid.is_one_cell(8, 18));
}

#[test]
fn the_least_and_the_greatest_time_have_cells() {
    let grid = TimeGrid { edge_ns: i64::MAX, width_ns: 3 };
    assert_eq!(grid.cell_end_ns(i64::MAX), i64::MAX);
    assert!(grid.cell_end_ns(i64::MIN) < i64::MIN + 3);
}
