//! Tracks which offset may be stored for one partition.
//!
//! Pages are added in reading order, but their records may finish in any order. If 3, 7 and 9 were returned, and 3 and
//! 9 are finished, `done` is 6. It never reaches an unfinished record, and never goes back.

use std::collections::{BTreeSet, VecDeque};

/// An offset, and the identity of the log in which it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mark {
    pub offset: u64,
    pub log_identity: Option<String>,
}

#[derive(Debug)]
struct OpenPage {
    first_offset: u64,
    unfinished: BTreeSet<u64>,
    /// The last offset that this page and any empty pages after it have examined.
    end: Mark,
}

#[derive(Debug, Default)]
pub(super) struct AckTracker {
    done: Option<Mark>,
    pages: VecDeque<OpenPage>,
}

impl AckTracker {
    /// `None` until something is done: a reader knows nothing about the offsets before its start.
    pub fn done(&self) -> Option<&Mark> {
        self.done.as_ref()
    }

    pub fn open_pages(&self) -> usize {
        self.pages.len()
    }

    /// Returns the offset from which a new read misses no unfinished record, once a page was added.
    pub fn first_not_done(&self) -> Option<u64> {
        let after_done = self.done.as_ref().map(|done| done.offset.saturating_add(1));
        after_done.or(self.pages.front().map(|page| page.first_offset))
    }

    /// Adds the next page. An empty one only extends the one before, so it takes no memory.
    pub fn add(&mut self, offsets: impl IntoIterator<Item = u64>, end: Mark) {
        let unfinished = BTreeSet::from_iter(offsets);
        match (unfinished.first(), self.pages.back_mut()) {
            (Some(&first_offset), _) => self.pages.push_back(OpenPage { first_offset, unfinished, end }),
            (None, Some(last)) => last.end = end,
            (None, None) => self.done = Some(end),
        }
    }

    pub fn finish(&mut self, offset: u64) {
        let index = self.pages.partition_point(|page| page.end.offset < offset);
        if let Some(page) = self.pages.get_mut(index) {
            page.unfinished.remove(&offset);
        }
        self.advance();
    }

    pub fn finish_through(&mut self, offset: u64) {
        for page in self.pages.iter_mut().take_while(|page| page.first_offset <= offset) {
            page.unfinished.retain(|&unfinished| unfinished > offset);
        }
        self.advance();
    }

    fn advance(&mut self) {
        while let Some(page) = self.pages.front() {
            if let Some(&unfinished) = page.unfinished.first() {
                if unfinished > page.first_offset || self.done.is_some() {
                    self.advance_to_before(unfinished, page.end.log_identity.clone());
                }
                return;
            }
            self.done = self.pages.pop_front().map(|page| page.end);
        }
    }

    fn advance_to_before(&mut self, unfinished: u64, log_identity: Option<String>) {
        if let Some(offset) = unfinished.checked_sub(1)
            && self.done.as_ref().is_none_or(|done| done.offset < offset)
        {
            self.done = Some(Mark { offset, log_identity });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mark(offset: u64) -> Mark {
        Mark { offset, log_identity: None }
    }

    fn done(tracker: &AckTracker) -> Option<u64> {
        tracker.done().map(|mark| mark.offset)
    }

    #[test]
    fn done_stops_just_before_the_first_unfinished_record() {
        let mut tracker = AckTracker::default();
        tracker.add([3, 7], mark(8));
        tracker.add([9], mark(10));
        tracker.add([], mark(20));
        tracker.finish(9);
        assert_eq!(done(&tracker), None);
        tracker.finish(3);
        assert_eq!(done(&tracker), Some(6));
        tracker.finish(7);
        assert_eq!(done(&tracker), Some(20));
    }

    #[test]
    fn finishing_through_a_record_leaves_the_later_ones_open() {
        let mut tracker = AckTracker::default();
        tracker.add([0, 1], mark(1));
        tracker.add([2, 5], mark(6));
        tracker.finish_through(2);
        assert_eq!(done(&tracker), Some(4));
    }
}
