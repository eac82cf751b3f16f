use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use winnow_client::{Content, Error, ErrorCode, Filter, HeaderValue, Incomplete, PayloadKind, Source, cel};

use crate::{all, offsets, on_kafka, stored, winnow};

#[tokio::test]
async fn sources_topics_and_fields_are_listed() {
    assert!(winnow().sources().await.unwrap().contains(&Source::store("data")));
    let topics = winnow().topics(&Source::store("data")).await.unwrap();
    let orders = topics.iter().find(|topic| topic.name == "orders").unwrap();
    assert_eq!((&*orders.stream, orders.partition_count, orders.records), ("shop", 2, Some(20)));
    let fields = stored("orders").fields().partition(1).codec("json").await.unwrap();
    assert_eq!((fields.examined, &*fields.fields[0].path, fields.fields[0].records), (10, "n", 10));
}

#[tokio::test]
async fn a_search_and_its_counts_cover_a_topic_that_takes_several_replies() {
    let filter = cel!("odd == $odd", odd = true).unwrap();
    assert_eq!(offsets(stored("long").search(&filter)).await, Vec::from_iter((1..9000).step_by(2)));
    let counts = stored("long").search(&Filter::cel("true")).count().by(["odd"]).each(["odd"]).await.unwrap();
    let rows = Vec::from_iter(counts.rows.iter().map(|row| (row.values["odd"].get(), row.count)));
    assert_eq!(rows, [("false", 4500), ("true", 4500)]);
    assert_eq!((counts.fields[0].present, counts.fields[0].values[0].count), (9000, 4500));
    let total = stored("long").search(&filter).count().await.unwrap();
    assert_eq!((total.matched, total.rows.len(), total.summary.is_complete), (4500, 0, true));
}

#[tokio::test]
async fn a_search_resumes_after_its_limit() {
    let search = || stored("orders").search(&Filter::cel("n >= 6")).partitions([1]).newest_first();
    let mut first = search().limit(2).matches();
    while first.next().await.transpose().unwrap().is_some() {}
    assert_eq!(offsets(search().resume(first.summary().continuation.clone().unwrap())).await, [7, 6]);
}

#[tokio::test]
async fn every_language_selects_the_same_record() {
    let three = json!({ "kind": "int", "value": 3 });
    let laser = json!({ "v": 1, "evaluator_version": 1, "codec": "json", "expr": { "pred": { "field": "input.n", "op": "eq", "value": three } } });
    for filter in [
        Filter::laser(laser),
        Filter::iii(r#"{"input.n":{"$eq":3}}"#),
        Filter::net(json!({ "path": "input.n", "value": 3 })),
    ] {
        assert_eq!(offsets(stored("calls").search(&filter)).await, [3], "{filter:?}");
    }
}

#[tokio::test]
async fn a_value_selects_only_the_record_that_has_it() {
    let texts = stored("texts");
    let records = all(texts.search(&Filter::cel("true"))).await;
    assert!(records.len() > 5);
    for record in records {
        let text = &record.json::<Value>().unwrap()["text"];
        let filter = cel!("text == $text", text = text.as_str()).unwrap();
        assert_eq!(offsets(texts.search(&filter)).await, [record.offset], "{text}");
    }
    assert!(all(texts.search(&cel!("text in $none", none = Vec::<&str>::new()).unwrap())).await.is_empty());
}

#[tokio::test]
async fn numbers_times_and_bytes_stay_exact() {
    #[derive(Deserialize)]
    struct Numbers<'a> {
        id: u64,
        #[serde(borrow)]
        sum: &'a RawValue,
    }

    let time = UNIX_EPOCH + Duration::from_secs(951_782_400);
    let filter = cel!(
        "id == $id && low == $low && price == $price && timestamp(at) + $day == $next && bytes(at).size() > $b.size()",
        id = u64::MAX,
        low = i64::MIN,
        price = 19.99,
        day = Duration::from_secs(86_400),
        next = time + Duration::from_secs(86_400),
        b = b"\xff",
    );
    let found = all(stored("numbers").search(&filter.unwrap())).await;
    let Numbers { id, sum } = found[0].json().unwrap();
    assert_eq!((id, sum.get()), (u64::MAX, "12345678901234567.89"));
    assert!(all(stored("numbers").search(&cel!("id == $id", id = u64::MAX - 1).unwrap())).await.is_empty());
    let selected = all(stored("numbers").search(&Filter::cel("true")).select(["id", "gone"])).await;
    assert_eq!(selected[0].json::<Value>().unwrap(), json!({ "id": u64::MAX }));
}

#[tokio::test]
async fn a_large_payload_comes_whole() {
    let found = all(stored("large").search(&Filter::cel("true"))).await;
    assert_eq!(found[0].json::<Value>().unwrap()["text"], "é".repeat(100_000));
}

#[tokio::test]
async fn a_broken_record_makes_a_search_incomplete_after_its_matches() {
    let mut matches = stored("broken").search(&Filter::cel("n >= 0")).matches();
    for offset in [0, 2] {
        assert_eq!(matches.next().await.unwrap().unwrap().offset, offset);
    }
    let Some(Err(Error::SearchIncomplete(why))) = matches.next().await else { panic!("no error") };
    assert!(matches!(*why, Incomplete::Skipped(problem) if problem.offset == Some(1)));
}

#[tokio::test]
async fn a_mistake_in_a_filter_is_refused_with_its_place() {
    let Err(Error::Service(problem)) = stored("orders").search(&Filter::cel("n == $n")).count().await else { panic!() };
    assert_eq!((problem.code, problem.position), (ErrorCode::InvalidRequest, Some(5)));
}

#[tokio::test]
async fn a_match_says_what_it_is() {
    let found = all(on_kafka("rust-kinds").search(&Filter::cel("true"))).await;
    let kinds = Vec::from_iter(found.iter().map(|one| one.payload_kind()));
    use PayloadKind::*;
    assert_eq!(kinds, [Tombstone, Json, Json, Empty, Text, Confluent { schema_id: 7 }]);
    assert!(matches!(&found[4].content, Content::Undecoded(bytes) if bytes == b"plain words"));
    assert_eq!(found[0].json::<Option<Value>>().unwrap(), None);
    assert_eq!(found[5].json::<Value>().unwrap_err().kind, kinds[5]);
}

#[tokio::test]
async fn keys_headers_times_and_latest_records_come_from_kafka() {
    let search = || on_kafka("rust-users").search(&Filter::cel("true"));
    let first = on_kafka("rust-users").search(&Filter::cel("true")).follow().next().await.unwrap().unwrap();
    assert_eq!((&*first.topic, first.key.as_deref()), ("rust-users", Some(&b"a"[..])));
    assert_eq!(first.header("via").and_then(HeaderValue::as_str), Some("web"));
    let later = SystemTime::now() + Duration::from_secs(3600);
    assert_eq!(offsets(search().since(UNIX_EPOCH).until(later).read_to_end()).await, [0, 1, 2]);
    assert!(all(search().since(later)).await.is_empty());
    assert_eq!(offsets(on_kafka("rust-users").search(&Filter::cel("has(region)")).latest()).await, [1]);
}

#[tokio::test]
async fn a_search_of_several_topics_names_each() {
    let search = winnow().search_topics(Source::store("data"), "shop", ["or*", "long"], &Filter::cel("n == 4"));
    let mut places = Vec::from_iter(all(search).await.into_iter().map(|found| (found.topic, found.partition)));
    places.sort();
    assert_eq!(places, [("long".to_owned(), 0), ("orders".to_owned(), 0), ("orders".to_owned(), 1)]);
}

#[tokio::test]
async fn an_inverted_search_gives_what_the_filter_rejects() {
    let search = stored("orders").search(&Filter::cel("n > 1")).partitions([0]);
    assert_eq!(offsets(search.invert().pad_times()).await, [0, 1]);
}
