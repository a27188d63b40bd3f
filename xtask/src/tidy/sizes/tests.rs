use super::*;
use crate::testing::source;

#[test]
fn a_file_may_have_800_lines() {
    let findings = |lines| check(&[source("a.rs", &"// A.\n".repeat(lines))]);
    assert_eq!(findings(800), [""; 0]);
    assert_eq!(findings(801), ["a.rs: 801 lines, but the maximum is 800"]);
}

#[test]
fn a_function_may_have_70_lines() {
    let findings = |lines: usize| {
        let body = "            step();\n".repeat(lines - 4);
        let method = format!("    pub async fn run() {{\n        loop {{\n{body}        }}\n    }}\n");
        check(&[source("a.rs", &format!("trait A {{\n    fn declared();\n}}\nimpl B {{\n{method}}}\n"))])
    };
    assert_eq!(findings(70), [""; 0]);
    assert_eq!(findings(71), ["a.rs: fn run: 71 lines, but the maximum is 70"]);
}
