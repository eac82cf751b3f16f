//! Acknowledgments, the end of a log, changes of the policy, and pages that can't be trusted.

use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::timeout;
use winnow_client::{Error, ErrorCode, Page, Start};

use crate::stand_in::{StandIn, problem, run, seconds};

fn offsets(page: &Page) -> Vec<u64> {
    page.iter().map(|record| record.offset).collect()
}

#[test]
fn acknowledgments_from_many_tasks_share_their_requests_and_their_failure() {
    run(async {
        let service = StandIn::start(&[90]).await;
        let page = service.group.reader([0]).build().unwrap().next_page().await.unwrap();
        service.state().refusals.insert("acks", problem("unavailable"));
        let acks = page.into_iter().map(|record| async move { (record.ack().await, record) });
        let outcomes = JoinSet::from_iter(acks).join_all().await;
        assert!(outcomes.iter().all(|(outcome, _)| outcome.as_ref().is_err_and(Error::is_retryable)));
        assert_eq!(service.state().count("acks"), 6);
        service.state().refusals.clear();
        outcomes[0].1.ack().await.unwrap();
        assert_eq!(service.stored(0), Some(89));
    });
}

#[test]
fn a_partition_with_a_forgotten_record_pauses_with_a_warning_until_that_is_acknowledged() {
    run(async {
        let service = StandIn::start(&[2000]).await;
        let mut reader = service.group.reader([0]).batch_length(1).build().unwrap();
        let forgotten = reader.next_page().await.unwrap();
        while let Ok(page) = timeout(seconds(10), reader.next_page()).await {
            page.unwrap().ack().await.unwrap();
        }
        assert_eq!((service.stored(0), service.warnings().len()), (None, 1));
        let (page, acknowledged) = tokio::join!(reader.next_page(), forgotten.ack());
        acknowledged.unwrap();
        assert_eq!((offsets(&page.unwrap()), service.stored(0)), (vec![1536], Some(1535)));
    });
}

#[test]
fn the_end_is_looked_up_anew_by_each_call_and_an_outage_is_no_end() {
    run(async {
        let service = StandIn::start(&[0, 0]).await;
        let mut reader = service.group.reader([0, 1]).build().unwrap();
        assert!(reader.next_page_or_end().await.unwrap().is_none());
        service.state().ends[1] = 1;
        assert_eq!(reader.next_page_or_end().await.unwrap().unwrap().partition(), 1);
        service.state().refusals.insert("scan", problem("unavailable"));
        assert_eq!(reader.next_page_or_end().await.unwrap_err().code(), ErrorCode::Unavailable);
    });
}

#[test]
fn without_auto_rejoin_a_changed_policy_fails_until_a_rejoin_which_makes_old_records_stale() {
    run(async {
        let service = StandIn::start(&[3]).await;
        let mut reader = service.group.reader([0]).auto_rejoin(false).build().unwrap();
        let old = reader.next_page().await.unwrap();
        service.state().policy_generation = 1;
        assert!(matches!(old.ack().await, Err(Error::PolicyChanged(_))));
        assert!(matches!(reader.next_page().await, Err(Error::PolicyChanged(_))));
        reader.rejoin();
        assert!(matches!(old.ack().await, Err(Error::StaleRecord)));
        assert_eq!((offsets(&reader.next_page().await.unwrap()), service.stored(0)), (vec![0, 2], None));
    });
}

#[test]
fn a_reader_that_rejoins_by_itself_takes_no_older_policy_no_other_group_and_no_missing_filter() {
    run(async {
        let service = StandIn::start(&[3]).await;
        service.state().policy_generation = 5;
        let mut reader = service.group.reader([0]).require_filter(true).build().unwrap();
        let old = reader.next_page().await.unwrap();
        service.state().policy_generation = 4;
        old.ack().await.unwrap();
        assert!(timeout(seconds(5), reader.next_page()).await.is_err());
        service.state().group_id = 1;
        assert!(reader.next_page().await.unwrap_err().to_string().contains("deleted and created again"));
        reader.rejoin();
        service.state().is_released = true;
        assert!(reader.next_page().await.unwrap_err().to_string().contains("has no filter"));
        assert_eq!(service.stored(0), None);
    });
}

#[test]
fn a_hint_about_the_filter_is_logged_once_although_pages_repeat_it() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut reader = service.group.reader([0]).batch_length(1).build().unwrap();
        for _ in 0..2 {
            let hints = json!([{ "pointer": "", "reason": "no_record_fits", "hint": "Did you mean `level`?" }]);
            service.state().tampering = Some(("hints".to_owned(), hints));
            reader.next_page().await.unwrap().ack().await.unwrap();
        }
        let [warning] = &service.warnings()[..] else { panic!("{:?}", service.warnings()) };
        assert!(warning.ends_with("no_record_fits: Did you mean `level`?"), "{warning}");
    });
}

#[test]
fn deleted_offsets_left_out_records_and_a_released_filter_are_logged_without_a_callback() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut reader = service.group.reader([0]).batch_length(1).build().unwrap();
        for (member, value) in [("skipped_offsets", json!(7)), ("left_out", json!({ "malformed": 2 }))] {
            service.state().tampering = Some((member.to_owned(), value));
            reader.next_page().await.unwrap().ack().await.unwrap();
        }
        service.state().is_released = true;
        assert_eq!(offsets(&reader.next_page().await.unwrap()), [3]);
        let warnings = service.warnings();
        assert_eq!(warnings.len(), 3);
        for (warning, part) in
            warnings.iter().zip(["read them: 7 in partition 0.", "evaluate: 2 malformed.", "lost its filter"])
        {
            assert!(warning.contains(part), "{warning}");
        }
    });
}

#[test]
fn a_page_that_contradicts_itself_is_discarded_whole_and_read_again() {
    let records = |offsets: [u64; 2]| json!(offsets.map(|at| json!({ "offset": at, "timestamp": 0, "payload": null })));
    run(async {
        let service = StandIn::start(&[6]).await;
        let mut reader = service.group.reader([0]).batch_length(2).build().unwrap();
        reader.next_page().await.unwrap().ack().await.unwrap();
        for (member, value) in [
            ("partition_id", json!(1)),
            ("generation", json!("other")),
            ("policy", Value::Null),
            ("matched", json!(u64::MAX)),
            ("rejected", json!(u64::MAX)),
            ("examined", json!(-1)),
            ("records", json!([])),
            ("records", records([5, 3])),
            ("records", records([3, 3])),
            ("records", records([2, 5])),
            ("records", records([3, u64::MAX])),
            ("unevaluated", json!([{ "offset": 3, "reason": "malformed" }])),
            ("safe_ack_offset", json!(4)),
            ("safe_ack_offset", json!(u64::MAX)),
            ("safe_ack_offset", Value::Null),
            ("next_scan_offset", Value::Null),
            ("stop", json!("fault")),
        ] {
            service.state().tampering = Some((member.to_owned(), value.clone()));
            assert!(matches!(reader.next_page().await, Err(Error::Reply(_))), "{member}: {value}");
        }
        service.state().tampering = Some(("frontier".to_owned(), json!(u64::MAX)));
        assert_eq!((offsets(&reader.next_page().await.unwrap()), service.stored(0)), (vec![3, 5], Some(2)));
    });
}

#[test]
fn a_partition_pauses_at_the_chosen_number_of_unacknowledged_pages() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut reader = service.group.reader([0]).batch_length(1).max_unacked_pages(1).build().unwrap();
        reader.next_page().await.unwrap().ack().await.unwrap();
        let open = reader.next_page().await.unwrap();
        assert!(service.warnings().is_empty());
        assert!(timeout(seconds(5), reader.next_page()).await.is_err());
        open.ack().await.unwrap();
        assert_eq!(offsets(&reader.next_page().await.unwrap()), [3]);
    });
}

#[test]
fn a_reader_with_a_start_rejoins_only_when_told_and_at_its_first_unacknowledged_record() {
    run(async {
        let service = StandIn::start(&[9]).await;
        service.state().stored.insert(0, 8);
        let mut reader = service.group.reader([0]).start(Start::Offset(3)).build().unwrap();
        reader.next_page().await.unwrap()[0].ack().await.unwrap();
        service.state().policy_generation = 1;
        assert!(matches!(reader.next_page().await, Err(Error::PolicyChanged(_))));
        reader.rejoin();
        assert_eq!(offsets(&reader.next_page().await.unwrap()), [5, 6, 8]);
    });
}

#[test]
fn starting_at_the_last_record_of_an_empty_log_misses_no_later_one() {
    run(async {
        let service = StandIn::start(&[0]).await;
        let mut reader = service.group.reader([0]).start(Start::Last).build().unwrap();
        assert!(reader.next_page_or_end().await.unwrap().is_none());
        service.state().ends[0] = 4;
        assert_eq!(offsets(&reader.next_page().await.unwrap()), [0, 2, 3]);
    });
}

#[test]
fn a_broken_last_record_is_still_the_start_after_a_rejoin() {
    run(async {
        let service = StandIn::start(&[3]).await;
        service.state().broken = Some((0, 2));
        let mut reader = service.group.reader([0]).start(Start::Last).build().unwrap();
        for end in [3, 6] {
            service.state().ends[0] = end;
            assert!(matches!(reader.next_page().await, Err(Error::BlockedRecord { offset: 2, .. })));
            reader.rejoin();
        }
    });
}

#[test]
fn a_replay_does_not_take_the_stored_offset_for_a_skip() {
    run(async {
        let service = StandIn::start(&[9]).await;
        service.state().stored.insert(0, 8);
        service.state().broken = Some((0, 5));
        let mut reader = service.group.reader([0]).start(Start::Offset(5)).build().unwrap();
        for _ in 0..2 {
            assert!(matches!(reader.next_page().await, Err(Error::BlockedRecord { offset: 5, .. })));
        }
        service.state().stored.insert(0, 5);
        assert_eq!(offsets(&reader.next_page().await.unwrap()), [6, 8]);
    });
}

#[test]
fn options_that_contradict_each_other_or_are_out_of_range_are_refused() {
    run(async {
        let group = StandIn::start(&[]).await.group;
        for builder in [
            group.reader([]),
            group.reader([0]).join(),
            group.reader([0]).lease(seconds(5)),
            group.reader([]).join().lease(seconds(301)),
            group.reader([0]).max_unacked_pages(0),
            group.reader([0]).start(Start::Last).auto_rejoin(true),
            group.reader([0]).start(Start::Last).on_rejoin(|_| {}),
        ] {
            assert!(matches!(builder.clone().build(), Err(Error::InvalidInput(_))), "{builder:?}");
        }
    });
}
