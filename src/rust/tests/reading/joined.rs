//! Readers that are members of their group. The lease is 10 s.

use serde_json::json;
use tokio::time::{sleep, timeout};
use winnow_client::{Error, ErrorCode, ReaderBuilder, Start};

use crate::stand_in::{StandIn, State, place, problem, run, seconds};

fn joined(service: &StandIn) -> ReaderBuilder {
    service.group.reader([]).join().batch_length(2)
}

fn holds_nothing(state: &State) -> bool {
    state.members.values().all(|held| *held == json!([]))
}

/// Asks for all partitions, and returns when the member has heard of that.
async fn take_away(service: &StandIn) {
    service.state().assigned.clear();
    let heartbeats = service.state().count("heartbeat");
    service.until(|state| state.count("heartbeat") >= heartbeats + 2).await;
}

#[test]
fn a_partition_gives_no_more_pages_and_moves_once_its_records_are_acknowledged() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut reader = joined(&service).build().unwrap();
        let page = reader.next_page().await.unwrap();
        take_away(&service).await;
        page[1].ack().await.unwrap();
        assert!(timeout(seconds(2), reader.next_page()).await.is_err());
        assert!(!holds_nothing(&service.state()));
        page[0].ack().await.unwrap();
        timeout(seconds(2), service.until(holds_nothing)).await.unwrap();
        assert_eq!(service.stored(0), Some(2));
    });
}

#[test]
fn a_forgotten_record_delays_a_move_by_one_lease_and_can_never_be_stored_after_it() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut reader = joined(&service).build().unwrap();
        let forgotten = reader.next_page().await.unwrap();
        take_away(&service).await;
        timeout(seconds(10), service.until(holds_nothing)).await.unwrap();
        service.state().assigned = vec![0];
        assert_eq!(place(&reader.next_page().await.unwrap()[0]), (0, 0));
        assert!(matches!(forgotten.ack().await, Err(Error::PartitionLost { partition: 0, .. })));
        assert_eq!(service.stored(0), None);
    });
}

#[test]
fn records_from_before_a_rejoin_do_not_delay_a_move() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut reader = joined(&service).build().unwrap();
        let _stale = reader.next_page().await.unwrap();
        take_away(&service).await;
        reader.rejoin();
        timeout(seconds(2), service.until(holds_nothing)).await.unwrap();
    });
}

#[test]
fn the_start_applies_only_to_the_partitions_of_the_first_heartbeat() {
    run(async {
        let service = StandIn::start(&[9, 9]).await;
        service.state().assigned = vec![0];
        service.state().stored.insert(1, 2);
        let mut reader = joined(&service).start(Start::Offset(6)).build().unwrap();
        assert_eq!(place(&reader.next_page().await.unwrap()[0]), (0, 6));
        for (partition, offset) in [(1, 3), (0, 0)] {
            take_away(&service).await;
            service.state().assigned = vec![partition];
            assert_eq!(place(&reader.next_page().await.unwrap()[0]), (partition, offset));
        }
    });
}

#[test]
fn failing_heartbeats_and_an_empty_share_are_no_end() {
    run(async {
        let service = StandIn::start(&[0]).await;
        let mut reader = joined(&service).build().unwrap();
        for code in [ErrorCode::Unavailable, ErrorCode::Forbidden] {
            service.state().refusals.insert("heartbeat", problem(code.as_str()));
            assert_eq!(reader.next_page_or_end().await.unwrap_err().code(), code);
        }
        service.state().refusals.clear();
        service.state().assigned.clear();
        assert!(timeout(seconds(5), reader.next_page_or_end()).await.is_err());
        service.state().assigned = vec![0];
        assert!(reader.next_page_or_end().await.unwrap().is_none());
    });
}

#[test]
fn no_page_is_handed_out_while_the_lease_may_have_ended() {
    run(async {
        let service = StandIn::start(&[0]).await;
        let mut reader = joined(&service).build().unwrap();
        assert!(reader.next_page_or_end().await.unwrap().is_none());
        service.state().refusals.insert("heartbeat", problem("unavailable"));
        let write = async {
            sleep(seconds(5)).await;
            service.state().ends[0] = 1;
        };
        assert!(tokio::join!(timeout(seconds(15), reader.next_page()), write).0.is_err());
        service.state().refusals.clear();
        assert_eq!(place(&reader.next_page().await.unwrap()[0]), (0, 0));
    });
}

#[test]
fn a_reader_leaves_at_its_poll_limit_joins_again_and_leaves_when_it_is_closed() {
    run(async {
        let service = StandIn::start(&[9]).await;
        let mut reader = joined(&service).max_poll_interval(seconds(5)).build().unwrap();
        reader.next_page().await.unwrap()[0].ack().await.unwrap();
        service.until(|state| state.members.is_empty()).await;
        let page = reader.next_page().await.unwrap();
        assert_eq!(place(&page[0]), (0, 2));
        reader.close().await.unwrap();
        assert!(service.state().members.is_empty());
        assert!(matches!(page.ack().await, Err(Error::PartitionLost { .. })));
    });
}
