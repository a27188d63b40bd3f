//! Monitors that the agent's selectors leave out. They are listed, but are no errors: they raise no alert and are not logged.

use crate::list::NOT_SELECTED;
use config::kubernetes::ObjectSelection;
use kubernetes::{KubernetesApi, SelectedObjects};
use serde_json::Value;
use std::collections::BTreeMap;

/// Maximum number of objects of one kind that are listed by name.
const NAMES_MAX: usize = 200;

/// Finds the objects of one kind that a selection leaves out.
pub struct UnselectedObjects<'a> {
    selection: ObjectSelection<'a>,
    /// The names of all objects in the selected namespaces; `None` without a selector for labels.
    names: Option<SelectedObjects<()>>,
}

impl<'a> UnselectedObjects<'a> {
    /// Begins to watch. It needs no permission beyond those for the selected objects.
    pub fn start(api: &KubernetesApi, resource: (&str, &str), selection: ObjectSelection<'a>) -> Self {
        let any_labels = ObjectSelection { selector: "", ..selection };
        let names = (!selection.selector.is_empty())
            .then(|| SelectedObjects::start(api, resource, any_labels, |_| ()));
        Self { selection, names }
    }

    /// Returns after an object was created or deleted.
    pub async fn changed(&mut self) {
        match &mut self.names {
            Some(names) => names.changed().await,
            None => std::future::pending().await,
        }
    }

    /// The reasons by `NAMESPACE/NAME`. Objects in other namespaces are only counted, because they may belong to another tenant.
    pub fn reasons(&self, selected: &SelectedObjects<Value>) -> BTreeMap<String, String> {
        let mut reasons = BTreeMap::new();
        // If listing the selected objects failed, an object's absence says nothing about its labels.
        if selected.error().is_some() {
            return reasons;
        }
        let ObjectSelection { selector, namespace_selector, .. } = self.selection;
        let mut objects = self.names.as_ref().map(SelectedObjects::all).unwrap_or_default();
        objects.retain(|object| !selected.has_labels(&object.namespace, &object.name));
        let reason = format!("{NOT_SELECTED}the labels do not match an agent's selector {selector}");
        for object in objects.iter().take(NAMES_MAX) {
            reasons.insert(format!("{}/{}", object.namespace, object.name), reason.clone());
        }
        if objects.len() > NAMES_MAX {
            reasons.insert(format!("{} more", objects.len() - NAMES_MAX), reason);
        }
        let count = selected.count_in_other_namespaces();
        if count > 0 {
            reasons.insert(
                format!("{count} in other namespaces"),
                format!("{NOT_SELECTED}the namespace does not match an agent's namespace_selector {namespace_selector}"),
            );
        }
        reasons
    }
}
