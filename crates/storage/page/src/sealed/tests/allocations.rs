//! The encoders allocate in proportion to their rows, whatever these are.

mod expansion;

use crate::{
    PAGE_ROWS_MAX, RunSlice, SealOptions, TemplateIndexBuilder, has_dense_encoding, index_keys, seal_with,
};

#[test]
fn encoders_allocate_in_proportion_to_their_rows() {
    if !testkit::allocations::is_alone("encoders_allocate_in_proportion_to_their_rows") {
        return;
    }
    let ordinary = concat!(r#"5{"level":"info","n":#,"msg":"order placed"}"#, "\n");
    let inputs = [
        ("a long key above many", [ordinary, r#"|0{"|7kkkk|0":{|6"a#":1,|0"z":1}}"#].concat()),
        ("many pairs", "0a=1|7 k#=#".to_owned()),
        ("deep objects", "7{\"a#\":|01|7}".to_owned()),
        ("short lines", "7#\n".to_owned()),
        ("many templates", "6a#b c#d=\"#\" [#]\n".to_owned()),
        ("much metadata in a row", "0a\t|7n#,".to_owned()),
        ("other metadata in each row", "7a\tn#\n".to_owned()),
    ];
    let mut excessive = 0;
    println!("allocated KiB, input KiB, cap KiB, encoder, input");
    for (name, input) in inputs {
        for one in expansion::measure_encoders(input.as_bytes()) {
            let cap_bytes = one.cap_bytes();
            println!(
                "{:8} {:6} {:8} {} {name}",
                one.allocated_bytes >> 10,
                one.input_bytes >> 10,
                cap_bytes >> 10,
                one.encoder
            );
            excessive += usize::from(one.allocated_bytes > cap_bytes);
        }
    }
    assert_eq!(excessive, 0, "encoders of the table allocate more than their caps");
}
