//! Tests against a real service. test/integration/rust/client.plain.test.ts starts it, and writes the topics.

mod manage;
mod scan;
mod search;
mod tls;

use winnow_client::{Search, Source, Topic, Winnow};

fn variable(name: &str) -> String {
    std::env::var(name).expect("run this through test/integration/rust/client.plain.test.ts")
}

fn winnow() -> Winnow {
    Winnow::new(variable("WINNOW_ADDRESS")).unwrap()
}

fn stored(name: &str) -> Topic {
    winnow().topic(Source::store("data"), "shop", name)
}

fn on_kafka(name: &str) -> Topic {
    winnow().topic(Source::broker("kafka"), "kafka", name)
}

async fn all(search: Search) -> Vec<winnow_client::Match> {
    futures_util::TryStreamExt::try_collect(search.matches()).await.unwrap()
}

async fn offsets(search: Search) -> Vec<u64> {
    all(search).await.iter().map(|found| found.offset).collect()
}
