use std::sync::mpsc;
use std::time::{Duration, UNIX_EPOCH};

use futures_util::{FutureExt, TryStreamExt};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use winnow_client::{Error, ErrorCode, Filter, Incomplete, Matches, Search};

use crate::mock::{Mock, accept, listen, ok, problem, reply, topic_at};

fn record(offset: u64) -> Value {
    json!({ "frame": "record", "partition": 0, "offset": offset, "timestamp": 1, "payload": { "n": offset } })
}

fn end(stop: &str, matched: u64) -> Value {
    json!({
        "frame": "end", "stop": stop, "is_complete": stop == "end_of_range", "continuation": stop, "partitions": [],
        "totals": { "examined": 10, "examined_bytes": 100, "matched": matched, "broken": 0, "deleted": 0, "left_out": {} },
    })
}

fn with(mut frame: Value, members: Value) -> Value {
    frame.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
    frame
}

fn frames(frames: &[Value]) -> String {
    ok(String::from_iter(frames.iter().map(|frame| format!("{frame}\n"))))
}

fn search(mock: &Mock) -> Search {
    mock.topic().search(&Filter::cel("true"))
}

/// Returns the offsets, and the error that came last.
async fn drain(matches: &mut Matches) -> (Vec<u64>, Option<Error>) {
    let (mut offsets, mut error) = (Vec::new(), None);
    while let Some(item) = matches.next().await {
        assert!(error.is_none(), "an item follows an error");
        match item {
            Ok(found) => offsets.push(found.offset),
            Err(last) => error = Some(last),
        }
    }
    (offsets, error)
}

fn why(error: Option<Error>) -> Incomplete {
    match error {
        Some(Error::SearchIncomplete(why)) => *why,
        other => panic!("expected an incomplete search, not {other:?}"),
    }
}

#[tokio::test]
async fn a_search_goes_on_with_the_continuation_and_what_is_left_of_its_limit() {
    let warned = json!({ "frame": "progress", "warnings": [{ "reason": "r", "hint": "h" }] });
    let mock = Mock::replying([
        frames(&[warned.clone(), record(1), json!({ "frame": "new" }), end("budget", 1)]),
        frames(&[warned, end("deadline", 0)]),
        frames(&[record(2), record(3), with(end("limit", 2), json!({ "held_back": [4] }))]),
    ])
    .await;
    let mut matches = search(&mock).limit(3).matches();
    assert!(matches!(drain(&mut matches).await, (offsets, None) if offsets == [1, 2, 3]));
    let sent =
        Vec::from_iter(mock.requests().iter().map(|sent| json!([sent.body["continuation"], sent.body["limit"]])));
    assert_eq!(sent, [json!([null, 3]), json!(["budget", 2]), json!(["deadline", 2])]);
    let summary = matches.summary();
    assert_eq!((summary.totals.examined, summary.warnings.len(), summary.is_complete), (30, 1, false));
    assert_eq!(summary.held_back, [("orders".to_owned(), 4)]);
}

#[tokio::test]
async fn a_reply_that_is_cut_off_or_damaged_is_incomplete_after_its_whole_matches() {
    let without_payload = json!({ "frame": "record", "partition": 0, "offset": 2 });
    for rest in [
        String::new(),
        record(2).to_string(),
        end("end_of_range", 1).to_string(),
        "{\n".to_owned(),
        format!("{without_payload}\n"),
        format!("{}\n", with(record(2), json!({ "offset": -1 }))),
        format!("{}\n", with(end("end_of_range", 1), json!({ "stop": null }))),
    ] {
        let mock = Mock::replying([frames(&[record(1)]) + &rest]).await;
        let (offsets, error) = drain(&mut search(&mock).matches()).await;
        assert_eq!(offsets, [1], "{rest}");
        assert!(matches!(why(error), Incomplete::Failed(_)), "{rest}");
    }
    let mock = Mock::replying([ok("")]).await;
    assert!(search(&mock).matches().try_next().await.is_err_and(|error| error.is_retryable()));
}

#[tokio::test]
async fn a_failed_partition_or_topic_is_an_error_also_with_on_problem() {
    let failed = problem("source_corrupt", false);
    for members in [
        json!({ "frame": "error", "stop": null, "problem": failed }),
        json!({ "partitions": [{ "partition": 0, "problem": failed }] }),
        json!({ "topics": [{ "topic": "a", "problem": failed }] }),
    ] {
        let mock = Mock::replying([frames(&[with(end("end_of_range", 0), members)])]).await;
        let (_, error) = drain(&mut search(&mock).on_problem(|_| {}).matches()).await;
        assert!(matches!(why(error), Incomplete::Failed(error) if error.code() == ErrorCode::SourceCorrupt));
    }
}

#[tokio::test]
async fn only_the_refusal_of_a_later_request_is_an_incomplete_search() {
    let refused = || reply(403, "", problem("forbidden", false));
    let mock = Mock::replying([refused(), frames(&[end("budget", 0)]), refused()]).await;
    assert!(matches!(drain(&mut search(&mock).matches()).await.1, Some(Error::Service(_))));
    assert!(matches!(why(drain(&mut search(&mock).matches()).await.1), Incomplete::Failed(Error::Service(_))));
}

#[tokio::test]
async fn deleted_offsets_are_an_error_unless_on_problem_hears_of_them() {
    let deleted = json!({ "frame": "problem", "partition": 0, "offset": 0, "deleted": 5 });
    let last = with(end("end_of_range", 1), json!({ "is_complete": false }));
    let mock = Mock::replying(vec![frames(&[deleted, record(5), last]); 3]).await;

    let (offsets, error) = drain(&mut search(&mock).matches()).await;
    assert_eq!((offsets, error.unwrap().code()), (vec![5], ErrorCode::SourceChanged));

    let (offsets, error) = drain(&mut search(&mock).follow()).await;
    assert!(offsets.is_empty() && matches!(why(error), Incomplete::Skipped(_)));

    let (sender, heard) = mpsc::channel();
    let mut matches = search(&mock).on_problem(move |problem| sender.send(problem.deleted).unwrap()).matches();
    assert!(drain(&mut matches).await.1.is_none());
    assert_eq!(Vec::from_iter(heard.try_iter()), [Some(5)]);
}

#[tokio::test]
async fn an_end_that_is_not_complete_is_never_taken_for_no_match() {
    let mock = Mock::replying([frames(&[with(end("end_of_range", 0), json!({ "is_complete": false }))])]).await;
    assert!(matches!(why(drain(&mut search(&mock).matches()).await.1), Incomplete::Unread));
}

#[tokio::test]
async fn a_quick_search_may_end_without_being_complete() {
    let mock = Mock::replying([frames(&[with(end("end_of_range", 0), json!({ "is_complete": false }))])]).await;
    let mut matches = search(&mock).no_read_to_end().matches();
    assert!(drain(&mut matches).await.1.is_none() && !matches.summary().is_complete);
}

#[tokio::test]
async fn a_future_that_is_dropped_after_every_byte_loses_no_match() {
    let (listener, address) = listen().await;
    let server = tokio::spawn(async move {
        for reply in [frames(&[record(1), record(2), end("budget", 2)]), frames(&[record(3), end("end_of_range", 1)])] {
            let (mut socket, _) = accept(&listener).await;
            socket.set_nodelay(true).unwrap();
            for byte in reply.bytes() {
                socket.write_all(&[byte]).await.unwrap();
                tokio::task::yield_now().await;
            }
        }
    });
    let mut matches = topic_at(&address).search(&Filter::cel("true")).matches();
    let (mut offsets, mut dropped) = (Vec::new(), 0);
    loop {
        match matches.next().now_or_never() {
            Some(Some(found)) => offsets.push(found.unwrap().offset),
            Some(None) => break,
            None => dropped += 1,
        }
        tokio::task::yield_now().await;
    }
    server.await.unwrap();
    assert_eq!(offsets, [1, 2, 3]);
    assert!(dropped > 100);
}

#[tokio::test]
async fn dropping_a_search_closes_its_connection() {
    let (listener, address) = listen().await;
    let server = tokio::spawn(async move {
        let (mut socket, _) = accept(&listener).await;
        socket.write_all(frames(&[record(1)]).as_bytes()).await.unwrap();
        socket.read(&mut [0]).await.unwrap()
    });
    topic_at(&address).search(&Filter::cel("true")).follow().next().await.unwrap().unwrap();
    assert_eq!(server.await.unwrap(), 0);
}

#[tokio::test]
async fn counts_add_up_over_replies_and_leave_out_progress() {
    let row = |count: u64, timestamp: Option<u64>, value: Value| json!({ "count": count, "timestamp": timestamp, "values": { "a": value } });
    let field = |value: Value| json!([{ "path": "b", "present": 2, "values": [{ "count": 2, "value": value }] }]);
    let first =
        json!({ "counts": [row(2, Some(9), json!(1)), row(7, None, json!(1))], "field_counts": field(json!(null)) });
    let second = json!({
        "counts": [row(1, Some(3), json!(null)), row(3, Some(9), json!(1.0)), row(2, Some(9), json!(1))],
        "field_counts": field(json!(null)), "counts_undecoded": u64::MAX,
    });
    let mock = Mock::replying([
        frames(&[with(first.clone(), json!({ "frame": "progress" })), with(end("budget", 9), first)]),
        frames(&[with(end("budget", 6), second)]),
        frames(&[with(end("end_of_range", 0), json!({ "counts_approximate": true, "counts_undecoded": 1 }))]),
    ])
    .await;
    let counts =
        search(&mock).on_problem(|_| ()).count().by(["a"]).every(Duration::from_secs(1)).each(["b"]).await.unwrap();
    let rows = Vec::from_iter(counts.rows.iter().map(|row| (row.timestamp, row.values["a"].get(), row.count)));
    assert_eq!(rows, [(Some(3), "null", 1), (Some(9), "1", 4), (Some(9), "1.0", 3), (None, "1", 7)]);
    assert_eq!((counts.fields[0].present, counts.fields[0].values[0].count), (4, 4));
    assert_eq!((counts.matched, counts.is_approximate, counts.undecoded), (15, true, u64::MAX));
}

#[tokio::test]
async fn approximate_rows_are_an_error_by_default() {
    let mock = Mock::replying([frames(&[with(end("end_of_range", 0), json!({ "counts_approximate": true }))])]).await;
    let error = search(&mock).count().by(["a"]).await.unwrap_err();
    assert_eq!(error.code().as_str(), "too_large");
}

#[tokio::test]
async fn swapped_times_and_an_interval_that_would_be_rounded_are_refused() {
    let mock = Mock::replying([]).await;
    let swapped = search(&mock).since(UNIX_EPOCH + Duration::from_secs(1)).until(UNIX_EPOCH);
    assert!(matches!(drain(&mut swapped.matches()).await.1, Some(Error::InvalidInput(_))));
    for interval in [Duration::ZERO, Duration::from_micros(1500), Duration::MAX] {
        assert!(matches!(search(&mock).count().every(interval).await, Err(Error::InvalidInput(_))));
    }
}

#[tokio::test]
async fn a_search_asks_for_padded_times() {
    let mock = Mock::replying([frames(&[end("end_of_range", 0)])]).await;
    assert!(search(&mock).pad_times().matches().next().await.is_none());
    assert_eq!(mock.requests()[0].body["pad_times"], true);
}
