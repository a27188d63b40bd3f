//! The lists and totals that the generator has produced in a range, with which answers are compared.

use super::answer::Answer;
use base::unit::SECOND_NS;
use company::{Company, Day, Line, Pod, SERVICES, Trace, connections, host_name, service_name};
use std::collections::BTreeSet;

/// The rows of the company, by day.
pub struct Facts<'a> {
    company: &'a Company,
    days: Vec<DayFacts>,
}

struct DayFacts {
    day: Day,
    pods: Vec<Pod>,
    lines: Vec<Line>,
    traces: Vec<Trace>,
}

impl<'a> Facts<'a> {
    pub fn new(company: &'a Company) -> Self {
        let of_day = |day| DayFacts {
            day,
            pods: company.pods(day),
            lines: company.lines(day).collect(),
            traces: company.traces(day).collect(),
        };
        Self { company, days: company.days().into_iter().map(of_day).collect() }
    }

    pub fn newest_trace(&self) -> &Trace {
        self.days.last().unwrap().traces.last().unwrap()
    }

    /// Checks that `answer` has all of the list or the total `name` for the last `length_s` of the history.
    pub fn compare(&self, name: &str, length_s: i64, answer: &Answer) -> Result<(), String> {
        let start_s = self.company.end_s - length_s;
        let days = || self.days.iter().filter(move |facts| facts.day.end_s > start_s);
        let is_in_range = |time_ns: i64| time_ns > start_s * SECOND_NS;
        let lines = || {
            days()
                .flat_map(|facts| facts.lines.iter().map(|line| (line, &facts.pods[line.pod])))
                .filter(|(line, _)| is_in_range(line.time_ns))
        };
        let errors = || {
            lines().filter_map(|(line, _)| {
                Some(format!("{} {}", service_name(line.service()), line.exception()?.0))
            })
        };
        match name {
            "services" => contains(&answer.words(), (0..SERVICES).map(service_name)),
            "hosts" => contains(&answer.words(), (0..self.company.scale.hosts).map(host_name)),
            "pods" => {
                let has_samples = |facts: &&DayFacts| {
                    self.company.scrape_times(facts.day).last().is_some_and(|last_s| *last_s > start_s)
                };
                contains(
                    &answer.words(),
                    days().filter(has_samples).flat_map(|facts| &facts.pods).map(|pod| pod.name.clone()),
                )
            }
            "pods-with-lines" => contains(
                &answer.words(),
                lines().map(|(_, pod)| &pod.name).collect::<BTreeSet<_>>().into_iter().cloned(),
            ),
            "services-with-lines" => {
                let services: BTreeSet<_> = lines()
                    .filter(|(line, _)| line.is_of_service())
                    .map(|(line, _)| line.service())
                    .collect();
                contains(&answer.words(), services.into_iter().map(service_name))
            }
            "services-with-traces" => {
                let traces =
                    days().flat_map(|facts| &facts.traces).filter(|trace| is_in_range(trace.time_ns));
                contains(&answer.words(), traces.map(|trace| service_name(trace.service)))
            }
            "connections" => {
                let found = &answer.pairs("client", "server") | &answer.pairs("parent", "child");
                contains(
                    &found,
                    connections()
                        .map(|(client, server)| format!("{} {}", service_name(client), service_name(server))),
                )
            }
            "deployments" => {
                let released = days().filter(|facts| facts.day.start_s > start_s);
                let releases = released
                    .flat_map(|facts| &facts.pods)
                    .map(|pod| format!("{} {}", service_name(pod.service), pod.version));
                contains(&answer.pairs("service", "version"), releases)
            }
            "error-groups" => contains(&answer.pairs("service", "type"), errors()),
            "error-count" => equals(answer.sum("count"), errors().count()),
            "span-metric-count" => equals(answer.sum("value"), self.company.span_metric_series()),
            "line-count" => equals(answer.sum("value"), lines().count()),
            _ => panic!("there is no list or total with the name {name}"),
        }
    }
}

fn contains(found: &BTreeSet<String>, expected: impl Iterator<Item = String>) -> Result<(), String> {
    let expected: BTreeSet<_> = expected.collect();
    let missing: Vec<_> = expected.difference(found).collect();
    missing.first().map_or(Ok(()), |first| {
        Err(format!("lacks {} of {}, such as {first}", missing.len(), expected.len()))
    })
}

fn equals(found: f64, expected: usize) -> Result<(), String> {
    if found == expected as f64 { Ok(()) } else { Err(format!("counts {found} of {expected}")) }
}
