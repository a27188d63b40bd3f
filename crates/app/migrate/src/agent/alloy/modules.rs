//! Expands Alloy modules: components that a file declares, imports or repeats.
//!
//! Each use of such a component is replaced by its parts, with the name of the use as a prefix. For example,
//! the part `loki.process "x"` of `logs "a"` becomes `loki.process.logs/a/x`. After expansion, a file has
//! only Alloy's built-in components.
//!
//! `Modules::body` expands one list of blocks: `define` collects its imports and declarations, `apply`
//! expands each use by calling `body` again, and `rewritten` updates the references in the remaining blocks.

mod keys;

use super::super::remote::RemoteModule;
use super::syntax::{self, ACCESS, Block, Expression};
use super::values::Values;
use super::{AlloyEnvironment, id};
use crate::effect::{Effects, KeyEffect, not_needed, refused, used_as};
use anyhow::{Context as _, Result, bail};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// Deepest nesting of modules.
const DEPTH_MAX: usize = 32;
/// Maximum total number of expression nodes. Modules that use each other repeatedly could otherwise produce far more.
const PARTS_MAX: usize = 500_000;

/// Maximum number of blocks and names visited or copied while modules are expanded. This number can grow quadratically with the file size,
/// or faster.
const STEPS_MAX: usize = 5_000_000;
/// Maximum total number of blocks across all uses of modules.
const BLOCKS_MAX: usize = 200_000;

/// A component that a file defines.
struct Definition {
    body: Block,
    /// Definitions that its parts can use.
    known: Definitions,
    folder: PathBuf,
    /// Whether a remote module defined or imported this component.
    is_remote: bool,
}

type Definitions = HashMap<String, Rc<Definition>>;

/// The scope in which names are resolved.
#[derive(Default)]
struct Scope {
    definitions: Definitions,
    /// The values of arguments (as `argument.NAME.value`), variables and module exports.
    values: HashMap<String, Expression>,
    /// Maps each component's name in this scope to its name in the whole file.
    components: HashMap<String, String>,
    folder: PathBuf,
}

/// Replaces modules by their parts.
pub struct Modules<'v> {
    alloy_environment: AlloyEnvironment<'v>,
    /// Modules that come from other hosts.
    pub remote: Vec<RemoteModule>,
    /// The expanded blocks, which are all built-in Alloy components.
    pub blocks: Vec<Block>,
    /// The effects of the blocks that define, import and use modules.
    pub effects: Effects,
    /// The harmless and unknown keys of module blocks. Each is reported once, however often the module is used.
    findings: BTreeMap<String, KeyEffect>,
    used: BTreeSet<String>,
    parts: usize,
    steps: usize,
    expanded_blocks: usize,
    /// Whether a remote module is being read or has been used. From then on, its values can affect any later import.
    is_remote: bool,
}

impl<'v> Modules<'v> {
    /// The components in `blocks`, which come from a file in `folder`.
    ///
    /// # Errors
    /// Modules that cannot be read, and uses without an argument that they need.
    pub fn expand(blocks: &[Block], folder: &Path, alloy_environment: AlloyEnvironment<'v>) -> Result<Self> {
        let mut modules = Self {
            alloy_environment,
            remote: Vec::new(),
            blocks: Vec::new(),
            effects: Effects::new(),
            findings: BTreeMap::new(),
            used: BTreeSet::new(),
            parts: 0,
            steps: 0,
            expanded_blocks: 0,
            is_remote: false,
        };
        let scope = Scope { folder: folder.to_owned(), ..Scope::default() };
        modules.body(blocks, scope, "", 0)?;
        for block in blocks.iter().filter(|block| block.name == "declare") {
            let effect = if modules.used.contains(&block.label) {
                used_as("part of the components that name it")
            } else {
                not_needed("nothing uses it")
            };
            modules.effects.push((id(block), effect));
        }
        modules.effects.extend(std::mem::take(&mut modules.findings));
        Ok(modules)
    }

    fn spend(&mut self, steps: usize) -> Result<()> {
        self.steps += steps;
        if self.steps > STEPS_MAX || self.expanded_blocks > BLOCKS_MAX {
            bail!(
                "the modules need more than {BLOCKS_MAX} blocks or {STEPS_MAX} steps; declare and use fewer of them"
            );
        }
        Ok(())
    }

    /// Adds the components of a body, and returns what it exports.
    fn body(
        &mut self,
        blocks: &[Block],
        mut scope: Scope,
        prefix: &str,
        depth: usize,
    ) -> Result<HashMap<String, Expression>> {
        if depth > DEPTH_MAX {
            bail!("more than {DEPTH_MAX} modules are nested");
        }
        self.define(blocks, &mut scope, depth)?;
        let is_module = |block: &Block| {
            matches!(block.name.as_str(), "declare" | "argument" | "export")
                || block.name.starts_with("import.")
        };
        let mut uses = VecDeque::new();
        let mut own = Vec::new();
        for block in blocks.iter().filter(|block| !is_module(block)) {
            if block.name == "foreach" || scope.definitions.contains_key(&block.name) {
                uses.push_back(block);
            } else {
                if !block.label.is_empty() {
                    scope.components.insert(id(block), format!("{}.{prefix}{}", block.name, block.label));
                }
                own.push(block);
            }
        }
        // One use of a module can refer to the exports of other uses, so the uses are expanded in dependency
        // order. `waiting` counts the unexpanded uses of each name.
        let mut waiting = HashMap::<String, usize>::new();
        uses.iter().for_each(|block| *waiting.entry(id(block)).or_default() += 1);
        while let (Some(first), Some(last)) = (uses.front(), uses.back()) {
            let mut parts = 0;
            let is_ready = |block: &&Block| {
                parts += block.attributes.iter().map(|(_, value)| value.parts()).sum::<usize>();
                !block.attributes.iter().any(|(_, value)| refers_to(value, &waiting))
            };
            let first = *first;
            let last = *last;
            let Some(block) = uses.iter().position(is_ready).and_then(|at| uses.remove(at)) else {
                bail!("{} and {} refer to each other", id(first), id(last));
            };
            self.spend(parts)?;
            waiting.entry(id(block)).and_modify(|count| *count -= 1);
            self.apply(block, &mut scope, prefix, depth)?;
        }
        for block in own {
            let mut block = self.rewritten(block, &scope)?;
            if !block.label.is_empty() {
                block.label = format!("{prefix}{}", block.label);
            }
            self.blocks.push(block);
        }
        let exports = blocks.iter().filter(|block| block.name == "export");
        let exports = exports.filter_map(|block| Some((block.label.clone(), block.attribute("value")?)));
        exports.map(|(name, value)| Ok((name, self.replaced(value, &scope)?))).collect()
    }

    /// Adds the definitions in `blocks` to the scope, including imported ones.
    fn define(&mut self, blocks: &[Block], scope: &mut Scope, depth: usize) -> Result<()> {
        self.expanded_blocks += 1 + blocks.len();
        self.spend(scope.definitions.len() + scope.values.len() + scope.components.len())?;
        self.findings.extend(blocks.iter().flat_map(keys::findings));
        for block in blocks.iter().filter(|block| block.name.starts_with("import.")) {
            let Some((imported, folder)) = self.imported(block, scope)? else { continue };
            let mut inner = Scope { folder: folder.clone(), ..Scope::default() };
            if depth > DEPTH_MAX {
                bail!("more than {DEPTH_MAX} modules import each other");
            }
            if let Some(other) =
                imported.iter().find(|inner| inner.name != "declare" && !inner.name.starts_with("import."))
            {
                bail!(
                    "{}: a module can only have declare and import blocks, but it has {}",
                    id(block),
                    id(other)
                );
            }
            let was_remote = self.is_remote;
            self.is_remote |= matches!(block.name.as_str(), "import.git" | "import.http");
            self.define(&imported, &mut inner, depth + 1)?;
            self.is_remote = was_remote;
            for (name, definition) in inner.definitions {
                // A name with a dot is one that the module itself has imported.
                if !name.contains('.') {
                    scope.definitions.insert(format!("{}.{name}", block.label), definition);
                }
            }
        }
        let declared: Vec<&Block> = blocks.iter().filter(|block| block.name == "declare").collect();
        // A definition can use earlier and later definitions, but not itself. Each round adds one that uses
        // none of the remaining ones.
        let mut known = scope.definitions.clone();
        let mut rest = declared;
        while !rest.is_empty() {
            let names: HashSet<&str> = rest.iter().map(|block| block.label.as_str()).collect();
            let Some(at) = rest.iter().position(|block| !uses_any(block, &names)) else {
                let names: Vec<&str> = rest.iter().map(|block| block.label.as_str()).collect();
                bail!("the components {} are made of each other", names.join(", "))
            };
            self.spend(names.len() + known.len())?;
            let block = rest.remove(at);
            let folder = scope.folder.clone();
            let is_remote = self.is_remote;
            let definition = Definition { body: block.clone(), known: known.clone(), folder, is_remote };
            known.insert(block.label.clone(), Rc::new(definition));
        }
        scope.definitions = known;
        Ok(())
    }

    /// Returns the blocks that an import refers to, and their directory. Returns `None` if the import is rejected.
    fn imported(&mut self, block: &Block, scope: &Scope) -> Result<Option<(Vec<Block>, PathBuf)>> {
        let value = |name: &str| {
            let value = block.attribute(name).map(|value| self.replaced_copy(value, scope));
            value.map(|value| super::placeholder::replaced(&self.evaluated(&value)))
        };
        let text = |value: Option<Value>| value.and_then(|value| value.as_str().map(str::to_owned));
        match block.name.as_str() {
            "import.file" => {
                let name =
                    text(value("filename")).with_context(|| format!("{} needs a filename", id(block)))?;
                // Alloy looks in its working directory.
                let path =
                    if Path::new(&name).exists() { PathBuf::from(&name) } else { scope.folder.join(&name) };
                let found = read(&path).with_context(|| format!("{}: cannot import {name}", id(block)))?;
                self.effects.push((id(block), used_as("part of the components that name it")));
                let folder =
                    if path.is_dir() { path } else { path.parent().unwrap_or(Path::new("")).to_owned() };
                Ok(Some((found, folder)))
            }
            "import.string" => {
                let content =
                    text(value("content")).with_context(|| format!("{} needs its content", id(block)))?;
                let found = syntax::parse(&content).with_context(|| format!("{} is not valid", id(block)))?;
                self.effects.push((id(block), used_as("part of the components that name it")));
                Ok(Some((found, scope.folder.clone())))
            }
            "import.git" | "import.http" => {
                let block = self.rewritten(block, scope)?;
                let (settings, findings) = keys::remote(&block, self.alloy_environment.hostname);
                self.findings.extend(findings);
                let module = RemoteModule::new(
                    block.name == "import.git",
                    settings,
                    self.alloy_environment.modules,
                    self.is_remote,
                );
                let path = module.path().with_context(|| id(&block))?;
                let is_loaded = module.copy.exists();
                self.remote.push(module);
                if !is_loaded {
                    self.effects.push((id(&block), refused("the module could not be loaded")));
                    return Ok(None);
                }
                let found =
                    read(&path).with_context(|| format!("{}: cannot import the module", id(&block)))?;
                self.effects.push((id(&block), used_as("part of the components that name it")));
                let folder = if path.is_dir() { &path } else { path.parent().unwrap_or(&path) };
                Ok(Some((found, folder.to_owned())))
            }
            _ => {
                self.effects.push((id(block), refused("there is no such import")));
                Ok(None)
            }
        }
    }

    /// Adds the parts of a component that is defined in a file, or of a `foreach`.
    fn apply(&mut self, block: &Block, scope: &mut Scope, prefix: &str, depth: usize) -> Result<()> {
        let name = id(block);
        let inner_prefix = format!("{prefix}{}/", name.replace('.', "/"));
        let Some(definition) = scope.definitions.get(&block.name).cloned() else {
            let effect = self.repeat(block, scope, &inner_prefix, depth)?;
            self.effects.push((name, effect));
            return Ok(());
        };
        self.used.insert(block.name.clone());
        self.is_remote |= definition.is_remote;
        let mut inner = Scope {
            definitions: definition.known.clone(),
            folder: definition.folder.clone(),
            ..Scope::default()
        };
        for argument in definition.body.inner("argument") {
            let value = match (block.attribute(&argument.label), argument.attribute("default")) {
                (Some(value), _) => self.replaced(value, scope)?,
                (None, Some(default)) => default.clone(),
                (None, None) if argument.attribute("optional") == Some(&Expression::Literal(true.into())) => {
                    Expression::Literal(Value::Null)
                }
                (None, None) => bail!("{name} needs the argument {:?}", argument.label),
            };
            inner.values.insert(format!("argument.{}.value", argument.label), value);
        }
        let is_unknown =
            |(name, _): &&(String, _)| !inner.values.contains_key(&format!("argument.{name}.value"));
        if let Some((unknown, _)) = block.attributes.iter().find(is_unknown) {
            bail!("{name} has no argument {unknown:?}");
        }
        if let Some(unknown) = block.blocks.first() {
            bail!("{name} has no block {:?}; arguments are attributes", unknown.name);
        }
        let exports = self.body(&definition.body.blocks, inner, &inner_prefix, depth + 1)?;
        scope.values.extend(exports.into_iter().map(|(export, value)| (format!("{name}.{export}"), value)));
        self.effects.push((name, used_as("its parts")));
        Ok(())
    }

    /// Adds the parts of a `foreach` once for each item.
    fn repeat(&mut self, block: &Block, scope: &Scope, prefix: &str, depth: usize) -> Result<KeyEffect> {
        let collection =
            block.attribute("collection").map(|items| self.replaced(items, scope)).transpose()?;
        let variable = block.attribute("var").and_then(Expression::text).unwrap_or_default();
        let (Some(collection), Some(template)) = (collection, block.inner("template").next()) else {
            bail!("{} needs a collection and a template", id(block));
        };
        let items = match collection {
            Expression::List(items) => items,
            other => match self.evaluated(&other) {
                Value::Array(items) => items.into_iter().map(Expression::Literal).collect(),
                _ => {
                    return Ok(refused(
                        "the agent cannot repeat components for what it finds while it runs; write the list into the file",
                    ));
                }
            },
        };
        for (at, item) in items.into_iter().enumerate() {
            let mut inner = Scope {
                definitions: scope.definitions.clone(),
                values: scope.values.clone(),
                components: scope.components.clone(),
                folder: scope.folder.clone(),
            };
            inner.values.insert(variable.to_owned(), item);
            self.body(&template.blocks, inner, &format!("{prefix}{}/", at + 1), depth + 1)?;
        }
        Ok(used_as("its parts, once for each item"))
    }

    /// The value of an expression without components; null if there is none.
    fn evaluated(&self, expression: &Expression) -> Value {
        Values::new(&HashMap::new(), self.alloy_environment.hostname).value(expression)
    }

    /// Returns a copy of `block` in which all expressions have been resolved in `scope`.
    fn rewritten(&mut self, block: &Block, scope: &Scope) -> Result<Block> {
        let attributes =
            block.attributes.iter().map(|(name, value)| Ok((name.clone(), self.replaced(value, scope)?)));
        let attributes = attributes.collect::<Result<_>>()?;
        let blocks = block.blocks.iter().map(|inner| self.rewritten(inner, scope)).collect::<Result<_>>()?;
        Ok(Block { name: block.name.clone(), label: block.label.clone(), attributes, blocks })
    }

    /// Returns `expression` with its names replaced by the names that are valid in the whole file.
    fn replaced(&mut self, expression: &Expression, scope: &Scope) -> Result<Expression> {
        let replaced = self.replaced_copy(expression, scope);
        self.parts += replaced.parts();
        if self.parts > PARTS_MAX {
            bail!("the modules have more than {PARTS_MAX} parts")
        } else {
            Ok(replaced)
        }
    }

    /// Does the work of `replaced`, without counting towards `PARTS_MAX`.
    fn replaced_copy(&self, expression: &Expression, scope: &Scope) -> Expression {
        let all = |parts: &[Expression]| parts.iter().map(|part| self.replaced_copy(part, scope)).collect();
        match expression {
            Expression::Literal(_) => expression.clone(),
            Expression::List(items) => Expression::List(all(items)),
            Expression::Call(name, arguments) => Expression::Call(name.clone(), all(arguments)),
            Expression::Object(fields) => {
                let field =
                    |(name, value): &(String, Expression)| (name.clone(), self.replaced_copy(value, scope));
                Expression::Object(fields.iter().map(field).collect())
            }
            Expression::Reference(path) => scope.find(path),
        }
    }
}

impl Scope {
    /// Resolves a path in this scope to an expression that is valid in the whole file. A prefix of the path
    /// may name a component or a value, and the rest then selects fields of it.
    fn find(&self, path: &str) -> Expression {
        if path == "module_path" {
            return Expression::Literal(self.folder.to_string_lossy().into());
        }
        for (name, rest) in syntax::prefixes(path) {
            if let Some(component) = self.components.get(name) {
                return Expression::Reference(format!("{component}{rest}"));
            }
            if let Some(value) = self.values.get(name) {
                let fields = rest.split('.').filter(|field| !field.is_empty());
                return fields.fold(value.clone(), |value, field| match value {
                    Expression::Reference(path) => Expression::Reference(format!("{path}.{field}")),
                    value => {
                        Expression::Call(ACCESS.to_owned(), vec![value, Expression::Literal(field.into())])
                    }
                });
            }
        }
        Expression::Reference(path.to_owned())
    }
}

/// Whether an expression refers to a component whose count in `waiting` is above zero.
fn refers_to(expression: &Expression, waiting: &HashMap<String, usize>) -> bool {
    match expression {
        Expression::Literal(_) => false,
        Expression::Reference(path) => syntax::prefixes(path)
            .any(|(name, rest)| !rest.is_empty() && waiting.get(name).is_some_and(|count| *count > 0)),
        Expression::List(parts) | Expression::Call(_, parts) => {
            parts.iter().any(|part| refers_to(part, waiting))
        }
        Expression::Object(fields) => fields.iter().any(|(_, value)| refers_to(value, waiting)),
    }
}

/// Whether a block inside of `block` has one of these names.
fn uses_any(block: &Block, names: &HashSet<&str>) -> bool {
    let own: HashSet<&str> = block.inner("declare").map(|inner| inner.label.as_str()).collect();
    block.blocks.iter().any(|inner| {
        let name = inner.name.as_str();
        names.contains(name) && !own.contains(name) || uses_any(inner, names)
    })
}

/// The blocks of a file, or of all files of Alloy in a folder.
fn read(path: &Path) -> Result<Vec<Block>> {
    let mut files = vec![path.to_owned()];
    if path.is_dir() {
        files = std::fs::read_dir(path)?.flatten().map(|entry| entry.path()).collect();
        files.retain(|file| super::is_file(file));
        files.sort_unstable();
    }
    let mut blocks = Vec::new();
    for file in files {
        let text = base::text_file::read(&file).with_context(|| format!("cannot read {}", file.display()))?;
        blocks.extend(syntax::parse(&text).with_context(|| format!("{} is not valid", file.display()))?);
    }
    Ok(blocks)
}

#[cfg(test)]
mod tests;
