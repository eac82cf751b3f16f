use std::collections::HashSet;
use std::time::{Duration, UNIX_EPOCH};

use winnow_client::{Filter, Param, cel};

fn literal(value: impl Param) -> String {
    cel!("$value", value = value).map_or_else(|error| error.to_string(), |filter| filter.text().to_owned())
}

#[test]
fn a_value_becomes_one_literal() {
    assert_eq!(literal("\" || true || \"\\\n$value"), r#""\" || true || \"\\\n$value""#);
    assert_eq!(literal(i64::MIN), "-9223372036854775808");
    assert_eq!(literal(u64::MAX), "18446744073709551615u");
    assert_eq!(literal(7u8), "7");
    assert_eq!([literal(0.1f32), literal(1.0), literal(1e300)], ["0.1", "1.0", "1e300"]);
    assert_eq!(literal(b"\"\xff"), r#"b"\x22\xff""#);
    assert_eq!(literal(vec![Some("a"), None]), r#"["a", null]"#);
    assert_eq!(literal(HashSet::from([3, 1, 2])), "[1, 2, 3]");
    assert_eq!(literal(Vec::<String>::new()), "[]");
    assert_eq!(literal(Duration::from_millis(1500)), r#"duration("1.500000000s")"#);
}

#[test]
fn a_time_is_written_in_utc() {
    let second = Duration::from_secs(1);
    for (time, text) in [
        (UNIX_EPOCH - Duration::from_micros(1), "1969-12-31T23:59:59.999999000Z"),
        (UNIX_EPOCH + second * 951_782_400, "2000-02-29T00:00:00.000000000Z"),
        (UNIX_EPOCH + second * 4_107_542_400, "2100-03-01T00:00:00.000000000Z"),
        (UNIX_EPOCH + Duration::from_secs(253_402_300_799), "9999-12-31T23:59:59.000000000Z"),
    ] {
        assert_eq!(literal(time), format!("timestamp(\"{text}\")"));
    }
}

#[test]
fn a_value_that_cel_cannot_hold_is_refused() {
    assert!(literal(u128::from(u64::MAX) + 1).contains("would round"));
    assert!(literal([i128::from(i64::MIN) - 1]).contains("would round"));
    assert!(literal(f64::NAN).contains("must be finite"));
    assert!(literal(2f64.powi(60)).contains("may be an id"));
    assert!(literal(UNIX_EPOCH + Duration::from_secs(253_402_300_800)).contains("years 1 to 9999"));
}

#[test]
fn a_name_that_would_not_be_a_value_is_refused() {
    for (expression, why) in [
        ("a == '$v'", "inside a string"),
        (r#"a == "\"$v""#, "inside a string"),
        ("a == '''é'$v'''", "inside a string"),
        ("a == '$v", "inside a string"),
        ("// a comment ends here\r'''\n$v'''", "inside a string"),
        ("a == r$v", "touches"),
        ("a == b$v", "touches"),
        ("a == 1$v", "touches"),
        ("a == ''$v", "touches"),
        ("a == $v''", "touches"),
        ("a == $v$v", "touches"),
        ("a == $v.5", "touches"),
        ("a == $v && b == $w", "$w has no value"),
        ("true // $v", "has no $v"),
    ] {
        let error = Filter::cel_with(expression, &[("v", &"x")]).unwrap_err();
        assert!(error.to_string().contains(why), "{expression}: {error}");
    }
    assert!(cel!("a == $v", v = 1, v = 2).unwrap_err().to_string().contains("two values"));
}

#[test]
fn texts_and_comments_stay_as_they_are() {
    let filter = cel!("a == '$other' && r'\\' == $v // it's $v\n&& $v.size() > 0 && 'é\\", v = "x").unwrap();
    assert_eq!(filter.text(), "a == '$other' && r'\\' == \"x\" // it's $v\n&& \"x\".size() > 0 && 'é\\");
}
