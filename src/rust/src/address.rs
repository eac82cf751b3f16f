//! Says where a topic and a group are, in the forms that requests need.

use std::fmt;

use serde::Deserialize;

use crate::error::Result;
use crate::wire::{Body, path_of, words};

/// A place with topics, by its name in the service's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Deserialize)]
#[non_exhaustive]
pub struct Source {
    /// Whether it is a broker or a store.
    pub kind: SourceKind,
    /// Its name under `brokers` or `stores`.
    pub name: String,
}

impl Source {
    /// Names a Kafka cluster or an Iggy server.
    pub fn broker(name: impl Into<String>) -> Self {
        Self { kind: SourceKind::Broker, name: name.into() }
    }

    /// Names a folder of log files.
    pub fn store(name: impl Into<String>) -> Self {
        Self { kind: SourceKind::Store, name: name.into() }
    }

    /// Returns the member `broker` or `store`.
    pub(crate) fn member(&self) -> Body {
        Body::new().with(self.kind.as_str(), self.name.as_str())
    }
}

words! {
    /// How the service reaches a [`Source`].
    pub enum SourceKind {
        /// Over the network.
        Broker = "broker",
        /// As files.
        Store = "store",
    }
}

/// Which records of Kafka's transactions are read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Isolation {
    /// Leaves out aborted records, and stops at an open transaction.
    #[default]
    Committed,
    /// Reads every record.
    Uncommitted,
}

impl Isolation {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Committed => "committed",
            Self::Uncommitted => "uncommitted",
        }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct TopicAddress {
    pub(crate) source: Source,
    pub(crate) stream: String,
    pub(crate) name: String,
    pub(crate) isolation: Option<Isolation>,
    pub(crate) generation: String,
}

impl TopicAddress {
    pub(crate) fn place(&self) -> Body {
        self.source.member()
    }

    pub(crate) fn place_and_isolation(&self) -> Body {
        self.place().with("isolation", self.isolation.map(Isolation::as_str))
    }

    pub(crate) fn path_of_group_id(&self, id: u64) -> Result<String> {
        path_of(&["groups", &self.stream, &self.name, "by-id", &id.to_string()])
    }

    /// Returns the members with which a request reads the topic.
    pub(crate) fn members(&self) -> Body {
        let source = Body::new()
            .with("stream", self.stream.as_str())
            .with("topic", self.name.as_str())
            .with("generation", self.generation.as_str());
        self.place_and_isolation().with("source", source)
    }
}

impl fmt::Display for TopicAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.stream, self.name)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct GroupAddress {
    pub(crate) topic: TopicAddress,
    pub(crate) name: String,
    /// Set if the group was named by its id. A later group of the same name is then refused.
    pub(crate) id: Option<u64>,
}

impl GroupAddress {
    /// Fails for a name that a URL can't hold.
    pub(crate) fn path(&self) -> Result<String> {
        path_of(&["groups", &self.topic.stream, &self.topic.name, &self.name])
    }
}

impl fmt::Display for GroupAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.topic, self.name)
    }
}
