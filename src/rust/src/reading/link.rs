//! What all parts of one reader or consumer share: the way to its group, and a signal that ends its wait.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use reqwest::Method;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::json;
use tokio::sync::Notify;

use crate::address::GroupAddress;
use crate::error::{Error, ErrorCode, Result};
use crate::group::Group;
use crate::notices::Notices;
use crate::wire::Body;

#[derive(Debug)]
pub(super) struct Link {
    /// Notified by whatever may give the reading task something to do.
    pub wake: Notify,
    /// A partition pauses at so many unfinished pages.
    pub open_pages_max: usize,
    /// True once a heartbeat of any stay has got an answer.
    pub has_joined: AtomicBool,
    group: Group,
    path: String,
    /// The members of a scan that limit its page.
    budgets: Body,
}

impl Link {
    pub fn new(group: Group, budgets: Body, open_pages_max: usize) -> Result<Self> {
        let (wake, has_joined) = Default::default();
        Ok(Self { wake, open_pages_max, has_joined, path: group.address.path()?, group, budgets })
    }

    pub fn address(&self) -> &GroupAddress {
        &self.group.address
    }

    pub fn generation(&self) -> &str {
        &self.address().topic.generation
    }

    pub fn notices(&self) -> &Notices {
        &self.group.connection.notices
    }

    /// Makes one attempt. `members` must name the start. The service may take `wait` longer than usual to answer.
    pub async fn scan<T: DeserializeOwned>(&self, partition: u32, members: Body, wait: Duration) -> Result<T> {
        let Group { connection, address, .. } = &self.group;
        let bound_at = connection.bound_at().get(&self.path).copied();
        let body = (address.topic.members())
            .with("v", 1)
            .with("partition_id", partition)
            .with("filters", json!([{ "id": "group", "group": address.name }]))
            .with("min_catalog_position", bound_at)
            .and(self.budgets.clone())
            .and(members);
        let silence = connection.silence.saturating_add(wait);
        connection.ask_once(Method::POST, "/v1/scan", Some(&body), silence).await.map_err(explain_conflict)
    }

    /// Retries, which is safe because the stored offset never goes back.
    pub async fn acknowledge(&self, partition: u32, members: Body) -> Result<()> {
        let body = members.with("partition_id", partition).with("generation", self.generation());
        match self.group.connection.ask(Method::POST, &format!("{}/acks", self.path), Some(&body)).await {
            Ok(IgnoredAny) => Ok(()),
            Err(error) if refused_field(&error) == "/member" => Err(Error::PartitionLost { partition }),
            Err(error) => Err(explain_conflict(error)),
        }
    }

    pub async fn stored_offsets(&self) -> Result<BTreeMap<u32, u64>> {
        self.group.offsets().await
    }

    /// Makes one attempt at `heartbeat` or `leave`.
    pub async fn tell<T: DeserializeOwned>(&self, route: &str, body: Body, silence: Duration) -> Result<T> {
        let path = format!("{}/members/{route}", self.path);
        self.group.connection.ask_once(Method::POST, &path, Some(&body), silence).await
    }
}

/// Returns the member of the request that the service refused, or else an empty text.
pub(super) fn refused_field(error: &Error) -> &str {
    match error {
        Error::Service(problem) => problem.field.as_deref().unwrap_or_default(),
        _ => "",
    }
}

/// No callback runs under these locks, and each change leaves the value whole, so a panic can't have spoiled it.
pub(super) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn explain_conflict(error: Error) -> Error {
    match error {
        Error::Service(problem) if problem.code == ErrorCode::Conflict => {
            Error::PolicyChanged(format!("{} Call rejoin() to go on from the stored offset.", problem.detail))
        }
        error => error,
    }
}
