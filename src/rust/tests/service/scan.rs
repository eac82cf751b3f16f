use std::time::{Duration, UNIX_EPOCH};

use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use winnow_client::{
    Error, ErrorCode, Filter, HeaderValue, Pages, ReplyForm, Scan, ScanFilter, ScanPage, Segment, SegmentFormat,
    SegmentRecord, Start, Stop, Winnow,
};

use crate::{stored, variable, winnow};

const PRODUCER: u64 = i64::MAX as u64;

fn scan(segments: impl IntoIterator<Item = Segment>) -> Scan {
    winnow().scan("mqtt", "readings", 3, segments)
}

fn scan_all(segment: Segment) -> Scan {
    scan([segment]).filter("all", &Filter::cel("true"))
}

/// Offset `n` has the time of `n + 1` seconds.
fn ten() -> Segment {
    let time = |n: u64| UNIX_EPOCH + Duration::from_secs(n + 1);
    Segment::records((0..10).map(|n| SegmentRecord::new(n, format!(r#"{{"n":{n}}}"#)).time(time(n))))
}

fn broken() -> Segment {
    Segment::bytes("{\"n\":0}\n{\"n\":\n{\"n\":2}\n").format(SegmentFormat::Ndjson)
}

fn transactions() -> Vec<u8> {
    std::fs::read(variable("TRANSACTIONS_FILE")).unwrap()
}

/// Returns the pages, and the error that follows them.
async fn read(pages: &mut Pages) -> (Vec<ScanPage>, Option<Error>) {
    let mut read = Vec::new();
    while let Some(page) = pages.next().await {
        match page {
            Ok(page) => read.push(page),
            Err(error) => return (read, Some(error)),
        }
    }
    (read, None)
}

async fn all(scan: Scan) -> Vec<ScanPage> {
    futures_util::TryStreamExt::try_collect(scan.pages()).await.unwrap()
}

fn offsets(pages: &[ScanPage], id: &str) -> Vec<u64> {
    pages.iter().filter(|page| page.filter_id == id).flat_map(|page| page.offsets.clone()).collect()
}

/// Returns a client for one request, in whose `Accept` the service finds no type of MessagePack that it knows.
async fn json_only() -> Winnow {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        let (mut client, _) = listener.accept().await.unwrap();
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(client.read_u8().await.unwrap().into());
        }
        assert!(head.contains("record-frames+msgpack"));
        let mut service = TcpStream::connect(variable("WINNOW_ADDRESS").trim_start_matches("http://")).await.unwrap();
        service.write_all(head.replace("+msgpack", "+unknown").as_bytes()).await.unwrap();
        _ = copy_bidirectional(&mut client, &mut service).await;
    });
    Winnow::new(address).unwrap()
}

#[tokio::test]
async fn random_stored_records_are_the_same_in_messagepack_and_in_json() {
    for path in ["random/iggy.log", "random/kafka.log", "random/lines.ndjson"] {
        for reply in [ReplyForm::Records, ReplyForm::Headers] {
            let read = async |winnow: Winnow| {
                let scan = winnow.scan("mqtt", "readings", 0, [Segment::in_store("data", path)]);
                let pages = all(scan.filter("all", &Filter::cel("true")).reply(reply)).await;
                // Unlike `==`, the text takes NaN as equal to itself.
                Vec::from_iter(pages.iter().flat_map(|page| &page.records).map(|record| format!("{record:?}")))
            };
            let records = read(winnow()).await;
            assert_eq!(records.len(), 300);
            assert_eq!(records, read(json_only().await).await, "{path}");
        }
    }
}

#[tokio::test]
async fn a_list_of_records_comes_back_as_it_was_sent() {
    let binary = Vec::from_iter(0..=255);
    let headers = [
        (&b"a"[..], HeaderValue::Text("é".into())),
        (b"a", HeaderValue::Bytes(vec![255])),
        (b"\xfe", HeaderValue::Null),
        (b"u", HeaderValue::Uint(u64::MAX)),
        (b"f", HeaderValue::Float(f64::NEG_INFINITY)),
    ];
    let rich = SegmentRecord::new(1 << 32, &binary).key([0]);
    let records = [
        SegmentRecord::new(5, "").time(UNIX_EPOCH + Duration::from_micros(7)),
        headers.iter().fold(rich, |record, (key, value)| record.header(key, value.clone())),
        SegmentRecord::tombstone((1 << 53) - 2).key("abcd"),
    ];
    let scanned = tokio::spawn(all(scan_all(Segment::records(records)))).await.unwrap();
    let found = Vec::from_iter(scanned.into_iter().flat_map(|page| page.records));
    assert_eq!(Vec::from_iter(found[1].headers.iter().map(|one| (&one.key[..], one.value.clone()))), headers);
    assert_eq!(
        Vec::from_iter(found.into_iter().map(|one| (one.partition, one.offset, one.payload, one.key, one.timestamp))),
        [
            (3, 5, Some(vec![]), None, 7),
            (3, 1 << 32, Some(binary), Some(vec![0]), 0),
            (3, (1 << 53) - 2, None, Some(b"abcd".to_vec()), 0)
        ]
    );
}

#[tokio::test]
async fn each_form_of_reply_has_what_was_asked_for() {
    for (reply, payloads, listed) in [
        (ReplyForm::Records, vec![Some(b"x".to_vec()), None], vec![1, 4]),
        (ReplyForm::Headers, vec![Some(vec![]), None], vec![1, 4]),
        (ReplyForm::Offsets, vec![], vec![1, 4]),
        (ReplyForm::Count, vec![], vec![]),
    ] {
        let segment = Segment::records([SegmentRecord::new(1, "x"), SegmentRecord::tombstone(4)]);
        let pages = all(scan_all(segment).reply(reply).option("diagnostic", true)).await;
        assert_eq!(
            Vec::from_iter(pages.iter().flat_map(|page| &page.records).map(|one| one.payload.clone())),
            payloads
        );
        assert_eq!((offsets(&pages, "all"), pages.iter().map(|page| page.counts.matched).sum()), (listed, 2_u64));
        assert!(pages.iter().all(|page| page.position.safe_ack_offset.is_none()));
    }
}

#[tokio::test]
async fn bytes_and_files_take_the_checks_of_a_segment() {
    let fetched = Segment::bytes(transactions()).format(SegmentFormat::Kafka).aborted(PRODUCER, 0, None);
    for segment in [fetched.clone(), Segment::in_store("data", "transactions.log").aborted(PRODUCER, 0, Some(1))] {
        assert_eq!(offsets(&all(scan_all(segment)).await, "all"), [2]);
    }
    let uncommitted = scan_all(fetched.clone()).isolation(winnow_client::Isolation::Uncommitted);
    assert_eq!(offsets(&all(uncommitted).await, "all"), [0, 2]);
    assert_eq!(offsets(&all(scan_all(Segment::bytes(transactions()))).await, "all"), [2]);

    let mut damaged = transactions();
    let digit = damaged.windows(3).position(|bytes| bytes == b"100").unwrap();
    damaged[digit] = b'9';
    assert_eq!(offsets(&all(scan_all(Segment::bytes(&damaged).verify_checksums(false))).await, "all"), [2]);
    let refused = scan_all(Segment::bytes(damaged)).pages().next().await.unwrap().unwrap_err();
    assert!(matches!(&refused, Error::Service(problem) if problem.code == ErrorCode::SourceCorrupt), "{refused}");
}

#[tokio::test]
async fn deleted_offsets_and_records_that_were_not_evaluated_are_counted() {
    let policy = |name: &str| Filter::cel("n >= 0").option("fault_policy", name);
    let segment = broken().base_offset(10).log_start(11).last_offset(11);
    let scan = scan([segment]).filter("drop", &policy("drop")).filter("pass", &policy("pass"));
    let mut scanned = scan.start(Start::Offset(4)).pages();
    let (pages, error) = read(&mut scanned).await;
    assert!(error.is_none(), "{error:?}");
    assert_eq!((offsets(&pages, "drop"), offsets(&pages, "pass")), (vec![], vec![11]));
    assert_eq!(pages.iter().map(|page| page.skipped_offsets).sum::<u64>(), 2 * 7);
    assert_eq!(pages.iter().find_map(|page| page.records.first()).unwrap().unevaluated.as_deref(), Some("malformed"));
    assert_eq!(scanned.ends()["drop"].totals.left_out["malformed"], 1);
}

#[tokio::test]
async fn each_filter_has_its_own_start_and_pages() {
    let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
    let late = ScanFilter::new(&Filter::cel("true")).start(Start::Offset(6));
    let scan = scan([ten()]).filter("low", &Filter::cel("n < 5")).filter("late", late);
    let pages = all(scan.start(Start::Time(at(2))).until(at(9)).count(2)).await;
    assert_eq!((offsets(&pages, "low"), offsets(&pages, "late")), (vec![1, 2, 3, 4], vec![6, 7]));
    assert_eq!(pages.iter().map(|page| page.records.len()).max(), Some(2));
}

#[tokio::test]
async fn a_topic_scans_its_own_partition_by_a_group_or_a_revision() {
    let orders = stored("orders");
    let binding = orders.group("rust-scanned").create(&Filter::cel("n == 7")).await.unwrap().binding.unwrap();
    let scan = orders.scan(1).filter("group", ScanFilter::group("rust-scanned").start(Start::Next));
    let pages = all(scan.filter("saved", ScanFilter::revision(binding.filter_id, binding.revision))).await;
    assert_eq!((offsets(&pages, "group"), offsets(&pages, "saved")), (vec![7], vec![7]));
    assert!(pages.iter().all(|page| page.policy.digest.as_ref() == Some(&binding.digest)));
}

#[tokio::test]
async fn a_budget_that_hides_a_match_is_an_error_and_resume_goes_on() {
    let mut cut = scan([ten()]).filter("last", &Filter::cel("n == 9")).max_examined(6).pages();
    let (pages, error) = read(&mut cut).await;
    assert!(matches!(error, Some(Error::ScanIncomplete(_))) && offsets(&pages, "last").is_empty());
    assert!(!cut.is_complete() && cut.next().await.is_none());
    assert_eq!((&cut.ends()["last"].stop, cut.ends()["last"].budget.as_deref()), (&Stop::Budget, Some("examined")));

    let mut rest = cut.resume();
    assert_eq!(offsets(&read(&mut rest).await.0, "last"), [9]);
    assert!(rest.is_complete());
}

#[tokio::test]
async fn a_partial_scan_gives_a_continuation_for_later_segments() {
    let mut first = scan_all(ten()).generation("g").count(1).max_pages(8).partial().pages();
    assert!(read(&mut first).await.1.is_none() && !first.is_complete());
    let later = scan([ten(), Segment::records([SegmentRecord::new(20, "")])]).filter("all", &Filter::cel("true"));
    let later = later.continuation(&first.positions()["all"].continuation);
    assert_eq!(offsets(&all(later.clone().generation("g")).await, "all"), [8, 9, 20]);
    assert_eq!(read(&mut later.generation("purged").pages()).await.1.unwrap().code(), ErrorCode::SourceChanged);
}

#[tokio::test]
async fn a_fault_is_an_error_even_in_a_partial_scan_but_stops_no_other_filter() {
    let mut scanned = scan_all(broken()).filter("reads", &Filter::cel("n >= 0")).partial().pages();
    let (pages, error) = read(&mut scanned).await;
    assert_eq!((offsets(&pages, "all"), offsets(&pages, "reads")), (vec![0, 1, 2], vec![0]));
    assert!(error.unwrap().to_string().contains(r#""reads" can't evaluate record 1: malformed"#));
    assert!(scanned.ends()["all"].is_complete());
}

#[tokio::test]
async fn an_oversized_match_gets_advice_that_works() {
    let scan = scan_all(Segment::records([SegmentRecord::new(0, [0; 5000])])).max_reply_bytes(1000);
    assert!(read(&mut scan.clone().pages()).await.1.unwrap().to_string().contains("large_records"));
    assert_eq!(offsets(&all(scan.large_records(true)).await, "all"), [0]);
}

#[tokio::test]
async fn an_error_frame_says_where_each_filter_can_go_on() {
    let bytes = transactions();
    let torn = Segment::bytes(&bytes[..bytes.len() - 3]).aborted(PRODUCER, 0, None).last_offset(3);
    let mut damaged = scan_all(torn.clone()).filter("none", &Filter::cel("n == 0")).pages();
    let (pages, error) = read(&mut damaged).await;
    assert_eq!((offsets(&pages, "all"), error.unwrap().code()), (vec![2], ErrorCode::SourceCorrupt));
    assert_eq!(Vec::from_iter(damaged.positions().values().map(|at| at.next_scan_offset)), [Some(3), Some(3)]);
    assert!(all(scan_all(torn.sealed(false))).await.last().unwrap().torn_bytes > 0);
}

#[tokio::test]
async fn a_sparse_scan_tells_what_became_of_every_filter_and_record() {
    let dropping = |text: &str| Filter::cel(text).option("fault_policy", "drop");
    let payloads = [r#"{"n":0}"#, r#"{"n":1}"#, r#"{"n":"#, r#"{"n":3}"#, r#"{"n":4}"#];
    let segment = Segment::records((0..).zip(payloads).map(|(offset, payload)| SegmentRecord::new(offset, payload)));
    let result = (scan([segment]).count(2))
        .filter("one", &dropping("n == 3"))
        .filter("none", &dropping("n == 9"))
        .filter("paged", &dropping("n >= 0"))
        .filter("stops", &Filter::cel("n == 1"))
        .filter("bad", &Filter::cel("n =="));
    let result = result.sparse().await.unwrap();

    let matches = Vec::from_iter(result.matches.iter().map(|(id, found)| (id.as_str(), found.offsets.clone())));
    assert_eq!(matches, [("one", vec![3]), ("paged", vec![0, 1, 3, 4]), ("stops", vec![1])]);
    let next_offsets = ["one", "none", "paged", "stops", "bad"].map(|id| result.next_scan_offsets.get(id).copied());
    assert_eq!(next_offsets, [Some(5), Some(5), Some(5), Some(2), None]);
    assert_eq!((result.stopped.len(), &result.stopped["stops"].stop), (1, &Stop::Fault));
    assert_eq!((result.refused.len(), &result.refused["bad"].code), (1, &ErrorCode::InvalidRequest));
    let left_out =
        Vec::from_iter(result.left_out.iter().map(|one| (one.offset, one.reason.as_str(), one.filter_count)));
    assert_eq!(left_out, [(2, "malformed", 3)]);
}

#[tokio::test]
async fn a_record_that_is_dropped_for_its_size_is_named() {
    let large = format!(r#"{{"n":1,"text":"{}"}}"#, "x".repeat(1 << 20));
    let filter = Filter::cel("n == 1").option("fault_policy", "drop");
    let scan = scan([Segment::records([SegmentRecord::new(7, large)])]).filter("f", &filter);
    assert_eq!(Vec::from_iter(all(scan.clone()).await.into_iter().flat_map(|page| page.too_large_offsets)), [7]);
    let left_out = scan.sparse().await.unwrap().left_out;
    assert_eq!(Vec::from_iter(left_out.iter().map(|one| (one.offset, one.reason.as_str()))), [(7, "too_large")]);
}
