//! The thresholds and weights of all rules. A name ends with its unit, or says what it counts. A `FACTOR` is a ratio of two levels,
//! and a `SHARE` or a `SEVERITY` lies between 0 and 1. Bounds on memory and time are not here, but beside the code that they bound.

/// Changes of any series.
pub mod change {
    /// Minimum log-likelihood ratio for an episode to be reported.
    pub const SIGNIFICANCE_MIN: f64 = 7.0;
    /// A log-likelihood ratio that random noise reaches about once in ten million windows.
    pub const SIGNIFICANCE_STRONG: f64 = 16.0;
    /// The log-likelihood cost of switching between healthy and unhealthy.
    pub const SWITCH_COST: f64 = 3.0;
    /// Time that must lie between the first data of a series and an episode.
    pub const BASELINE_SECONDS_MIN: f64 = 180.0;
    /// Minimum variance of a logarithm: no gauge counts as steadier than 3 %.
    pub const LOG_VARIANCE_MIN: f64 = 0.001;
}

/// The time window that counts as the present.
pub mod time {
    /// A problem that was seen within this time before the end is ongoing.
    pub const PRESENT_SECONDS: f64 = 300.0;
    /// Minimum number of requests and lines for a service's first data to count as its start. With fewer, the
    /// service may just be rarely used.
    pub const START_EVENTS_MIN: f64 = 10.0;
}

/// The model of the system.
pub mod system {
    /// A deployment may have caused a change that begins at most this long after it.
    pub const RELEASE_SECONDS: f64 = 900.0;
    /// Minimum rise of the odds that a request is rejected.
    pub const REJECTIONS_FACTOR: f64 = 3.0;
    /// A deployment may be noticed this long after the change that it caused.
    pub const DEPLOYMENT_DELAY_SECONDS_MAX: f64 = 60.0;
}

/// Slow spans.
pub mod slow_spans {
    /// Minimum number of events used to determine the usual durations, if that many exist.
    pub const EARLY_EVENTS_MIN: usize = 30;
    /// An event is slow only if it exceeds the usual median by this factor.
    pub const MEDIAN_FACTOR_MIN: f64 = 1.5;
    /// An event is slow only if it exceeds the usual 90th percentile by this factor.
    pub const P90_FACTOR_MIN: f64 = 1.2;
    /// An event is slow only if it exceeds the usual median by this time.
    pub const SLOWER_SECONDS_MIN: f64 = 0.015;
}

/// Services behind proxies and addresses.
pub mod upstreams {
    /// Length of the blocks in which two counts are compared. It exceeds the interval of most metrics.
    pub const BLOCK_SECONDS: f64 = 120.0;
    /// Minimum total number of requests in the blocks in which two counts agree.
    pub const AGREEING_REQUESTS_MIN: f64 = 30.0;
    /// Share by which two counts of the same requests may differ, besides their timing. Health checks reach only one side.
    pub const MISMATCH_SHARE_MAX: f64 = 0.03;
    /// Ratio by which the counts of a service must fit better than those of any other.
    pub const BETTER_FIT_FACTOR: f64 = 2.0;
}

/// Requests with a status of 4xx.
pub mod rejections {
    /// Share of the successful requests that must be lost.
    pub const LOST_SHARE_MIN: f64 = 0.3;
    /// The window before the rejections from which the usual rate is taken. A longer window would mistake the daily traffic curve for a
    /// loss.
    pub const USUAL_SECONDS: f64 = 600.0;
}

/// Failed and slow requests.
pub mod requests {
    /// Minimum rise of the share of failed or slow requests.
    pub const SHARE_RISE_MIN: f64 = 0.01;
    /// Minimum failed share that is reported even if the failures began before the data.
    pub const CHRONIC_SHARE_MIN: f64 = 0.1;
    /// Minimum failed share at which failures that began before the data are an incident.
    pub const CHRONIC_INCIDENT_SHARE_MIN: f64 = 0.25;
    /// If the data starts with at least this long without failures, later failures do not count as older than the data.
    pub const HEALTHY_START_SECONDS_MIN: f64 = 60.0;
    /// Minimum rise of the mean duration that is reported.
    pub const ADDED_SECONDS_MIN: f64 = 0.01;
    /// Minimum rise of the mean duration that users notice.
    pub const FELT_SECONDS_MIN: f64 = 0.04;
    /// Minimum ratio of mean durations.
    pub const SLOWER_FACTOR: f64 = 1.4;
    /// Slowness that lasts less than this may be a garbage collection pause or a cold cache.
    pub const LASTING_SECONDS_MIN: f64 = 150.0;
    /// Severe slowness (see [`STARK_FACTOR`]) already counts as lasting after this time.
    pub const STARK_SECONDS_MIN: f64 = 60.0;
    /// Minimum ratio of mean durations for slowness to count as severe.
    pub const STARK_FACTOR: f64 = 5.0;
    /// Minimum rise that users notice if the duration of a fast service has grown by [`MULTIPLIED_FACTOR`].
    pub const MULTIPLIED_SECONDS_MIN: f64 = 0.015;
    /// Minimum ratio for a duration to count as multiplied.
    pub const MULTIPLIED_FACTOR: f64 = 3.0;
    /// Minimum number of requests that a multiplied duration must affect.
    pub const MULTIPLIED_REQUESTS_MIN: f64 = 1_000.0;
    /// Minimum rise that users notice even though the duration has not doubled.
    pub const CLEAR_SECONDS_MIN: f64 = 0.15;
    /// Minimum ratio of mean durations that must accompany a rise of [`CLEAR_SECONDS_MIN`].
    pub const CLEAR_FACTOR: f64 = 1.75;
    /// Slowness shorter than this is not an incident if it affects few requests.
    pub const HICCUP_SECONDS_MAX: f64 = 45.0;
    /// The number of affected requests that counts as few for [`HICCUP_SECONDS_MAX`].
    pub const HICCUP_REQUESTS_MAX: f64 = 30.0;
    /// Minimum rise of the mean duration for lasting slowness to be listed.
    pub const LASTING_NOTABLE_SECONDS_MIN: f64 = 0.025;
    /// Minimum rise of the mean duration for brief slowness to be listed.
    pub const BRIEF_NOTABLE_SECONDS_MIN: f64 = 0.25;
    /// Brief or recurring slowness counts as routine if it adds less than this.
    pub const ROUTINE_SECONDS_MAX: f64 = 0.5;
    /// Minimum rise of the queue wait time that is an incident.
    pub const WAIT_SECONDS_MIN: f64 = 5.0;
    /// Beyond this number of requests, the mean of a step does not get steadier.
    pub const STEP_WEIGHT_MAX: f64 = 100.0;
    /// Minimum ratio by which the calls per request must grow.
    pub const RETRIES_FACTOR: f64 = 1.7;
    /// Minimum number of additional calls per request.
    pub const ADDED_CALLS_MIN: f64 = 0.5;
    /// Minimum rise of the odds that a request fails.
    pub const FAILURES_FACTOR: f64 = 3.0;
    /// Minimum number of additional failures for an incident.
    pub const HARMFUL_FAILURES_MIN: f64 = 5.0;
    /// Minimum number of failures if they began before the data.
    pub const CHRONIC_FAILURES_MIN: f64 = 10.0;
    /// Minimum rise of the odds that a request is slow.
    pub const SLOW_ODDS_FACTOR: f64 = 2.5;
    /// Minimum share of the requests that severe slowness must affect.
    pub const STARK_SHARE_MIN: f64 = 0.75;
    /// Minimum ratio of mean durations that users notice.
    pub const FELT_FACTOR: f64 = 2.0;
    /// A step belongs to a bad phase of a slow episode if its delay is at least this share of the episode's mean delay.
    pub const PHASE_SHARE_MIN: f64 = 0.25;
    /// Time that a phase, and a pause between phases, must last.
    pub const PHASE_PAUSE_SECONDS_MIN: f64 = 60.0;
    /// Share of an episode's total duration that its phases must have.
    pub const PHASES_SHARE_MIN: f64 = 0.8;
}

/// Traffic and silence.
pub mod volume {
    /// Traffic has fallen if it drops to this share of the usual rate.
    pub const FALL_FACTOR: f64 = 0.55;
    /// Share of the usual rate below which a source is silent.
    pub const SILENT_FACTOR: f64 = 0.02;
    /// Traffic has surged if its rate grows by this factor.
    pub const SURGE_FACTOR: f64 = 2.0;
    /// A change of traffic must be visible between the windows of this length before and after its start. A daily curve changes too
    /// slowly for that.
    pub const ONSET_SECONDS: f64 = 600.0;
    /// Users come in bursts, so a change of traffic is minor unless it lasts this long, or meets one of the next two thresholds.
    pub const NOTABLE_SECONDS_MIN: f64 = 240.0;
    /// A traffic change is notable if at least this many requests are missing or additional.
    pub const NOTABLE_REQUESTS_MIN: f64 = 300.0;
    /// A traffic change is notable if the rate changes by at least this factor.
    pub const NOTABLE_FACTOR: f64 = 5.0;
    /// If the baseline is shorter than [`ONSET_SECONDS`] and a fall lasts more than this many times as long, the fall may be just the
    /// end of a burst. This does not apply to a fall that reaches the ratio in [`NOTABLE_FACTOR`].
    pub const BASELINE_FACTOR_MAX: usize = 6;
    /// Shorter pauses are the normal delay of batches.
    pub const PAUSE_SECONDS_MIN: f64 = 60.0;
    /// A service that only logs must have done so for this time before its silence is an incident; a job that ends looks the same.
    pub const STEADY_SECONDS_MIN: f64 = 1_800.0;
    /// Minimum number of requests that proves that a service works although it logs nothing.
    pub const WORKING_REQUESTS_MIN: f64 = 10.0;
    /// Time for which traffic must have fallen before that is an incident.
    pub const HARMFUL_FALL_SECONDS_MIN: f64 = 120.0;
}

/// Errors in logs.
pub mod messages {
    /// Minimum ratio of rates for a finding. Known errors come and go with their clients.
    pub const FACTOR: f64 = 3.0;
    /// Minimum ratio of rates for an incident.
    pub const INCIDENT_FACTOR: f64 = 10.0;
    /// Minimum number of errors per request for the errors to count as affecting requests.
    pub const ERRORS_PER_REQUEST_MIN: f64 = 0.05;
    /// Errors must be spread over this time to be an incident; one failure often writes many lines at once.
    pub const SPREAD_SECONDS_MIN: f64 = 60.0;
    /// If at least this share of a service's lines are errors, the service is assumed to log only when
    /// something is wrong.
    pub const QUIET_ERROR_SHARE_MIN: f64 = 0.25;
    /// Minimum number of errors for an incident in a service without request data.
    pub const UNMEASURED_ERRORS_MIN: f64 = 10.0;
    /// Minimum error rate for an incident in a service without request data.
    pub const UNMEASURED_ERRORS_PER_SECOND_MIN: f64 = 0.02;
    /// Largest share of its usual lines that a service still writes if a new pattern has displaced them.
    pub const DISPLACED_SHARE_MAX: f64 = 0.2;
    /// A scanner's requests explain errors if the smaller of the two counts is at least this share of the larger.
    pub const STRAY_ERRORS_SHARE_MIN: f64 = 0.8;
    /// Minimum number of crashes for an incident in a service that still answers.
    pub const HARMFUL_CRASHES_MIN: f64 = 2.0;
}

/// Operations that vanish from traces.
pub mod operations {
    /// Minimum number of spans of an operation before its continuations are examined.
    pub const SPANS_MIN: usize = 12;
    /// Share of spans that may usually lack a continuation.
    pub const USUAL_SHARE_MAX: f64 = 0.3;
    /// Minimum rise of the share of spans that lack a continuation.
    pub const MISSING_SHARE_MIN: f64 = 0.2;
    /// Minimum rise of the share of spans that lack a continuation, for an incident.
    pub const MISSING_INCIDENT_SHARE_MIN: f64 = 0.4;
    /// Minimum number of spans that must lack an operation for a finding.
    pub const MISSING_SPANS_MIN: f64 = 10.0;
    /// Time for which an operation must be missing before that is an incident.
    pub const LASTING_SECONDS_MIN: f64 = 60.0;
    /// Minimum rise of the odds that a continuation is missing.
    pub const MISSING_FACTOR: f64 = 4.0;
    /// Share by which more of the incomplete requests must end after one callee.
    pub const LAST_CALLEE_SHARE_MIN: f64 = 0.6;
}

/// Log lines that vanish.
pub mod vanished_logs {
    /// Minimum number of lines that a log statement must write in the first half of its service's data.
    pub const LINES_MIN: f64 = 30.0;
    /// Share by which the numbers of lines and requests may differ in that first half.
    pub const TOTAL_MISMATCH_SHARE_MAX: f64 = 0.03;
    /// Share by which the numbers of lines and requests may differ step by step. A request near the end of a step logs in the next step.
    pub const STEP_MISMATCH_SHARE_MAX: f64 = 0.25;
    /// Share of the lines that must be missing.
    pub const MISSING_SHARE_MIN: f64 = 0.3;
    /// Minimum number of missing lines.
    pub const MISSING_LINES_MIN: f64 = 10.0;
    /// Time for which lines must be missing before that is an incident.
    pub const LASTING_SECONDS_MIN: f64 = 45.0;
    /// Minimum rise of the odds that a line is missing.
    pub const MISSING_FACTOR: f64 = 4.0;
}

/// Resources, restarts and queues.
pub mod measures {
    /// A resource counts as nearly full at this share of its limit.
    pub const FULL_SHARE: f64 = 0.9;
    /// Restarts that are at most this far apart belong to one loop.
    pub const LOOP_SECONDS_MAX: f64 = 1_800.0;
    /// Time for which a queue must lag before that is an incident.
    pub const LASTING_SECONDS_MIN: f64 = 120.0;
    /// Time for which a resource must have filled or been full before that is an incident. Batch jobs fill it for a while.
    pub const FULL_SECONDS_MIN: f64 = 600.0;
    /// A used share that rises by no more than this is only noise.
    pub const NOISE_SHARE_MAX: f64 = 0.005;
    /// Minimum rise of the used share for a resource to count as filling up.
    pub const FILLING_SHARE_MIN: f64 = 0.05;
    /// Largest temporary fall that a used share may have and still count as rising steadily.
    pub const SETBACK_SHARE_MAX: f64 = 0.03;
    /// A steady rise is an incident if it reaches the limit within this time.
    pub const UNTIL_FULL_SECONDS_MAX: f64 = 86_400.0;
    /// A sample of CPU usage describes about this much time before its timestamp.
    pub const SAMPLE_DELAY_SECONDS: f64 = 60.0;
    /// Share of the CPU usage that must be new for it to count as contention.
    pub const CONTENTION_SEVERITY_MIN: f64 = 0.7;
    /// A lag that keeps growing does not matter far below this size.
    pub const GROWING_LAG_FLOOR_MESSAGES: f64 = 3.0;
    /// Other lags do not matter far below this size.
    pub const LAG_FLOOR_MESSAGES: f64 = 20.0;
    /// Changes far below this CPU usage do not matter.
    pub const CPU_FLOOR_CORES: f64 = 0.1;
    /// Minimum ratio of CPU usage.
    pub const CPU_FACTOR: f64 = 2.0;
    /// Changes far below this memory usage do not matter.
    pub const MEMORY_FLOOR_BYTES: f64 = 64e6;
    /// Minimum ratio of memory usage.
    pub const MEMORY_FACTOR: f64 = 1.6;
    /// Changes far below this share of a limit do not matter.
    pub const SATURATION_FLOOR_SHARE: f64 = 0.1;
    /// Minimum ratio by which the used share of a limit must grow.
    pub const SATURATION_FACTOR: f64 = 1.25;
    /// Minimum ratio of lags and other gauges.
    pub const GAUGE_FACTOR: f64 = 3.0;
    /// Minimum number of OOM kills in a workload that counts as a loop.
    pub const LOOP_OOM_KILLS_MIN: f64 = 2.0;
    /// Minimum number of restarts of one instance that counts as a loop.
    pub const LOOP_RESTARTS_MIN: f64 = 3.0;
    /// Share of a limit that a rise must reach to be reported.
    pub const HIGH_SHARE: f64 = 0.75;
    /// A resource counts as exhausted at this share of its limit.
    pub const EXHAUSTED_SHARE: f64 = 0.99;
}

/// Targets, faults and rare events.
pub mod states {
    /// Time for which a scrape target must be down before that is an incident.
    pub const SCRAPE_DOWN_SECONDS_MIN: f64 = 120.0;
    /// Time for which the monitored service itself must be unavailable before that is an incident.
    pub const UNAVAILABLE_SECONDS_MIN: f64 = 60.0;
    /// Time for which a fault must last to be listed.
    pub const FAULT_SECONDS_MIN: f64 = 120.0;
    /// Time for which a fault must last to be an incident. Replicas are unavailable for a while during a rollout.
    pub const FAULT_INCIDENT_SECONDS_MIN: f64 = 300.0;
    /// Ratio of event rates for a finding.
    pub const EVENT_FACTOR: f64 = 3.0;
    /// Ratio of event rates for an incident.
    pub const EVENT_INCIDENT_FACTOR: f64 = 10.0;
    /// Minimum number of events for an incident.
    pub const EVENTS_MIN: f64 = 10.0;
    /// Minimum time over which the events of an incident must be spread.
    pub const EVENT_SPREAD_SECONDS_MIN: f64 = 60.0;
    /// An unavailable service is this many times as significant as a failed scrape.
    pub const UNAVAILABLE_WEIGHT: f64 = 8.0;
    /// Severity of a failed scrape.
    pub const SCRAPE_SEVERITY: f64 = 0.3;
    /// Severity of a fault.
    pub const FAULT_SEVERITY: f64 = 0.5;
    /// Severity of rare events.
    pub const EVENT_SEVERITY: f64 = 0.3;
}

/// Changes that also happened on earlier days.
pub mod routine {
    /// Time by which the start of a scheduled job may differ between days.
    pub const JITTER_SECONDS: f64 = 300.0;
    /// Share of today's change that an earlier day must have had.
    pub const ROUTINE_SHARE_MIN: f64 = 0.5;
    /// A rate below this share of the usual rate counts as silence.
    pub const SILENT_SHARE_MAX: f64 = 0.02;
}

/// Comparison of requests with the day before.
pub mod day_before {
    /// Minimum ratio of mean durations. Days differ more than minutes do, so these thresholds are high.
    pub const SLOWER_FACTOR: f64 = 4.0;
    /// Minimum rise of the mean duration.
    pub const SLOWER_SECONDS_MIN: f64 = 0.25;
    /// Minimum ratio of failed shares.
    pub const FAILURES_FACTOR: f64 = 5.0;
    /// Minimum rise of the failed share.
    pub const FAILED_SHARE_RISE_MIN: f64 = 0.05;
    /// Time for which there must be data today.
    pub const LASTING_SECONDS_MIN: f64 = 600.0;
    /// Parts into which today's data is divided.
    pub const PARTS: usize = 6;
    /// Number of final parts that must each show the problem. The first third may be healthy: it defines which spans count as slow, so the
    /// other detectors cannot see an onset within it.
    pub const BAD_PARTS_MIN: usize = 4;
    /// This many healthy requests at the start of the data prove that the problem began later.
    pub const HEALTHY_REQUESTS_MIN: f64 = 20.0;
    /// Minimum number of requests in a part for its level to be computed.
    pub const PART_REQUESTS_MIN: f64 = 3.0;
    /// Minimum number of requests on the day before if only their mean is known. A smaller sample may miss the rare slow requests by
    /// chance.
    pub const MEAN_REQUESTS_MIN: f64 = 200.0;
    /// Severity of a problem that is found by comparison with the day before.
    pub const SEVERITY: f64 = 0.5;
    /// Share of the thresholds that each part must reach.
    pub const PART_SHARE_MIN: f64 = 0.5;
}

/// Old and marginal problems.
pub mod novelty {
    /// A problem can be marginal below this rate of affected requests.
    pub const MARGINAL_REQUESTS_PER_SECOND_MAX: f64 = 0.1;
    /// A marginal problem must also affect less than this share of the busiest service's requests.
    pub const MARGINAL_SHARE_MAX: f64 = 0.02;
    /// Share of the busiest service's requests from which an old failure is an incident, however low the request rate is.
    pub const MAJOR_SHARE: f64 = 0.25;
    /// Slowness by this factor is never marginal. Rarely used code varies by less, for example through cold starts.
    pub const STARK_FACTOR: f64 = 10.0;
    /// At this failed share, requests count as already broken, so a further rise is not new.
    pub const BROKEN_SHARE: f64 = 0.1;
    /// A path has its full weight if it carries at least this share of the busiest service's traffic.
    pub const FULL_REACH_SHARE: f64 = 0.1;
    /// The exponent with which the weight falls below [`FULL_REACH_SHARE`].
    pub const REACH_EXPONENT: f64 = 0.3;
    /// Weight of a problem that is older than the data.
    pub const OLD_WEIGHT: f64 = 0.4;
    /// The weight stops falling at this fraction of [`FULL_REACH_SHARE`].
    pub const REACH_SHARE_MIN: f64 = 0.01;
}

/// Renamed services.
pub mod successor {
    /// Time by which a successor may begin before or after the end of the old service. A rollout runs both for a while.
    pub const HANDOVER_SECONDS_MAX: f64 = 900.0;
    /// Maximum ratio between the rates of the old service and its successor.
    pub const RATE_FACTOR_MAX: f64 = 2.0;
}

/// The walk along calls.
pub mod blame {
    /// Share of an effect that a neighbour must account for to take the blame.
    pub const MOST: f64 = 0.5;
    /// Share of an effect that makes a neighbour a candidate.
    pub const MUCH: f64 = 0.3;
    /// Factor by which the calls per request must have grown for the caller to count as multiplying them.
    pub const MULTIPLE_MIN: f64 = 1.6;
    /// Minimum rise of the failed share at which additional calls may be retries of failed calls.
    pub const RETRIED_SHARE_MIN: f64 = 0.1;
    /// Failed calls count as timeouts if the duration has grown by at least this factor.
    pub const TIMEOUT_FACTOR: f64 = 2.0;
    /// Retries only replace failed calls while the successful ones grow by less than this ratio.
    pub const SUCCESSES_FACTOR_MAX: f64 = 1.2;
    /// A server counts as slow for all its clients if its mean duration has grown by at least this factor.
    pub const SLOWER_FACTOR: f64 = 1.2;
    /// Another edge counts as delayed too if it has at least the delay divided by this number.
    pub const DELAY_DIVISOR: f64 = 5.0;
    /// Calls count as continuing while they have at least this share of their usual rate.
    pub const CONTINUING_SHARE_MIN: f64 = 0.75;
    /// Minimum share of calls that must fail for an address to count as wrong.
    pub const WRONG_ADDRESS_SHARE_MIN: f64 = 0.9;
    /// Minimum number of calls that another client must make to be used for comparison.
    pub const COMPARED_CALLS_MIN: f64 = 10.0;
    /// Another client counts as unaffected if its rise is below the affected client's rise divided by this number.
    pub const UNAFFECTED_DIVISOR: f64 = 20.0;
    /// Share of the missing requests that lost calls must account for.
    pub const LOST_SHARE_MIN: f64 = 0.1;
    /// A rate below this share of the usual rate counts as silence.
    pub const SILENT_SHARE_MAX: f64 = 0.02;
    /// Minimum rise of the mean duration for failed calls to count as timeouts.
    pub const TIMEOUT_SECONDS_MIN: f64 = 0.05;
}

/// Side effects.
pub mod explain {
    /// Time by which an effect may seem to come before its cause, or to outlast it.
    pub const SLACK_SECONDS: f64 = 90.0;
    /// Ratio by which the traffic of a node must have grown for overload to explain its problem.
    pub const OVERLOAD_FACTOR: f64 = 1.3;
    /// Ratio by which traffic from outside must have grown to overload anything.
    pub const SURGE_FACTOR: f64 = 1.8;
    /// Maximum number of error lines that one failed request can explain.
    pub const ERRORS_PER_FAILURE_MAX: f64 = 10.0;
    /// Minimum severity at which slowness explains errors, which are then assumed to be timeouts.
    pub const TIMEOUT_SEVERITY_MIN: f64 = 0.5;
    /// An upstream still works if it receives more than this share of its usual requests.
    pub const SERVING_SHARE_MIN: f64 = 0.2;
}

/// Suspects.
pub mod suspects {
    /// Time by which the onsets of a cause and its effect may differ.
    pub const SLACK_SECONDS: f64 = 90.0;
    /// Share of their time that two problems must have in common if their onsets differ more. Rare events blur an onset.
    pub const COMMON_SHARE_MIN: f64 = 0.7;
    /// A deployment is the trigger of a problem that begins at most this long after it.
    pub const DEPLOYMENT_SECONDS_MAX: f64 = 180.0;
    /// Ratio by which all traffic must have grown to explain problems of other services.
    pub const SURGE_FACTOR: f64 = 2.5;
    /// Amount by which a proxy ranks lower or higher among equals.
    pub const PROXY_SIZE_SHIFT: f64 = 0.5;
    /// Amount by which a service ranks lower among equals if it relays errors.
    pub const RELAYED_SIZE_PENALTY: f64 = 0.5;
}

/// Dependencies that errors name.
pub mod named {
    /// Share of a service's most frequent new error that must name a dependency. A failure often logs two messages.
    pub const ERROR_SHARE_MIN: f64 = 0.3;
    /// Share of a service's new failures that must name a dependency. A logger may drop repetitions.
    pub const FAILURE_SHARE_MIN: f64 = 0.05;
    /// A harmed service ranks higher by this much among equals if its clients name it.
    pub const NAMED_SIZE_BONUS: f64 = 0.3;
    /// Share of a problem's time in which its errors must name the dependency.
    pub const COVERED_SHARE_MIN: f64 = 0.25;
    /// Minimum number of errors that must name a dependency to explain slow requests.
    pub const SLOWNESS_ERRORS_MIN: f64 = 5.0;
    /// Minimum number of requests that proves that a proxy route works.
    pub const HEALTHY_ROUTE_REQUESTS_MIN: f64 = 20.0;
    /// Maximum share of failed requests on a proxy route that counts as working.
    pub const HEALTHY_ROUTE_SHARE_MAX: f64 = 0.05;
}

/// Links between suspects.
pub mod links {
    /// Minimum number of traced services that must have the same error for it to count as shared. Two services may be a caller and its
    /// callee, which traces already relate.
    pub const TRACED_SERVICES_MIN: usize = 3;
    /// Size of a called database, which puts it before all other suspects that are down.
    pub const CALLED_DATABASE_SIZE: f64 = 2.0;
}

/// Hosts and zones.
pub mod places {
    /// Minimum ratio by which a problem must be worse inside a host or zone than outside. Processes elsewhere are affected too, through
    /// their calls.
    pub const WORSE_FACTOR: f64 = 2.5;
    /// Minimum number of requests, both inside and outside a host or zone, for comparing mean durations.
    pub const REQUESTS_MIN: f64 = 8.0;
    /// Maximum number of symptoms examined for each suspect.
    pub const SYMPTOMS_MAX: usize = 12;
    /// Minimum score for a host or zone to be blamed. A problem confined to it and a problem of the host itself each give two points, and a
    /// service that runs only there gives one.
    pub const POINTS_MIN: usize = 4;
    /// Points that a zone loses, and that a host with its own problem gains. A problem confined to a host is also confined to its zone, so
    /// a zone needs one more affected service.
    pub const HOST_ADVANTAGE: f64 = 1.5;
}

/// Attributes of bad requests.
pub mod distinction {
    /// Minimum number of bad spans, and of good spans, for a comparison.
    pub const SPANS_MIN: usize = 5;
    /// Maximum number of bad spans, and of good spans, that are examined.
    pub const SPANS_MAX: usize = 500;
    /// Share of the failed or slow spans that must have the value.
    pub const BAD_SHARE_MIN: f64 = 0.8;
    /// Maximum share of the other spans that may have the value.
    pub const GOOD_SHARE_MAX: f64 = 0.4;
    /// Share by which a less specific attribute must be better.
    pub const RANK_PENALTY_SHARE: f64 = 0.02;
}

/// Trefoil's own changes.
pub mod own_causes {
    /// Time by which the data may seem to end before the change, in addition to one step. Agents send in batches, and report only at
    /// intervals.
    pub const EARLY_MS_MAX: i64 = 90_000;
    /// Time by which the data may end after the change, in addition to one step.
    pub const LATE_MS_MAX: i64 = 150_000;
    /// Factor by which the failures per second may grow by chance while a rule drops the successful requests.
    pub const FAILURE_GROWTH_MAX: f64 = 1.5;
}

/// The strength of a symptom.
pub mod strength {
    /// Weight of a minor symptom. Others have 1 to 2, by their severity.
    pub const MINOR_WEIGHT: f64 = 0.5;
    /// A higher significance adds no strength.
    pub const SIGNIFICANCE_MAX: f64 = 1_000.0;
}

/// Groups of symptoms.
pub mod groups {
    /// Longest problem that a single restart explains.
    pub const RESTART_SECONDS_MAX: f64 = 180.0;
    /// Episodes that are closer together than this count as one occurrence.
    pub const PAUSE_SECONDS_MIN: f64 = 60.0;
    /// Minimum significance of an ongoing finding.
    pub const ONGOING_SIGNIFICANCE_MIN: f64 = 9.0;
    /// Significance that a finding needs after it has ended.
    pub const ENDED_SIGNIFICANCE_MIN: f64 = 14.0;
    /// Problems with the same cause that are closer together than this form one finding.
    pub const GROUP_GAP_SECONDS_MAX: f64 = 150.0;
}

/// The score of a finding.
pub mod score {
    /// Weights of the strongest signs of different kinds. The strongest counts in full, and each further one adds a fraction.
    pub const SIGN_WEIGHTS: [f64; 4] = [1.0, 0.3, 0.2, 0.1];
    /// Bonus for a problem that began at the start of the data. A cause comes before its effects.
    pub const EARLY_START_BONUS: f64 = 0.1;
    /// Bonus for a cause that was just deployed.
    pub const DEPLOYMENT_BONUS: f64 = 0.1;
    /// A problem that has not been seen for this time may be over.
    pub const SHORT_PAUSE_SECONDS: f64 = 30.0;
    /// Penalty for a problem that has not been seen for [`SHORT_PAUSE_SECONDS`].
    pub const SHORT_PAUSE_PENALTY: f64 = 0.25;
    /// A problem that has not been seen for this time is probably over.
    pub const LONG_PAUSE_SECONDS: f64 = 45.0;
    /// Penalty for a problem that has not been seen for [`LONG_PAUSE_SECONDS`].
    pub const LONG_PAUSE_PENALTY: f64 = 0.55;
    /// Weight of a harmless change that has ended.
    pub const FADED_WEIGHT: f64 = 0.5;
}

/// Evidence.
pub mod evidence {
    /// If at least this share of the failed or slow spans has an attribute, the summary says that only spans with that attribute are
    /// affected.
    pub const ONLY_SHARE_MIN: f64 = 0.97;
}

/// Findings.
pub mod findings {
    /// Maximum number of symptoms whose spans are searched for the onset.
    pub const ONSET_SYMPTOMS_MAX: usize = 3;
    /// A deployment explains a network delay that began at most this long after it. New pods show such a delay at once or not at all.
    pub const NETWORK_DEPLOYMENT_SECONDS_MAX: f64 = 180.0;
    /// Significance that one symptom of a strong finding must have.
    pub const CLEAR_SIGNIFICANCE_MIN: f64 = 1.5 * super::change::SIGNIFICANCE_STRONG;
    /// The score of an effect is divided by this, so that its guessed cause comes first.
    pub const GUESSED_EFFECT_DIVISOR: f64 = 2.0;
    /// A headline mentions a deployment that happened at most this long before the problem. The same limit applies to evidence about a
    /// service that is not the cause.
    pub const RELATED_DEPLOYMENT_SECONDS_MAX: f64 = 180.0;
    /// Time by which the onsets of the findings of one incident may differ.
    pub const SAME_ONSET_SECONDS_MAX: f64 = 180.0;
}
