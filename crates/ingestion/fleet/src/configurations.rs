//! The configurations that agents load from `trefoil.agents_directory`. They have secrets, so each belongs to a tenant.
//!
//! | file | who reads it |
//! |---|---|
//! | `TENANT/NAME.yaml` | that tenant |
//! | `NAME.yaml` | the tenant `fake`, and administrators |
//! | `@all/NAME.yaml` | everybody |
//!
//! A reader gets the first of these files that exists and that it may read.

use base::{Error, ErrorKind, Result};
use model::Tenant;
use std::io;
use std::path::Path;

/// Folder with the configurations of all tenants. No tenant can have this name.
const SHARED_FOLDER: &str = "@all";

/// A client that asks for a configuration.
#[derive(Clone, Debug)]
pub struct Reader {
    /// The tenants for which it may ask.
    pub tenants: Vec<Tenant>,
    /// Whether its token may administer the server.
    pub is_administrator: bool,
}

impl Reader {
    /// Reads the configuration `name` in `directory`. Blocks.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`] with the same text whether or not another tenant has it; [`ErrorKind::Invalid`] if several tenants of the
    /// reader have it; [`ErrorKind::Unavailable`] for a file that cannot be read.
    pub fn read(&self, directory: &str, name: &str) -> Result<Vec<u8>> {
        if directory.is_empty() {
            let text = "this server has no configurations for agents; set trefoil.agents_directory";
            return Err(Error::new(ErrorKind::Missing, text));
        }
        let read = |folder: &str| read_file(Path::new(directory), folder, name);
        let mut own = Vec::new();
        for tenant in &self.tenants {
            own.extend(read(tenant.as_str())?);
        }
        if own.len() > 1 {
            return Err(Error::invalid(format!(
                "several tenants of the token have a configuration {name:?}; add ?tenant=NAME to the URL"
            )));
        }
        let owns_top_level = self.is_administrator || self.tenants.contains(&Tenant::single());
        let mut found = own.pop();
        for folder in owns_top_level.then_some("").into_iter().chain([SHARED_FOLDER]) {
            if found.is_none() {
                found = read(folder)?;
            }
        }
        found.ok_or_else(|| {
            let advice = match self.tenants.first().filter(|_| !owns_top_level) {
                None => String::new(),
                Some(tenant) => format!(
                    " of the tenant {tenant}; move the file to {tenant}/{name}.yaml in trefoil.agents_directory, \
                     or to {SHARED_FOLDER}/{name}.yaml if all tenants may read it"
                ),
            };
            Error::new(ErrorKind::Missing, format!("there is no configuration {name:?} for agents{advice}"))
        })
    }
}

fn read_file(directory: &Path, folder: &str, name: &str) -> Result<Option<Vec<u8>>> {
    // Other names could leave the folder. In a mounted ConfigMap, the folder `..data` has the files of the top level.
    if [folder, name].iter().any(|part| part.starts_with('.') || part.contains(['/', '\\', '\0'])) {
        return Ok(None);
    }
    use io::ErrorKind::{InvalidFilename, IsADirectory, NotADirectory, NotFound};
    let read = || {
        // On a file system that ignores case, the tenant `team` would get the files of `Team`.
        if base::platform::has_other_case(directory, folder)? {
            return Err(NotFound.into());
        }
        base::text_file::read_bytes(directory.join(folder).join(format!("{name}.yaml")))
    };
    match read() {
        Ok(text) => Ok(Some(text)),
        Err(error) if matches!(error.kind(), NotFound | NotADirectory | IsADirectory | InvalidFilename) => {
            Ok(None)
        }
        // Do not fall back to the next candidate file, because that would reconfigure the agents.
        Err(error) => {
            Err(Error::unavailable(format!("cannot read the configuration {name:?}")).with_source(error))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_gets_its_own_file_or_a_shared_one() {
        let directory = tempfile::tempdir().unwrap();
        for file in ["web", "db", "shop/web", "till/web", "@all/web", "@all/all", "..data/db"] {
            let path = directory.path().join(format!("{file}.yaml"));
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, file).unwrap();
        }
        for (tenants, is_administrator, name, expected) in [
            ("shop", false, "web", Ok("shop/web")),
            ("shop", true, "web", Ok("shop/web")),
            ("shop other", false, "web", Ok("shop/web")),
            ("other", false, "web", Ok("@all/web")),
            ("Shop", false, "web", Ok("@all/web")),
            ("fake", false, "web", Ok("web")),
            ("fake", false, "all", Ok("@all/all")),
            ("", true, "db", Ok("db")),
            ("shop till", false, "web", Err(ErrorKind::Invalid)),
            ("shop", false, "db", Err(ErrorKind::Missing)),
            ("shop", false, "../db", Err(ErrorKind::Missing)),
            ("fake", false, "shop/web", Err(ErrorKind::Missing)),
            ("..data", false, "db", Err(ErrorKind::Missing)),
        ] {
            let tenants = tenants.split_whitespace().map(|id| Tenant::new(id).unwrap()).collect();
            let reader = Reader { tenants, is_administrator };
            let read = reader.read(directory.path().to_str().unwrap(), name).map_err(|error| error.kind());
            assert_eq!(read, expected.map(Vec::from), "{reader:?} {name}");
        }
    }
}
