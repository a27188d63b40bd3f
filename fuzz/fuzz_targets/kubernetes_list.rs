//! Lists of the Kubernetes API. The result must not depend on where the network cuts them.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let split = |size: usize| {
        let mut splitter = kubernetes::ListSplitter::default();
        let mut items = Vec::new();
        for chunk in bytes.chunks(size) {
            let _ = splitter.push(chunk, &mut |item| {
                items.push(item.to_vec());
                Ok(())
            });
        }
        (splitter.envelope().to_vec(), items)
    };
    assert_eq!(split(3), split(usize::MAX));
});
