//! The client's errors. Each has one of the service's error codes.

use std::sync::Arc;
use std::time::Duration;
use std::{fmt, iter};

use serde::Deserialize;

use crate::notices::Warning;
use crate::payload::PayloadError;
use crate::scan::ScanIncomplete;
use crate::search::Incomplete;
use crate::wire::words;

/// The result of a call of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

pub(crate) type Cause = Arc<dyn std::error::Error + Send + Sync>;

/// Why a call failed. [`is_retryable`](Self::is_retryable) says whether it may succeed later.
///
/// `{:?}` prints the message too, so an error that `main` returns says what to do.
#[derive(Clone)]
#[non_exhaustive]
pub enum Error {
    /// The client refused an argument, and sent nothing.
    InvalidInput(String),
    /// The service refused the request.
    Service(Box<Problem>),
    /// No complete reply came.
    Transport(TransportError),
    /// A reply breaks the protocol.
    Reply(String),
    /// A change got no final answer. It may have been made, or may still be.
    OutcomeUnknown(Box<Error>),
    /// More records may match than a search has given or counted.
    SearchIncomplete(Box<Incomplete>),
    /// More records may match than a scan's pages have given.
    ScanIncomplete(Box<ScanIncomplete>),
    /// A payload can't be read as the JSON that was asked for.
    Payload(PayloadError),
    /// A record can't be evaluated or is too large. Its partition's earlier records have been delivered.
    #[non_exhaustive]
    BlockedRecord {
        /// The partition that has stopped.
        partition: u32,
        /// The record's offset.
        offset: u64,
        /// A stable word, such as `oversized_record` or `unknown_schema`.
        reason: String,
        /// What is wrong with the payload, and where.
        detail: Option<String>,
        /// A stable word for that, such as `cut_off` or `no_registry`.
        cause: Option<String>,
    },
    /// This member no longer holds the partition.
    #[non_exhaustive]
    PartitionLost {
        /// The partition that has moved.
        partition: u32,
    },
    /// The group got another filter, or was reset or created again.
    PolicyChanged(String),
    /// The record came from another reader, or was read before a rejoin. It was not acknowledged.
    StaleRecord,
}

impl Error {
    /// Returns the service's code for this kind of error.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::InvalidInput(_) | Self::Payload(_) => ErrorCode::InvalidRequest,
            Self::Service(problem) => problem.code.clone(),
            Self::Transport(_) => ErrorCode::Unavailable,
            Self::Reply(_) => ErrorCode::Backend,
            Self::OutcomeUnknown(last) => last.code(),
            Self::SearchIncomplete(why) => why.code(),
            Self::ScanIncomplete(why) => why.code(),
            Self::BlockedRecord { reason, .. } if reason == "oversized_record" => ErrorCode::TooLarge,
            Self::BlockedRecord { .. } | Self::PartitionLost { .. } | Self::PolicyChanged(_) | Self::StaleRecord => {
                ErrorCode::Conflict
            }
        }
    }

    /// Returns true if the same call may succeed later. The client has already tried for some seconds.
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Service(problem) => problem.is_retryable,
            Self::Transport(error) => error.is_retryable,
            Self::OutcomeUnknown(last) => last.is_retryable(),
            Self::SearchIncomplete(why) => why.failure().is_some_and(Self::is_retryable),
            Self::ScanIncomplete(why) => why.is_retryable(),
            _ => false,
        }
    }

    /// Returns the wait that the service or a proxy has asked for, up to a minute.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Service(problem) => problem.retry_after,
            Self::Transport(error) => error.retry_after,
            Self::OutcomeUnknown(last) => last.retry_after(),
            Self::SearchIncomplete(why) => why.failure()?.retry_after(),
            Self::ScanIncomplete(why) => why.failure()?.retry_after(),
            _ => None,
        }
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::InvalidInput(message.into())
    }

    /// Makes the error for trouble that the service shows inside a successful reply.
    pub(crate) fn refusal(code: ErrorCode, detail: impl Into<String>) -> Self {
        Self::Service(Box::new(Problem {
            is_retryable: code == ErrorCode::Unavailable,
            code,
            detail: detail.into(),
            field: None,
            position: None,
            request_id: None,
            findings: Vec::new(),
            overrule: Vec::new(),
            retry_after: None,
        }))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::InvalidInput(message) | Self::Reply(message) | Self::PolicyChanged(message) => f.write_str(message),
            Self::Service(problem) => f.write_str(&problem.detail),
            Self::Transport(error) => error.fmt(f),
            Self::OutcomeUnknown(last) => {
                write!(f, "The change may have been made, or may still be. Look before you repeat it. {last}")
            }
            Self::SearchIncomplete(why) => write!(f, "The search is incomplete. {why}"),
            Self::ScanIncomplete(why) => write!(f, "The scan is incomplete. {why}"),
            Self::Payload(error) => error.fmt(f),
            Self::BlockedRecord { partition, offset, reason, .. } if reason == "oversized_record" => write!(
                f,
                "Record {offset} of partition {partition} does not fit on a page. Read it with a larger \
                 max_reply_bytes, or with large_records(true) (up to the service's limits.max_payload_bytes)."
            ),
            Self::BlockedRecord { partition, offset, reason, detail, .. } => {
                write!(f, "Record {offset} of partition {partition} can't be evaluated: {reason}")?;
                if let Some(detail) = detail {
                    write!(f, ", {detail:?}")?;
                }
                write!(
                    f,
                    ". It may need another codec or a schema. \
                     Only if it is broken, go past it with group.skip({partition}, {offset})."
                )
            }
            Self::PartitionLost { partition } => write!(
                f,
                "This member no longer holds partition {partition}. Its next holder gets all that wasn't stored."
            ),
            Self::StaleRecord => {
                f.write_str("The record came from another reader, or was read before a rejoin. It wasn't acknowledged.")
            }
        }
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_with_cause(self, f)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Transport(error) => error.source(),
            Self::OutcomeUnknown(last) => last.source(),
            Self::SearchIncomplete(why) => why.failure()?.source(),
            Self::ScanIncomplete(why) => why.failure()?.source(),
            Self::Payload(error) => error.source(),
            _ => None,
        }
    }
}

words! {
    /// A stable code that programs can match on.
    pub enum ErrorCode {
        /// The request is wrong. [`Problem::field`] says where.
        InvalidRequest = "invalid_request",
        /// The key or token is missing or not valid.
        Unauthenticated = "unauthenticated",
        /// The caller lacks a grant.
        Forbidden = "forbidden",
        /// No source, topic, group or view has this name.
        NotFound = "not_found",
        /// The group or view isn't in the state that the request assumes.
        Conflict = "conflict",
        /// The log was cut, purged or replaced.
        SourceChanged = "source_changed",
        /// Another version of the service wrote what the request refers to.
        VersionSkew = "version_skew",
        /// The request or a record is beyond a limit.
        TooLarge = "too_large",
        /// The log is damaged.
        SourceCorrupt = "source_corrupt",
        /// The service is full.
        CapacityExhausted = "capacity_exhausted",
        /// This version or configuration lacks the feature.
        Unsupported = "unsupported",
        /// The service, the log or the schema registry can't be reached.
        Unavailable = "unavailable",
        /// The service can't reach its catalog.
        CatalogUnavailable = "catalog_unavailable",
        /// The filter is paused.
        RevisionDisabled = "revision_disabled",
        /// The service failed.
        Backend = "backend",
    }
}

/// What the service says when it refuses a request, or can't read a partition.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Problem {
    /// The kind of problem.
    pub code: ErrorCode,
    /// The message for people. Its wording may change.
    pub detail: String,
    /// The member of the request that was refused, as a JSON pointer.
    pub field: Option<String>,
    /// Where the mistake is in the filter's text, in bytes.
    pub position: Option<u64>,
    /// The request's id in the service's log.
    pub request_id: Option<String>,
    /// What the checks found, if they refuse a view or a group's filter.
    #[serde(default)]
    pub findings: Vec<Warning>,
    /// The reasons to overrule to make that change anyway. Empty if overruling wouldn't let it through.
    #[serde(default)]
    pub overrule: Vec<String>,
    #[serde(rename = "retryable")]
    pub(crate) is_retryable: bool,
    #[serde(skip)]
    pub(crate) retry_after: Option<Duration>,
}

/// Why a part of a successful reply is missing or out of order.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Trouble {
    /// A stable word that programs can match on.
    pub code: String,
    /// The message for people.
    pub detail: String,
    /// The partition, if it concerns only one.
    pub partition: Option<u32>,
}

/// The service was unreachable or silent, its reply was cut off, or the function that gives the token failed.
///
/// It is retryable, unless TLS fails in a way that lasts, as with a certificate that isn't trusted.
#[derive(Clone)]
pub struct TransportError {
    pub(crate) message: String,
    pub(crate) is_retryable: bool,
    pub(crate) retry_after: Option<Duration>,
    pub(crate) cause: Option<Cause>,
}

impl TransportError {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), is_retryable: true, retry_after: None, cause: None }
    }
}

impl fmt::Display for TransportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl fmt::Debug for TransportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_with_cause(self, f)
    }
}

impl std::error::Error for TransportError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.cause.as_deref().map(|cause| cause as _)
    }
}

impl From<TransportError> for Error {
    fn from(error: TransportError) -> Self {
        Self::Transport(error)
    }
}

impl From<PayloadError> for Error {
    fn from(error: PayloadError) -> Self {
        Self::Payload(error)
    }
}

/// The outer errors say only "error sending request".
pub(crate) fn root_of<'a>(error: &'a (dyn std::error::Error + 'static)) -> &'a dyn std::error::Error {
    iter::successors(Some(error), |error| error.source()).last().unwrap_or(error)
}

/// Writes the message, and then the deepest cause unless the message has it.
pub(crate) fn write_with_cause(error: &(dyn std::error::Error + 'static), f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let (message, cause) = (error.to_string(), root_of(error).to_string());
    if message.contains(&cause) { f.write_str(&message) } else { write!(f, "{message} Caused by: {cause}") }
}
