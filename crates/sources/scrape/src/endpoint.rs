//! Turns what discovery finds into an address to scrape, with the labels of its series.

use crate::settings::{HistogramSettings, JobSettings};
use base::unit::Period;
use base::{Error, Result};
use discovery::ADDRESS;
use model::{Labels, LabelsBuilder};
use relabel::Relabeling;
use reqwest::Url;
use std::net::IpAddr;

const SCHEME: &str = "__scheme__";
const PATH: &str = "__metrics_path__";
const INTERVAL: &str = "__scrape_interval__";
const TIMEOUT: &str = "__scrape_timeout__";
const NATIVE_HISTOGRAMS: &str = "__scrape_native_histograms__";
const CLASSIC_HISTOGRAMS: &str = "__always_scrape_classic_histograms__";
const CONVERTED_HISTOGRAMS: &str = "__convert_classic_histograms_to_nhcb__";
/// Prefix of the labels that set a URL parameter.
const PARAMETER: &str = "__param_";

/// Address of a target.
#[derive(Clone, Debug, PartialEq)]
pub struct Endpoint {
    /// Labels before relabelling.
    pub discovered: Labels,
    /// Labels of all series of the target.
    pub labels: Labels,
    /// URL with parameters.
    pub url: String,
    /// Time between two scrapes.
    pub interval: Period,
    /// The scrape timeout.
    pub timeout: Period,
    /// Forms of histograms.
    pub(crate) histograms: HistogramSettings,
}

/// The labels that `relabel_configs` see: those in `found`, and the settings of the job.
pub fn discovered_labels(settings: &JobSettings, found: &Labels) -> LabelsBuilder {
    let config = &settings.config;
    let mut labels = LabelsBuilder::from(found.as_ref());
    labels.retain(|name| found.get(name).is_some_and(|value| !value.is_empty()));
    let flag = |value: bool| if value { "true" } else { "false" };
    let interval = settings.interval.prometheus_text();
    let timeout = settings.timeout.prometheus_text();
    for (name, value) in [
        ("job", config.job_name.as_str()),
        (INTERVAL, &interval),
        (TIMEOUT, &timeout),
        (PATH, &config.metrics_path),
        (SCHEME, &config.scheme),
        (CONVERTED_HISTOGRAMS, flag(settings.histograms.converts_classic)),
        (CLASSIC_HISTOGRAMS, flag(settings.histograms.keeps_classic)),
        (NATIVE_HISTOGRAMS, flag(settings.histograms.has_native)),
    ] {
        if labels.get(name).is_none() {
            labels.set(name, value);
        }
    }
    for (name, values) in &config.params {
        let name = format!("{PARAMETER}{name}");
        if let (Some(value), None) = (values.first(), labels.get(&name)) {
            labels.set(&name, value);
        }
    }
    labels
}

/// The endpoint of a target that discovery found; `None` if relabelling drops it.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if the labels do not give a URL.
pub fn endpoint(settings: &JobSettings, found: &Labels) -> Result<Option<Endpoint>> {
    let mut labels = discovered_labels(settings, found);
    let discovered = labels.build();
    if !Relabeling::apply_to(&settings.target_relabelings, &mut labels) {
        return Ok(None);
    }
    let address = labels.get(ADDRESS).unwrap_or_default().to_owned();
    if address.is_empty() {
        return Err(Error::invalid("no address"));
    }
    if address.contains('/') {
        return Err(Error::invalid(format!("{address:?} is not a valid hostname")));
    }
    let period = |name: &str| {
        let text = labels.get(name).unwrap_or_default();
        let period = text.parse::<Period>().ok().filter(|period| period.0 > 0);
        period.ok_or_else(|| Error::invalid(format!("{name} is {text:?}, which is no duration")))
    };
    let interval = period(INTERVAL)?;
    let timeout = period(TIMEOUT)?;
    if timeout > interval {
        let text = format!("scrape timeout cannot be greater than scrape interval ({timeout} > {interval})");
        return Err(Error::invalid(text));
    }
    let histograms = HistogramSettings {
        has_native: flag(&labels, NATIVE_HISTOGRAMS)?,
        keeps_classic: flag(&labels, CLASSIC_HISTOGRAMS)?,
        converts_classic: flag(&labels, CONVERTED_HISTOGRAMS)?,
    };
    let url = url(settings, &labels, &address)?;
    labels.retain(|name| !name.starts_with("__"));
    if labels.get("instance").is_none() {
        labels.set("instance", &address);
    }
    Ok(Some(Endpoint { discovered, labels: labels.build(), url, interval, timeout, histograms }))
}

/// Whether `url` leads to the host of the process that requests it.
pub fn is_loopback(url: &str) -> bool {
    let Ok(url) = Url::parse(url) else { return false };
    let host = url.host_str().unwrap_or_default();
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) => address.is_loopback() || address.is_unspecified(),
        Err(_) => host.trim_end_matches('.').rsplit('.').next() == Some("localhost"),
    }
}

fn flag(labels: &LabelsBuilder, name: &str) -> Result<bool> {
    match labels.get(name).unwrap_or_default() {
        "true" | "1" | "t" | "T" | "TRUE" | "True" => Ok(true),
        "" | "false" | "0" | "f" | "F" | "FALSE" | "False" => Ok(false),
        other => Err(Error::invalid(format!("{name} is {other:?}, which is neither true nor false"))),
    }
}

fn url(settings: &JobSettings, labels: &LabelsBuilder, address: &str) -> Result<String> {
    let scheme = labels.get(SCHEME).unwrap_or_default();
    let url = Url::parse(&format!("{scheme}://{address}"));
    let mut url =
        url.map_err(|error| Error::invalid(format!("the address {address:?} is invalid: {error}")))?;
    url.set_path(labels.get(PATH).unwrap_or_default());
    let mut parameters = settings.config.params.clone();
    for (name, value) in labels.clone().build().iter() {
        if let Some(name) = name.strip_prefix(PARAMETER) {
            let values = parameters.entry(name.to_owned()).or_default();
            match values.first_mut() {
                Some(first) => value.clone_into(first),
                None => values.push(value.to_owned()),
            }
        }
    }
    if parameters.values().any(|values| !values.is_empty()) {
        let mut query = url.query_pairs_mut();
        for (name, values) in &parameters {
            query.extend_pairs(values.iter().map(|value| (name, value)));
        }
    }
    Ok(url.into())
}

#[cfg(test)]
mod tests;
