use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::{Value, json};
use winnow_client::reply::{Truth, ViewState};
use winnow_client::{ErrorCode, Filter, HeaderValue, ResetTo, Start, TestRecord, Verdict, cel};

use crate::{all, on_kafka, stored, winnow};

#[tokio::test]
async fn a_group_is_created_changed_released_and_deleted() {
    let group = stored("orders").group("life & times");
    let created = group.create(&Filter::cel("n > 7")).await.unwrap();
    assert_eq!(group.create(&Filter::cel("n > 7")).await.unwrap().binding, created.binding);
    assert_eq!(group.create(&Filter::cel("n > 1")).await.unwrap_err().code(), ErrorCode::Conflict);
    assert_eq!(group.create_unfiltered().await.unwrap().binding, created.binding);
    assert_eq!(group.preview().await.unwrap().matched, 4);

    group.change(&Filter::cel("n > 1")).await.unwrap();
    assert_eq!(group.test(&TestRecord::new(r#"{"n":2}"#)).await.unwrap().explanation.verdict, Verdict::Selected);
    let status = group.status().await.unwrap();
    assert_eq!((status.filter.unwrap().text(), status.lag, status.partitions.len()), ("n > 1", Some(20), 2));

    assert_eq!(group.release().await.unwrap().binding, None);
    group.delete().await.unwrap();
    assert_eq!(group.status().await.unwrap_err().code(), ErrorCode::NotFound);
}

#[tokio::test]
async fn a_filter_is_revised_paused_resumed_and_deleted() {
    let group = stored("orders").group("revised");
    group.create(&Filter::cel("n > 7")).await.unwrap();
    let draft =
        group.revise(1, &Filter::cel("n > 8").option("fault_policy", "drop").option("registry", "data")).await.unwrap();
    assert_eq!(group.revise(1, &Filter::cel("n > 6")).await.unwrap_err().code(), ErrorCode::Conflict);
    assert_eq!(group.status().await.unwrap().binding.unwrap().revision, 1);
    assert_eq!(group.change(&draft.filter()).await.unwrap().binding.unwrap().revision, 2);

    group.pause(2).await.unwrap();
    let revisions = group.revisions().await.unwrap();
    assert_eq!(Vec::from_iter(revisions.iter().map(|one| (one.revision, one.is_enabled))), [(2, false), (1, true)]);
    assert!(group.resume(2).await.unwrap().is_enabled);

    assert_eq!(group.delete_filter().await.unwrap().binding, None);
    assert_eq!(group.revisions().await.unwrap_err().code(), ErrorCode::NotFound);
}

#[tokio::test]
async fn a_change_that_is_repeated_with_its_operation_id_is_not_applied_again() {
    let (group, filter) = (stored("orders").group("once"), Filter::cel("n > 7"));
    let once = group.with_operation_id(u128::MAX);
    let created = once.create(&filter).await.unwrap();
    group.release().await.unwrap();
    assert_eq!(once.create(&filter).await.unwrap().catalog_position, created.catalog_position);
    assert_eq!(group.status().await.unwrap().binding, None);
    assert_eq!(once.delete().await.unwrap_err().code(), ErrorCode::Conflict);
    assert_eq!(group.with_operation_id(0).delete().await.unwrap_err().code(), ErrorCode::InvalidRequest);

    let view = winnow().view("rust-once").with_operation_id(1);
    assert_eq!(view.create("rust-signups", &Filter::cel("true")).await.unwrap().group_id, None);
    assert_eq!(view.delete().await.unwrap_err().code(), ErrorCode::Conflict);
}

#[tokio::test]
async fn an_id_never_reaches_a_later_group_of_the_same_name() {
    let named = stored("orders").group("reborn");
    let id = named.create(&Filter::cel("n > 7")).await.unwrap().group_id.unwrap();
    let group = stored("orders").group_by_id(id).await.unwrap();
    assert_eq!(group.status().await.unwrap().group_id, id);
    assert_eq!(group.reader([0]).build().unwrap().next_page().await.unwrap()[0].offset, 8);
    group.delete().await.unwrap();
    named.create_unfiltered().await.unwrap();
    assert_eq!(group.delete().await.unwrap_err().code(), ErrorCode::NotFound);
    assert_eq!(group.reader([0]).build().unwrap().next_page().await.unwrap_err().code(), ErrorCode::NotFound);
}

#[tokio::test]
async fn a_reader_begins_at_its_start_and_examines_as_much_as_it_may() {
    let group = stored("orders").group("started");
    group.create(&Filter::cel("n != 1")).await.unwrap();
    group.reset(0, ResetTo::Offset(5)).await.unwrap();
    for (start, expected) in [
        (Start::Next, &[5, 6, 7][..]),
        (Start::First, &[0, 2]),
        (Start::Last, &[9]),
        (Start::Offset(1), &[2, 3]),
        (Start::Time(UNIX_EPOCH), &[0, 2]),
    ] {
        let page = group.reader([0]).start(start).max_examined(3).build().unwrap().next_page().await.unwrap();
        assert_eq!(Vec::from_iter(page.iter().map(|record| record.offset)), expected, "{start:?}");
    }
}

#[tokio::test]
async fn an_overruled_mistake_is_a_warning() {
    let group = stored("ordrs").group("misspelt").overrule(["topic_missing"]);
    let created = group.create(&Filter::cel("n > 7")).await.unwrap();
    assert!(matches!(&created.warnings[..], [warning] if warning.hint.contains("Did you mean orders?")), "{created:?}");
}

#[tokio::test]
async fn a_group_is_reset_and_skips_a_record() {
    let group = stored("broken").group("moved");
    group.create(&Filter::cel("n >= 0")).await.unwrap();
    for (to, stored) in [(ResetTo::Latest, Some(2)), (ResetTo::Earliest, None), (ResetTo::Offset(1), Some(0))] {
        group.reset(0, to).await.unwrap();
        assert_eq!(group.offsets().await.unwrap().get(&0).copied(), stored, "{to:?}");
    }
    group.skip(0, 1).await.unwrap();
    assert_eq!(group.offsets().await.unwrap(), BTreeMap::from([(0, 1)]));
    group.reset(0, ResetTo::Time(UNIX_EPOCH + Duration::from_secs(1 << 40))).await.unwrap();
    assert_eq!(group.offsets().await.unwrap(), BTreeMap::from([(0, 2)]));
}

#[tokio::test]
async fn a_test_sees_all_of_its_record() {
    let time = UNIX_EPOCH + Duration::from_secs(1_700_000_000);
    let record = TestRecord::tombstone()
        .key("k")
        .time(time)
        .header("id", HeaderValue::Uint(u64::MAX))
        .header("low", HeaderValue::Float(f64::NEG_INFINITY))
        .header("raw", HeaderValue::Bytes(vec![255]))
        .header("none", HeaderValue::Null);
    let filter = cel!(
        "record.key == 'k' && record.time == $time && headers.id == $id && headers.raw == $raw && record.topic == 'orders'",
        time = time,
        id = u64::MAX,
        raw = [255u8],
    );
    let explanation = stored("orders").test(&filter.unwrap(), &record).await.unwrap().explanation;
    assert_eq!((explanation.verdict, explanation.root.truth), (Verdict::Selected, Some(Truth::Match)));
}

#[tokio::test]
async fn a_preview_explains_its_records_and_names_a_misspelt_field() {
    let orders = stored("orders");
    let preview = orders.preview(&Filter::cel("n > 2")).partition(0).start_at(2).max_examined(3).max_records(1);
    let preview = preview.explain().await.unwrap();
    assert_eq!((preview.examined, preview.matched, preview.funnel.rejected), (3, 2, 1));
    assert!(matches!(&preview.records[..], [record] if record.offset == 3 && record.explanation.is_some()));
    assert!(orders.preview(&Filter::cel("m > 2")).await.unwrap().hints[0].contains('m'));
}

#[tokio::test]
async fn a_view_hides_a_field_until_a_change_says_otherwise() {
    let view = winnow().view("rust-eu");
    let eu = || Filter::cel("region == 'eu'");
    let delivered = async || all(on_kafka("rust-eu").search(&Filter::cel("true"))).await[0].json::<Value>().unwrap();
    view.create("rust-signups", &eu().option("hide", ["email"])).await.unwrap();
    assert_eq!(delivered().await, json!({ "region": "eu" }));

    let preview = view.preview().max_records(5).await.unwrap();
    assert_eq!((preview.matched, preview.records.len()), (1, 0));
    assert_eq!(view.test(&TestRecord::new(r#"{"region":"us"}"#)).await.unwrap().explanation.verdict, Verdict::Rejected);

    let refusal = problem_of(view.change(&eu().option("hide", json!([]))).overrule(["shows_more"]).await);
    assert!(refusal.findings.iter().any(|finding| finding.reason == "shows_more") && refusal.overrule.is_empty());
    view.change(&eu().option("hide", json!([]))).widen().await.unwrap();
    assert_eq!(delivered().await["email"], "a@example.com");

    assert_eq!(view.status().await.unwrap().state, ViewState::Active);
    view.delete_with_topic().await.unwrap();
    assert_eq!(view.preview().await.unwrap_err().code(), ErrorCode::NotFound);
}

#[tokio::test]
async fn a_mistake_is_refused_until_it_is_overruled() {
    let (view, group) = (winnow().view("rust-misspelt"), on_kafka("rust-signups").group("misspelt"));
    let (misspelt, other) = (Filter::cel("regoin == 'eu'"), Filter::cel("regoin == 'us'"));
    let reasons = problem_of(view.create("rust-signups", &misspelt).await).overrule;
    assert_eq!(reasons, ["no_record_fits"]);
    problem_of(view.create("rust-signups", &misspelt).overrule(&reasons).strict().await);
    view.create("rust-signups", &misspelt).overrule(&reasons).await.unwrap();
    view.delete_with_topic().await.unwrap();

    assert_eq!(problem_of(group.create(&misspelt).await).overrule, reasons);
    group.overrule(&reasons).create(&misspelt).await.unwrap();
    problem_of(group.overrule(&reasons).strict().change(&other).await);
    group.overrule(&reasons).change(&other).await.unwrap();
    group.delete().await.unwrap();
}

fn problem_of<Done: std::fmt::Debug>(outcome: winnow_client::Result<Done>) -> winnow_client::Problem {
    match outcome {
        Err(winnow_client::Error::Service(problem)) => *problem,
        other => panic!("The service didn't refuse: {other:?}"),
    }
}

#[tokio::test]
async fn a_change_of_a_view_must_name_its_hash_context() {
    let view = winnow().view("rust-hashed");
    let hashed = || Filter::cel("true").option("hash", ["email"]);
    view.create("rust-signups", &hashed().option("hash_context", "one")).await.unwrap();
    assert!(view.change(&hashed()).widen().await.unwrap_err().to_string().contains("hash_context"));
    view.change(&hashed().option("hash_context", "")).widen().await.unwrap();
    view.delete().await.unwrap();
}

#[tokio::test]
async fn a_byte_rate_is_set_and_removed() {
    let view = winnow().view("rust-rate");
    view.create("rust-signups", &Filter::cel("true")).byte_rate(2048).await.unwrap();
    assert_eq!(view.status().await.unwrap().byte_rate, Some(2048));
    view.set_byte_rate(None).await.unwrap();
    assert_eq!(view.status().await.unwrap().byte_rate, None);
    view.delete_with_topic().await.unwrap();
}
