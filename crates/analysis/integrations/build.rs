//! Lists the folder `files`, so that a new integration needs nothing but its file.

use std::path::PathBuf;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=files");
    let mut names = Vec::new();
    for entry in fs::read_dir("files")? {
        let file_name = entry?.file_name();
        names.extend(file_name.to_string_lossy().strip_suffix(".yaml").map(str::to_owned));
    }
    names.sort();
    let row = |name: &String| {
        format!("({name:?}, include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/files/{name}.yaml\"))),\n")
    };
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    fs::write(out_dir.join("files.rs"), format!("&[\n{}]\n", names.iter().map(row).collect::<String>()))
}
