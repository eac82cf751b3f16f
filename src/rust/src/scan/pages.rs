//! Reads the frames of a scan's reply.
//!
//! The pages end without an error only after the service's last frame, and only if every filter has seen all its
//! records. With `partial`, a filter may also stop where its continuation gets further.
//!
//! All that waits is kept in `Pages`, and none of it in a caller's future. So dropping that future loses nothing.

use std::collections::BTreeMap;
use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::stream::{FusedStream, Stream};
use serde::Deserialize;

use super::Scan;
use super::outcome::{FilterEnd, ScanIncomplete, ScanPosition};
use super::page::{Expected, ScanPage, WirePage, invalid_page};
use crate::connection::Frames;
use crate::error::{Error, Problem, Result, TransportError};
use crate::notices::{Warning, counts_text};
use crate::wire::decode;

enum State {
    Asking,
    Reading(Frames),
    /// The last frame has come. Only a reply that is read to its end leaves its connection for the next scan.
    Closing(Frames),
    Ended,
}

/// The pages of a scan, as a [`Stream`]. Dropping it cancels the scan.
///
/// If more records may match, its last item is [`Error::ScanIncomplete`]. So unless the scan is
/// [`partial`](Scan::partial), an end without an error means that no other record matches. No item follows an error.
#[must_use = "a stream does nothing until it is polled"]
pub struct Pages {
    scan: Scan,
    state: State,
    has_begun: bool,
    seen: BTreeMap<String, Seen>,
    warnings: BTreeMap<String, Vec<Warning>>,
    hints: BTreeMap<String, Vec<Warning>>,
    positions: BTreeMap<String, ScanPosition>,
    ends: BTreeMap<String, FilterEnd>,
}

/// What the pages of a filter have had so far.
#[derive(Default)]
struct Seen {
    delivered: u128,
    lowest_offset: u64,
}

#[derive(Deserialize)]
pub(super) struct Head {
    pub frame: String,
    pub problem: Option<Problem>,
    /// A page has these three.
    #[serde(default)]
    pub id: String,
    #[serde(default)]
    pub warnings: Vec<Warning>,
    #[serde(default)]
    pub hints: Vec<Warning>,
}

/// A `begin`, `end` or `error` frame.
#[derive(Deserialize)]
pub(super) struct Filters<T> {
    pub filters: Vec<T>,
}

#[derive(Deserialize)]
pub(super) struct Begun {
    pub id: String,
    #[serde(default)]
    pub warnings: Vec<Warning>,
    #[serde(default)]
    pub hints: Vec<Warning>,
}

#[derive(Deserialize)]
pub(super) struct Reached {
    pub id: String,
    continuation: String,
    pub next_scan_offset: Option<u64>,
    safe_ack_offset: Option<u64>,
}

impl Pages {
    pub(super) fn new(scan: Scan) -> Self {
        let seen = scan.filters.iter().map(|(id, _)| (id.clone(), Seen::default())).collect();
        let (warnings, hints, positions, ends) = Default::default();
        Self { scan, state: State::Asking, has_begun: false, seen, warnings, hints, positions, ends }
    }

    /// Returns the next page, as `StreamExt::next` does.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no page, so it may be a branch of `select!` or have a timeout.
    pub async fn next(&mut self) -> Option<Result<ScanPage>> {
        poll_fn(|context| self.poll_page(context)).await
    }

    /// Returns the likely mistakes in the filters and segments, by the filter's id. They come with the first page.
    pub fn warnings(&self) -> &BTreeMap<String, Vec<Warning>> {
        &self.warnings
    }

    /// Returns the likely mistakes that the first records show, by the filter's id.
    pub fn hints(&self) -> &BTreeMap<String, Vec<Warning>> {
        &self.hints
    }

    /// Returns where each filter goes on after the pages so far. It lacks a filter that has got nowhere.
    pub fn positions(&self) -> &BTreeMap<String, ScanPosition> {
        &self.positions
    }

    /// Returns why each filter stopped. It is empty until the stream has ended, and if the scan broke off.
    pub fn ends(&self) -> &BTreeMap<String, FilterEnd> {
        &self.ends
    }

    /// Returns true once every filter has seen all its records. Only then do pages without a match mean "no match".
    pub fn is_complete(&self) -> bool {
        !self.ends.is_empty() && self.ends.values().all(FilterEnd::is_complete)
    }

    /// Cancels this scan, and returns one of the same segments in which each filter goes on after its last page.
    pub fn resume(mut self) -> Self {
        for (id, filter) in &mut self.scan.filters {
            if let Some(position) = self.positions.remove(id) {
                *filter = filter.clone().continuation(position.continuation);
            }
        }
        Self::new(self.scan)
    }

    fn poll_page(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<ScanPage>>> {
        loop {
            let step = match &mut self.state {
                State::Ended => return Poll::Ready(None),
                State::Asking => {
                    let Scan { connection, shard, .. } = &self.scan;
                    self.state = State::Reading(connection.frames("/v1/scan", self.scan.request(), shard.clone()));
                    continue;
                }
                State::Reading(frames) => match ready!(frames.as_mut().poll_next(context)) {
                    Some(frame) => frame.and_then(|frame| self.take(&frame)),
                    None => Err(TransportError::new("The scan's reply was cut off before its last frame.").into()),
                },
                State::Closing(frames) => {
                    _ = ready!(frames.as_mut().poll_next(context));
                    self.state = State::Ended;
                    return Poll::Ready(self.early_stop().map(|why| Err(why.into())));
                }
            };
            if let Some(item) = step.transpose() {
                return Poll::Ready(Some(item.map_err(|error| self.fail(error))));
            }
        }
    }

    /// A failure before the reply stays what it is, such as a mistake in a filter.
    fn fail(&mut self, error: Error) -> Error {
        self.state = State::Ended;
        match error {
            Error::Service(_) | Error::Transport(_) if self.has_begun => ScanIncomplete::Failed(error).into(),
            _ => error,
        }
    }

    fn take(&mut self, frame: &[u8]) -> Result<Option<ScanPage>> {
        let head: Head = decode(frame)?;
        self.has_begun = true;
        match head.frame.as_str() {
            "begin" => {
                for Begun { id, warnings, hints } in decode::<Filters<_>>(frame)?.filters {
                    self.warn(&id, warnings, hints);
                }
            }
            "page" => {
                self.warn(&head.id, head.warnings, head.hints);
                return self.page(decode(frame)?).map(Some);
            }
            "end" => self.end(decode::<Filters<_>>(frame)?.filters, decode::<Filters<_>>(frame)?.filters)?,
            "error" => {
                let problem = head.problem.ok_or_else(|| invalid_end("say why the scan broke off"))?;
                self.reach(decode::<Filters<_>>(frame)?.filters);
                return Err(Error::Service(Box::new(problem)));
            }
            _ => {}
        }
        Ok(None)
    }

    fn warn(&mut self, id: &str, warnings: Vec<Warning>, hints: Vec<Warning>) {
        for (by_id, received) in [(&mut self.warnings, warnings), (&mut self.hints, hints)] {
            for warning in received {
                if by_id.get(id).is_none_or(|known| !known.contains(&warning)) {
                    self.scan.tell(id, &warning.reason, &warning.hint);
                    by_id.entry(id.to_owned()).or_default().push(warning);
                }
            }
        }
    }

    fn page(&mut self, wire: WirePage) -> Result<ScanPage> {
        let Scan { partition, ref generation, reply, .. } = self.scan;
        let invalid = |why| invalid_page(partition, why);
        let seen = self.seen.get_mut(&wire.id).ok_or_else(|| invalid("it belongs to no filter of the scan"))?;
        let expected =
            Expected { partition, generation, lowest_offset: seen.lowest_offset, reply: reply.unwrap_or_default() };
        let page = wire.checked(&expected).map_err(invalid)?;
        seen.delivered += page.counts.delivered();
        seen.lowest_offset = page.offsets.last().map_or(seen.lowest_offset, |last| last + 1);
        let mut position = page.position.clone();
        // A page without progress has no offsets.
        if let Some(before) = self.positions.get(&page.filter_id) {
            position.next_scan_offset = position.next_scan_offset.or(before.next_scan_offset);
            position.safe_ack_offset = position.safe_ack_offset.or(before.safe_ack_offset);
        }
        self.positions.insert(page.filter_id.clone(), position);
        self.tell_gaps(&page);
        Ok(page)
    }

    /// Both lists are the frame's `filters`.
    fn end(&mut self, reached: Vec<Reached>, ends: Vec<FilterEnd>) -> Result<()> {
        let ends = BTreeMap::from_iter(reached.iter().map(|filter| filter.id.clone()).zip(ends));
        if !ends.keys().eq(self.seen.keys()) {
            return Err(invalid_end("say how each filter ended"));
        }
        if ends.values().zip(self.seen.values()).any(|(end, seen)| end.totals.delivered() != seen.delivered) {
            return Err(invalid_end("count the matches that the pages had"));
        }
        self.ends = ends;
        self.reach(reached);
        if let State::Reading(frames) = std::mem::replace(&mut self.state, State::Ended) {
            self.state = State::Closing(frames);
        }
        Ok(())
    }

    fn reach(&mut self, filters: Vec<Reached>) {
        for Reached { id, continuation, next_scan_offset, safe_ack_offset } in filters {
            self.positions.insert(id, ScanPosition { continuation, next_scan_offset, safe_ack_offset });
        }
    }

    /// A filter that is blocked comes before one that can go on.
    fn early_stop(&self) -> Option<ScanIncomplete> {
        let mut unfinished = self.ends.iter().filter(|(_, end)| !end.is_complete());
        let blocked = unfinished.clone().find(|(_, end)| !end.can_continue());
        let (id, end) = blocked.or_else(|| unfinished.next().filter(|_| !self.scan.is_partial))?;
        Some(ScanIncomplete::Stopped { filter_id: id.clone(), end: Box::new(end.clone()) })
    }

    fn tell_gaps(&self, page: &ScanPage) {
        let ScanPage { filter_id: id, counts, skipped_offsets, held_back, .. } = page;
        if !counts.left_out.is_empty() {
            self.scan.tell(
                id,
                "left_out",
                &format!("It couldn't evaluate some records: {}.", counts_text(&counts.left_out)),
            );
        }
        if *skipped_offsets > 0 {
            self.scan.tell(
                id,
                "skipped_offsets",
                &format!("{skipped_offsets} offsets were deleted before it read them."),
            );
        }
        if *held_back > 0 {
            self.scan.tell(id, "held_back", "An open transaction hides the newest records.");
        }
    }
}

impl Stream for Pages {
    type Item = Result<ScanPage>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.get_mut().poll_page(context)
    }
}

impl FusedStream for Pages {
    fn is_terminated(&self) -> bool {
        matches!(self.state, State::Ended)
    }
}

impl fmt::Debug for Pages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pages").field("scan", &self.scan).field("ends", &self.ends).finish_non_exhaustive()
    }
}

pub(super) fn invalid_end(what: &str) -> Error {
    Error::Reply(format!("The scan's last frame doesn't {what}. Check any proxy in between."))
}
