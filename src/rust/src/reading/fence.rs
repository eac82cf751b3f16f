//! Keeps a reader to the policy of its first page, and decides with which policy it may go on after that one.
//!
//! No acknowledgment covers two selections of records. No page of a new policy is handed out or stored before the
//! application has heard of that policy.

use std::sync::Arc;

use serde::Deserialize;
use tokio::sync::watch;

use super::options::Callback;
use crate::address::GroupAddress;
use crate::error::{Error, ErrorCode, Result};
use crate::notices::warn;
use crate::scan::ScanPolicy;
use crate::wire::Body;

/// What selects a group's records.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Policy {
    group_id: u64,
    policy_generation: u64,
    mode: Mode,
    digest: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Mode {
    Filtered,
    Unfiltered,
}

impl Policy {
    /// Returns `None` unless it is a group's.
    pub(super) fn of(ScanPolicy { mode, digest, group_id, policy_generation, .. }: ScanPolicy) -> Option<Self> {
        let mode = match mode?.as_str() {
            "filtered" => Mode::Filtered,
            "unfiltered" => Mode::Unfiltered,
            _ => return None,
        };
        Some(Self { group_id: group_id?, policy_generation: policy_generation?, mode, digest })
    }

    /// Returns false if the group gets every record.
    pub fn is_filtered(&self) -> bool {
        self.mode == Mode::Filtered
    }

    /// Returns the identity of the group's filter, if it has one.
    pub fn digest(&self) -> Option<&str> {
        self.digest.as_deref()
    }

    /// Returns a number that rises whenever the group's filter changes or the group is reset.
    pub fn generation(&self) -> u64 {
        self.policy_generation
    }

    /// Returns the members with which an acknowledgment names this policy.
    pub(super) fn members(&self) -> Body {
        Body::new()
            .with("group_id", self.group_id)
            .with("policy_generation", self.policy_generation)
            .with("mode", if self.is_filtered() { "filtered" } else { "unfiltered" })
            .with("digest", self.digest())
    }
}

/// The group has another filter or none, or was reset.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PolicyChange {
    /// The policy of the records so far.
    pub before: Policy,
    /// The policy of all records after the stored offsets.
    pub after: Policy,
}

impl PolicyChange {
    /// Returns true if the group has lost its filter, and now gets every record.
    pub fn is_release(&self) -> bool {
        self.before.is_filtered() && !self.after.is_filtered()
    }
}

/// The time from one rejoin to the next. Its records keep it, to know whether they can still be stored.
#[derive(Debug)]
pub(super) struct Term {
    rejoins_by_itself: bool,
    state: watch::Sender<TermState>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TermState {
    Current,
    /// The policy has changed, and the reader rejoins by itself. Acknowledgments succeed, and store nothing.
    Outdated,
    /// The application has called `rejoin`. Acknowledgments fail.
    Abandoned,
}

impl Term {
    fn new(rejoins_by_itself: bool) -> Arc<Self> {
        Arc::new(Self { rejoins_by_itself, state: watch::Sender::new(TermState::Current) })
    }

    pub fn state(&self) -> TermState {
        *self.state.borrow()
    }

    pub async fn ended(&self) {
        // The sender is in `self`, so the channel stays open.
        drop(self.state.subscribe().wait_for(|state| *state != TermState::Current).await);
    }

    /// Takes the news that the group has another policy now.
    pub fn note_change(&self) {
        if self.rejoins_by_itself {
            self.end(TermState::Outdated);
        }
    }

    fn end(&self, how: TermState) {
        self.state.send_modify(|state| {
            if *state == TermState::Current {
                *state = how;
            }
        });
    }
}

#[derive(Debug)]
enum Expected {
    Any,
    /// The reader has rejoined by itself. The next policy must follow this one.
    After(Policy),
    Exactly(Policy),
}

/// All partitions of a reader share one.
#[derive(Debug)]
pub(super) struct Fence {
    on_rejoin: Option<Callback<PolicyChange>>,
    requires_filter: bool,
    expected: Expected,
    term: Arc<Term>,
}

impl Fence {
    pub fn new(auto_rejoin: bool, on_rejoin: Option<Callback<PolicyChange>>, requires_filter: bool) -> Self {
        Self { on_rejoin, requires_filter, expected: Expected::Any, term: Term::new(auto_rejoin) }
    }

    pub fn term(&self) -> &Arc<Term> {
        &self.term
    }

    pub fn is_outdated(&self) -> bool {
        self.term.state() == TermState::Outdated
    }

    /// Begins a new term, with any policy.
    pub fn abandon(&mut self) {
        self.term.end(TermState::Abandoned);
        self.term = Term::new(self.term.rejoins_by_itself);
        self.expected = Expected::Any;
    }

    /// Begins the term after an outdated one.
    pub fn succeed(&mut self) {
        self.term = Term::new(self.term.rejoins_by_itself);
        if let Expected::Exactly(policy) = &self.expected {
            self.expected = Expected::After(policy.clone());
        }
    }

    /// Takes the policy of every page, and fails if the page must not be used.
    pub fn admit(&mut self, policy: &Policy, group: &GroupAddress) -> Result<()> {
        if let Some(id) = group.id.filter(|&id| id != policy.group_id) {
            let detail = format!("The group with the id {id} was deleted. {group} is now another group.");
            return Err(Error::refusal(ErrorCode::NotFound, detail));
        }
        if self.requires_filter && !policy.is_filtered() {
            let message = format!("Group {group} has no filter. Give it one, or leave out require_filter.");
            return Err(Error::PolicyChanged(message));
        }
        match &self.expected {
            Expected::Exactly(expected) if expected == policy => return Ok(()),
            Expected::Exactly(_) => {
                self.term.note_change();
                let message = "The group's policy changed after this reader joined. Call rejoin() to continue.";
                return Err(Error::PolicyChanged(message.to_owned()));
            }
            Expected::After(before) if before != policy => {
                self.accept(&PolicyChange { before: before.clone(), after: policy.clone() }, group)?;
            }
            Expected::After(_) | Expected::Any => {}
        }
        self.expected = Expected::Exactly(policy.clone());
        Ok(())
    }

    fn accept(&self, change: &PolicyChange, group: &GroupAddress) -> Result<()> {
        if change.after.group_id != change.before.group_id {
            return Err(Error::PolicyChanged(format!(
                "Group {group} was deleted and created again. Check its filter and offsets, then call rejoin()."
            )));
        }
        if change.after.policy_generation < change.before.policy_generation {
            let detail = format!(
                "The service has an older policy of group {group} than before. A replica may lag. \
                 If the catalog was restored, check the group's filter and start the consumer again."
            );
            return Err(Error::refusal(ErrorCode::Unavailable, detail));
        }
        match &self.on_rejoin {
            Some(on_rejoin) => on_rejoin.call(change),
            None if change.is_release() => {
                warn(format_args!(
                    "Group {group} lost its filter, and now gets every record after its stored offsets."
                ));
            }
            None => {
                warn(format_args!("Group {group} has a new filter or was reset. It goes on after its stored offsets."))
            }
        }
        Ok(())
    }
}
