//! Metrics about the clock of the host.

use super::{Host, Samples};
use crate::source::kernel::{numbered, word};

pub fn time(samples: &mut Samples, host: &Host) {
    let now = jiff::Timestamp::now();
    samples.add("node_time_seconds", &[], now.as_duration().as_secs_f64());
    let zone = jiff::tz::TimeZone::system();
    let zone = zone.to_offset_info(now);
    let labels = [("time_zone", zone.abbreviation())];
    samples.add("node_time_zone_offset_seconds", &labels, f64::from(zone.offset().seconds()));
    for (device, folder) in numbered(host.paths.sys.join("devices/system/clocksource"), "clocksource") {
        for kind in ["available", "current"] {
            for source in word(folder.join(format!("{kind}_clocksource"))).split_whitespace() {
                let labels = [("device", device.as_str()), ("clocksource", source)];
                samples.add(&format!("node_time_clocksource_{kind}_info"), &labels, 1.0);
            }
        }
    }
}

/// Adds the `node_timex_*` metrics, which show how well the clock follows a time server.
pub fn synchronization(samples: &mut Samples, _: &Host) {
    let Some(clock) = base::platform::clock_synchronization() else { return };
    for (name, value) in [
        ("sync_status", f64::from(clock.is_synchronized)),
        ("offset_seconds", clock.offset_seconds),
        ("frequency_adjustment_ratio", clock.frequency_ratio),
        ("maxerror_seconds", clock.maximum_error_seconds),
        ("estimated_error_seconds", clock.estimated_error_seconds),
        ("status", f64::from(clock.status)),
        ("loop_time_constant", clock.loop_time_constant),
        ("tick_seconds", clock.tick_seconds),
        ("pps_frequency_hertz", clock.pps_frequency_hertz),
        ("pps_jitter_seconds", clock.pps_jitter_seconds),
        ("pps_shift_seconds", clock.pps_shift_seconds),
        ("pps_stability_hertz", clock.pps_stability_hertz),
        ("pps_jitter_total", clock.pps_jitter_count),
        ("pps_calibration_total", clock.pps_calibration_count),
        ("pps_error_total", clock.pps_error_count),
        ("pps_stability_exceeded_total", clock.pps_stability_exceeded_count),
        ("tai_offset_seconds", clock.tai_offset_seconds),
    ] {
        samples.add(&format!("node_timex_{name}"), &[], value);
    }
}
