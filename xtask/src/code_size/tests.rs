use super::*;

/// A file whose sections are its names, `.text.hot` of 7 bytes and `.text` of 70,000.
fn elf_file() -> Vec<u8> {
    let mut file = vec![0; 0x140];
    let mut put = |offset: usize, bytes: &[u8]| file[offset..offset + bytes.len()].copy_from_slice(bytes);
    put(0, ELF_MAGIC);
    put(0x28, &[0x80]);
    put(0x3a, &[0x40, 0, 3]);
    put(0x40, b"\0.text.hot\0.text\0");
    put(0x80 + 0x18, &[0x40]);
    for (header, name, bytes) in [(0xc0, 1, 7u64), (0x100, 11, 70_000)] {
        put(header, &[name]);
        put(header + 0x20, &bytes.to_le_bytes());
    }
    file
}

#[test]
fn only_the_section_of_machine_code_counts() {
    assert_eq!(text_bytes(&elf_file()), Some(70_000));
}

#[test]
fn other_and_truncated_files_have_no_size() {
    assert_eq!(text_bytes(b"#!/bin/sh"), None);
    for length in 0..0x128 {
        assert_eq!(text_bytes(&elf_file()[..length]), None, "{length}");
    }
}

#[test]
fn one_byte_over_the_budget_fails() {
    assert_eq!(check(1000, "# why\n1_000\n"), Ok(()));
    assert!(check(1001, "# why\n1_000\n").unwrap_err().contains("a commit of its own"));
    assert!(check(0, "# why\n").unwrap_err().contains("no number"));
}
