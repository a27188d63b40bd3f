//! Evaluates the expressions of a file, as far as they do not depend on running components.

use super::syntax::{ACCESS, Block, Expression, prefixes};
use super::{functions, harmless, id, placeholder};
use crate::effect::{Effects, KeyEffect, of_agent_keys, refused};
use config::keys::Keys;
use serde_json::{Map, Value, json};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Attributes that refer to other components, as all attributes of an `output` block do. They are followed
/// instead of evaluated.
const LINKS: &[&str] = &["forward_to", "path_targets", "relabel_rules", "targets", "write_to"];
/// Attributes at any level that name one component. Their value is the reference as a text.
const HANDLERS: &[&str] = &["auth", "storage"];
/// Attributes that the agent reads from a file itself, as `password_file`.
const READ_FROM_FILES: &[&str] = &[
    "bearer_token",
    "ca_pem",
    "cert_pem",
    "client_secret",
    "credentials",
    "key_pem",
    "password",
    "token",
    "username",
];
/// Maximum number of files that are read to find the name of another file. The limit also stops cycles.
const NESTED_FILES_MAX: usize = 32;

/// Evaluates expressions against all components of a file. It records which components are referred to, which
/// keys are read, and which parts cannot be translated.
pub struct Values<'f> {
    components: &'f HashMap<String, &'f Block>,
    hostname: &'f str,
    used: RefCell<BTreeSet<String>>,
    problems: RefCell<BTreeMap<String, KeyEffect>>,
    /// The keys of the components, by their ids.
    trees: RefCell<HashMap<String, Keys>>,
    nested_files: Cell<usize>,
    /// Number of times that the file of a `local.file` could not be read.
    failed_reads: Cell<usize>,
    /// Components that only one agent of a group runs.
    elected: RefCell<Vec<String>>,
}

impl<'f> Values<'f> {
    /// Creates an evaluator for expressions that refer to `components`, on the host `hostname`.
    pub fn new(components: &'f HashMap<String, &'f Block>, hostname: &'f str) -> Self {
        Self {
            components,
            hostname,
            used: RefCell::default(),
            problems: RefCell::default(),
            trees: RefCell::default(),
            nested_files: Cell::new(0),
            failed_reads: Cell::new(0),
            elected: RefCell::default(),
        }
    }

    /// Whether a translated component refers to the component `id`.
    pub fn is_used(&self, id: &str) -> bool {
        self.used.borrow().contains(id)
    }

    /// All components, in no particular order.
    pub fn blocks(&self) -> impl Iterator<Item = &'f Block> {
        self.components.values().copied()
    }

    /// Parts that are not translated.
    pub fn problems(&self) -> Effects {
        self.problems.borrow().iter().map(|(part, effect)| (part.clone(), effect.clone())).collect()
    }

    /// The component to which a path such as `loki.write.default.receiver` leads, with its id.
    pub fn component(&self, path: &str) -> Option<(String, &'f Block)> {
        let (id, block) = self.find(path)?;
        self.used.borrow_mut().insert(id.clone());
        Some((id, block))
    }

    /// Like [`Values::component`], but does not mark the component as used.
    pub fn find(&self, path: &str) -> Option<(String, &'f Block)> {
        prefixes(path).find_map(|(id, _)| self.components.get(id).map(|block| (id.to_owned(), *block)))
    }

    /// Returns the attributes and blocks of a component. All access to its values goes through here, so that [`Values::findings`] knows
    /// which keys were not read.
    pub fn keys(&self, block: &Block) -> Keys {
        let id = id(block);
        if let Some(keys) = self.trees.borrow().get(&id) {
            return keys.clone();
        }
        let keys = Keys::new(&id, &self.object(block, &id, LINKS).into());
        self.trees.borrow_mut().insert(id, keys.clone());
        keys
    }

    /// Takes an attribute that leads to other components.
    pub fn link<'b>(&self, block: &'b Block, name: &str) -> Option<&'b Expression> {
        self.keys(block).take(name).and(block.attribute(name))
    }

    /// The keys of a component that are harmless, rejected, or not taken by its translation.
    pub fn findings(&self, block: &Block) -> Effects {
        let keys = self.keys(block);
        harmless::allow(&block.name, &keys);
        of_agent_keys(&keys)
    }

    /// Whether [`Values::refuse`] has named the component `id`.
    pub fn is_refused(&self, id: &str) -> bool {
        self.problems.borrow().contains_key(id)
    }

    /// Records that only one of the agents that have the component `id` may run it.
    pub fn elect_for(&self, id: &str) {
        self.elected.borrow_mut().push(id.to_owned());
    }

    /// Adds the agent-wide settings that components have requested.
    pub fn write(&self, settings: &mut Map<String, Value>) {
        let elected = self.elected.take();
        if !elected.is_empty() {
            let name = format!(
                "trefoil-agent-{:08x}",
                model::stream::fingerprint(elected.concat().as_bytes()) >> 32
            );
            settings
                .entry("kubernetes_group")
                .or_insert(json!({"enabled": true, "optional": true, "name": name}));
        }
    }

    /// Returns all attributes and blocks of `block` as an object. Repeated blocks become a list.
    fn object(&self, block: &Block, path: &str, links: &[&str]) -> Map<String, Value> {
        let mut object = Map::new();
        for (name, expression) in &block.attributes {
            // Secrets are usually read from files.
            let file = READ_FROM_FILES.contains(&name.as_str()).then(|| self.file_of(expression)).flatten();
            let key = if file.is_some() { format!("{name}_file") } else { name.clone() };
            let value = match expression {
                _ if block.name == "output" || links.contains(&name.as_str()) => true.into(),
                Expression::Reference(path) if HANDLERS.contains(&name.as_str()) => path.as_str().into(),
                _ => file.unwrap_or_else(|| self.value(expression)),
            };
            if !value.is_null() && object.insert(key, value).is_some() {
                self.refuse(&format!("{path}.{name}"), refused("the attribute is set twice; remove one"));
            }
        }
        for inner in &block.blocks {
            let mut value = Value::Object(self.object(inner, &format!("{path}.{}", inner.name), &[]));
            if !inner.label.is_empty() {
                value["(label)"] = inner.label.as_str().into();
            }
            match object.get_mut(&inner.name) {
                Some(Value::Array(list)) => list.push(value),
                Some(first) => *first = json!([first.take(), value]),
                None => {
                    object.insert(inner.name.clone(), value);
                }
            }
        }
        object
    }

    /// The value of an expression; null if it cannot be evaluated.
    pub fn value(&self, expression: &Expression) -> Value {
        match expression {
            Expression::Literal(value) => placeholder::literal(value.clone()),
            Expression::List(items) => items.iter().map(|item| self.value(item)).collect(),
            Expression::Object(entries) => {
                entries.iter().map(|(name, value)| (name.clone(), self.value(value))).collect()
            }
            Expression::Reference(path) => match path.as_str() {
                "constants.hostname" => self.hostname.into(),
                "constants.os" => std::env::consts::OS.into(),
                "constants.arch" => match std::env::consts::ARCH {
                    "x86_64" => "amd64".into(),
                    "aarch64" => "arm64".into(),
                    other => other.into(),
                },
                "constants.version" => env!("CARGO_PKG_VERSION").into(),
                _ => {
                    let field = || {
                        path.rsplit_once('.').and_then(|(data, key)| {
                            self.of_kubernetes(data, &Expression::Literal(key.into()))
                        })
                    };
                    self.content(path).or_else(field).unwrap_or_else(|| self.unknown(path))
                }
            },
            Expression::Call(name, arguments) => {
                if let (ACCESS, [Expression::Reference(path), key]) = (name.as_str(), arguments.as_slice())
                    && let Some(value) = self.of_kubernetes(path, key)
                {
                    return value;
                }
                let failed_reads = self.failed_reads.get();
                let values: Vec<Value> = arguments.iter().map(|argument| self.value(argument)).collect();
                if self.failed_reads.get() > failed_reads {
                    // The missing file has already been reported, and the function is not at fault.
                    return Value::Null;
                }
                functions::call(name, &values).unwrap_or_else(|| self.unknown(&format!("{name}(…)")))
            }
        }
    }

    /// The text in the file of a component `local.file`.
    fn content(&self, path: &str) -> Option<Value> {
        if !path.starts_with("local.file.") {
            return None;
        }
        let (id, block) = self.component(path)?;
        // The counter is reset only when the outermost read ends, so it limits the total number of nested
        // reads, not just their depth.
        let nested = self.nested_files.replace(self.nested_files.get() + 1);
        let name = block.attribute("filename").filter(|_| nested < NESTED_FILES_MAX);
        let name = name.map(|name| placeholder::replaced(&self.value(name)));
        if nested == 0 {
            self.nested_files.set(0);
        }
        let name = name?;
        let name = name.as_str()?;
        match base::text_file::read(name) {
            Ok(content) => Some(placeholder::literal(content.into())),
            Err(error) => {
                let reason = format!(
                    "cannot read {name}: {error}; create the file, or check the configuration where it exists"
                );
                self.refuse(&id, KeyEffect::Refused(reason.into()));
                self.failed_reads.set(self.failed_reads.get() + 1);
                Some(Value::Null)
            }
        }
    }

    /// A key of a secret or configmap, as in `remote.kubernetes.secret.x.data["key"]`.
    fn of_kubernetes(&self, path: &str, key: &Expression) -> Option<Value> {
        let kind = path.strip_prefix("remote.kubernetes.")?.split('.').next()?;
        if !path.ends_with(".data") {
            return None;
        }
        let (_, block) = self.component(path)?;
        let text = |name: &str| self.value(block.attribute(name)?).as_str().map(str::to_owned);
        let namespace = text("namespace")?;
        let name = text("name")?;
        Some(placeholder::of_kubernetes(kind, &namespace, &name, self.value(key).as_str()?).into())
    }

    fn unknown(&self, what: &str) -> Value {
        self.refuse(what, refused("the agent cannot evaluate this; write the value itself"));
        Value::Null
    }

    /// Name of this host.
    pub fn hostname(&self) -> &str {
        self.hostname
    }

    /// Rejects a part that cannot be ignored, because data would then be lost or exposed.
    pub fn refuse(&self, part: &str, effect: KeyEffect) {
        self.problems.borrow_mut().insert(part.to_owned(), effect);
    }

    /// The file whose content an expression stands for, as in `local.file.password.content`.
    fn file_of(&self, expression: &Expression) -> Option<Value> {
        match expression {
            Expression::Reference(path) if path.starts_with("local.file.") => {
                Some(self.value(self.component(path)?.1.attribute("filename")?))
            }
            Expression::Call(name, arguments) if name.ends_with("nonsensitive") => {
                self.file_of(arguments.first()?)
            }
            _ => None,
        }
    }

    /// The components that an expression names as receivers, with their ids.
    pub fn receivers(&self, expression: &Expression) -> Vec<(String, &'f Block)> {
        match expression {
            Expression::List(parts) => parts.iter().flat_map(|part| self.receivers(part)).collect(),
            Expression::Call(name, parts) if name.ends_with("concat") => {
                parts.iter().flat_map(|part| self.receivers(part)).collect()
            }
            Expression::Call(name, parts) if name == "coalesce" => parts
                .iter()
                .map(|part| self.receivers(part))
                .find(|found| !found.is_empty())
                .unwrap_or_default(),
            Expression::Reference(path) => match self.component(path) {
                Some(component) => vec![component],
                None => {
                    self.unknown(path);
                    Vec::new()
                }
            },
            Expression::Literal(Value::Null) => Vec::new(),
            _ => {
                self.unknown("a list of receivers");
                Vec::new()
            }
        }
    }
}
