//! Knows which records of a partition are finished, and stores that in the service. Any task may finish and store.
//!
//! The stored offset never exceeds the tracker's `done`. One task at a time sends acknowledgments, so those who wait
//! share its requests, and it goes on if they are dropped.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tokio::runtime::Handle;
use tokio::sync::watch;

use super::ack_tracker::{AckTracker, Mark};
use super::claim::{Claim, Standing};
use super::fence::{Policy, Term, TermState};
use super::link::{Link, locked};
use super::task::interrupted;
use crate::error::{Error, Result};
use crate::record::Record;

#[derive(Debug)]
pub(super) struct Progress {
    pub partition: u32,
    /// `None` if the partition was assigned by hand.
    pub claim: Option<Arc<Claim>>,
    link: Arc<Link>,
    term: Arc<Term>,
    state: watch::Sender<State>,
}

#[derive(Debug, Default)]
struct State {
    acks: AckTracker,
    /// The policy of all pages in `acks`.
    policy: Option<Policy>,
    stored: Option<u64>,
    storing: Storing,
}

#[derive(Debug, Default)]
enum Storing {
    #[default]
    Idle,
    Running,
    /// A lasting error stays until a caller has heard of it. Otherwise callers that never wait would never learn it.
    Failed {
        error: Error,
        is_heard: bool,
    },
}

impl State {
    fn done(&self) -> Option<u64> {
        self.acks.done().map(|mark| mark.offset)
    }
}

impl Progress {
    pub fn new(link: Arc<Link>, term: Arc<Term>, partition: u32, claim: Option<Arc<Claim>>) -> Arc<Self> {
        Arc::new(Self { partition, claim, link, term, state: watch::Sender::default() })
    }

    pub fn done(&self) -> Option<u64> {
        self.state.borrow().done()
    }

    pub fn stored(&self) -> Option<u64> {
        self.state.borrow().stored
    }

    pub fn is_full(&self) -> bool {
        self.state.borrow().acks.open_pages() >= self.link.open_pages_max
    }

    pub fn first_not_done(&self) -> Option<u64> {
        self.state.borrow().acks.first_not_done()
    }

    pub fn standing(&self) -> Standing {
        self.claim.as_ref().map_or(Standing::Held, |claim| claim.standing())
    }

    /// Returns true if records of this partition may be handed out.
    pub fn is_held(&self) -> bool {
        self.term.state() == TermState::Current && self.standing() == Standing::Held
    }

    pub fn add_page(&self, records: &[Record], end: Mark, policy: Policy) {
        self.update(|state| {
            state.acks.add(records.iter().map(|record| record.offset), end);
            state.policy = Some(policy);
        });
    }

    /// Lets `finish` mark records as finished, unless they can no longer be stored.
    pub fn finish(&self, finish: impl FnOnce(&mut AckTracker)) -> Result<()> {
        match self.term.state() {
            TermState::Outdated => Ok(()),
            TermState::Abandoned => Err(Error::StaleRecord),
            TermState::Current if self.standing() >= Standing::Leaving => Err(self.lost()),
            TermState::Current => {
                self.update(|state| {
                    let was_full = state.acks.open_pages() >= self.link.open_pages_max;
                    finish(&mut state.acks);
                    if was_full {
                        self.link.wake.notify_one();
                    }
                });
                Ok(())
            }
        }
    }

    /// Returns when all that is finished now is stored, or never will be because the reader rejoins.
    pub async fn store(self: &Arc<Self>) -> Result<()> {
        let target = self.done();
        while self.stored() < target && self.term.state() == TermState::Current {
            self.begin_storing(&Handle::current());
            let has_ended = |state: &State| state.stored >= target || !matches!(state.storing, Storing::Running);
            // The sender is in `self`, so the channel stays open.
            drop(self.state.subscribe().wait_for(has_ended).await);
            let failure = self.update(|state| match &mut state.storing {
                Storing::Failed { error, is_heard } if state.stored < target => {
                    *is_heard = true;
                    Some(error.clone())
                }
                _ => None,
            });
            if let Some(error) = failure {
                return Err(error);
            }
        }
        Ok(())
    }

    /// Returns when every record that was read is finished and stored, or never will be.
    pub async fn drain(self: &Arc<Self>) {
        let mut state = self.state.subscribe();
        tokio::select! {
            _ = state.wait_for(|state| state.acks.open_pages() == 0) => {}
            () = self.term.ended() => {}
        }
        while self.store().await.is_err_and(|error| error.is_retryable()) {}
    }

    /// Stores without waiting. Outside a runtime, that is left to the next `store`.
    pub fn store_soon(self: &Arc<Self>) {
        if let Ok(runtime) = Handle::try_current() {
            self.begin_storing(&runtime);
        }
    }

    fn begin_storing(self: &Arc<Self>, runtime: &Handle) {
        let begins = self.update(|state| {
            let is_free = match &state.storing {
                Storing::Idle => true,
                Storing::Running => false,
                Storing::Failed { error, is_heard } => *is_heard || error.is_retryable(),
            };
            let begins = is_free && state.stored < state.done();
            if begins {
                state.storing = Storing::Running;
            }
            begins
        });
        if begins {
            runtime.spawn(StoringTask { progress: self.clone(), has_ended: false }.run());
        }
    }

    /// Returns what to store next. If that is nothing, storing ends in the same step, so no new mark is overlooked.
    fn next_to_store(&self) -> Option<(Mark, Policy)> {
        self.update(|state| {
            let is_due = state.stored < state.done() && self.term.state() == TermState::Current;
            let next = is_due.then(|| state.acks.done().cloned().zip(state.policy.clone())).flatten();
            if next.is_none() {
                state.storing = Storing::Idle;
            }
            next
        })
    }

    async fn acknowledge(&self, mark: Mark, policy: &Policy) -> Result<()> {
        if self.standing() == Standing::Lost {
            return Err(self.lost());
        }
        let members = (policy.members())
            .with("offset", mark.offset)
            .with("log_identity", mark.log_identity)
            .with("member", self.claim.as_ref().map(|claim| claim.member.to_string()));
        let Err(error) = self.link.acknowledge(self.partition, members).await else {
            self.update(|state| state.stored = Some(mark.offset));
            return Ok(());
        };
        match (&error, &self.claim) {
            (Error::PartitionLost { .. }, Some(claim)) => claim.weaken_to(Standing::Lost),
            (Error::PolicyChanged(_), _) => self.term.note_change(),
            _ => {}
        }
        self.link.wake.notify_one();
        if self.term.state() == TermState::Outdated { Ok(()) } else { Err(error) }
    }

    fn lost(&self) -> Error {
        Error::PartitionLost { partition: self.partition }
    }

    fn update<T: Default>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut outcome = T::default();
        self.state.send_modify(|state| outcome = change(state));
        outcome
    }
}

/// Ends `Storing::Running` however the task ends, so that nobody waits for ever.
struct StoringTask {
    progress: Arc<Progress>,
    has_ended: bool,
}

impl StoringTask {
    async fn run(mut self) {
        while let Some((mark, policy)) = self.progress.next_to_store() {
            if let Err(error) = self.progress.acknowledge(mark, &policy).await {
                self.fail(error);
                break;
            }
        }
        self.has_ended = true;
    }

    fn fail(&self, error: Error) {
        self.progress.update(|state| state.storing = Storing::Failed { error, is_heard: false });
    }
}

impl Drop for StoringTask {
    fn drop(&mut self) {
        if !self.has_ended {
            self.fail(interrupted());
        }
    }
}

/// The progress of each open partition, for those who store all of it.
#[derive(Debug, Clone, Default)]
pub(super) struct Ledger(Arc<Mutex<BTreeMap<u32, Arc<Progress>>>>);

impl Ledger {
    pub fn insert(&self, progress: Arc<Progress>) {
        locked(&self.0).insert(progress.partition, progress);
    }

    /// Returns the partition's progress, unless that belongs to another claim.
    pub fn get(&self, claim: &Arc<Claim>) -> Option<Arc<Progress>> {
        let progress = locked(&self.0).get(&claim.partition).cloned();
        progress.filter(|progress| progress.claim.as_ref().is_some_and(|own| Arc::ptr_eq(own, claim)))
    }

    pub fn remove(&self, partition: u32) {
        locked(&self.0).remove(&partition);
    }

    pub fn store_soon(&self) {
        self.unstored().iter().for_each(Progress::store_soon);
    }

    /// Stores all partitions side by side, and returns the first error. It doesn't cost the progress of the others.
    pub async fn store(&self) -> Result<()> {
        let unstored = self.unstored();
        unstored.iter().for_each(Progress::store_soon);
        let mut outcome = Ok(());
        for progress in unstored {
            match progress.store().await {
                Ok(()) | Err(Error::PartitionLost { .. }) => {}
                // The others would wait just as long for a service that is away.
                Err(error) if error.is_retryable() => return outcome.and(Err(error)),
                Err(error) => outcome = outcome.and(Err(error)),
            }
        }
        outcome
    }

    fn unstored(&self) -> Vec<Arc<Progress>> {
        let is_unstored = |one: &&Arc<Progress>| one.stored() < one.done() && one.standing() != Standing::Lost;
        locked(&self.0).values().filter(is_unstored).cloned().collect()
    }
}
