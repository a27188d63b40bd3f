use crate::HiddenFields;
use crate::PseudonymKey;
use crate::masker::Masker;
use model::{Labels, Signal, Stream, Tenant};
use std::sync::Arc;

/// The series have more distinct labels than are remembered, and one value occurs in a hidden and in a visible label.
#[test]
fn series_are_masked_as_if_each_were_the_first() {
    let hidden = HiddenFields::new("private", &["host".to_owned()], &["email".to_owned()], &[]).unwrap();
    let masker = Masker::new(hidden.0, &PseudonymKey::default(), &Tenant::single(), Signal::Sample);
    let mut changed = 0;
    for at in 0..1500 {
        let host = format!("node-{}", at % 7);
        let pod = format!("pod-{at}");
        let owner = if at % 5 == 0 { format!("user{}@example.com", at % 3) } else { "nobody".to_owned() };
        let host_label = if at % 2 == 0 { "host" } else { "node" };
        let labels = Labels::from_pairs([
            ("__name__", "up"),
            (host_label, &*host),
            ("owner", &*owner),
            ("pod", &*pod),
        ]);
        let expected = masker.stream_labels(labels.as_ref());
        changed += usize::from(expected.is_some());
        assert_eq!(masker.stream(Arc::new(Stream::new(labels.clone()))).labels, expected.unwrap_or(labels));
    }
    assert_eq!(changed, 900);
}
