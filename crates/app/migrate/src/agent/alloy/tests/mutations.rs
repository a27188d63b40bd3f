//! Changes each key of the examples, and adds an unknown key to each block. No such change may pass in silence.

use super::super::syntax::{self, Block, Expression};
use super::super::{AlloyEnvironment, id, translate};
use crate::effect::{self, KeyEffect};
use serde_json::Value;

const EXAMPLES: &[&str] =
    &[include_str!("logs.alloy"), include_str!("metrics.alloy"), include_str!("otel.alloy")];
const UNKNOWN: &str = "unheard_of";

/// The agent's settings and the paths of the harmless keys, or the reason for the refusal.
fn outcome(file: &Block) -> anyhow::Result<(Value, Vec<String>)> {
    let translation = translate(&file.blocks, "".as_ref(), AlloyEnvironment::default())?;
    effect::check(&translation.effects)?;
    let is_key = |path: &String| file.blocks.iter().all(|block| id(block) != *path);
    let harmless =
        translation.effects.into_iter().filter(|(_, effect)| matches!(effect, KeyEffect::NotNeeded(_)));
    Ok((translation.settings.into(), harmless.map(|(path, _)| path).filter(is_key).collect()))
}

fn start(settings: &Value) -> anyhow::Result<()> {
    Ok(agent::runtime::check(&crate::agent::parse(settings)?.config, agent::stage::reject_filters)?)
}

/// Each block below `block`, as the indexes that lead to it and as its path in findings.
fn places(block: &Block, indexes: &[usize], path: &str, found: &mut Vec<(Vec<usize>, String)>) {
    for (at, inner) in block.blocks.iter().enumerate() {
        let path = match block.inner(&inner.name).count() {
            _ if path.is_empty() || block.name == "declare" => id(inner),
            1 => format!("{path}.{}", inner.name),
            _ => {
                let earlier = block.blocks[..at].iter().filter(|other| other.name == inner.name).count();
                format!("{path}.{}[{earlier}]", inner.name)
            }
        };
        let indexes = [indexes, &[at]].concat();
        places(inner, &indexes, &path, found);
        found.push((indexes, path));
    }
}

fn with_change(file: &Block, indexes: &[usize], change: impl FnOnce(&mut Block)) -> Block {
    let mut file = file.clone();
    change(indexes.iter().fold(&mut file, |block, at| &mut block.blocks[*at]));
    file
}

/// Another value, of the same type if there is one.
fn other_value(value: &Expression) -> Expression {
    match value {
        Expression::Literal(Value::Bool(flag)) => Expression::Literal((!flag).into()),
        Expression::Literal(Value::Number(number)) => {
            Expression::Literal((number.as_u64().unwrap_or(0) + 1).into())
        }
        Expression::Literal(Value::String(text)) => Expression::Literal(format!("1{text}").into()),
        Expression::List(items) if !items.is_empty() => Expression::List(items[1..].to_vec()),
        Expression::Object(fields) if !fields.is_empty() => Expression::Object(fields[1..].to_vec()),
        _ => Expression::Literal(Value::Null),
    }
}

#[test]
fn no_key_is_dropped_in_silence() {
    let mut silent = Vec::new();
    for example in EXAMPLES {
        let file = Block { blocks: syntax::parse(example).unwrap(), ..Block::default() };
        let (settings, harmless) = outcome(&file).unwrap();
        start(&settings).unwrap();
        let is_harmless =
            |path: &str| harmless.iter().any(|key| format!("{path}.").starts_with(&format!("{key}.")));
        let mut found = Vec::new();
        places(&file, &[], "", &mut found);
        for (indexes, path) in found.iter().filter(|(_, path)| !is_harmless(path)) {
            let attribute = (UNKNOWN.to_owned(), Expression::Literal("x".into()));
            let inner = Block { name: UNKNOWN.to_owned(), ..Block::default() };
            for changed in [
                with_change(&file, indexes, |block| block.attributes.push(attribute)),
                with_change(&file, indexes, |block| block.blocks.push(inner)),
            ] {
                let result = outcome(&changed).and_then(|(settings, _)| start(&settings));
                if !result.is_err_and(|error| format!("{error:#}").contains(UNKNOWN)) {
                    silent.push(format!("{path}.{UNKNOWN}"));
                }
            }
            let block = indexes.iter().fold(&file, |block, at| &block.blocks[*at]);
            for (at, (name, value)) in block.attributes.iter().enumerate() {
                let changed =
                    with_change(&file, indexes, |block| block.attributes[at].1 = other_value(value));
                let path = format!("{path}.{name}");
                if !is_harmless(&path) && outcome(&changed).is_ok_and(|(other, _)| other == settings) {
                    silent.push(path);
                }
            }
        }
    }
    assert!(silent.is_empty(), "these keys have no effect and are not named: {silent:#?}");
}
