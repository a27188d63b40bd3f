//! `trefoil sessions`: lists and ends the sessions and personal tokens of people.

use super::{call, items, path_with, print_list, text_of};
use crate::args::admin::SessionsCommand;
use crate::commands::client::Client;
use anyhow::Result;
use reqwest::Method;
use serde_json::Value;

const PATH: &str = "/trefoil/api/v1/sessions";

pub async fn run(command: SessionsCommand, client: &Client) -> Result<()> {
    match command {
        SessionsCommand::List => {
            let list = call(client, Method::GET, PATH, None).await?;
            let heading = ["person", "name", "token", "client", "created", "problem"];
            print_list("sessions", &heading, items(&list["sessions"]).iter().map(row).collect());
        }
        SessionsCommand::End { person } => {
            call(client, Method::DELETE, &path_with(PATH, &[], &[("person", &person)])?, None).await?;
            println!("ended the sessions and personal tokens of {person}");
        }
    }
    Ok(())
}

fn row(session: &Value) -> Vec<String> {
    let [id, name] = ["id", "name"].map(|key| text_of(&session["person"][key]).to_owned());
    let [token, client, created, problem] =
        ["name", "client", "created", "problem"].map(|key| text_of(&session[key]).to_owned());
    vec![id, name, token, client, format!("{:.19}Z", created.trim_end_matches('Z')), problem]
}
