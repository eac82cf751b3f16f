//! Searches topics, scans segments and consumes filtered records through a Winnow service. It runs on tokio.
//!
//! ```no_run
//! use winnow_client::{Source, Winnow, cel};
//!
//! # async fn search() -> winnow_client::Result<()> {
//! let winnow = Winnow::new("http://127.0.0.1:7373")?;
//! let orders = winnow.topic(Source::broker("kafka"), "kafka", "orders");
//!
//! let mut matches = orders.search(&cel!("total > $least", least = 900)?).matches();
//! while let Some(found) = matches.next().await {
//!     let order: serde_json::Value = found?.json()?;
//!     println!("{order}");
//! }
//! # Ok(())
//! # }
//! ```
//!
//! | To | Start at |
//! |---|---|
//! | Write a filter | [`cel!`], [`Filter`] |
//! | Search or count | [`Topic::search`], [`Winnow::search_topics`] |
//! | Consume as a group | [`Group::create`], [`Group::consumer`], [`Group::reader`] |
//! | Filter a broker's own records | [`Winnow::scan`], [`Segment`] |
//! | Run the filters of many subscribers | [`Scan::sparse`] |
//! | Try a filter | [`Topic::test`], [`Topic::preview`] |
//! | Give Kafka's clients a filtered topic | [`Winnow::view`] |
//!
//! Every future and stream is `Send`. Warnings go to the [`log`] crate, or to standard error if logging is off. The
//! callbacks of [`WinnowBuilder`] replace some of them.
//!
//! TLS uses rustls with *ring*, unless the program has installed another default provider.

#![forbid(unsafe_code)]

mod address;
mod browse;
mod client;
mod connection;
mod error;
mod filter;
mod group;
mod msgpack;
mod notices;
mod param;
mod payload;
mod reading;
mod record;
mod revision;
mod sample;
mod scan;
mod search;
mod status;
mod tls;
mod topic;
mod trial;
mod view;
mod wire;

pub use address::{Isolation, Source, SourceKind};
pub use client::{Winnow, WinnowBuilder};
pub use error::{Error, ErrorCode, Problem, Result, TransportError};
pub use filter::Filter;
pub use group::{Group, ResetTo};
pub use notices::{LeftOutRecords, SkippedOffsets, Warning};
pub use param::Param;
pub use payload::{PayloadError, PayloadKind};
pub use reading::*;
pub use record::{Header, HeaderValue, Record};
pub use sample::Sampling;
pub use scan::{
    Pages, ReplyForm, Scan, ScanFilter, ScanIncomplete, ScanPage, Segment, SegmentFormat, SegmentRecord,
    SparseScanResult, Stop,
};
pub use search::{Content, Counting, Incomplete, Match, Matches, Search, SearchProblem};
pub use topic::Topic;
pub use trial::{TestRecord, Verdict};
pub use view::{View, ViewChange};

/// What calls return. A program reads these types, and seldom has to name them.
pub mod reply {
    pub use crate::browse::TopicInfo;
    pub use crate::error::Trouble;
    pub use crate::revision::Revision;
    pub use crate::sample::{Field, Fields, Funnel, Preview, PreviewRecord, Sample, TopValue, Undecoded};
    pub use crate::scan::{FilterEnd, FilterMatches, LeftOutRecord, ScanCounts, ScanFault, ScanPolicy, ScanPosition};
    pub use crate::search::{Count, Counts, FieldCounts, Summary, Totals, ValueCount};
    pub use crate::status::{
        Binding, Changed, Fault, GroupStatus, Member, PartitionStatus, ViewGroup, ViewState, ViewStatus,
    };
    pub use crate::trial::{Condition, Explanation, Trial, Truth};
}

type BoxFuture<T> = std::pin::Pin<Box<dyn Future<Output = T> + Send>>;
