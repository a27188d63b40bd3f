use super::*;

#[test]
fn variables_are_replaced() {
    let lookup = |name: &str, _: &str| (name == "PORT").then(|| "3100".to_owned());
    for (text, expected) in [
        ("port: ${PORT}", "port: 3100"),
        ("port: $PORT.", "port: 3100."),
        ("a: ${NONE:x} ${NONE:-y} ${NONE}|", "a: x y |"),
        ("price: $$5 $5 $", "price: $5 $5 $"),
        ("open: ${PORT", "open: ${PORT"),
        ("replacement: ${1}:${PORT} $1$PORT $${1}", "replacement: ${1}:3100 $13100 ${1}"),
    ] {
        assert_eq!(expand_with(text, lookup), expected, "{text}");
    }
}

#[test]
fn hashes_of_passwords_stay() {
    let hash = "$2b$04$PORTL1I1BggJMJwxGaiy2.0Ugc8VdV0drDSw.KyAvPGUqE8i8DoBW";
    let lookup = |name: &str, _: &str| Some(format!("({name})"));
    assert_eq!(expand_with(&format!("a: {hash} $PORT"), lookup), format!("a: {hash} (PORT)"));
    assert_eq!(expand_with(&hash.replace('$', "$$"), lookup), hash, "the older way to write it");
    // Neither too short a text nor one with other characters is a hash.
    assert_eq!(
        expand_with(&hash[..59], lookup),
        "$2b$04(PORTL1I1BggJMJwxGaiy2).0Ugc8VdV0drDSw.KyAvPGUqE8i8DoB"
    );
    assert_eq!(expand_with("$2b$04$é", lookup), "$2b$04$é");
}

#[test]
fn variables_without_a_value_are_named() {
    let names = unset("${PATH} $NOWHERE_A ${NOWHERE_B} ${NOWHERE_C:-x} ${1} $$NOWHERE_D");
    assert_eq!(names.into_iter().collect::<Vec<_>>(), ["NOWHERE_A", "NOWHERE_B"]);
}

#[test]
fn operators_change_the_value() {
    let lookup = |name: &str, _: &str| (name == "HOST").then(|| "web.EU.example".to_owned());
    for (text, expected) in [
        ("${NONE:=a} ${NONE=b:c} ${HOST:=d} ${NONE:-=e} ${NONE:/f#g}", "a b:c web.EU.example =e /f#g"),
        ("${HOST^^} ${HOST,,} ${HOST^}", "WEB.EU.EXAMPLE web.eu.example Web.EU.example"),
        (
            "${HOST%%.*} ${HOST%.*} ${HOST##*.} ${HOST#*.} ${HOST#x}",
            "web web.EU example EU.example web.EU.example",
        ),
        ("${HOST/./-} ${HOST//./-} ${NONE^^}|", "web-EU.example web-EU-example |"),
    ] {
        assert_eq!(expand_with(text, lookup), expected, "{text}");
    }
}
