//! A server that gives scripted replies, one for each connection, and keeps the requests.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use winnow_client::{Source, Topic, Winnow};

#[derive(Debug, Clone)]
pub struct Request {
    /// The request line and the headers.
    pub head: String,
    pub body: Value,
}

pub struct Mock {
    pub address: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Mock {
    pub async fn replying(replies: impl IntoIterator<Item = String>) -> Self {
        let (listener, address) = listen().await;
        let requests = Arc::<Mutex<Vec<_>>>::default();
        let (seen, replies) = (requests.clone(), Vec::from_iter(replies));
        tokio::spawn(async move {
            for reply in replies {
                let (mut socket, request) = accept(&listener).await;
                seen.lock().unwrap().push(request);
                socket.write_all(reply.as_bytes()).await.unwrap();
            }
        });
        Self { address, requests }
    }

    pub fn requests(&self) -> Vec<Request> {
        self.requests.lock().unwrap().clone()
    }

    pub fn client(&self) -> Winnow {
        Winnow::new(&self.address).unwrap()
    }

    pub fn topic(&self) -> Topic {
        topic_at(&self.address)
    }
}

pub fn topic_at(address: &str) -> Topic {
    Winnow::new(address).unwrap().topic(Source::store("data"), "shop", "orders")
}

pub async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    (listener, address)
}

pub async fn accept(listener: &TcpListener) -> (TcpStream, Request) {
    let mut socket = BufReader::new(listener.accept().await.unwrap().0);
    let mut head = String::new();
    while socket.read_line(&mut head).await.unwrap() > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    socket.read_exact(&mut body).await.unwrap();
    let json = serde_json::from_slice(&body).or_else(|_| rmp_serde::from_slice(&body).map(json_of));
    (socket.into_inner(), Request { head, body: json.unwrap_or_default() })
}

/// JSON has no bytes, so they become a list of numbers.
fn json_of(msgpack: rmpv::Value) -> Value {
    serde_json::to_value(msgpack).unwrap()
}

/// The body ends where the connection does.
pub fn reply(status: u16, headers: &str, body: impl std::fmt::Display) -> String {
    format!("HTTP/1.1 {status} Status\r\nconnection: close\r\n{headers}\r\n{body}")
}

pub fn ok(body: impl std::fmt::Display) -> String {
    reply(200, "", body)
}

pub fn problem(code: &str, is_retryable: bool) -> Value {
    json!({ "code": code, "detail": "It went wrong.", "retryable": is_retryable })
}
