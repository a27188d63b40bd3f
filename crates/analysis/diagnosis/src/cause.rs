//! States the cause of a finding, and how it is known.

use crate::report::{Basis, Cause, Kind};
use crate::symptom::{Attribution, Standing, Symptom};
use crate::system::{System, WHOLE};
use crate::wording::names;

/// Returns the cause statement for the finding led by `lead`, and whether its basis rules out other
/// explanations.
///
/// The first basis that applies is used, in this order: a guess from simultaneous problems, the call graph,
/// errors that name the cause, a measurement, an error that several services share, and the service's own
/// errors.
pub fn of(system: &System<'_>, lead: &Symptom, has_own_error: bool, affected: &[String]) -> (Cause, bool) {
    let Attribution { standing, is_named, is_shared, ref simultaneous, guess } = lead.attribution;
    let node = &system.nodes[lead.cause];
    let name = system.name(lead.cause);
    // Silence or less traffic at a node without known callers cannot be traced, because the node may just not
    // be needed.
    let is_unneeded = matches!(lead.kind, Kind::Silence | Kind::TrafficDrop) && node.incoming.is_empty();
    // The call graph ends at this node if its outgoing calls are known, or if it is called but not
    // instrumented.
    let is_end_of_calls = node.has_known_calls() || !node.incoming.is_empty() && !node.is_instrumented();
    let (basis, text) = if let Some(other) = guess.map(|id| system.name(id)) {
        (
            Basis::Simultaneous,
            format!("The cause may be {other}, but its problem only began at the same time"),
        )
    } else if is_end_of_calls && !is_unneeded && !is_shared {
        (Basis::Traced, format!("The problem was traced to {name}"))
    } else if is_named {
        (Basis::Named, format!("Errors name {name} as the cause"))
    } else if standing >= Standing::Exhausted {
        (Basis::Measured, format!("The cause was measured at {name}"))
    } else if is_shared && !affected.is_empty() {
        let all = names(affected.iter().map(String::as_str).chain([name]));
        (Basis::Unknown, format!("An error that names no cause links {all}"))
    } else if has_own_error {
        (Basis::Named, format!("The messages of {name} name a problem of its own"))
    } else if lead.kind == Kind::Silence && lead.cause != WHOLE {
        (
            Basis::Unknown,
            format!(
                "The data does not show the cause. If {name} was removed or renamed, mark this finding as expected"
            ),
        )
    } else {
        (Basis::Unknown, "The data does not show the cause".to_owned())
    };
    // A product name does not identify a specific server, and a service that errors name may only be passing on a failure.
    let is_definite = if node.has_data() {
        standing > Standing::Named
    } else {
        node.name != node.product && standing >= Standing::Named
    };
    let is_conclusive = simultaneous.is_empty()
        && (matches!(basis, Basis::Traced | Basis::Measured) || basis == Basis::Named && is_definite);
    (Cause { basis, text: text + ".", sign: None }, is_conclusive)
}
