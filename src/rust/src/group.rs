//! A consumer group: its filter and its offsets. `reading` has the two ways to read it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::SystemTime;

use reqwest::Method;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;

use crate::address::GroupAddress;
use crate::connection::Connection;
use crate::error::{Error, ErrorCode, Result};
use crate::filter::Filter;
use crate::sample::{Preview, Sampling};
use crate::status::{Changed, GroupStatus};
use crate::trial::{TestRecord, Trial};
use crate::wire::{Body, escaped, instant_of};

/// A group is set up once. Its consumers then need only its name.
///
/// A change is applied once, however often it is retried. If its future is dropped, it may still be applied.
#[derive(Debug, Clone)]
pub struct Group {
    pub(crate) connection: Arc<Connection>,
    pub(crate) address: GroupAddress,
    pub(crate) operation_id: Option<u128>,
    /// The members `overrule` and `strict_check`, for the requests that give the group a filter.
    pub(crate) check: Body,
}

/// The record that a group reads next, after [`Group::reset`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ResetTo {
    /// The oldest record that the log still has.
    Earliest,
    /// The next record to be written.
    Latest,
    /// The record at this offset.
    Offset(u64),
    /// The first record of this time or later.
    Time(SystemTime),
}

impl Group {
    /// Returns a handle for one change with your own operation id, such as the bits of a UUID. It must not be 0.
    ///
    /// Save the id, and repeat the call after a crash: you get the first outcome, and nothing is applied again. A
    /// different change with the same id fails with `conflict`.
    #[must_use]
    pub fn with_operation_id(&self, id: u128) -> Self {
        Self { operation_id: Some(id), ..self.clone() }
    }

    /// Returns a handle whose [`create`](Self::create) and [`change`](Self::change) accept findings with these reasons.
    ///
    /// The service checks each filter, and refuses a mistake with a [`Problem`](crate::Problem) that lists the reasons.
    #[must_use]
    pub fn overrule(&self, reasons: impl IntoIterator<Item: Into<String>>) -> Self {
        let reasons: Vec<String> = reasons.into_iter().map(Into::into).collect();
        Self { check: self.check.clone().with("overrule", reasons), ..self.clone() }
    }

    /// Returns a handle whose filters are also refused if something couldn't be checked. It can't overrule a finding.
    #[must_use]
    pub fn strict(&self) -> Self {
        Self { check: self.check.clone().with("strict_check", true), ..self.clone() }
    }

    /// Creates the group with its filter, in one step. The same again changes nothing, and another filter is refused.
    ///
    /// The topic may be made later, so one that doesn't exist gets a warning, and no error.
    pub async fn create(&self, filter: &Filter) -> Result<Changed> {
        self.apply(Method::PUT, "/filter?create=true", filter.members().and(self.generation()).and(self.check.clone()))
            .await
    }

    /// Creates a group that gets every record. If the group exists, it keeps its filter.
    pub async fn create_unfiltered(&self) -> Result<Changed> {
        self.apply(Method::PUT, "", self.generation()).await
    }

    /// Swaps the filter and all its options. The new one applies from the stored offsets on.
    pub async fn change(&self, filter: &Filter) -> Result<Changed> {
        self.apply(Method::PUT, "/filter?replace=true", filter.members().and(self.check.clone())).await
    }

    /// Takes the filter away, so that the group gets every record.
    pub async fn release(&self) -> Result<Changed> {
        self.apply(Method::DELETE, "/filter?release=true", Body::new()).await
    }

    /// Releases the group, and deletes its own filter with all revisions. The group and its offsets stay.
    pub async fn delete_filter(&self) -> Result<Changed> {
        self.apply(Method::DELETE, "/filter", Body::new()).await
    }

    /// Deletes the group and its offsets.
    pub async fn delete(&self) -> Result<Changed> {
        self.apply(Method::DELETE, "", Body::new()).await
    }

    /// Makes the group go on elsewhere in a partition.
    pub async fn reset(&self, partition: u32, to: ResetTo) -> Result<Changed> {
        let to = match to {
            ResetTo::Earliest => json!("earliest"),
            ResetTo::Latest => json!("latest"),
            ResetTo::Offset(offset) => json!({ "offset": offset }),
            ResetTo::Time(time) => instant_of(time),
        };
        let body = self.address.topic.place().with("partition_id", partition).with("to", to);
        self.apply(Method::POST, "/offsets/reset", body).await
    }

    /// Moves the group past its next record. Consumers that are stuck at it go on by themselves.
    pub async fn skip(&self, partition: u32, offset: u64) -> Result<()> {
        let body = self.address.topic.place_and_isolation().with("partition_id", partition).with("offset", offset);
        self.connection.ask::<IgnoredAny>(Method::POST, &self.path("/offsets/skip").await?, Some(&body)).await?;
        Ok(())
    }

    /// Returns the last offset that is done, for each partition that has one.
    pub async fn offsets(&self) -> Result<BTreeMap<u32, u64>> {
        #[derive(Deserialize)]
        struct Reply {
            offsets: Vec<Stored>,
        }
        #[derive(Deserialize)]
        struct Stored {
            partition_id: u32,
            offset: u64,
        }

        let reply: Reply = self.connection.ask(Method::GET, &self.path("/offsets").await?, None).await?;
        Ok(reply.offsets.into_iter().map(|stored| (stored.partition_id, stored.offset)).collect())
    }

    /// Returns the group's filter, lag, faults and members.
    pub async fn status(&self) -> Result<GroupStatus> {
        #[derive(Deserialize)]
        struct Reply {
            groups: Vec<GroupStatus>,
        }

        // An empty name in the query would stand for any.
        self.path("").await?;
        let GroupAddress { topic, name, .. } = &self.address;
        let [stream, topic, name] = [&topic.stream, &topic.name, name].map(|name| escaped(name));
        let path = format!("/v1/groups?stream={stream}&topic={topic}&group={name}");
        self.connection.ask::<Reply>(Method::GET, &path, None).await?.groups.pop().ok_or_else(|| {
            Error::refusal(ErrorCode::NotFound, format!("There is no group {} that you may read.", self.address))
        })
    }

    /// Does what [`Topic::test`](crate::Topic::test) does, with the group's filter.
    pub async fn test(&self, record: &TestRecord) -> Result<Trial> {
        let body = Body::new().with("record", record.members());
        self.connection.ask(Method::POST, &self.path("/filter/test").await?, Some(&body)).await
    }

    /// Does what [`Topic::preview`](crate::Topic::preview) does, with the group's filter.
    pub fn preview(&self) -> Sampling<Preview> {
        let group = self.clone();
        Sampling::new(self.connection.clone(), async move {
            Ok((group.path("/filter/preview").await?, group.address.topic.place_and_isolation()))
        })
    }

    /// An id is looked up every time, because the name may now belong to another group.
    pub(crate) async fn path(&self, route: &str) -> Result<String> {
        if let Some(id) = self.address.id {
            self.connection.ask::<IgnoredAny>(Method::GET, &self.address.topic.path_of_group_id(id)?, None).await?;
        }
        Ok(self.address.path()? + route)
    }

    fn generation(&self) -> Body {
        Body::new().with("source_generation", self.address.topic.generation.as_str())
    }

    async fn apply(&self, method: Method, route: &str, body: Body) -> Result<Changed> {
        let (group, removes) = (self.address.path()?, method == Method::DELETE);
        let path = self.path(route).await?;
        let changed = Changed::from(self.connection.change(method, &path, body, self.operation_id).await?);
        let mut bound_at = self.connection.bound_at();
        if removes {
            bound_at.remove(&group);
        } else if changed.binding.is_some() {
            let position = bound_at.entry(group).or_default();
            *position = changed.catalog_position.max(*position);
        }
        Ok(changed)
    }
}
