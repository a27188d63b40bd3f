//! A fixed input for the compiler, whose CPU time stands for the speed of the processor. A change needs a new `calibration_seconds`
//! in `cpu-budget`.

macro_rules! modules {
    ($($name:ident)*) => {$(
        pub mod $name {
            use std::collections::{BTreeMap, HashMap};

            #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
            pub struct Row(u64, String);

            pub fn count(mut rows: Vec<Row>) -> String {
                rows.sort();
                let mut counts: HashMap<Row, usize> = HashMap::new();
                for row in rows {
                    *counts.entry(row).or_default() += 1;
                }
                format!("{:?}", counts.into_iter().collect::<BTreeMap<_, _>>())
            }
        }
    )*};
}

modules!(a b c d e f g h);
