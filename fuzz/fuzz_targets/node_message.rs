//! Messages between nodes: parts of pushes, deltas, acknowledgements, questions and answers about recent rows, reports, scrape targets, and the list of disks.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    cluster::distribute::decode_untrusted(bytes);
    push_admission::delta_sums::decode_untrusted(bytes);
    scrape::decode_untrusted(bytes);
    cluster::gather::decode_untrusted(bytes);
    let _ = cluster::report::decode(bytes);
    cluster::disk_list::decode_untrusted(bytes);
    cluster::format_version::decode_untrusted(bytes);
    cluster::own_disk::decode_untrusted(bytes);
});
