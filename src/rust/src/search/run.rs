//! The requests of one search, and the frames of their replies.
//!
//! All that waits is kept in `Run`, and none of it in a caller's future. So dropping that future loses nothing.

use std::task::{Context, Poll, ready};

use serde::Deserialize;

use super::Search;
use super::counts::Tally;
use super::found::{Match, WireMatch};
use super::outcome::{Incomplete, SearchProblem, Summary, Totals};
use crate::connection::Frames;
use crate::error::{Error, Problem, Result, TransportError};
use crate::notices::{Warning, log_warnings};
use crate::wire::decode;

enum State {
    Asking,
    Reading(Frames),
    Ended,
}

pub(super) struct Run {
    search: Search,
    state: State,
    has_begun: bool,
    /// The first problem, if there is no `on_problem`. It becomes the error after the matches.
    unheard: Option<SearchProblem>,
    pub(super) summary: Summary,
    pub(super) tally: Tally,
}

/// What any frame may have.
#[derive(Deserialize)]
struct Head {
    frame: String,
    #[serde(default)]
    warnings: Vec<Warning>,
}

/// An `end` or `error` frame.
#[derive(Deserialize)]
struct Last {
    stop: Option<String>,
    problem: Option<Problem>,
    is_complete: bool,
    continuation: String,
    totals: Totals,
    held_back: Option<Vec<u32>>,
    #[serde(default)]
    topics: Vec<Part>,
    partitions: Vec<Part>,
}

/// The state of a topic or a partition.
#[derive(Deserialize)]
struct Part {
    topic: Option<String>,
    held_back: Option<Vec<u32>>,
    problem: Option<Problem>,
}

impl Run {
    pub(super) fn new(search: Search) -> Self {
        let (summary, tally) = Default::default();
        Self { search, state: State::Asking, has_begun: false, unheard: None, summary, tally }
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(self.state, State::Ended)
    }

    pub(super) fn poll_match(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Match>>> {
        loop {
            let step = match &mut self.state {
                State::Ended => return Poll::Ready(None),
                State::Asking => self.ask().map(|()| None),
                State::Reading(reply) => ready!(reply.as_mut().poll_next(context))
                    .unwrap_or_else(|| Err(TransportError::new("Its reply was cut off before the last frame.").into()))
                    .and_then(|frame| self.take(&frame)),
            };
            if let Some(item) = step.transpose() {
                return Poll::Ready(Some(item.map_err(|error| self.fail(error))));
            }
        }
    }

    fn ask(&mut self) -> Result<()> {
        if self.search.since.zip(self.search.until).is_some_and(|(since, until)| since > until) {
            return Err(Error::invalid("since is later than until, so no record lies between them. Swap them."));
        }
        self.state = State::Reading(self.search.connection.frames("/v1/search", self.search.request(), None));
        Ok(())
    }

    /// A refusal of the first request stays what it is, such as a mistake in the filter.
    fn fail(&mut self, error: Error) -> Error {
        self.state = State::Ended;
        match error {
            Error::SearchIncomplete(_) => error,
            _ if self.has_begun || matches!(error, Error::Transport(_)) => Incomplete::Failed(error).into(),
            _ => error,
        }
    }

    fn take(&mut self, frame: &[u8]) -> Result<Option<Match>> {
        let head: Head = decode(frame)?;
        self.has_begun = true;
        self.warn(head.warnings);
        match head.frame.as_str() {
            "record" => return decode::<WireMatch>(frame)?.into_match(&self.search.topic).map(Some),
            "problem" => self.report(decode(frame)?)?,
            "end" | "error" => {
                self.tally.add(decode(frame)?);
                self.end_reply(decode(frame)?)?;
            }
            _ => {}
        }
        Ok(None)
    }

    /// Every frame of every reply may repeat a warning.
    fn warn(&mut self, mut warnings: Vec<Warning>) {
        // A filter has at most a few hundred conditions. The bound keeps a live search from growing.
        const WARNINGS_MAX: usize = 1000;

        warnings.truncate(WARNINGS_MAX);
        warnings.retain(|warning| !self.summary.warnings.contains(warning));
        warnings.truncate(WARNINGS_MAX - self.summary.warnings.len());
        log_warnings(&warnings);
        self.summary.warnings.append(&mut warnings);
    }

    fn report(&mut self, problem: SearchProblem) -> Result<()> {
        match &mut self.search.on_problem {
            Some(on_problem) => on_problem(&problem),
            None if self.search.follows => return Err(Incomplete::Skipped(problem).into()),
            None => _ = self.unheard.get_or_insert(problem),
        }
        Ok(())
    }

    fn end_reply(&mut self, last: Last) -> Result<()> {
        self.add_up(&last);
        self.search.body.set("continuation", last.continuation.as_str());
        self.search.limit = self.search.limit.map(|limit| limit.saturating_sub(last.totals.matched));
        let is_at_end = last.stop.as_deref() == Some("end_of_range");
        if last.problem.is_none() && last.stop.is_none() {
            return Err(Error::Reply("The last frame doesn't say why the reply ends.".to_owned()));
        }
        if last.problem.is_none() && !is_at_end && self.search.limit != Some(0) {
            self.state = State::Asking;
            return Ok(());
        }
        self.state = State::Ended;
        self.summary.log_gaps();
        let mut parts = last.topics.into_iter().chain(last.partitions);
        if let Some(problem) = last.problem.or_else(|| parts.find_map(|part| part.problem)) {
            return Err(Error::Service(Box::new(problem)));
        }
        let accepts_gaps = self.search.on_problem.is_some() || self.search.body.is_false("read_to_end");
        match self.unheard.take() {
            Some(problem) => Err(Incomplete::Skipped(problem).into()),
            None if is_at_end && !last.is_complete && !accepts_gaps => Err(Incomplete::Unread.into()),
            None => Ok(()),
        }
    }

    fn add_up(&mut self, last: &Last) {
        let of_topics = last.topics.iter().filter_map(|part| part.topic.as_ref().zip(part.held_back.as_ref()));
        self.summary.held_back = (of_topics.chain(last.held_back.iter().map(|held| (&self.search.topic, held))))
            .flat_map(|(topic, partitions)| partitions.iter().map(|&partition| (topic.clone(), partition)))
            .collect();
        self.summary.totals.add(&last.totals);
        self.summary.is_complete = last.is_complete;
        self.summary.continuation = Some(last.continuation.clone());
    }
}
