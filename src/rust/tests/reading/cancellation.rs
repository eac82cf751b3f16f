//! Drops futures at each of their await points, and at random. No record may be lost, repeated or stored too early.

use std::collections::BTreeSet;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use tokio::task::yield_now;
use tokio::time::{sleep, timeout};
use winnow_client::{Commit, Consumer, Error, ErrorCode, PendingRecord, Record};

use crate::stand_in::{Place, StandIn, place, problem, run};

/// Drops `future` when it has to wait for the `waits`th time.
async fn dropped_at<T>(waits: u64, future: impl Future<Output = T>) -> Option<T> {
    let outcome = {
        let (mut future, mut waited) = (pin!(future), 0);
        let poll = poll_fn(|context| match future.as_mut().poll(context) {
            Poll::Ready(outcome) => Poll::Ready(Some(outcome)),
            Poll::Pending => {
                waited += 1;
                if waited == waits { Poll::Ready(None) } else { Poll::Pending }
            }
        });
        poll.await
    };
    yield_now().await;
    outcome
}

/// A fixed sequence of numbers that look random.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) % bound
    }
}

async fn watched(ends: &[u64]) -> StandIn {
    let service = StandIn::start(ends).await;
    service.state().handled = Some(BTreeSet::new());
    service
}

fn handle(service: &StandIn, record: &Record, seen: &mut Vec<Place>) {
    service.state().handled.as_mut().unwrap().insert(place(record));
    seen.push(place(record));
}

#[track_caller]
fn assert_each_once_in_order(service: &StandIn, mut seen: Vec<Place>) {
    seen.sort_by_key(|&(partition, _)| partition);
    let state = service.state();
    assert_eq!(seen, state.matching());
    assert_eq!(state.stored_too_early, []);
}

#[test]
fn a_consumer_whose_calls_are_always_dropped_at_the_same_wait_gets_each_record_once() {
    run(async {
        let interval = Commit::Interval(Duration::from_millis(20));
        for commit in [Commit::Batch, Commit::Each, Commit::Manual, Commit::Polling, Commit::Every(3), interval] {
            for waits in 1..=6 {
                let service = watched(&[8, 5]).await;
                let mut consumer = service.group.consumer().commit(commit).batch_length(2).build().unwrap();
                let mut seen = Vec::new();
                while !service.state().is_all_stored() {
                    if let Some(delivery) = dropped_at(waits, consumer.next()).await.transpose().unwrap() {
                        handle(&service, &delivery, &mut seen);
                        delivery.done();
                    }
                    if commit == Commit::Manual {
                        dropped_at(waits, consumer.commit()).await.transpose().unwrap();
                    }
                }
                dropped_at(waits, consumer.close()).await.transpose().unwrap();
                service.until(|state| state.members.is_empty()).await;
                assert_each_once_in_order(&service, seen);
            }
        }
    });
}

#[test]
fn a_reader_whose_calls_are_always_dropped_at_the_same_wait_gets_each_record_once() {
    run(async {
        for (waits, joins) in (1..=6).flat_map(|waits| [(waits, false), (waits, true)]) {
            let service = watched(&[8, 5]).await;
            let reader = if joins { service.group.reader([]).join() } else { service.group.reader([0, 1]) };
            let mut reader = reader.batch_length(2).build().unwrap();
            let mut seen = Vec::new();
            loop {
                let page = match dropped_at(waits, reader.next_page_or_end()).await.transpose().unwrap() {
                    Some(Some(page)) => page,
                    Some(None) => break,
                    None => continue,
                };
                page.iter().for_each(|record| handle(&service, record, &mut seen));
                dropped_at(waits, page.ack()).await.transpose().unwrap();
            }
            dropped_at(waits, reader.close()).await.transpose().unwrap();
            service.until(|state| state.is_all_stored()).await;
            assert_each_once_in_order(&service, seen);
        }
    });
}

#[test]
fn a_loop_that_is_dropped_at_random_gets_each_record_once_through_outages_and_hand_overs() {
    run(async {
        for seed in 0..6 {
            let (service, mut dice, mut seen) = (watched(&[40, 25, 0]).await, Dice(seed), Vec::new());
            let commit = if seed % 2 == 0 { Commit::Batch } else { Commit::Each };
            let mut consumer = service.group.consumer().commit(commit).batch_length(4).build().unwrap();
            while !service.state().is_all_stored() {
                let route = ["scan", "acks", "heartbeat"][dice.below(3) as usize];
                match dice.below(20) {
                    0 => drop(service.state().refusals.insert(route, problem("unavailable"))),
                    1..4 => service.state().refusals.clear(),
                    4..7 => service.state().assigned = (0..3).filter(|_| dice.below(2) == 0).collect(),
                    _ => {}
                }
                // The timeout also drops a handler that has its record in hand.
                let work = async {
                    let delivery = consumer.next().await.unwrap();
                    sleep(Duration::from_millis(30)).await;
                    handle(&service, &delivery, &mut seen);
                    delivery.done();
                };
                let _ = timeout(Duration::from_millis(dice.below(120)), work).await;
            }
            assert_each_once_in_order(&service, seen);
        }
    });
}

#[test]
fn acknowledgments_in_random_order_that_are_dropped_at_random_never_pass_an_unhandled_record() {
    run(async {
        for seed in 0..4 {
            let (service, mut dice, mut seen) = (watched(&[40, 25]).await, Dice(seed), Vec::new());
            let mut reader = service.group.reader([0, 1]).batch_length(3).build().unwrap();
            let mut open: Vec<PendingRecord> = Vec::new();
            while !service.state().is_all_stored() {
                if let Ok(page) = timeout(Duration::from_millis(dice.below(30)), reader.next_page()).await {
                    open.extend(page.unwrap());
                }
                if !open.is_empty() {
                    let record = open.swap_remove(dice.below(open.len() as u64) as usize);
                    handle(&service, &record, &mut seen);
                    dropped_at(1 + dice.below(2), record.ack()).await.transpose().unwrap();
                }
            }
            seen.sort_unstable();
            assert_each_once_in_order(&service, seen);
        }
    });
}

#[test]
fn a_refused_acknowledgment_reaches_a_loop_that_never_waits_for_it() {
    run(async {
        let service = StandIn::start(&[1]).await;
        service.state().refusals.insert("acks", problem("forbidden"));
        let mut consumer = service.group.consumer().build().unwrap();
        consumer.next().await.unwrap().done();
        let error = loop {
            if let Some(outcome) = dropped_at(1, consumer.next()).await {
                break outcome.unwrap_err();
            }
        };
        assert_eq!(error.code(), ErrorCode::Forbidden);
    });
}

#[test]
fn however_a_loop_ends_it_stores_the_finished_records_but_not_the_one_in_hand_and_leaves() {
    async fn end_at_offset_3(mut consumer: Consumer, how: &'static str) -> Result<(), Error> {
        loop {
            let delivery = consumer.next().await?;
            match how {
                _ if delivery.offset < 3 => delivery.done(),
                "error" => return Err(Error::InvalidInput("The handler has failed.".to_owned())),
                "panic" => panic!("The handler has failed."),
                "aborted" => pending().await,
                _ => break,
            }
        }
        assert_eq!(consumer.next().await?.offset, 3);
        Ok(())
    }

    run(async {
        for how in ["error", "panic", "aborted", "dropped"] {
            let service = StandIn::start(&[9]).await;
            let mut task = tokio::spawn(end_at_offset_3(service.group.consumer().build().unwrap(), how));
            let outcome = timeout(Duration::from_secs(5), &mut task).await;
            let ended_by = match outcome {
                Ok(Ok(Ok(()))) => "dropped",
                Ok(Ok(Err(_))) => "error",
                Ok(Err(_)) => "panic",
                Err(_) => "aborted",
            };
            task.abort();
            service.until(|state| state.members.is_empty()).await;
            assert_eq!((ended_by, service.stored(0)), (how, Some(2)));
        }
    });
}

#[test]
fn a_loop_with_borrowed_state_can_be_spawned() {
    run(async {
        let service = StandIn::start(&[3]).await;
        let group = service.group.clone();
        let task = tokio::spawn(async move {
            let mut offsets = Vec::new();
            let mut reader = group.reader([0]).build()?;
            let page = reader.next_page().await?;
            page[0].ack_through().await?;
            let mut consumer = group.consumer().build()?;
            while let Ok(delivery) = timeout(Duration::from_secs(5), consumer.next()).await {
                let delivery = delivery?;
                yield_now().await;
                offsets.push(delivery.offset);
                delivery.done();
            }
            consumer.close().await?;
            Ok::<_, Error>(offsets)
        });
        assert_eq!(task.await.unwrap().unwrap(), [2]);
    });
}
