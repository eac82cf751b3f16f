//! A view: a name that Kafka's clients read like a topic, for a base topic and a filter.

use reqwest::Method;
use serde_json::Value;

use crate::BoxFuture;
use crate::address::Source;
use crate::client::Winnow;
use crate::error::{Error, ErrorCode, Result};
use crate::filter::Filter;
use crate::sample::{Preview, Sampling};
use crate::status::{Changed, ViewState, ViewStatus};
use crate::topic::Topic;
use crate::trial::{TestRecord, Trial};
use crate::wire::{Body, path_of};

const VIEW_OPTIONS: [&str; 5] = ["keep", "hide", "hash", "hash_context", "as_table"];

/// Manages a view. To see what it delivers, search it as a topic.
#[derive(Debug, Clone)]
pub struct View {
    pub(crate) winnow: Winnow,
    pub(crate) name: String,
    pub(crate) operation_id: Option<u128>,
}

impl View {
    /// Does what [`Group::with_operation_id`](crate::Group::with_operation_id) does, for one change of the view.
    #[must_use]
    pub fn with_operation_id(&self, id: u128) -> Self {
        Self { operation_id: Some(id), ..self.clone() }
    }

    /// Creates the view of `topic`, and its empty topic on the broker. The same again changes nothing.
    pub fn create(&self, topic: &str, filter: &Filter) -> ViewChange {
        ViewChange { view: self.clone(), body: filter.members().with("topic", topic), replaces: false }
    }

    /// Swaps the filter and all its options. If the view hides fields, repeat or empty each of its lists.
    pub fn change(&self, filter: &Filter) -> ViewChange {
        ViewChange { view: self.clone(), body: filter.members(), replaces: true }
    }

    /// Limits the bytes a second that each replica sends to all its Kafka consumers. `None` removes the limit.
    pub async fn set_byte_rate(&self, byte_rate: Option<u64>) -> Result<Changed> {
        self.apply(Method::PATCH, "", Body::new().with_nullable("byte_rate", byte_rate)).await
    }

    /// Deletes the view. Its empty topic stays, and with that its groups' offsets.
    pub async fn delete(&self) -> Result<Changed> {
        self.apply(Method::DELETE, "", Body::new()).await
    }

    /// Deletes the view, its empty topic and its groups' offsets.
    pub async fn delete_with_topic(&self) -> Result<Changed> {
        self.apply(Method::DELETE, "?delete_topic=true", Body::new()).await
    }

    /// Returns the view's filter, problems, faults and groups.
    pub async fn status(&self) -> Result<ViewStatus> {
        self.winnow.connection.ask(Method::GET, &self.path()?, None).await
    }

    /// Does what [`Topic::test`] does, with the view's filter.
    pub async fn test(&self, record: &TestRecord) -> Result<Trial> {
        let (base, filter) = self.definition().await?;
        base.test(&filter, record).await
    }

    /// Does what [`Topic::preview`] does for the base. It lists no records, which would have the hidden fields.
    pub fn preview(&self) -> Sampling<Preview> {
        let view = self.clone();
        Sampling::new(self.winnow.connection.clone(), async move {
            let (base, filter) = view.definition().await?;
            let (path, body) = base.preview_request(&filter);
            Ok((path, body.with("max_records", 0)))
        })
    }

    fn path(&self) -> Result<String> {
        path_of(&["views", &self.name])
    }

    async fn apply(&self, method: Method, query: &str, body: Body) -> Result<Changed> {
        Ok(self.winnow.connection.change(method, &(self.path()? + query), body, self.operation_id).await?.into())
    }

    async fn definition(&self) -> Result<(Topic, Filter)> {
        let status = self.status().await?;
        if status.state == ViewState::Deleted {
            return Err(Error::refusal(ErrorCode::NotFound, "The view is deleted."));
        }
        if let Some(other) = status.faults_of {
            let detail = format!("A view of faults has no filter. Try {other} instead.");
            return Err(Error::refusal(ErrorCode::InvalidRequest, detail));
        }
        let Some(mut filter) = status.filter else {
            return Err(Error::refusal(ErrorCode::Forbidden, "Trying a view's filter requires filter:read."));
        };
        for name in VIEW_OPTIONS {
            filter.options.set(name, Value::Null);
        }
        Ok((self.winnow.topic(Source::broker(&status.stream), status.stream, status.topic), filter))
    }
}

/// A view that is about to be created or changed. Await it to do so.
///
/// The service checks the change, and refuses a mistake with a [`Problem`](crate::Problem) that has the findings.
#[derive(Debug)]
#[must_use = "nothing is changed until it is awaited"]
pub struct ViewChange {
    view: View,
    body: Body,
    replaces: bool,
}

impl ViewChange {
    /// Lets consumers read the view without any right on its base.
    pub fn private(mut self) -> Self {
        self.body.set("private", true);
        self
    }

    /// Also does what [`View::set_byte_rate`] does. Without it, the view keeps its rate.
    pub fn byte_rate(mut self, byte_rate: u64) -> Self {
        self.body.set("byte_rate", byte_rate);
        self
    }

    /// Accepts the findings with these reasons, such as those in [`Problem::overrule`](crate::Problem::overrule).
    pub fn overrule(mut self, reasons: impl IntoIterator<Item: Into<String>>) -> Self {
        self.body.set("overrule", reasons.into_iter().map(Into::into).collect::<Vec<String>>());
        self
    }

    /// Also refuses the change if something couldn't be checked. No finding can then be overruled.
    pub fn strict(mut self) -> Self {
        self.body.set("strict_check", true);
        self
    }

    /// Says that readers are meant to get more than before. A view that is private or hides fields needs it for that.
    pub fn widen(mut self) -> Self {
        self.body.set("widen", true);
        self
    }

    /// Says that a tenant's view is to be that no longer, so that its filter may select other tenants' records.
    pub fn leave_tenant(mut self) -> Self {
        self.body.set("leave_tenant", true);
        self
    }
}

impl IntoFuture for ViewChange {
    type Output = Result<Changed>;
    type IntoFuture = BoxFuture<Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        let Self { view, body, replaces } = self;
        Box::pin(async move { view.apply(Method::PUT, if replaces { "?replace=true" } else { "" }, body).await })
    }
}
