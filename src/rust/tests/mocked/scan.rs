use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::{FutureExt, TryStreamExt};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use winnow_client::{Error, Filter, ReplyForm, Scan, ScanFilter, Segment, SegmentRecord, Start, Winnow};

use crate::mock::{Mock, accept, listen, ok, problem, reply};

fn scan(winnow: &Winnow) -> Scan {
    let segment = Segment::records([SegmentRecord::new(1, "x")]);
    winnow.scan("mqtt", "readings", 0, [segment]).filter("a", &Filter::cel("true"))
}

fn counts(matched: u64) -> Value {
    json!({ "examined": matched, "matched": matched, "rejected": 0, "dropped": 0, "unevaluated_count": 0, "examined_bytes": 9 })
}

fn with(mut frame: Value, members: Value) -> Value {
    frame.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
    frame
}

fn page(offset: u64) -> Value {
    let page = json!({
        "frame": "page", "id": "a", "partition_id": 0, "generation": "", "policy": {}, "stop": "filled",
        "records": [{ "offset": offset, "timestamp": 0, "payload": "" }], "unevaluated": [],
        "next_scan_offset": offset + 1, "safe_ack_offset": offset, "continuation": format!("after {offset}"),
    });
    with(page, counts(1))
}

fn end(stop: &str, matched: u64) -> Value {
    json!({ "frame": "end", "filters": [{ "id": "a", "stop": stop, "totals": counts(matched), "continuation": "end" }] })
}

fn lines(frames: &[Value]) -> String {
    frames.iter().fold("{\"frame\":\"begin\",\"filters\":[]}\n".to_owned(), |text, frame| format!("{text}{frame}\n"))
}

async fn offsets(scan: Scan) -> Result<Vec<u64>, Error> {
    scan.pages().map_ok(|page| page.offsets).try_concat().await
}

#[tokio::test]
async fn a_warning_that_pages_repeat_is_kept_once() {
    let warned = |offset| with(page(offset), json!({ "warnings": [{ "reason": "heavy", "hint": "h" }] }));
    let mock = Mock::replying([ok(lines(&[page(1), warned(2), warned(3), end("end_of_visible", 3)]))]).await;
    let mut pages = scan(&mock.client()).pages();
    while pages.next().await.transpose().unwrap().is_some() {}
    assert_eq!(Vec::from_iter(pages.warnings()["a"].iter().map(|one| one.reason.as_str())), ["heavy"]);
}

#[tokio::test]
async fn hints_are_apart_from_warnings() {
    let hinted = with(page(1), json!({ "hints": [{ "reason": "no_record_fits", "hint": "h" }] }));
    let mock = Mock::replying([ok(lines(&[hinted, end("end_of_visible", 1)]))]).await;
    let mut pages = scan(&mock.client()).pages();
    while pages.next().await.transpose().unwrap().is_some() {}
    assert_eq!((pages.warnings().len(), pages.hints()["a"][0].reason.as_str()), (0, "no_record_fits"));
}

#[tokio::test]
async fn a_reply_without_its_last_frame_is_an_error_and_resume_keeps_every_place() {
    let cut_off = lines(&[page(1), end("end_of_visible", 1)]);
    let mock = Mock::replying([ok(cut_off.trim_end()), ok(lines(&[page(2)]))]).await;
    let late = ScanFilter::new(&Filter::cel("true")).start(Start::Offset(6));
    let mut pages = scan(&mock.client()).filter("b", late).partial().pages();
    assert_eq!(pages.next().await.unwrap().unwrap().offsets, [1]);
    let error = pages.next().await.unwrap().unwrap_err();
    assert!(matches!(error, Error::ScanIncomplete(_)) && error.is_retryable(), "{error}");
    assert!(pages.next().await.is_none() && !pages.is_complete() && mock.requests().len() == 1);

    pages.resume().next().await.unwrap().unwrap();
    let [first, second] = &mock.requests()[..] else { panic!("expected two requests") };
    let starts = [0, 1].map(|index| second.body["filters"][index]["start"].clone());
    assert_eq!(starts, [json!({ "continue": "after 1" }), json!({ "offset": 6 })]);
    assert_eq!(second.body["segments"], first.body["segments"]);
}

#[tokio::test]
async fn a_page_without_progress_keeps_the_offsets_of_the_position() {
    let empty =
        with(with(page(2), counts(0)), json!({ "records": [], "next_scan_offset": null, "safe_ack_offset": null }));
    let mut pages = scan(&Mock::replying([ok(lines(&[page(1), empty]))]).await.client()).pages();
    while pages.next().await.is_some() {}
    let position = &pages.positions()["a"];
    assert_eq!(
        (&*position.continuation, position.next_scan_offset, position.safe_ack_offset),
        ("after 2", Some(2), Some(1))
    );
}

#[tokio::test]
async fn an_invalid_reply_is_an_error() {
    let spoilt = |members| vec![with(page(1), members), end("end_of_visible", 1)];
    for frames in [
        spoilt(json!({ "partition_id": 1 })),
        spoilt(json!({ "generation": "other" })),
        spoilt(json!({ "id": "other" })),
        spoilt(json!({ "records": [] })),
        spoilt(json!({ "records": [{ "offset": 1, "timestamp": 0 }] })),
        spoilt(json!({ "unevaluated": [{ "offset": 1, "reason": "malformed" }] })),
        spoilt(json!({ "safe_ack_offset": 99 })),
        spoilt(json!({ "next_scan_offset": 1, "safe_ack_offset": null })),
        vec![page(1), page(1), end("end_of_visible", 2)],
        vec![page(2), end("end_of_visible", 2)],
        vec![json!({ "frame": "end", "filters": [] })],
    ] {
        let outcome = offsets(scan(&Mock::replying([ok(lines(&frames))]).await.client())).await;
        assert!(matches!(outcome, Err(Error::Reply(_))), "{frames:?}: {outcome:?}");
    }
}

#[tokio::test]
async fn only_a_partial_scan_may_end_at_a_deadline_and_none_at_a_stop_that_it_does_not_know() {
    for (stop, is_partial, is_ok) in [("deadline", false, false), ("deadline", true, true), ("newer", true, false)] {
        let mock = Mock::replying([ok(lines(&[end(stop, 0)]))]).await;
        let scan = if is_partial { scan(&mock.client()).partial() } else { scan(&mock.client()) };
        assert_eq!(offsets(scan).await.is_ok(), is_ok, "{stop}");
    }
}

#[tokio::test]
async fn a_refusal_is_retried_with_the_same_request_and_shard() {
    let refusal = |status, code| reply(status, "retry-after: 0\r\n", problem(code, true));
    let whole = ok(lines(&[page(1), end("end_of_visible", 1)]));
    let mock = Mock::replying([refusal(429, "capacity_exhausted"), refusal(503, "unavailable"), whole]).await;
    let waits = Arc::<Mutex<Vec<_>>>::default();
    let heard = waits.clone();
    let builder = Winnow::builder(&mock.address).shard("other");
    let winnow = builder.on_retry(move |error| heard.lock().unwrap().push(error.retry_after())).build().unwrap();
    let scan = scan(&winnow).shard("core-7").deadline(Duration::from_secs(2)).wait(Duration::from_secs(1));
    assert_eq!(offsets(scan.max_examined_bytes(5)).await.unwrap(), [1]);
    assert_eq!(*waits.lock().unwrap(), [Some(Duration::ZERO); 2]);
    for request in mock.requests() {
        assert!(request.head.contains("winnow-shard: core-7\r\n") && !request.head.contains("other"));
        assert_eq!(["deadline_ms", "wait_ms", "max_examined_bytes"].map(|name| &request.body[name]), [2000, 1000, 5]);
    }
}

#[tokio::test]
async fn a_future_that_is_dropped_after_every_byte_loses_no_page() {
    let (listener, address) = listen().await;
    tokio::spawn(async move {
        let (mut socket, _) = accept(&listener).await;
        socket.set_nodelay(true).unwrap();
        for byte in ok(lines(&[page(1), page(2), end("end_of_visible", 2)])).bytes() {
            socket.write_all(&[byte]).await.unwrap();
            tokio::task::yield_now().await;
        }
    });
    let mut pages = scan(&Winnow::new(address).unwrap()).pages();
    let (mut offsets, mut dropped) = (Vec::new(), 0);
    loop {
        match pages.next().now_or_never() {
            Some(Some(page)) => offsets.extend(page.unwrap().offsets),
            Some(None) => break,
            None => dropped += 1,
        }
        tokio::task::yield_now().await;
    }
    assert_eq!(offsets, [1, 2]);
    assert!(dropped > 100);
}

#[tokio::test]
async fn a_messagepack_reply_that_is_cut_at_any_byte_is_an_error() {
    let frames = [page(1), end("end_of_visible", 1)].map(|frame| rmp_serde::to_vec(&frame).unwrap()).concat();
    let whole = frames.len();
    let (listener, address) = listen().await;
    tokio::spawn(async move {
        let head = reply(200, "content-type: application/vnd.winnow.record-frames+msgpack\r\n", "");
        for length in 0..=whole {
            let (mut socket, request) = accept(&listener).await;
            assert!(request.head.contains("accept: application/vnd.winnow.record-frames+msgpack"));
            assert_eq!(request.body["segments"], json!([{ "records": [{ "offset": 1, "payload": b"x" }] }]));
            socket.write_all(&[head.as_bytes(), &frames[..length]].concat()).await.unwrap();
        }
    });
    let winnow = Winnow::new(address).unwrap();
    for length in 0..whole {
        assert!(offsets(scan(&winnow)).await.is_err_and(|error| error.is_retryable()), "{length}");
    }
    assert_eq!(offsets(scan(&winnow)).await.unwrap(), [1]);
}

#[tokio::test]
async fn scans_share_a_connection_until_one_is_dropped_before_its_end() {
    let (listener, address) = listen().await;
    let chunked =
        |text: String| format!("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n{:x}\r\n{text}\r\n", text.len());
    let server = tokio::spawn(async move {
        let (mut socket, _) = accept(&listener).await;
        socket.write_all((chunked(lines(&[end("end_of_visible", 0)])) + "0\r\n\r\n").as_bytes()).await.unwrap();
        assert_eq!(socket.read_u8().await.unwrap(), b'P');
        socket.write_all(chunked(lines(&[page(1)])).as_bytes()).await.unwrap();
        socket.read_to_end(&mut Vec::new()).await.unwrap();
    });
    let winnow = Winnow::new(address).unwrap();
    assert!(offsets(scan(&winnow)).await.unwrap().is_empty());
    assert_eq!(scan(&winnow).pages().next().await.unwrap().unwrap().offsets, [1]);
    server.await.unwrap();
}

/// The end of a sparse scan in which `a` has had one match in a page, and `b` has this entry in `others`.
fn sparse_end(matches: Value) -> Value {
    let others = json!({ "count": 1, "next_scan_offset": 9, "matches": [matches] });
    with(end("end_of_visible", 1), json!({ "others": others, "refused": [] }))
}

fn sparse_scan(mock: &Mock) -> Scan {
    scan(&mock.client()).filter("b", &Filter::cel("true")).reply(ReplyForm::Records)
}

#[tokio::test]
async fn a_sparse_scan_that_is_cut_off_or_breaks_is_repeated_from_its_start() {
    let broken = json!({ "frame": "error", "problem": problem("unavailable", true), "filters": [] });
    let end = sparse_end(json!({ "id": "b", "matched": 2, "offsets": [4, 8] }));
    let replies = [lines(&[page(1)]), lines(&[page(1), broken]), lines(&[page(1), end])];
    let mock = Mock::replying(replies.map(ok)).await;
    // A spawned future must be `Send`.
    let result = tokio::spawn(sparse_scan(&mock).sparse()).await.unwrap().unwrap();
    assert_eq!(["a", "b"].map(|id| result.matches[id].offsets.clone()), [vec![1], vec![4, 8]]);
    assert_eq!((result.matches["a"].records.len(), mock.requests().len()), (1, 3));
}

#[tokio::test]
async fn the_hints_of_a_sparse_scan_are_apart_from_its_warnings() {
    let hints = json!([{ "reason": "no_record_fits", "hint": "h" }]);
    let begin = json!({ "frame": "begin", "filters": [{ "id": "b", "hints": hints }] });
    let hinted = with(page(1), json!({ "hints": hints }));
    let end = sparse_end(json!({ "id": "b", "matched": 1, "offsets": [4] }));
    let mock = Mock::replying([ok(format!("{begin}\n{hinted}\n{end}\n"))]).await;
    let result = sparse_scan(&mock).sparse().await.unwrap();
    assert_eq!(["a", "b"].map(|id| result.hints[id][0].reason.as_str()), ["no_record_fits"; 2]);
    assert!(result.warnings.is_empty());
}

#[tokio::test]
async fn a_sparse_reply_must_account_for_every_filter_and_page() {
    let good = sparse_end(json!({ "id": "b", "matched": 1, "offsets": [4] }));
    for frames in [
        vec![page(1), end("end_of_visible", 1)],
        vec![good.clone()],
        vec![page(1), page(1), good.clone()],
        vec![page(1), with(page(1), json!({ "id": "b" })), good.clone()],
        vec![page(1), with(good, json!({ "others": { "count": 0, "matches": [] } }))],
        vec![page(1), sparse_end(json!({ "id": "a", "matched": 1, "offsets": [4] }))],
        vec![page(1), sparse_end(json!({ "id": "other", "matched": 1, "offsets": [4] }))],
        vec![page(1), sparse_end(json!({ "id": "b", "matched": 2, "offsets": [4] }))],
        vec![page(1), sparse_end(json!({ "id": "b", "matched": 1, "offsets": [9] }))],
    ] {
        let outcome = sparse_scan(&Mock::replying([ok(lines(&frames))]).await).sparse().await;
        assert!(matches!(outcome, Err(Error::Reply(_))), "{frames:?}: {outcome:?}");
    }
}
