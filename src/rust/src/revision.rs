//! The revisions of a group's filter: adding, listing, pausing and resuming them.

use reqwest::Method;
use serde::Deserialize;

use crate::error::{Error, Result};
use crate::filter::Filter;
use crate::group::Group;
use crate::notices::Warning;
use crate::wire::Body;

/// The service's largest page of a list.
const PAGE_SIZE: usize = 200;

/// One version of a filter. Its text and options never change.
#[derive(Debug, Clone, Deserialize)]
#[non_exhaustive]
pub struct Revision {
    /// The filter's id in the catalog.
    pub filter_id: u32,
    /// Its number, counted from 1.
    pub revision: u32,
    /// The SHA-256 digest of its canonical form, in hex.
    pub digest: String,
    /// False while it is paused.
    #[serde(rename = "enabled")]
    pub is_enabled: bool,
    /// When it was saved, in microseconds since 1970.
    pub created_at_micros: u64,
    /// Who saved it, if that is known.
    pub created_by: Option<String>,
    /// Likely mistakes in the filter. Only [`Group::revise`] looks for them.
    #[serde(skip)]
    pub warnings: Vec<Warning>,
    dialect: String,
    filter_text: String,
    beside: Body,
    cel_version: Option<u32>,
}

impl Revision {
    /// Returns the filter in canonical form, with its options. To run it, pass it to [`Group::change`].
    pub fn filter(&self) -> Filter {
        let options = self.beside.clone().with("cel_version", self.cel_version);
        Filter { dialect: self.dialect.clone(), text: self.filter_text.clone(), options }
    }
}

impl Group {
    /// Adds a draft to the group's filter, if `expected_revision` is still its latest. The group keeps what it runs.
    pub async fn revise(&self, expected_revision: u32, filter: &Filter) -> Result<Revision> {
        let body = filter.members().with("expected_revision", expected_revision);
        let path = self.path("/filter/revise").await?;
        let outcome = self.connection.change(Method::POST, &path, body, self.operation_id).await?;
        Ok(Revision { warnings: outcome.warnings, ..outcome.result })
    }

    /// Returns all revisions of the group's filter, newest first. Fails with `not_found` if it has no filter.
    pub async fn revisions(&self) -> Result<Vec<Revision>> {
        #[derive(Deserialize)]
        struct Reply {
            revisions: Vec<Revision>,
        }

        let list = self.revisions_path().await?;
        let mut all = Vec::<Revision>::new();
        loop {
            let before = all.last().map(|last| format!("&before_id={}", last.revision)).unwrap_or_default();
            let path = format!("{list}?page_size={PAGE_SIZE}{before}");
            let Reply { revisions } = self.connection.ask(Method::GET, &path, None).await?;
            let is_last_page = revisions.len() < PAGE_SIZE;
            all.extend(revisions);
            if !all.is_sorted_by(|newer, older| newer.revision > older.revision) {
                return Err(Error::Reply("The list of revisions is out of order. Check any proxy.".to_owned()));
            }
            if is_last_page {
                return Ok(all);
            }
        }
    }

    /// Pauses a revision. Every group that runs it gets the temporary failure `revision_disabled`, so its readers wait.
    pub async fn pause(&self, revision: u32) -> Result<Revision> {
        self.set_enabled(revision, false).await
    }

    /// Ends the pause of a revision. Its readers go on where they were.
    pub async fn resume(&self, revision: u32) -> Result<Revision> {
        self.set_enabled(revision, true).await
    }

    async fn set_enabled(&self, revision: u32, is_enabled: bool) -> Result<Revision> {
        let path = format!("{}/{revision}/state", self.revisions_path().await?);
        let body = Body::new().with("enabled", is_enabled);
        Ok(self.connection.change(Method::PUT, &path, body, self.operation_id).await?.result)
    }

    async fn revisions_path(&self) -> Result<String> {
        #[derive(Deserialize)]
        struct Reply {
            revision: Revision,
        }

        let Reply { revision } = self.connection.ask(Method::GET, &self.path("/filter").await?, None).await?;
        Ok(format!("/v1/filters/{}/revisions", revision.filter_id))
    }
}
