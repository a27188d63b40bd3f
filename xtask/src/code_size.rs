//! `cargo x code-size`: fails when the machine code of the test build exceeds its budget. The time of a build follows that size, which
//! unlike the time does not depend on the load of the machine.

use crate::{source, test_build};
use std::fs;

const BUDGET_FILE: &str = ".ci/code-size-budget";
/// Start of an ELF file with 64 bits in little-endian order.
const ELF_MAGIC: &[u8] = b"\x7fELF\x02\x01";

/// Prints the size of each program, and compares their sum with the budget.
pub fn run() -> Result<(), String> {
    if !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        println!("code size: not checked, because the budget is that of Linux on x86-64");
        return Ok(());
    }
    let budget =
        fs::read_to_string(source::root().join(BUDGET_FILE)).map_err(|e| format!("{BUDGET_FILE}: {e}"))?;
    let mut sizes = Vec::new();
    for program in test_build::programs()? {
        let path = program.path.display().to_string();
        let file = fs::read(&program.path).map_err(|e| format!("{path}: {e}"))?;
        sizes.push((
            text_bytes(&file).ok_or_else(|| format!("{path}: no ELF file with a section .text"))?,
            path,
        ));
    }
    sizes.sort_unstable();
    for (bytes, path) in &sizes {
        println!("{bytes:>12} {path}");
    }
    let bytes = sizes.iter().map(|(bytes, _)| bytes).sum();
    println!("{bytes:>12} bytes of machine code");
    check(bytes, &budget)
}

/// Compares `bytes` with the number in the text of the budget's file.
fn check(bytes: usize, budget: &str) -> Result<(), String> {
    let number = budget.lines().find(|line| !line.starts_with('#'));
    let budget: usize = number
        .and_then(|number| number.trim().replace('_', "").parse().ok())
        .ok_or_else(|| format!("{BUDGET_FILE} has no number of bytes"))?;
    if bytes <= budget {
        return Ok(());
    }
    Err(format!(
        "the test build has {bytes} bytes of machine code, and {BUDGET_FILE} allows {budget}. Look for generic or async \
         functions that are compiled many times. Raising the budget is a commit of its own that says what was bought."
    ))
}

/// Size of the section `.text`. `None` if `file` is no complete ELF file with one.
fn text_bytes(file: &[u8]) -> Option<usize> {
    if !file.starts_with(ELF_MAGIC) {
        return None;
    }
    let (table, entry_bytes) = (file.get(number(file, 0x28, 8)?..)?, number(file, 0x3a, 2)?);
    let (count, names_index) = (number(file, 0x3c, 2)?, number(file, 0x3e, 2)?);
    let header = |index: usize| table.get(index * entry_bytes..);
    let names = file.get(number(header(names_index)?, 0x18, 8)?..)?;
    let name = |header: &[u8]| names.get(number(header, 0, 4)?..);
    let is_text = |header: &&[u8]| name(header).is_some_and(|name| name.starts_with(b".text\0"));
    number((0..count).filter_map(header).find(is_text)?, 0x20, 8)
}

/// The little-endian number of `length` bytes at `offset`.
fn number(bytes: &[u8], offset: usize, length: usize) -> Option<usize> {
    let digits = bytes.get(offset..offset + length)?;
    Some(digits.iter().rev().fold(0, |number, digit| (number << 8) | usize::from(*digit)))
}

#[cfg(test)]
mod tests;
