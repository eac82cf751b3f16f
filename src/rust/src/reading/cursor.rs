//! Where a partition's next page begins, and the requests that fetch it.
//!
//! A fetch works on a copy of the cursor and changes nothing. So it can be aborted, or its page thrown away, and the
//! next fetch gets the same records.

use std::time::{Duration, SystemTime};

use serde_json::{Value, json};

use super::ack_tracker::Mark;
use super::fence::{Policy, Term};
use super::group_page::GroupPage;
use super::link::Link;
use super::log_cut::is_cut;
use crate::error::{Error, ErrorCode, Result};
use crate::wire::{Body, instant_of};

/// Where reading begins in each partition. The stored offset never goes back, wherever that is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Start {
    /// After the group's stored offset, or at the oldest record if it has none.
    #[default]
    Next,
    /// At the oldest record that the log still has.
    First,
    /// At the newest record.
    Last,
    /// At this offset.
    Offset(u64),
    /// At the first record of this time or later.
    Time(SystemTime),
}

impl Start {
    pub(crate) fn to_json(self) -> Value {
        match self {
            Self::Next => json!("next"),
            Self::First => json!("first"),
            Self::Last => json!("last"),
            Self::Offset(offset) => json!({ "offset": offset }),
            Self::Time(time) => instant_of(time),
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Cursor {
    pub start: Start,
    partition: u32,
    continuation: Option<String>,
    /// `None` until the first progress: the read then begins at `start`.
    pub next_offset: Option<u64>,
    last_read: Option<Mark>,
    /// The record at which the last page has stopped. The group may skip it.
    blocked_at: Option<u64>,
}

#[derive(Debug)]
pub(super) enum Fetched {
    Page(Box<GroupPage>),
    /// The log has lost the record that was read at `offset`.
    Cut {
        offset: u64,
        policy: Policy,
    },
}

impl Cursor {
    pub fn new(partition: u32, start: Start) -> Self {
        Self { start, partition, continuation: None, next_offset: None, last_read: None, blocked_at: None }
    }

    pub fn move_past(&mut self, page: &GroupPage) {
        self.continuation = Some(page.continuation.clone());
        self.next_offset = page.next_offset.or(self.next_offset);
        self.last_read = page.end.clone().or(self.last_read.take());
        self.blocked_at = match page.blocked_by {
            Some(Error::BlockedRecord { offset, .. }) => Some(offset),
            _ => None,
        };
        if self.start == Start::Last && self.next_offset.is_none() && page.is_at_end {
            // The log is empty, so every future record is wanted. The continuation would skip to the last of them.
            self.start = Start::First;
            self.continuation = None;
        }
    }

    /// `stored` is the last offset that this reader has stored.
    pub async fn fetch(mut self, link: &Link, term: &Term, stored: Option<u64>) -> Result<Fetched> {
        self.pass_skipped(link).await?;
        if let Some(continuation) = &self.continuation {
            match self.scan(link, json!({ "continue": continuation })).await {
                // Continuations are signed, and the service may have restarted with another key.
                Err(Error::Service(problem)) if problem.code == ErrorCode::InvalidRequest => {}
                // Only here can a rejoin help. The conflict of a scan without a continuation would come again.
                Err(error @ Error::PolicyChanged(_)) => {
                    term.note_change();
                    return Err(error);
                }
                outcome => return outcome,
            }
            if let Some(cut) = self.find_cut(link, stored).await? {
                return Ok(cut);
            }
        }
        self.scan(link, self.next_offset.map_or(self.start, Start::Offset).to_json()).await
    }

    async fn pass_skipped(&mut self, link: &Link) -> Result<()> {
        if let Some(blocked_at) = self.blocked_at
            && let Some(&stored) = link.stored_offsets().await?.get(&self.partition)
            // A reader that replays old records is behind the stored offset anyway. That is no skip.
            && (stored == blocked_at || (stored > blocked_at && self.start == Start::Next))
        {
            self.continuation = None;
            self.next_offset = Some(blocked_at.saturating_add(1));
        }
        Ok(())
    }

    /// Looks whether the log still has what was read and isn't stored yet.
    async fn find_cut(&self, link: &Link, stored: Option<u64>) -> Result<Option<Fetched>> {
        let unstored = self.last_read.as_ref().filter(|mark| mark.log_identity.is_some() && Some(mark.offset) > stored);
        let Some(mark @ &Mark { offset, .. }) = unstored else {
            return Ok(None);
        };
        let members = Body::new().with("start", json!({ "offset": offset })).with("max_examined", 1);
        let again = self.page(link, members, offset).await?;
        Ok(is_cut(mark, &again).then_some(Fetched::Cut { offset, policy: again.policy }))
    }

    async fn scan(&self, link: &Link, start: Value) -> Result<Fetched> {
        let page = self.page(link, Body::new().with("start", start), self.next_offset.unwrap_or(0)).await?;
        Ok(Fetched::Page(Box::new(page)))
    }

    async fn page(&self, link: &Link, members: Body, lowest_offset: u64) -> Result<GroupPage> {
        let page = link.scan(self.partition, members, Duration::ZERO).await?;
        GroupPage::checked(page, self.partition, link.generation(), lowest_offset)
    }
}
