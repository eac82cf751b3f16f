//! One stay of a consumer or a reader in its group.
//!
//! A task sends heartbeats and notes the answers in claims. [`HandOver`] says who gives up the partitions that must
//! move. The lease counts from when its heartbeat was sent, so it ends here before it ends in the service. However the
//! stay ends, the task stores what is finished, and then leaves.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

use super::claim::{Claim, Standing};
use super::link::{Link, locked};
use super::options::Callback;
use super::poll_clock::PollClock;
use super::progress::{Ledger, Progress};
use super::rotation::{Rotation, Step};
use super::task::joined;
use crate::connection::{back_off, random_id};
use crate::error::{Error, Result};
use crate::notices::warn;
use crate::wire::Body;

/// The service's own pace, which the member keeps while heartbeats fail.
const HEARTBEATS_PER_LEASE: u32 = 8;
/// The service shares no larger topic, and the work of following an answer grows with the square of its partitions.
const PARTITIONS_MAX: usize = 4096;

/// When a member gives up a partition that another is to get.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HandOver {
    /// When a consumer asks for its next record, so never while one is in hand.
    BetweenRecords,
    /// In the background, once a reader's records are acknowledged and stored, or else after one lease.
    WhenDrained,
}

/// What all stays of a member have in common.
#[derive(Debug, Clone)]
pub(super) struct MemberOptions {
    pub hand_over: HandOver,
    pub lease: Duration,
    pub max_poll_interval: Option<Duration>,
    pub on_give_up: Option<Callback<[u32]>>,
}

/// The program's side of a stay. Dropping it ends the stay in the background.
#[derive(Debug)]
pub(super) struct Membership {
    stay: Arc<Stay>,
    task: JoinHandle<Result<()>>,
    answers_followed: u64,
}

#[derive(Debug)]
struct Stay {
    link: Arc<Link>,
    options: MemberOptions,
    ledger: Ledger,
    member: u128,
    share: Mutex<Share>,
    /// Ends the pause before the next heartbeat.
    beat_now: Notify,
    ending: Notify,
}

#[derive(Debug, Default)]
struct Share {
    claims: BTreeMap<u32, Arc<Claim>>,
    /// When the last heartbeat that got an answer was sent.
    renewed_at: Option<Instant>,
    /// How many heartbeats got an answer. Only those bring or move a partition.
    answers: u64,
    /// Why the last heartbeat has failed, and how many have failed since the lease ended.
    failure: Option<(Error, u32)>,
    is_ending: bool,
}

#[derive(Deserialize)]
struct Assignment {
    partitions: BTreeSet<u32>,
    lost: Vec<u32>,
    heartbeat_ms: u64,
    partition_count: Option<u64>,
}

impl Membership {
    pub fn join(link: Arc<Link>, options: MemberOptions, ledger: Ledger, clock: PollClock) -> Self {
        let (share, beat_now, ending) = Default::default();
        let stay = Arc::new(Stay { link, options, ledger, member: random_id().max(1), share, beat_now, ending });
        Self { task: tokio::spawn(StayTask(stay.clone()).run(clock)), stay, answers_followed: 0 }
    }

    pub fn is_ending(&self) -> bool {
        locked(&self.stay.share).is_ending
    }

    /// Returns false once half of the lease is gone.
    pub fn has_time_for_record(&self) -> bool {
        self.stay.is_renewed_within(self.stay.options.lease / 2)
    }

    /// Returns true if the rotation has exactly the partitions that the member holds now.
    pub fn is_followed(&self) -> bool {
        let has_time = self.has_time_for_record();
        let share = locked(&self.stay.share);
        has_time && !share.is_ending && share.answers == self.answers_followed
    }

    /// Waits for the outcome of a heartbeat, or for another reason to look again. Cancel safe.
    pub async fn await_heartbeat(&self) -> Step {
        self.stay.link.wake.notified().await;
        let failure = locked(&self.stay.share).failure.take();
        failure.map_or(Step::Nothing, |(error, failures)| Step::Setback { error, failures })
    }

    /// Opens the partitions that the member has got, and hands over those that must move. Cancel safe.
    pub async fn steer(&mut self, rotation: &mut Rotation) -> Result<()> {
        let (answers, claims) = {
            let share = locked(&self.stay.share);
            if share.answers == self.answers_followed {
                return Ok(());
            }
            (share.answers, Vec::from_iter(share.claims.values().cloned()))
        };
        for claim in claims {
            match (claim.standing(), rotation.ledger.get(&claim)) {
                (Standing::Held, Some(_)) => {}
                (Standing::Held, None) => rotation.open(claim.partition, Some(claim)),
                (Standing::Wanted, _) if self.stay.options.hand_over == HandOver::WhenDrained => {}
                (_, Some(progress)) => self.hand_over(&claim, &progress).await?,
                (_, None) => self.stay.release(&claim),
            }
        }
        rotation.close_lost();
        self.answers_followed = answers;
        Ok(())
    }

    /// Keeps the partition while the service is away. A refusal would only come again, so then the partition goes.
    async fn hand_over(&self, claim: &Arc<Claim>, progress: &Arc<Progress>) -> Result<()> {
        let stored = progress.store().await;
        if !stored.as_ref().is_err_and(Error::is_retryable) {
            self.stay.release(claim);
        }
        match stored {
            Err(Error::PartitionLost { .. }) => Ok(()),
            stored => stored,
        }
    }

    /// Ends the stay, and returns once the member has left. Cancel safe, but don't call it again after it returns.
    pub async fn leave(&mut self) -> Result<()> {
        self.stay.end();
        joined((&mut self.task).await)
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        self.stay.end();
    }
}

/// Ends the stay however its task ends, even if a callback has panicked in it.
struct StayTask(Arc<Stay>);

impl StayTask {
    async fn run(self, clock: PollClock) -> Result<()> {
        self.0.run(&clock).await
    }
}

impl Drop for StayTask {
    fn drop(&mut self) {
        self.0.end();
        self.0.lose_all();
    }
}

impl Stay {
    async fn run(self: &Arc<Self>, clock: &PollClock) -> Result<()> {
        let beating = async {
            let outcome = self.keep_beating().await;
            self.end();
            outcome
        };
        let storing = async {
            let exceeded = tokio::select! {
                biased;
                () = self.ending.notified() => None,
                limit = self.poll_limit_reached(clock) => Some(limit),
            };
            self.end();
            (exceeded, self.ledger.store().await)
        };
        // A heartbeat that arrived after the leave would join the group again.
        let (beaten, (exceeded, stored)) = tokio::join!(beating, storing);
        let partitions = self.lose_all();
        // If the service is away, the end of the lease frees the partitions.
        drop(self.tell::<IgnoredAny>("leave", Body::new(), self.options.lease / 2).await);
        if let Some(limit) = exceeded {
            self.report_giving_up(&partitions, limit);
        }
        beaten.and(stored)
    }

    async fn poll_limit_reached(&self, clock: &PollClock) -> Duration {
        let Some(limit) = self.options.max_poll_interval else {
            return pending().await;
        };
        clock.run_out(limit).await;
        limit
    }

    fn report_giving_up(&self, partitions: &[u32], limit: Duration) {
        match &self.options.on_give_up {
            Some(on_give_up) => on_give_up.call(partitions),
            None => warn(format_args!(
                "A member of {} has not asked for a record in {limit:?}, its max_poll_interval. It gave up partitions \
                 {partitions:?}, and joins again when it reads on.",
                self.link.address()
            )),
        }
    }

    fn end(&self) {
        let mut share = locked(&self.share);
        share.is_ending = true;
        share.claims.values().for_each(|claim| claim.weaken_to(Standing::Leaving));
        for signal in [&self.ending, &self.beat_now, &self.link.wake] {
            signal.notify_one();
        }
    }

    async fn release_when_drained(self: Arc<Self>, claim: Arc<Claim>) {
        if let Some(progress) = self.ledger.get(&claim) {
            let _ = timeout(self.options.lease, progress.drain()).await;
        }
        self.release(&claim);
    }

    /// Tells the service at once that the partition is free.
    fn release(&self, claim: &Arc<Claim>) {
        claim.weaken_to(Standing::Lost);
        locked(&self.share).claims.retain(|_, held| !Arc::ptr_eq(held, claim));
        self.beat_now.notify_one();
    }

    fn lose_all(&self) -> Vec<u32> {
        let claims = std::mem::take(&mut locked(&self.share).claims);
        claims.values().for_each(|claim| claim.weaken_to(Standing::Lost));
        claims.into_keys().collect()
    }

    fn is_renewed_within(&self, time: Duration) -> bool {
        locked(&self.share).renewed_at.is_some_and(|renewed_at| renewed_at.elapsed() < time)
    }

    async fn keep_beating(self: &Arc<Self>) -> Result<()> {
        let lease = self.options.lease;
        let mut idleness = Idleness::Busy;
        let mut failures = 0_u32;
        for sequence in (0..).take_while(|_| !locked(&self.share).is_ending) {
            let pause = match self.beat(sequence).await {
                Ok(assignment) => {
                    failures = 0;
                    idleness = idleness.after(&assignment, lease, &self.link);
                    Duration::from_millis(assignment.heartbeat_ms.max(1)).min(lease / 4)
                }
                Err(error) if !error.is_retryable() => return Err(error),
                Err(error) => {
                    let has_lease = self.is_renewed_within(lease);
                    failures = failures.saturating_add((!has_lease).into());
                    self.link.notices().retry(&error, failures);
                    locked(&self.share).failure = Some((error.clone(), failures));
                    self.link.wake.notify_one();
                    if has_lease { lease / HEARTBEATS_PER_LEASE } else { back_off(&error, failures) }
                }
            };
            let _ = timeout(pause, self.beat_now.notified()).await;
        }
        Ok(())
    }

    async fn beat(self: &Arc<Self>, sequence: u64) -> Result<Assignment> {
        let lease = self.options.lease;
        let held: Vec<u32> = locked(&self.share).claims.keys().copied().collect();
        // A holder gives up on a silent connection while its lease still has time for another attempt.
        let silence = if held.is_empty() { lease } else { lease / 2 };
        let body = (self.link.address().topic.place())
            .with("sequence", sequence)
            .with("held", held)
            .with("lease_ms", u64::try_from(lease.as_millis()).unwrap_or(u64::MAX))
            .with("generation", self.link.generation());
        let sent_at = Instant::now();
        let assignment: Assignment = self.tell("heartbeat", body, silence).await?;
        if assignment.partitions.len() > PARTITIONS_MAX {
            return Err(Error::Reply(format!("The service gave this member more than {PARTITIONS_MAX} partitions.")));
        }
        self.note(&assignment, sent_at);
        Ok(assignment)
    }

    fn note(self: &Arc<Self>, assignment: &Assignment, sent_at: Instant) {
        let share = &mut *locked(&self.share);
        if share.is_ending {
            return;
        }
        for claim in assignment.lost.iter().filter_map(|partition| share.claims.remove(partition)) {
            claim.weaken_to(Standing::Lost);
            self.beat_now.notify_one();
        }
        for claim in share.claims.values().filter(|claim| !assignment.partitions.contains(&claim.partition)) {
            let is_news = claim.standing() == Standing::Held;
            claim.weaken_to(Standing::Wanted);
            if is_news && self.options.hand_over == HandOver::WhenDrained {
                tokio::spawn(self.clone().release_when_drained(claim.clone()));
            }
        }
        let is_initial = !self.link.has_joined.swap(true, Ordering::Relaxed);
        for &partition in &assignment.partitions {
            share.claims.entry(partition).or_insert_with(|| Arc::new(Claim::new(self.member, partition, is_initial)));
        }
        share.renewed_at = Some(sent_at);
        share.failure = None;
        share.answers += 1;
        self.link.wake.notify_one();
    }

    async fn tell<T: DeserializeOwned>(&self, route: &str, body: Body, silence: Duration) -> Result<T> {
        self.link.tell(route, body.with("member", self.member.to_string()), silence).await
    }
}

/// Warns once that a member has nothing to read, and again only after it has had a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Idleness {
    Busy,
    /// The warning waits for a whole lease, which keeps an ordinary hand-over out of the log.
    Since(Instant),
    WarnedOfShare,
    WarnedOfTopic,
}

impl Idleness {
    fn after(self, assignment: &Assignment, lease: Duration, link: &Link) -> Self {
        let group = link.address();
        match self {
            _ if !assignment.partitions.is_empty() => Self::Busy,
            Self::WarnedOfTopic if assignment.partition_count == Some(0) => self,
            _ if assignment.partition_count == Some(0) => {
                warn(format_args!("Topic {} doesn't exist or has no partitions. Waiting.", group.topic));
                Self::WarnedOfTopic
            }
            Self::Busy | Self::WarnedOfTopic => Self::Since(Instant::now()),
            Self::Since(since) if since.elapsed() >= lease => {
                warn(format_args!(
                    "This member of {group} has no partition, because other members hold them. Waiting."
                ));
                Self::WarnedOfShare
            }
            Self::Since(_) | Self::WarnedOfShare => self,
        }
    }
}
