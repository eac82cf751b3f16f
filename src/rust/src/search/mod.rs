//! Searches topics, and goes from one continuation to the next.
//!
//! A search ends without an error only at the end of its range or at its limit, and only if `on_problem` has heard of
//! all that was skipped, or `no_read_to_end` has allowed the skipping.

mod counts;
mod found;
mod outcome;
mod run;

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::SystemTime;

use futures_util::stream::{FusedStream, Stream};

pub use self::counts::{Count, Counting, Counts, FieldCounts, ValueCount};
pub use self::found::{Content, Match};
pub use self::outcome::{Incomplete, SearchProblem, Summary, Totals};
use self::run::Run;
use crate::address::Isolation;
use crate::connection::Connection;
use crate::error::Result;
use crate::wire::{Body, instant_of, list_of};

type OnProblem = Box<dyn FnMut(&SearchProblem) + Send + Sync>;

/// The options of a search. Run it with [`matches`](Self::matches), [`follow`](Self::follow) or [`count`](Self::count).
#[must_use = "a search does nothing until it is run"]
pub struct Search {
    connection: Arc<Connection>,
    body: Body,
    /// For the matches of a search of one topic, whose frames don't name it.
    topic: String,
    since: Option<SystemTime>,
    until: Option<SystemTime>,
    limit: Option<u64>,
    follows: bool,
    on_problem: Option<OnProblem>,
}

impl Search {
    pub(crate) fn new(connection: Arc<Connection>, body: Body, topic: String) -> Self {
        Self { connection, body, topic, since: None, until: None, limit: None, follows: false, on_problem: None }
    }

    /// Reads only records of this time or later.
    pub fn since(mut self, time: SystemTime) -> Self {
        self.since = Some(time);
        self
    }

    /// Reads only records before this time.
    pub fn until(mut self, time: SystemTime) -> Self {
        self.until = Some(time);
        self
    }

    /// With [`until`](Self::until), looks for late records up to the end of each partition, even if the broker sets
    /// the times. Other partitions are read to their end by default.
    pub fn read_to_end(self) -> Self {
        self.with("read_to_end", true)
    }

    /// With [`until`](Self::until), stops soon after that time. That is quicker, but may miss late records without an
    /// error, so read [`Summary::is_complete`].
    pub fn no_read_to_end(self) -> Self {
        self.with("read_to_end", false)
    }

    /// Reads only these partitions. The service refuses an empty list.
    pub fn partitions(self, partitions: impl IntoIterator<Item = u32>) -> Self {
        self.with("partitions", Vec::from_iter(partitions))
    }

    /// Chooses which records of transactions are read.
    pub fn isolation(self, isolation: Isolation) -> Self {
        self.with("isolation", isolation.as_str())
    }

    /// Gives the records that the filter rejects, in place of those that it selects.
    pub fn invert(self) -> Self {
        self.with("invert", true)
    }

    /// Writes the times of Avro and Protobuf records with all the decimals of their type.
    pub fn pad_times(self) -> Self {
        self.with("pad_times", true)
    }

    /// Gives the newest matches first, in place of the oldest.
    pub fn newest_first(self) -> Self {
        self.with("order", "newest")
    }

    /// Ends after so many matches, which must be at least one.
    pub fn limit(mut self, matches: u64) -> Self {
        self.limit = Some(matches);
        self
    }

    /// Evaluates only the latest record of each key.
    pub fn latest(self) -> Self {
        self.with("latest", true)
    }

    /// Gives only the values at these paths, such as `user.id`, in place of the payload, key and headers.
    pub fn select(self, paths: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.with("select", list_of(paths))
    }

    /// Goes on where a search with the same filter and range has ended. Pass its [`Summary::continuation`].
    pub fn resume(self, continuation: impl Into<String>) -> Self {
        self.with("continuation", continuation.into())
    }

    /// Hears of each malformed record, and of deleted or unread offsets. Those then cause no error.
    pub fn on_problem(mut self, callback: impl FnMut(&SearchProblem) + Send + Sync + 'static) -> Self {
        self.on_problem = Some(Box::new(callback));
        self
    }

    /// Returns the matches among the records that exist now.
    pub fn matches(self) -> Matches {
        Matches(Run::new(self))
    }

    /// Returns the matches, and goes on with new records. Without `on_problem`, the first problem ends the stream.
    pub fn follow(mut self) -> Matches {
        self.follows = true;
        self.matches()
    }

    /// Lets the service count the matches, and sends none of them.
    pub fn count(self) -> Counting {
        Counting::new(self)
    }

    fn with(mut self, name: &str, value: impl Into<serde_json::Value>) -> Self {
        self.body.set(name, value);
        self
    }

    fn request(&self) -> Body {
        // The largest integer that the service takes. As `max_value_bytes`, it cuts no payload.
        const INTEGER_MAX: u64 = (1 << 53) - 1;

        (self.body.clone())
            .with("since", self.since.map(instant_of))
            .with("until", self.until.map(instant_of))
            .with("limit", self.limit.map(|limit| limit.min(INTEGER_MAX)))
            .with("follow", self.follows)
            .with("max_value_bytes", INTEGER_MAX)
    }
}

impl fmt::Debug for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Search").field("request", &self.request()).finish_non_exhaustive()
    }
}

/// The matches of a search, as a [`Stream`]. Dropping it cancels the search.
///
/// If it may have missed a match, its last item is [`Error::SearchIncomplete`](crate::Error::SearchIncomplete). So a
/// stream that ends without any item means that nothing matches. No item follows an error.
#[must_use = "a stream does nothing until it is polled"]
pub struct Matches(Run);

impl Matches {
    /// Returns the next match, as `StreamExt::next` does.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no match, so it may be a branch of `select!` or have a timeout.
    pub async fn next(&mut self) -> Option<Result<Match>> {
        poll_fn(|context| self.0.poll_match(context)).await
    }

    /// Returns what the search has read. It is final when the stream has ended.
    pub fn summary(&self) -> &Summary {
        &self.0.summary
    }
}

impl Stream for Matches {
    type Item = Result<Match>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.get_mut().0.poll_match(context)
    }
}

impl FusedStream for Matches {
    fn is_terminated(&self) -> bool {
        self.0.has_ended()
    }
}

impl fmt::Debug for Matches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Matches").field("summary", self.summary()).finish_non_exhaustive()
    }
}
