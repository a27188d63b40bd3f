//! The tools as plain HTTP, described in OpenAPI 3.1. `docs/reference/openapi.json` is a copy.

use crate::schema::text;
use crate::{PATH, TOOLS, Tool};
use serde_json::{Map, Value, json};

/// The description for a server whose paths begin with `prefix`.
pub fn document(prefix: &str) -> Value {
    let paths: Map<_, _> = TOOLS.iter().map(|tool| (format!("{PATH}/{}", tool.name), path(tool))).collect();
    let answers: Map<_, _> = TOOLS.iter().map(|tool| (answer_name(tool), tool.output_schema())).collect();
    let error =
        json!({"type": "object", "properties": {"error": text("What is wrong.")}, "required": ["error"]});
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Tools of Trefoil",
            "version": "1",
            "description": "Queries of logs, metrics and traces with answers of at most 12 kB. The same \
                 tools are served over the Model Context Protocol at /mcp.",
        },
        "servers": [{"url": if prefix.is_empty() { "/" } else { prefix }}],
        "security": [{}, {"token": []}, {"password": []}],
        "paths": paths,
        "components": {
            "schemas": answers,
            "securitySchemes": {
                "token": {"type": "http", "scheme": "bearer", "description": "A token that permits to read."},
                "password": {"type": "http", "scheme": "basic", "description": "The tenant, and a token as password."},
            },
            "parameters": {"tenant": {
                "name": "X-Scope-OrgID",
                "in": "header",
                "description": "The tenant, where the server has several and no token names it.",
                "schema": text(""),
            }},
            "responses": {"error": {
                "description": "400 for wrong arguments and exceeded limits, 401 and 403 without \
                     permission, 404 for what does not exist, 422 for too many results, 429 and 5xx to try \
                     again. JSON if Accept names it, else text.",
                "content": {"application/json": {"schema": error}, "text/plain": {"schema": text("")}},
            }},
        },
    })
}

/// Such as `SearchAnswer`.
fn answer_name(tool: &Tool) -> String {
    format!("{}{}Answer", tool.name[..1].to_ascii_uppercase(), &tool.name[1..])
}

fn path(tool: &Tool) -> Value {
    let schema = json!({"$ref": format!("#/components/schemas/{}", answer_name(tool))});
    json!({"post": {
        "operationId": tool.name,
        "description": tool.description,
        "parameters": [{"$ref": "#/components/parameters/tenant"}],
        "requestBody": {
            "required": tool.parameters.iter().any(|parameter| parameter.is_required()),
            "content": {"application/json": {"schema": tool.input_schema()}},
        },
        "responses": {
            "200": {"description": "The answer.", "content": {"application/json": {"schema": schema}}},
            "default": {"$ref": "#/components/responses/error"},
        },
    }})
}
