use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::json;
use tokio::io::AsyncWriteExt;
use winnow_client::{Error, ErrorCode, Filter, Source, TestRecord, Winnow};

use crate::mock::{Mock, accept, listen, ok, problem, reply};

const NO_SOURCES: &str = r#"{"sources":[]}"#;

#[test]
fn a_malformed_option_is_refused_without_repeating_it() {
    let local = || Winnow::builder("http://127.0.0.1:7373");
    for builder in [
        Winnow::builder("127.0.0.1:9/secret"),
        Winnow::builder("ftp://127.0.0.1/secret"),
        Winnow::builder("http://me:secret@127.0.0.1"),
        Winnow::builder("http://127.0.0.1?secret"),
        local().token("secret\n"),
        local().token(""),
        local().shard("secret\n"),
        local().ca_pem("secret"),
        Winnow::builder("https://127.0.0.1:9").ca_pem("secret.pem"),
    ] {
        let error = builder.build().unwrap_err();
        assert!(matches!(&error, Error::InvalidInput(message) if !message.contains("secret")), "{error:?}");
    }
    let builder = local().token("secret");
    assert!(!format!("{builder:?}").contains("secret"));
    assert!(!format!("{:?}", builder.build().unwrap()).contains("secret"));
}

#[test]
fn a_refused_address_is_told_its_own_mistake() {
    for (address, words) in [
        ("127.0.0.1:7373", "begin with http://"),
        ("localhost:7373", "begin with http://"),
        ("iggy://me:secret@localhost", "not the broker's"),
        ("http://me:secret@localhost", "can't hold credentials"),
        ("http://localhost?a", "can't have a ?"),
        ("http://localhost:73730", "no valid host and port"),
    ] {
        let error = Winnow::new(address).unwrap_err();
        assert!(error.to_string().contains(words), "{address}: {error}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_that_main_returns_shows_its_message() {
    let (_silent, address) = listen().await;
    let silent = Winnow::builder(address).on_retry(|_| {}).build().unwrap();
    let unreachable = Winnow::builder(listen().await.1).on_retry(|_| {}).build().unwrap();
    for error in [
        Winnow::new("nowhere").unwrap_err(),
        silent.view("v").delete().await.unwrap_err(),
        unreachable.sources().await.unwrap_err(),
    ] {
        assert_eq!(format!("{error:?}"), error.to_string());
        if let Error::Transport(inner) = &error {
            assert_eq!(format!("{inner:?}"), error.to_string());
        }
    }
}

#[tokio::test]
async fn each_attempt_has_the_shard_the_path_of_the_address_and_a_fresh_token() {
    let mock = Mock::replying([reply(502, "", "<html>"), ok(NO_SOURCES)]).await;
    let calls = AtomicU32::new(0);
    let fetch = move || std::future::ready(Ok::<_, String>(format!("t{}", calls.fetch_add(1, Relaxed))));
    let winnow = Winnow::builder(format!("{}/under/", mock.address)).shard("s").token_with(fetch).build().unwrap();
    assert_eq!(winnow.sources().await.unwrap(), []);
    let requests = mock.requests();
    assert_eq!(requests.len(), 2);
    for (index, request) in requests.iter().enumerate() {
        for part in ["GET /under/v1/sources ", "winnow-shard: s\r", &format!("authorization: Bearer t{index}\r")] {
            assert!(request.head.contains(part), "{request:?}");
        }
    }
}

#[tokio::test]
async fn a_redirect_is_not_followed() {
    let other = Mock::replying([ok(NO_SOURCES)]).await;
    let mock = Mock::replying([reply(307, &format!("location: {}/v1/sources\r\n", other.address), "")]).await;
    assert!(matches!(mock.client().sources().await, Err(Error::Reply(_))));
    assert!(other.requests().is_empty());
}

/// A test can't safely change its own environment, so it runs another one in a new process.
#[tokio::test]
async fn a_proxy_in_the_environment_is_not_used() {
    let proxy = Mock::replying([ok(NO_SOURCES)]).await;
    let mut other = Command::new(std::env::current_exe().unwrap());
    other.arg("a_redirect_is_not_followed").env_clear().env("ALL_PROXY", &proxy.address);
    let output = tokio::task::spawn_blocking(move || other.output()).await.unwrap().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
    assert!(proxy.requests().is_empty());
}

#[tokio::test]
async fn a_refusal_keeps_a_code_that_the_client_does_not_know_and_waits_at_most_a_minute() {
    let mock = Mock::replying([reply(400, "retry-after: 86400\r\n", problem("brand_new", false))]).await;
    let error = mock.client().sources().await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::Other("brand_new".to_owned()));
    assert_eq!((error.is_retryable(), error.retry_after()), (false, Some(Duration::from_secs(60))));
    assert_eq!(error.to_string(), "It went wrong.");
}

#[tokio::test]
async fn a_date_in_retry_after_counts_from_the_date_of_the_reply_or_else_from_now() {
    let sent = "date: Tue, 01 Jun 2021 10:00:00 GMT\r\n";
    for (date, after, seconds) in [
        (sent, "Tue, 01 Jun 2021 10:00:07 GMT", Some(7)),
        (sent, "Tuesday, 01-Jun-21 10:00:08 GMT", Some(8)),
        (sent, "Tue Jun  1 10:00:09 2021", Some(9)),
        (sent, "soon", None),
        ("", "Tue, 01 Jun 2021 10:00:07 GMT", Some(0)),
        ("", "Fri, 31 Dec 9999 23:59:59 GMT", Some(60)),
    ] {
        let headers = format!("{date}retry-after: {after}\r\n");
        let mock = Mock::replying([reply(403, &headers, problem("forbidden", false))]).await;
        let error = mock.client().sources().await.unwrap_err();
        assert_eq!(error.retry_after(), seconds.map(Duration::from_secs), "{after}");
    }
}

#[tokio::test]
async fn a_reply_that_is_not_the_services_is_an_error() {
    for body in ["", "<html>", "[]", "{}", r#"{"sources":7}"#, &"[".repeat(100_000)] {
        let mock = Mock::replying([ok(body)]).await;
        assert!(matches!(mock.client().sources().await, Err(Error::Reply(_))), "{body:.20}");
    }
}

#[tokio::test]
async fn the_deepest_explanation_is_read_and_an_endless_one_is_refused() {
    for (levels, is_read) in [(64, true), (126, true), (100_000, false)] {
        let root = r#"{"label":"]}\"]}","children":["#.repeat(levels) + &"]}".repeat(levels);
        let mock = Mock::replying([ok(format!(r#"{{"explanation":{{"verdict":"selected","root":{root}}}}}"#))]).await;
        let trial = mock.topic().test(&Filter::cel("true"), &TestRecord::tombstone()).await;
        assert_eq!(trial.is_ok(), is_read, "{levels}");
    }
}

#[tokio::test]
async fn a_reply_without_an_end_is_refused() {
    let (listener, address) = listen().await;
    tokio::spawn(async move {
        let (mut socket, _) = accept(&listener).await;
        socket.write_all(ok("").as_bytes()).await.unwrap();
        let spaces = vec![b' '; 1 << 20];
        while socket.write_all(&spaces).await.is_ok() {}
    });
    let error = Winnow::new(address).unwrap().sources().await.unwrap_err();
    assert!(matches!(&error, Error::Reply(message) if message.contains("256 MiB")), "{error:?}");
}

#[tokio::test(start_paused = true)]
async fn a_silent_service_gets_six_attempts() {
    let (_listener, address) = listen().await;
    let heard = Arc::new(Mutex::new(Vec::new()));
    let retries = heard.clone();
    let winnow = Winnow::builder(address).on_retry(move |error| retries.lock().unwrap().push(error.code()));
    let error = winnow.build().unwrap().sources().await.unwrap_err();
    assert!(error.is_retryable() && error.to_string().contains("silent for 30s"), "{error}");
    assert_eq!(*heard.lock().unwrap(), vec![ErrorCode::Unavailable; 5]);
}

#[tokio::test]
async fn topics_come_from_all_pages_and_a_page_that_repeats_is_an_error() {
    let page = |name: &str, next: Option<&str>| {
        ok(json!({ "topics": [{ "stream": "s", "topic": name, "partition_count": 1 }], "next_after": next }))
    };
    let mock =
        Mock::replying([page("a", Some("s/a&")), page("b", None), page("a", Some("x")), page("a", Some("x"))]).await;
    let topics = mock.client().topics_without_figures(&Source::broker("k")).await.unwrap();
    assert_eq!(Vec::from_iter(topics.iter().map(|topic| (&*topic.name, topic.records))), [("a", None), ("b", None)]);
    assert!(mock.requests()[1].head.contains("?source=k&kind=broker&offsets=false&after=s%2Fa%26 "));
    assert!(matches!(mock.client().topics(&Source::broker("k")).await, Err(Error::Reply(_))));
}
