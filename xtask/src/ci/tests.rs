use super::STEPS;

#[test]
fn the_script_of_continuous_integration_names_every_step() {
    let commands = include_str!("../../../.ci/run").lines().filter(|line| !line.starts_with('#'));
    let arguments = commands.filter_map(|line| Some(line.split_once("cargo x ci ")?.1));
    let named: Vec<&str> = arguments.flat_map(str::split_whitespace).collect();
    for (step, _) in STEPS {
        assert!(named.contains(step), ".ci/run does not run the step {step}");
    }
}
