//! Reads a group's partitions in turn. Readers and consumers are built on it.
//!
//! [`Rotation::step`] is what makes them cancel safe. It waits only for things that outlast it: a task that the
//! rotation keeps, an instant, or a signal. And it never waits between taking a page and returning its records.

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use serde::de::IgnoredAny;
use serde_json::json;
use tokio::time::{Instant, sleep_until};

use super::claim::{Claim, Standing};
use super::cursor::Start;
use super::fence::Fence;
use super::link::Link;
use super::partition::{Answer, IDLE_PAUSE, Outcome, Partition, Position};
use super::progress::{Ledger, Progress};
use super::task::Task;
use crate::address::SourceKind;
use crate::error::{Error, Result};
use crate::record::Record;
use crate::wire::Body;

/// An idle consumer notices a change of its group after this time at the latest.
const WAIT_MS: u64 = 10_000;
/// The service's limit for `wait_for`.
const OTHERS_AWAITED_MAX: usize = 1024;

#[derive(Debug)]
pub(super) enum Step {
    /// The records of one page, at least one.
    Records(Arc<Progress>, Vec<Record>),
    /// A partition has failed for the moment, so many times in a row. It is tried again.
    Setback {
        error: Error,
        failures: u32,
    },
    /// A partition can't go on, but the others can.
    Stuck(Arc<Progress>, Error),
    Nothing,
}

#[derive(Debug)]
enum Request {
    Partition(u32, Task<Answer>),
    /// One scan waits for a record in any partition.
    Waiting(Task<IgnoredAny>),
}

#[derive(Debug)]
pub(super) struct Rotation {
    pub link: Arc<Link>,
    pub ledger: Ledger,
    fence: Fence,
    start: Start,
    /// The first has the next turn.
    partitions: VecDeque<Partition>,
    request: Option<Request>,
}

impl Rotation {
    pub fn new(link: Link, fence: Fence, start: Start) -> Self {
        let (ledger, partitions, request) = Default::default();
        Self { link: Arc::new(link), ledger, fence, start, partitions, request }
    }

    pub fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.partitions.iter()
    }

    /// Returns true if it keeps some partitions, and each was at its end when it was last read.
    pub fn is_at_end(&self) -> bool {
        let mut kept = self.partitions().filter(|partition| partition.progress.standing() == Standing::Held).peekable();
        self.request.is_none() && !self.fence.is_outdated() && kept.peek().is_some() && kept.all(Partition::is_at_end)
    }

    /// Starts to read a partition. One that a member gets later begins after the group's stored offset.
    pub fn open(&mut self, id: u32, claim: Option<Arc<Claim>>) {
        self.close(id);
        let start = if claim.as_ref().is_none_or(|claim| claim.is_initial) { self.start } else { Start::Next };
        let progress = Progress::new(self.link.clone(), self.fence.term().clone(), id, claim);
        self.ledger.insert(progress.clone());
        self.partitions.push_back(Partition::new(progress, start));
    }

    pub fn close_lost(&mut self) {
        let lost = self.partitions().filter(|partition| partition.progress.standing() == Standing::Lost);
        for id in Vec::from_iter(lost.map(Partition::id)) {
            self.close(id);
        }
    }

    /// Also ends a wait for records, which covers only the partitions of its time.
    fn close(&mut self, id: u32) {
        self.request.take_if(|request| !matches!(request, Request::Partition(other, _) if *other != id));
        self.partitions.retain(|partition| partition.id() != id);
        self.ledger.remove(id);
    }

    /// Starts again, with whatever policy the group has.
    pub fn rejoin(&mut self) {
        self.fence.abandon();
        self.reopen(Duration::ZERO);
    }

    /// Makes each partition find its end again, with a request that begins after this call.
    pub fn forget_ends(&mut self) {
        self.request = None;
        for partition in self.partitions.iter_mut().filter(|partition| partition.is_at_end()) {
            partition.position = Position::Behind;
        }
    }

    /// If all of a broker's partitions are idle, lets one scan wait for them instead of asking each.
    pub fn await_records(&mut self) {
        if self.request.is_some() || self.link.address().topic.source.kind != SourceKind::Broker {
            return;
        }
        let ends = self.partitions().map(|partition| match partition.position {
            Position::Idle { log_end } => Some((partition.id(), log_end)),
            _ => None,
        });
        if let Some(&[(id, offset), ref others @ ..]) = ends.collect::<Option<Vec<_>>>().as_deref()
            && others.len() <= OTHERS_AWAITED_MAX
        {
            let others = others.iter().map(|(id, offset)| json!({ "partition_id": id, "offset": offset }));
            let members = Body::new()
                .with("start", json!({ "offset": offset }))
                .with("reply", "count")
                .with("max_examined", 1)
                .with("diagnostic", true)
                .with("wait_ms", WAIT_MS)
                .with("wait_for", Vec::from_iter(others));
            let link = self.link.clone();
            let scan = async move { link.scan(id, members, Duration::from_millis(WAIT_MS)).await };
            self.request = Some(Request::Waiting(Task::spawn(scan)));
        }
    }

    /// Returns when a request has ended, or when [`Link::wake`] asks the caller to look at its state.
    ///
    /// An answer is thrown away unless `is_welcome` holds when it arrives. Its records are then read again.
    pub async fn step(&mut self, is_welcome: impl Fn() -> bool) -> Result<Step> {
        if self.fence.is_outdated() {
            self.fence.succeed();
            // A replica that lags may serve the old policy again. Its records must not repeat at full speed.
            self.reopen(IDLE_PAUSE);
        }
        let link = self.link.clone();
        tokio::select! {
            biased;
            () = link.wake.notified() => Ok(Step::Nothing),
            step = self.next_answer(is_welcome) => step,
        }
    }

    async fn next_answer(&mut self, is_welcome: impl Fn() -> bool) -> Result<Step> {
        loop {
            match &mut self.request {
                None => self.request_next().await,
                Some(Request::Partition(id, task)) => {
                    let (id, answer) = (*id, task.await);
                    self.request = None;
                    return if is_welcome() { self.take(id, answer) } else { Ok(Step::Nothing) };
                }
                Some(Request::Waiting(task)) => {
                    // The reads that follow meet any trouble again.
                    drop(task.await);
                    self.forget_ends();
                }
            }
        }
    }

    async fn request_next(&mut self) {
        let now = Instant::now();
        let readable = self.partitions().enumerate().filter(|(_, partition)| partition.is_readable());
        match readable.map(|(turn, partition)| (partition.rests_until.max(now), turn)).min() {
            None => pending().await,
            Some((ready_at, _)) if ready_at > now => sleep_until(ready_at).await,
            Some((_, turn)) => {
                if let Some(mut partition) = self.partitions.remove(turn) {
                    let task = partition.request(&self.link, self.fence.term());
                    self.request = Some(Request::Partition(partition.id(), task));
                    self.partitions.push_back(partition);
                }
            }
        }
    }

    fn take(&mut self, id: u32, answer: Result<Answer>) -> Result<Step> {
        let Some(partition) = self.partitions.iter_mut().find(|one| one.id() == id && one.progress.is_held()) else {
            return Ok(Step::Nothing);
        };
        match partition.take(answer, &self.link, &mut self.fence) {
            Ok(Outcome::Records(records)) => Ok(Step::Records(partition.progress.clone(), records)),
            Ok(Outcome::Storing(task)) => {
                self.request = Some(Request::Partition(id, task));
                Ok(Step::Nothing)
            }
            Ok(Outcome::Nothing) => Ok(Step::Nothing),
            Err(_) if !partition.progress.is_held() => Ok(Step::Nothing),
            Err(error) if error.is_retryable() => Ok(Step::Setback { error, failures: partition.failures }),
            Err(error) if partition.position == Position::Stuck => Ok(Step::Stuck(partition.progress.clone(), error)),
            Err(error) => Err(error),
        }
    }

    fn reopen(&mut self, pause: Duration) {
        self.request = None;
        for partition in &mut self.partitions {
            let claim = partition.progress.claim.clone();
            let progress = Progress::new(self.link.clone(), self.fence.term().clone(), partition.id(), claim);
            *partition = Partition::new(progress, partition.restart());
            partition.rest(pause);
            self.ledger.insert(partition.progress.clone());
        }
    }
}
