//! The driver program for the scenarios that all clients pass. It is part of the tests, not of the package.
//!
//! test/integration/client/scenarios/driver.ts has its rules.

use std::time::Duration;
use std::{env, io};

use serde::{Deserialize, Serialize};
use serde_json::{Value, from_value, json};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::timeout;
use winnow_client::{Error, ErrorCode, Filter, Group, PolicyChange, Record, Source, Topic, Winnow};

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Task {
    address: String,
    stream: String,
    topic: String,
    role: String,
    #[serde(default)]
    partitions: Vec<u32>,
    lease_ms: u64,
    max_poll_interval_ms: Option<u64>,
}

#[derive(Deserialize)]
struct Payload {
    name: String,
}

fn report(kind: &str, value: impl Serialize) {
    println!("{}", json!([kind, value]));
}

fn report_change(change: &PolicyChange) {
    report("changes", if change.is_release() { "released" } else { "changed" });
}

fn report_error(error: &Error) {
    report("errors", error.code().as_str());
}

/// Returns the record's name.
async fn handle(record: &Record) -> Result<String> {
    let name = match record.key {
        Some(_) => format!("{}@{}", record.partition, record.offset),
        None => record.json::<Payload>()?.name,
    };
    report("records", &name);
    spawn_blocking(|| io::stdin().read_line(&mut String::new())).await??;
    Ok(name)
}

async fn consume(group: Group, task: Task, mut stop: JoinHandle<()>) -> Result {
    let mut consumer = (group.consumer())
        .lease(Duration::from_millis(task.lease_ms))
        .on_give_up(|partitions| report("given_up", partitions))
        .on_rejoin(report_change)
        .on_partition_error(|stuck| report_error(&stuck.error));
    if let Some(limit) = task.max_poll_interval_ms {
        consumer = consumer.max_poll_interval(Duration::from_millis(limit));
    }
    let mut consumer = consumer.build()?;
    loop {
        let delivery = tokio::select! {
            biased;
            _ = &mut stop => break,
            delivery = consumer.next() => delivery?,
        };
        handle(&delivery).await?;
        delivery.done();
    }
    Ok(consumer.close().await?)
}

async fn read(group: Group, task: Task, stop: JoinHandle<()>) -> Result {
    let reader = match task.partitions[..] {
        [] => group.reader([]).join().lease(Duration::from_millis(task.lease_ms)),
        _ => group.reader(task.partitions),
    };
    let mut reader = reader.on_rejoin(report_change).build()?;
    while !stop.is_finished() {
        // The timeout is short, so that most requests outlast the call that began them.
        match timeout(Duration::from_millis(5), reader.next_page()).await {
            Ok(Ok(page)) => {
                for record in page {
                    if handle(&record).await? != "ajar" {
                        record.ack().await.unwrap_or_else(|error| report_error(&error));
                    }
                }
            }
            Ok(Err(error)) => report_error(&error),
            Err(_elapsed) => {}
        }
    }
    Ok(reader.close().await?)
}

/// Makes one call of the role `admin`. `create` sets the id by which the others name the group.
async fn call(topic: &Topic, id: &mut u64, line: Value) -> Result<Value> {
    let text = |index: usize| from_value::<String>(line[index].clone());
    let revision = || from_value::<u32>(line[1].clone());
    if line[0] == "create" {
        let created = topic.group("g").with_operation_id(text(2)?.parse()?).create(&Filter::cel(text(1)?)).await?;
        *id = created.group_id.ok_or("The group has no id.")?;
        return Ok(json!(id));
    }
    let group = topic.group_by_id(*id).await?;
    match text(0)?.as_str() {
        "revise" => return Ok(group.revise(revision()?, &Filter::cel(text(2)?)).await?.revision.into()),
        "revisions" => return Ok(group.revisions().await?.iter().map(|one| one.revision).collect()),
        "pause" => drop(group.pause(revision()?).await?),
        "resume" => drop(group.resume(revision()?).await?),
        "release" => drop(group.release().await?),
        "delete" => drop(group.delete_filter().await?),
        other => return Err(format!("There is no call {other}.").into()),
    }
    Ok(Value::Null)
}

async fn administer(topic: Topic) -> Result {
    let mut id = 0;
    while let Some(line) = spawn_blocking(|| io::stdin().lines().next()).await? {
        match call(&topic, &mut id, line?.parse()?).await {
            Ok(value) => report("results", value),
            Err(error) => report_error(&*error.downcast()?),
        }
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let mut sigterm = signal(SignalKind::terminate())?;
    let stop = tokio::spawn(async move {
        sigterm.recv().await;
        report("signals", "SIGTERM");
    });
    let task: Task = serde_json::from_str(&env::args().nth(1).ok_or("The only argument is a task as JSON.")?)?;
    let winnow = Winnow::builder(&task.address)
        .on_retry(|error| {
            if error.code() == ErrorCode::RevisionDisabled {
                report_error(error);
            }
        })
        .on_skipped(|skipped| report("skipped", skipped.count))
        .build()?;
    let topic = winnow.topic(Source::broker("main"), &task.stream, &task.topic);
    match task.role.as_str() {
        "admin" => administer(topic).await,
        "consumer" => consume(topic.group("g"), task, stop).await,
        _ => read(topic.group("g"), task, stop).await,
    }
}
