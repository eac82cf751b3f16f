//! Counts the matches of a search, and adds up the counts of its replies.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::mem;
use std::time::Duration;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::Search;
use super::outcome::{Incomplete, Summary, add_to};
use super::run::Run;
use crate::BoxFuture;
use crate::ErrorCode;
use crate::error::{Error, Result};
use crate::wire::list_of;

/// Every reply can bring new values. This is what `winnow grep` keeps.
const ROWS_MAX: usize = 100_000;
/// Far more than a list of frequent values shows, so that the ones it does show lose little.
const FIELD_VALUES_MAX: usize = 2000;

/// Says how to count. Await it for the [`Counts`].
///
/// It fails with [`Error::SearchIncomplete`] if it may have missed a match.
#[derive(Debug)]
#[must_use = "nothing is counted until it is awaited"]
pub struct Counting {
    search: Search,
    interval: Option<Duration>,
}

impl Counting {
    pub(super) fn new(search: Search) -> Self {
        Self { search, interval: None }
    }

    /// Counts each combination of the values at these paths, in [`Counts::rows`].
    pub fn by(self, paths: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { search: self.search.with("count_by", list_of(paths)), ..self }
    }

    /// Counts each interval of the records' time, in [`Counts::rows`]. Its length must be whole milliseconds.
    pub fn every(self, interval: Duration) -> Self {
        Self { interval: Some(interval), ..self }
    }

    /// Counts the values at each of these paths on its own, in [`Counts::fields`].
    pub fn each(self, paths: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { search: self.search.with("count_each", list_of(paths)), ..self }
    }

    async fn run(self) -> Result<Counts> {
        let mut search = self.search.with("every_ms", self.interval.map(milliseconds_of).transpose()?);
        let is_total = ["count_by", "count_each", "every_ms"].iter().all(|name| search.body.get(name).is_none());
        if is_total {
            // The service counts only by something, and this is cheapest.
            search.body.set("count_by", ["record.topic"]);
        }
        let may_lack_rows = search.on_problem.is_some();
        let mut run = Run::new(search);
        if poll_fn(|context| run.poll_match(context)).await.transpose()?.is_some() {
            return Err(Error::Reply("The service sent a record in place of counts.".to_owned()));
        }
        let Tally { mut rows, fields, is_approximate, undecoded } = run.tally;
        if is_approximate && !may_lack_rows {
            let why = "Too many values to count. Set on_problem for approximate counts.";
            return Err(Incomplete::Failed(Error::refusal(ErrorCode::TooLarge, why)).into());
        }
        if is_total {
            rows.clear();
        }
        // The sort is stable. Matches without a time come last.
        rows.sort_by_key(|row| (row.timestamp.is_none(), row.timestamp));
        Ok(Counts {
            matched: run.summary.totals.matched,
            rows,
            fields,
            is_approximate,
            undecoded,
            summary: run.summary,
        })
    }
}

impl IntoFuture for Counting {
    type Output = Result<Counts>;
    type IntoFuture = BoxFuture<Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

fn milliseconds_of(interval: Duration) -> Result<u64> {
    u64::try_from(interval.as_millis())
        .ok()
        .filter(|&milliseconds| milliseconds > 0 && Duration::from_millis(milliseconds) == interval)
        .ok_or_else(|| Error::invalid(format!("An interval must be 1 or more whole milliseconds, not {interval:?}.")))
}

/// The counts of a whole search.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Counts {
    /// All matches.
    pub matched: u64,
    /// For `by` and `every`: oldest first, and then most frequent first.
    pub rows: Vec<Count>,
    /// True if there were too many rows. Rare ones are then missing, and a count may be too low.
    pub is_approximate: bool,
    /// For `each`: one entry for each path.
    pub fields: Vec<FieldCounts>,
    /// The matches whose payload doesn't decode. Its values count as missing.
    pub undecoded: u64,
    /// What the search has read.
    pub summary: Summary,
}

/// The matches of one interval, one combination of values, or both.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Count {
    /// How many there are.
    pub count: u64,
    /// The interval's start, in microseconds since 1970.
    pub timestamp: Option<u64>,
    /// The JSON at each path. A missing value is absent.
    #[serde(default)]
    pub values: BTreeMap<String, Box<RawValue>>,
}

/// The most frequent values at one path.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct FieldCounts {
    /// The path, as it was asked for.
    pub path: String,
    /// The matches that have a value there, listed or not.
    pub present: u64,
    /// Most frequent first.
    pub values: Vec<ValueCount>,
    /// True if a count may be too low.
    #[serde(default)]
    pub is_approximate: bool,
}

/// The matches that have one value.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct ValueCount {
    /// How many there are.
    pub count: u64,
    /// The value as JSON.
    pub value: Box<RawValue>,
}

/// The counts of a reply's last frame, or their sum.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Tally {
    #[serde(rename = "counts")]
    rows: Vec<Count>,
    #[serde(rename = "field_counts")]
    fields: Vec<FieldCounts>,
    #[serde(rename = "counts_approximate")]
    is_approximate: bool,
    #[serde(rename = "counts_undecoded")]
    undecoded: u64,
}

impl Tally {
    pub(super) fn add(&mut self, more: Self) {
        add_to(&mut self.undecoded, more.undecoded);
        self.is_approximate |= merge(&mut self.rows, more.rows, ROWS_MAX) | more.is_approximate;
        for field in more.fields {
            let Some(sum) = self.fields.iter_mut().find(|sum| sum.path == field.path) else {
                self.fields.push(field);
                continue;
            };
            add_to(&mut sum.present, field.present);
            sum.is_approximate |= merge(&mut sum.values, field.values, FIELD_VALUES_MAX) | field.is_approximate;
        }
    }
}

trait Entry {
    /// Values are equal if their JSON texts are, so `1.0` is not `1`.
    fn key(&self) -> impl Ord + use<Self>;
    fn count(&mut self) -> &mut u64;
}

impl Entry for Count {
    fn key(&self) -> impl Ord + use<> {
        (self.timestamp, Vec::from_iter(self.values.iter().map(|(path, json)| (path.clone(), json.to_string()))))
    }

    fn count(&mut self) -> &mut u64 {
        &mut self.count
    }
}

impl Entry for ValueCount {
    fn key(&self) -> impl Ord + use<> {
        self.value.to_string()
    }

    fn count(&mut self) -> &mut u64 {
        &mut self.count
    }
}

/// Adds up equal entries, and keeps the most frequent, first to last. Returns true if it has dropped any.
fn merge<T: Entry>(sums: &mut Vec<T>, more: Vec<T>, length_max: usize) -> bool {
    let mut by_key = BTreeMap::<_, (u64, T)>::new();
    for mut entry in mem::take(sums).into_iter().chain(more) {
        let count = *entry.count();
        add_to(&mut by_key.entry(entry.key()).or_insert((0, entry)).0, count);
    }
    let mut entries = Vec::from_iter(by_key.into_values());
    entries.sort_by_key(|&(count, _)| Reverse(count));
    let has_dropped = entries.len() > length_max;
    for (count, mut entry) in entries.into_iter().take(length_max) {
        *entry.count() = count;
        sums.push(entry);
    }
    has_dropped
}
