//! A topic on a broker or in a store, and its groups.

use std::future::ready;
use std::sync::Arc;

use reqwest::Method;
use serde::Deserialize;

use crate::address::{GroupAddress, Isolation, TopicAddress};
use crate::connection::Connection;
use crate::error::Result;
use crate::filter::Filter;
use crate::group::Group;
use crate::sample::{Fields, Preview, Sampling};
use crate::scan::Scan;
use crate::search::Search;
use crate::trial::{TestRecord, Trial};
use crate::wire::Body;

/// Searches a topic, and tries filters on it. None of that stores an offset or changes a group.
#[derive(Debug, Clone)]
pub struct Topic {
    pub(crate) connection: Arc<Connection>,
    pub(crate) address: TopicAddress,
}

impl Topic {
    /// Chooses which records of transactions are read, also by the topic's groups.
    #[must_use]
    pub fn isolation(mut self, isolation: Isolation) -> Self {
        self.address.isolation = Some(isolation);
        self
    }

    /// Names this life of the topic. A group that was created for another one is refused.
    #[must_use]
    pub fn generation(mut self, generation: impl Into<String>) -> Self {
        self.address.generation = generation.into();
        self
    }

    /// Addresses a consumer group of this topic.
    pub fn group(&self, name: impl Into<String>) -> Group {
        let address = GroupAddress { topic: self.address.clone(), name: name.into(), id: None };
        Group { connection: self.connection.clone(), address, operation_id: None, check: Body::new() }
    }

    /// Looks up a group by its [id](crate::reply::Changed::group_id).
    ///
    /// Once that group is deleted, its calls and reads fail with `not_found`, even if a new group has its name.
    pub async fn group_by_id(&self, id: u64) -> Result<Group> {
        #[derive(Deserialize)]
        struct Reply {
            group: String,
        }

        let reply: Reply = self.connection.ask(Method::GET, &self.address.path_of_group_id(id)?, None).await?;
        let mut group = self.group(reply.group);
        group.address.id = Some(id);
        Ok(group)
    }

    /// Starts a search of all partitions. Nothing is sent until its first result is asked for.
    pub fn search(&self, filter: &Filter) -> Search {
        Search::new(self.connection.clone(), filter.members().and(self.address.members()), self.address.name.clone())
    }

    /// Like [`Winnow::scan`](crate::Winnow::scan), but the service reads the partition from the broker or store.
    pub fn scan(&self, partition: u32) -> Scan {
        let TopicAddress { stream, name, generation, .. } = self.address.clone();
        let place = self.address.place_and_isolation();
        Scan::new(self.connection.clone(), stream, name, partition, place).generation(generation)
    }

    /// Lists the fields of the newest records, with their types and most frequent values.
    pub fn fields(&self) -> Sampling<Fields> {
        Sampling::new(self.connection.clone(), ready(Ok(("/v1/fields".to_owned(), self.address.members()))))
    }

    /// Runs a filter on one record, and explains the result of each of its conditions.
    pub async fn test(&self, filter: &Filter, record: &TestRecord) -> Result<Trial> {
        let body = filter.members().with("record", record.members().with("topic", self.address.name.as_str()));
        self.connection.ask(Method::POST, "/v1/filters/test", Some(&body)).await
    }

    /// Shows what a filter does with the newest records, and which of its conditions rejects most.
    pub fn preview(&self, filter: &Filter) -> Sampling<Preview> {
        Sampling::new(self.connection.clone(), ready(Ok(self.preview_request(filter))))
    }

    pub(crate) fn preview_request(&self, filter: &Filter) -> (String, Body) {
        ("/v1/filters/preview".to_owned(), filter.members().and(self.address.members()))
    }
}
