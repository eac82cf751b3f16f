//! The entry point: one service with its sources, topics and views.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::address::{Source, TopicAddress};
use crate::connection::{Connection, ConnectionOptions, Token};
use crate::error::{Error, Result};
use crate::filter::Filter;
use crate::notices::{LeftOutRecords, SkippedOffsets};
use crate::scan::{Scan, Segment};
use crate::search::Search;
use crate::topic::Topic;
use crate::view::View;
use crate::wire::{Body, list_of};

/// A client of one service. Its clones share their connections.
///
/// It follows no redirect and uses no proxy. A call that fails for a passing reason is tried six times, over about six
/// seconds.
#[derive(Debug, Clone)]
pub struct Winnow {
    pub(crate) connection: Arc<Connection>,
}

impl Winnow {
    /// Makes a client without a token, for an address such as `http://127.0.0.1:7373`. It sends nothing yet.
    pub fn new(address: impl Into<String>) -> Result<Self> {
        Self::builder(address).build()
    }

    /// Starts a client that has a token, certificates or callbacks.
    pub fn builder(address: impl Into<String>) -> WinnowBuilder {
        WinnowBuilder { options: ConnectionOptions { address: address.into(), ..Default::default() } }
    }

    /// Addresses a topic. A Kafka cluster's stream has the broker's name.
    pub fn topic(&self, source: Source, stream: impl Into<String>, name: impl Into<String>) -> Topic {
        let (stream, name) = (stream.into(), name.into());
        let address = TopicAddress { source, stream, name, isolation: None, generation: String::new() };
        Topic { connection: self.connection.clone(), address }
    }

    /// Starts one search of several topics of a stream. In a name, `*` stands for any text.
    pub fn search_topics(
        &self,
        source: Source,
        stream: &str,
        names: impl IntoIterator<Item = impl Into<String>>,
        filter: &Filter,
    ) -> Search {
        let place = source.member().with("source", Body::new().with("stream", stream));
        let body = filter.members().and(place).with("topics", list_of(names));
        Search::new(self.connection.clone(), body, String::new())
    }

    /// Starts a scan of the segments of one partition, which must be in the order of their offsets.
    ///
    /// The stream, the topic and the partition are your names for the log. A continuation is valid only for the same.
    pub fn scan(
        &self,
        stream: impl Into<String>,
        topic: impl Into<String>,
        partition: u32,
        segments: impl IntoIterator<Item = Segment>,
    ) -> Scan {
        let place = Body::of_segments(Segment::pack_all(Vec::from_iter(segments)));
        Scan::new(self.connection.clone(), stream.into(), topic.into(), partition, place)
    }

    /// Addresses a view.
    pub fn view(&self, name: impl Into<String>) -> View {
        View { winnow: self.clone(), name: name.into(), operation_id: None }
    }
}

/// The options of a [`Winnow`]. What has no callback becomes a warning of the `log` crate.
#[must_use]
pub struct WinnowBuilder {
    options: ConnectionOptions,
}

impl WinnowBuilder {
    /// Sends this API key or JWT with every request.
    pub fn token(mut self, token: impl Into<String>) -> Self {
        self.options.token = Some(Token::Fixed(token.into()));
        self
    }

    /// Calls `fetch` for every request, so it should keep a token until shortly before its end. A failure is retried.
    pub fn token_with<F, E>(mut self, fetch: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: Into<Box<dyn std::error::Error + Send + Sync>>,
    {
        self.options.token = Some(Token::Fetched(Box::new(move || {
            let token = fetch();
            Box::pin(async { token.await.map_err(|error| Arc::from(error.into())) })
        })));
        self
    }

    /// Names the unit of isolation that this client's scans count toward.
    pub fn shard(mut self, shard: impl Into<String>) -> Self {
        self.options.shard = Some(shard.into());
        self
    }

    /// Trusts only the issuers in this PEM text, in place of the system's.
    pub fn ca_pem(mut self, certificates: impl Into<Vec<u8>>) -> Self {
        self.options.tls.ca = Some(certificates.into());
        self
    }

    /// Shows this client certificate to a server that asks for one. Both arguments are PEM texts.
    pub fn identity_pem(mut self, chain: impl Into<Vec<u8>>, key: impl Into<Vec<u8>>) -> Self {
        self.options.tls.identity = Some((chain.into(), key.into()));
        self
    }

    /// Gives up an attempt when the service has sent nothing for so long. The default is 30 s.
    ///
    /// A search that finds nothing may be silent for 10 s.
    pub fn silence_timeout(mut self, silence: Duration) -> Self {
        self.options.silence = Some(silence);
        self
    }

    /// Hears of each failed attempt that will be retried.
    pub fn on_retry(mut self, callback: impl Fn(&Error) + Send + Sync + 'static) -> Self {
        self.options.notices.on_retry = Some(Box::new(callback));
        self
    }

    /// Hears when a group misses offsets because the broker has deleted them.
    pub fn on_skipped(mut self, callback: impl Fn(&SkippedOffsets) + Send + Sync + 'static) -> Self {
        self.options.notices.on_skipped = Some(Box::new(callback));
        self
    }

    /// Hears of each page on which a group's filter left out records that it couldn't evaluate.
    pub fn on_left_out(mut self, callback: impl Fn(&LeftOutRecords) + Send + Sync + 'static) -> Self {
        self.options.notices.on_left_out = Some(Box::new(callback));
        self
    }

    /// Makes the client. Fails with [`Error::InvalidInput`] if the address, the token or a certificate is malformed.
    pub fn build(self) -> Result<Winnow> {
        Ok(Winnow { connection: Arc::new(Connection::new(self.options)?) })
    }
}

/// Shows no option, because most may hold a secret.
impl fmt::Debug for WinnowBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WinnowBuilder").finish_non_exhaustive()
    }
}
