//! The roles that the declared types give to the values of a tree: which are secrets, and which refer to this host.
//!
//! The deserializer records a role on each value that it reads as such a type, so call [`Tree::read`] before
//! the functions here. The roles do not depend on the names of keys, or on the type that YAML infers for a
//! value.

use super::tree::{Kind, Tree};
use serde_json::Value;
use std::sync::atomic::Ordering;

/// The name by which [`crate::Secret`] asks a deserializer for its value. A section that is read by this name is secret as a whole.
pub const SECRET_TYPE_NAME: &str = "$config::Secret";

/// The type as which a value was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueRole {
    /// A value of any other type, or one that was not read.
    Ordinary,
    /// A value for which no type is declared, such as a part of free JSON.
    Untyped,
    /// A [`crate::LocalPath`] that is not empty.
    Local,
    /// A [`crate::Secret`], or a [`crate::client::ProxyUrl`] with a password.
    Secret,
}

impl Tree {
    /// Records `role`, unless the value already has a more protective one. The variants of `ValueRole` are in
    /// ascending order of protection.
    pub(super) fn note(&self, role: ValueRole) {
        self.role.fetch_max(role as u8, Ordering::Relaxed);
    }

    fn has_role(&self, role: ValueRole) -> bool {
        self.role.load(Ordering::Relaxed) == role as u8
    }

    /// The roles of the scalars that [`super::scalars`] finds in the same text, in the same order, each with its text.
    pub fn scalar_roles(&self) -> Vec<(ValueRole, String)> {
        let mut roles = Vec::new();
        self.add_roles(false, &mut roles);
        roles
    }

    fn add_roles(&self, is_in_secret: bool, roles: &mut Vec<(ValueRole, String)>) {
        let is_secret = is_in_secret || self.has_role(ValueRole::Secret);
        if let Some(text) = self.text() {
            let own = [ValueRole::Local, ValueRole::Untyped].into_iter().find(|role| self.has_role(*role));
            let role = if is_secret { ValueRole::Secret } else { own.unwrap_or(ValueRole::Ordinary) };
            roles.push((role, text.into_owned()));
        }
        self.children().for_each(|(_, child)| child.add_roles(is_secret, roles));
    }

    /// Converts the tree to values with the types that YAML infers. `masks` has one item for each of [`Tree::scalar_roles`]: the
    /// text that replaces the scalar, or `None` to keep it. If `masks` ends early, the remaining scalars become null.
    pub fn to_masked_value(&self, masks: &mut dyn Iterator<Item = Option<String>>) -> Value {
        match &self.kind {
            Kind::Null => Value::Null,
            Kind::List(items) => items.iter().map(|item| item.to_masked_value(masks)).collect(),
            Kind::Map(_) => Value::Object(
                self.children().map(|(key, value)| (key.to_owned(), value.to_masked_value(masks))).collect(),
            ),
            _ => match masks.next() {
                Some(Some(mask)) => mask.into(),
                Some(None) => serde_json::to_value(self).unwrap_or_default(),
                None => Value::Null,
            },
        }
    }

    /// Removes the values that refer to this host, and returns their places, such as `receivers[0].webhook_configs[0].url_file`.
    pub fn remove_local_values(&mut self) -> Vec<String> {
        let mut places = Vec::new();
        self.keep_unless_local(&mut String::new(), &mut places);
        places
    }

    /// Returns whether this value stays. `path` leads to it.
    fn keep_unless_local(&mut self, path: &mut String, places: &mut Vec<String>) -> bool {
        if self.has_role(ValueRole::Local) {
            places.push(path.trim_start_matches('.').to_owned());
            return false;
        }
        let mut keeps = |step: String, child: &mut Self| {
            path.push_str(&step);
            let stays = child.keep_unless_local(path, places);
            path.truncate(path.len() - step.len());
            stays
        };
        match &mut self.kind {
            Kind::List(items) => {
                let mut indexes = 0_usize..;
                items.retain_mut(|item| keeps(format!("[{}]", indexes.next().unwrap_or_default()), item));
            }
            // Keys are cut to 64 characters, because the path of each value below a key repeats it.
            Kind::Map(entries) => entries
                .retain_mut(|(key, value)| keeps(format!(".{:.64}", key.text().unwrap_or_default()), value)),
            _ => {}
        }
        true
    }
}
