//! Commit modes, leases, the poll limit and stuck partitions.

use std::sync::mpsc;
use std::time::Duration;

use serde_json::json;
use tokio::time::{sleep, timeout};
use winnow_client::{Commit, Consumer, Error, ErrorCode, Start};

use crate::stand_in::{Place, StandIn, place, problem, run, seconds};

async fn finish_next(consumer: &mut Consumer) -> Place {
    let delivery = consumer.next().await.unwrap();
    let place = place(&delivery);
    delivery.done();
    place
}

async fn assert_waits(consumer: &mut Consumer, time: Duration) {
    let outcome = timeout(time, consumer.next()).await;
    assert!(outcome.is_err(), "{outcome:?}");
}

#[test]
fn each_commit_mode_stores_at_its_own_time() {
    run(async {
        for (commit, expected) in [
            (Commit::Each, [None, Some(2), Some(3), Some(5), Some(6)]),
            (Commit::Batch, [None, None, Some(3), Some(3), Some(6)]),
            (Commit::Manual, [None; 5]),
        ] {
            let service = StandIn::start(&[12]).await;
            let mut consumer = service.group.consumer().commit(commit).batch_length(2).build().unwrap();
            service.state().stored.insert(0, 0);
            let mut stored = Vec::new();
            for _ in 0..4 {
                finish_next(&mut consumer).await;
                stored.push(service.stored(0).filter(|&offset| offset > 0));
            }
            consumer.close().await.unwrap();
            stored.push(service.stored(0).filter(|&offset| offset > 0));
            assert_eq!(stored, expected, "{commit:?}");
        }
    });
}

#[test]
fn what_is_due_is_stored_while_the_program_is_busy() {
    run(async {
        for (commit, expected) in [
            (Commit::Batch, [None, Some(2), Some(2), Some(5)]),
            (Commit::Polling, [None, None, Some(2), Some(2)]),
            (Commit::Every(3), [None, None, Some(4), Some(4)]),
            (Commit::Interval(seconds(25)), [None, None, Some(4), Some(4)]),
            (Commit::Interval(seconds(5)), [Some(1), Some(2), Some(4), Some(5)]),
            (Commit::Interval(Duration::MAX), [None; 4]),
        ] {
            let service = StandIn::start(&[12]).await;
            let mut consumer = service.group.consumer().commit(commit).batch_length(2).build().unwrap();
            for expected in expected {
                finish_next(&mut consumer).await;
                sleep(seconds(10)).await;
                assert_eq!(service.stored(0), expected, "{commit:?}");
            }
            consumer.close().await.unwrap();
            assert_eq!(service.stored(0), Some(5), "{commit:?}");
        }
    });
}

#[test]
fn a_commit_that_is_refused_at_the_end_of_an_interval_fails_the_next_read() {
    run(async {
        let service = StandIn::start(&[12]).await;
        let mut consumer = service.group.consumer().commit(Commit::Interval(seconds(1))).build().unwrap();
        service.state().refusals.insert("acks", problem("forbidden"));
        finish_next(&mut consumer).await;
        sleep(seconds(2)).await;
        assert_eq!(consumer.next().await.unwrap_err().code(), ErrorCode::Forbidden);
    });
}

#[test]
fn all_before_a_broken_record_is_stored_before_its_error_so_that_it_can_be_skipped() {
    run(async {
        let service = StandIn::start(&[12]).await;
        service.state().broken = Some((0, 2));
        let mut consumer = service.group.consumer().partitions([0]).commit(Commit::Every(100)).build().unwrap();
        finish_next(&mut consumer).await;
        let error = consumer.next().await.unwrap_err();
        assert!(matches!(error, Error::BlockedRecord { offset: 2, cause: Some(cause), .. } if cause == "cut_off"));
        assert_eq!(service.stored(0), Some(1));
    });
}

#[test]
fn a_manual_commit_stores_the_partitions_that_stayed_and_names_one_that_moved() {
    run(async {
        let service = StandIn::start(&[1, 1]).await;
        let mut consumer = service.group.consumer().commit(Commit::Manual).build().unwrap();
        finish_next(&mut consumer).await;
        finish_next(&mut consumer).await;
        service.state().assigned = vec![1];
        assert_waits(&mut consumer, seconds(3)).await;
        assert!(matches!(consumer.commit().await, Err(Error::PartitionLost { partition: 0, .. })));
        assert_eq!([service.stored(0), service.stored(1)], [None, Some(0)]);
        consumer.commit().await.unwrap();
    });
}

#[test]
fn a_consumer_that_never_commits_is_told_so_and_goes_on_after_a_commit() {
    run(async {
        let service = StandIn::start(&[2000]).await;
        let mut consumer = service.group.consumer().commit(Commit::Manual).batch_length(1).build().unwrap();
        for _ in 0..1024 {
            finish_next(&mut consumer).await;
        }
        assert_eq!(consumer.next().await.unwrap_err().code(), ErrorCode::TooLarge);
        consumer.commit().await.unwrap();
        assert_eq!((finish_next(&mut consumer).await, service.stored(0)), ((0, 1536), Some(1535)));
    });
}

#[test]
fn a_record_that_keeps_coming_back_gets_one_warning_that_names_done() {
    run(async {
        for commit in [Commit::Batch, Commit::Each, Commit::Manual] {
            let service = StandIn::start(&[9]).await;
            let mut consumer = service.group.consumer().commit(commit).build().unwrap();
            finish_next(&mut consumer).await;
            for _ in 0..50 {
                assert_eq!(consumer.next().await.unwrap().offset, 2);
            }
            let [warning] = &service.warnings()[..] else { panic!("{:?}", service.warnings()) };
            assert!(warning.starts_with("Record 2 of partition 0 has come 10 times") && warning.contains("done()"));
        }
    });
}

#[test]
fn a_handler_that_a_timeout_drops_now_and_then_gets_no_warning() {
    run(async {
        let service = StandIn::start(&[30]).await;
        let mut consumer = service.group.consumer().build().unwrap();
        for _ in 0..20 {
            for _ in 0..3 {
                let slow = async {
                    let delivery = consumer.next().await.unwrap();
                    sleep(seconds(2)).await;
                    delivery.done();
                };
                timeout(seconds(1), slow).await.unwrap_err();
            }
            finish_next(&mut consumer).await;
        }
        assert_eq!(service.warnings(), [""; 0]);
    });
}

#[test]
fn a_payload_error_that_main_returns_shows_its_message_and_cause() {
    run(async {
        let mut consumer = StandIn::start(&[1]).await.group.consumer().build().unwrap();
        let error = consumer.next().await.unwrap().json::<bool>().unwrap_err();
        assert!(format!("{error:?}").starts_with(&format!("{error} Caused by: invalid type: map")), "{error:?}");
    });
}

#[test]
fn a_partition_moves_only_after_its_record_in_hand_is_done_and_stored() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut consumer = service.group.consumer().build().unwrap();
        let is_held = || service.state().members.values().eq([&json!([0])]);
        let delivery = consumer.next().await.unwrap();
        service.state().assigned.clear();
        sleep(seconds(5)).await;
        delivery.done();
        service.state().refusals.insert("acks", problem("unavailable"));
        assert_waits(&mut consumer, seconds(15)).await;
        assert!(is_held());
        service.state().refusals.clear();
        assert_waits(&mut consumer, seconds(15)).await;
        assert_eq!((is_held(), service.stored(0)), (false, Some(1)));
        assert_eq!(service.warnings().iter().filter(|warning| warning.contains("has no partition")).count(), 1);
    });
}

#[test]
fn a_member_hands_out_no_record_in_the_second_half_of_its_lease() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut consumer = service.group.consumer().build().unwrap();
        finish_next(&mut consumer).await;
        service.state().refusals.insert("heartbeat", problem("unavailable"));
        sleep(seconds(6)).await;
        assert_waits(&mut consumer, seconds(3)).await;
        service.state().refusals.clear();
        assert_eq!(finish_next(&mut consumer).await, (0, 2));
    });
}

#[test]
fn a_refused_heartbeat_or_an_invalid_answer_is_returned_and_the_next_call_joins_again() {
    run(async {
        let service = StandIn::start(&[1]).await;
        service.state().refusals.insert("heartbeat", problem("not_found"));
        let mut consumer = service.group.consumer().build().unwrap();
        assert_eq!(consumer.next().await.unwrap_err().code(), ErrorCode::NotFound);
        service.state().refusals.clear();
        service.state().assigned = (0..5000).collect();
        assert!(matches!(consumer.next().await, Err(Error::Reply(_))));
        service.state().assigned = vec![0];
        assert_eq!(finish_next(&mut consumer).await, (0, 0));
    });
}

#[test]
fn a_member_that_stops_reading_stores_what_was_done_and_gets_its_late_record_again() {
    run(async {
        for (commit, stored, again) in [(Commit::Batch, Some(1), 2), (Commit::Manual, None, 0)] {
            let service = StandIn::start(&[9]).await;
            let mut consumer = service.group.consumer().commit(commit).max_poll_interval(seconds(3)).build().unwrap();
            finish_next(&mut consumer).await;
            let late = consumer.next().await.unwrap();
            service.until(|_| !service.warnings().is_empty()).await;
            assert!(service.warnings()[0].contains("in 3s, its max_poll_interval. It gave up partitions [0]"));
            assert!(service.state().members.is_empty());
            late.done();
            assert_eq!(consumer.next().await.unwrap().offset, again);
            assert_eq!(consumer.commit().await.is_err(), commit == Commit::Manual);
            assert_eq!(service.stored(0), stored);
        }
    });
}

#[test]
fn the_poll_limit_counts_for_each_record_and_from_the_end_of_a_dropped_wait() {
    run(async {
        let service = StandIn::start(&[4]).await;
        let (give_up, given_up) = mpsc::channel();
        let mut consumer = (service.group.consumer().max_poll_interval(seconds(3)))
            .on_give_up(move |partitions| give_up.send(partitions.to_vec()).unwrap())
            .build()
            .unwrap();
        for _ in 0..3 {
            finish_next(&mut consumer).await;
            sleep(seconds(2)).await;
        }
        assert_waits(&mut consumer, seconds(20)).await;
        sleep(seconds(2)).await;
        assert_eq!(service.state().count("leave"), 0);
        sleep(seconds(3)).await;
        assert_eq!(Vec::from_iter(given_up.try_iter()), [[0]]);
    });
}

#[test]
fn an_idle_consumer_keeps_one_scan_waiting_for_all_its_partitions() {
    run(async {
        let service = StandIn::start(&[0, 0, 0]).await;
        let mut consumer = service.group.consumer().build().unwrap();
        assert_waits(&mut consumer, seconds(8)).await;
        assert_eq!(service.state().count("scan"), 4);
        service.state().ends[2] = 1;
        assert_eq!(finish_next(&mut consumer).await, (2, 0));
    });
}

#[test]
fn a_stuck_partition_fails_an_assigned_consumer_after_the_others_and_only_warns_a_member() {
    run(async {
        let service = StandIn::start(&[9, 6]).await;
        service.state().broken = Some((0, 0));
        let mut assigned = service.group.consumer().partitions([0, 1]).batch_length(1).build().unwrap();
        for offset in [0, 2, 3, 5] {
            assert_eq!(finish_next(&mut assigned).await, (1, offset));
        }
        assert!(matches!(assigned.next().await, Err(Error::BlockedRecord { partition: 0, offset: 0, .. })));

        let mut member = service.group.consumer().build().unwrap();
        assert_waits(&mut member, seconds(5)).await;
        assert_eq!(service.warnings().len(), 1);
        service.state().stored.insert(0, 0);
        assert_eq!(finish_next(&mut member).await, (0, 2));
    });
}

#[test]
fn options_that_cannot_work_are_refused() {
    run(async {
        let group = StandIn::start(&[]).await.group;
        for builder in [
            group.consumer().partitions([]),
            group.consumer().start(Start::First),
            group.consumer().commit(Commit::Every(0)),
            group.consumer().commit(Commit::Interval(Duration::ZERO)),
            group.consumer().partitions([0]).lease(seconds(5)),
            group.consumer().partitions([0]).max_poll_interval(seconds(5)),
            group.consumer().lease(Duration::MAX),
            group.consumer().lease(Duration::from_millis(999)),
            group.consumer().max_poll_interval(Duration::ZERO),
            group.consumer().auto_rejoin(false).on_rejoin(|_| {}),
        ] {
            assert!(matches!(builder.clone().build(), Err(Error::InvalidInput(_))), "{builder:?}");
        }
    });
}
