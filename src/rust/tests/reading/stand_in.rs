//! A stand-in for the service with one group, on a loopback port. Its filter rejects the offsets 1, 4, 7 and so on.
//!
//! The tests run on tokio's paused clock, which a task moves in small steps. Left to itself, that clock would jump to
//! the next timeout whenever a request is on its way.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{advance, sleep, timeout};
use winnow_client::{Group, Record, Source, Winnow};

const TICK: Duration = Duration::from_millis(5);

/// A partition and an offset.
pub type Place = (u32, u64);

pub fn place(record: &Record) -> Place {
    (record.partition, record.offset)
}

pub fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

pub fn problem(code: &str) -> Value {
    json!({ "code": code, "detail": code, "retryable": code == "unavailable" })
}

#[derive(Default)]
pub struct State {
    /// The number of records in each partition.
    pub ends: Vec<u64>,
    pub stored: BTreeMap<u32, u64>,
    pub group_id: u64,
    pub policy_generation: u64,
    pub is_released: bool,
    /// What the members are told to read.
    pub assigned: Vec<u32>,
    /// The partitions that each member says it holds.
    pub members: BTreeMap<String, Value>,
    /// The problem with which a route answers.
    pub refusals: BTreeMap<&'static str, Value>,
    /// The record at which the filter stops.
    pub broken: Option<Place>,
    /// Replaces a member of each page.
    pub tampering: Option<(String, Value)>,
    pub requests: Vec<(String, Value)>,
    /// If a test fills this, the stand-in notes each acknowledgment that covers another matching record.
    pub handled: Option<BTreeSet<Place>>,
    pub stored_too_early: Vec<Place>,
}

impl State {
    pub fn count(&self, route: &str) -> usize {
        self.requests.iter().filter(|(asked, _)| asked == route).count()
    }

    pub fn matching(&self) -> Vec<Place> {
        let places = (0..).zip(&self.ends).flat_map(|(partition, &end)| (0..end).map(move |at| (partition, at)));
        places.filter(|&(_, offset)| self.matches(offset)).collect()
    }

    pub fn is_all_stored(&self) -> bool {
        (0..).zip(&self.ends).all(|(partition, end)| self.stored.get(&partition) == end.checked_sub(1).as_ref())
    }

    fn matches(&self, offset: u64) -> bool {
        self.is_released || offset % 3 != 1
    }

    fn answer(&mut self, route: &str, body: &Value) -> Result<Value, Value> {
        if let Some(problem) = self.refusals.get(route) {
            return Err(problem.clone());
        }
        let member = body["member"].as_str().unwrap_or_default();
        let partition = u32::try_from(body["partition_id"].as_u64().unwrap_or_default()).unwrap();
        match route {
            "scan" => self.scan(partition, body),
            "acks" if body["policy_generation"] != self.policy_generation => Err(problem("conflict")),
            "acks" if !member.is_empty() && !self.members.contains_key(member) => {
                Err(json!({ "code": "conflict", "detail": "no holder", "retryable": false, "field": "/member" }))
            }
            "acks" => Ok(self.store((partition, body["offset"].as_u64().unwrap()))),
            "offsets" => {
                let offsets = self.stored.iter().map(|(id, offset)| json!({ "partition_id": id, "offset": offset }));
                Ok(json!({ "offsets": Vec::from_iter(offsets) }))
            }
            "heartbeat" => {
                self.members.insert(member.to_owned(), body["held"].clone());
                Ok(json!({ "partitions": self.assigned, "lost": [], "heartbeat_ms": 1250 }))
            }
            _ => Ok(json!({ "held": self.members.remove(member) })),
        }
    }

    fn store(&mut self, (partition, offset): Place) -> Value {
        if let Some(handled) = &self.handled
            && (0..=offset).any(|at| self.matches(at) && !handled.contains(&(partition, at)))
        {
            self.stored_too_early.push((partition, offset));
        }
        let stored = self.stored.entry(partition).or_default();
        *stored = offset.max(*stored);
        json!({})
    }

    fn scan(&self, partition: u32, body: &Value) -> Result<Value, Value> {
        let end = self.ends[partition as usize];
        let seeks_last = body["start"] == "last" || body["start"]["continue"] == "last";
        let start = match body["start"]["continue"].as_str().and_then(|token| token.split_once(':')) {
            Some((generation, _)) if generation.parse() != Ok(self.policy_generation) => {
                return Err(problem("conflict"));
            }
            Some((_, offset)) => offset.parse().unwrap(),
            None if seeks_last => end.saturating_sub(1),
            None => body["start"]["offset"].as_u64().unwrap_or(self.stored.get(&partition).map_or(0, |last| last + 1)),
        };
        let (mut next, mut records) = (start, Vec::new());
        let stop = loop {
            if body["count"] == records.len() {
                break "filled";
            } else if next >= end {
                break "end_of_visible";
            } else if self.broken == Some((partition, next)) {
                break "fault";
            } else if self.matches(next) {
                records.push(json!({ "offset": next, "timestamp": 0, "payload": "e30=" }));
            }
            next += 1;
        };
        let mode = if self.is_released { "unfiltered" } else { "filtered" };
        let mut page = json!({
            "partition_id": partition, "generation": "", "stop": stop, "frontier": end.checked_sub(1),
            "policy": { "mode": mode, "group_id": self.group_id, "policy_generation": self.policy_generation },
            "examined": next - start, "matched": records.len(), "rejected": next - start - records.len() as u64,
            "dropped": 0, "unevaluated_count": 0, "unevaluated": [], "records": records,
            "next_scan_offset": (next > start || stop == "fault").then_some(next),
            "safe_ack_offset": (next > start).then(|| next - 1),
            "fault": (stop == "fault").then(|| json!({ "offset": next, "reason": "malformed", "cause": "cut_off" })),
            "continuation": format!("{}:{next}", self.policy_generation),
        });
        if seeks_last && end == 0 {
            page["continuation"] = json!("last");
        }
        if let Some((member, value)) = &self.tampering {
            page[member] = value.clone();
        }
        Ok(page)
    }
}

#[derive(Clone)]
pub struct StandIn {
    pub group: Group,
    topic: String,
    state: Arc<Mutex<State>>,
}

impl StandIn {
    /// Starts a service whose partitions have so many records. A member gets all of them.
    pub async fn start(ends: &[u64]) -> Self {
        static TOPICS: AtomicU32 = AtomicU32::new(0);
        static SET_UP: Once = Once::new();
        SET_UP.call_once(|| {
            log::set_logger(&WARNINGS).unwrap();
            log::set_max_level(log::LevelFilter::Warn);
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let topic = format!("t{}", TOPICS.fetch_add(1, Ordering::Relaxed));
        let winnow = Winnow::new(format!("http://{address}")).unwrap();
        let state = State { ends: ends.to_vec(), assigned: (0..).take(ends.len()).collect(), ..State::default() };
        let group = winnow.topic(Source::broker("main"), "shop", &topic).group("g");
        let stand_in = Self { group, topic, state: Arc::new(Mutex::new(state)) };
        let server = stand_in.clone();
        tokio::spawn(async move {
            loop {
                tokio::spawn(server.clone().serve(listener.accept().await.unwrap().0));
            }
        });
        stand_in
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub fn stored(&self, partition: u32) -> Option<u64> {
        self.state().stored.get(&partition).copied()
    }

    /// Returns the warnings in the log that name this service's topic.
    pub fn warnings(&self) -> Vec<String> {
        let name = format!("/{}/", self.topic);
        WARNINGS.0.lock().unwrap().iter().filter(|warning| warning.contains(&name)).cloned().collect()
    }

    pub async fn until(&self, is_reached: impl Fn(&State) -> bool) {
        while !is_reached(&self.state()) {
            sleep(TICK).await;
        }
    }

    async fn serve(self, stream: TcpStream) -> Option<()> {
        stream.set_nodelay(true).ok()?;
        let mut stream = BufReader::new(stream);
        loop {
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                stream.read_line(&mut head).await.ok().filter(|&length| length > 0)?;
            }
            let route = head.split(' ').nth(1)?.rsplit('/').next()?;
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let mut body = vec![0; length.unwrap_or(0)];
            stream.read_exact(&mut body).await.ok()?;
            let body: Value = serde_json::from_slice(&body).unwrap_or_default();
            self.state().requests.push((route.to_owned(), body.clone()));
            if let Some(wait_ms) = body["wait_ms"].as_u64() {
                let ends = self.state().ends.clone();
                let _ = timeout(Duration::from_millis(wait_ms), self.until(|state| state.ends != ends)).await;
            }
            let answer = self.state().answer(route, &body);
            let (status, reply) = answer.map_or_else(|problem| (400, problem), |reply| (200, reply));
            let reply = reply.to_string();
            let reply = format!("HTTP/1.1 {status} \r\ncontent-length: {}\r\n\r\n{reply}", reply.len());
            stream.write_all(reply.as_bytes()).await.ok()?;
        }
    }
}

/// Runs a test on the stepped clock, and fails it if it stalls.
pub fn run(test: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
    runtime.spawn(async {
        loop {
            advance(TICK).await;
        }
    });
    runtime.block_on(async { timeout(seconds(1800), test).await.expect("the test has stalled") });
}

static WARNINGS: Warnings = Warnings(Mutex::new(Vec::new()));

struct Warnings(Mutex<Vec<String>>);

impl log::Log for Warnings {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        self.0.lock().unwrap().push(record.args().to_string());
    }

    fn flush(&self) {}
}
