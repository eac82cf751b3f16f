//! Calls one service over HTTP, turns refusals into errors, and retries. No other module uses the network.
//!
//! An incomplete reply is an error, never a short answer. Every attempt of a change has the same operation id.

use std::collections::HashMap;
use std::fmt;
use std::hash::{BuildHasher, RandomState};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use futures_util::TryFutureExt;
use futures_util::stream::{Stream, try_unfold};
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, DATE, HeaderMap, HeaderValue, RETRY_AFTER};
use reqwest::{Method, Response, Url, redirect};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::time::{sleep, timeout};

use crate::BoxFuture;
use crate::error::{Cause, Error, Problem, Result, TransportError, root_of};
use crate::msgpack::ValueEnd;
use crate::notices::{Notices, Warning, log_warnings};
use crate::tls::{TlsOptions, lasting_trouble};
use crate::wire::{Body, decode};

// The waits between six attempts add up to about six seconds.
const ATTEMPTS_MAX: u32 = 6;
const BACK_OFF_MIN: Duration = Duration::from_millis(200);
const BACK_OFF_MAX: Duration = Duration::from_secs(5);
// A proxy's mistake must not put a consumer to sleep for hours.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);
/// No step of the service takes more than seconds, and a search sends a frame at least every ten.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(30);
/// A program that has blocked its thread gets this long to read what has arrived meanwhile.
const CATCH_UP: Duration = Duration::from_millis(100);
/// Bounds a reply, or one frame of a stream. A payload has at most 32 MiB, and JSON writes a byte as at most six.
const REPLY_BYTES_MAX: usize = 256 << 20;
const TRY_LATER_STATUSES: [u16; 5] = [408, 429, 502, 503, 504];
const RECORD_FRAMES: &str = "application/vnd.winnow.record-frames+msgpack";
const ACCEPT_RECORDS: &str = "application/vnd.winnow.records+msgpack, application/json;q=0.9";
const ACCEPT_RECORD_FRAMES: &str = "application/vnd.winnow.record-frames+msgpack, application/x-ndjson;q=0.9";
const SHARD: &str = "winnow-shard";

/// The complete frames of a streamed reply. Dropping it closes the connection.
pub(crate) type Frames = Pin<Box<dyn Stream<Item = Result<Vec<u8>>> + Send>>;

pub(crate) enum Token {
    Fixed(String),
    Fetched(Box<dyn Fn() -> BoxFuture<Result<String, Cause>> + Send + Sync>),
}

#[derive(Default)]
pub(crate) struct ConnectionOptions {
    pub(crate) address: String,
    pub(crate) token: Option<Token>,
    pub(crate) shard: Option<String>,
    pub(crate) silence: Option<Duration>,
    pub(crate) tls: TlsOptions,
    pub(crate) notices: Notices,
}

pub(crate) struct Connection {
    http: reqwest::Client,
    address: String,
    token: Option<Token>,
    pub(crate) silence: Duration,
    pub(crate) notices: Notices,
    bound_at: Mutex<HashMap<String, u64>>,
}

/// The reply to a change of the catalog.
#[derive(Deserialize)]
pub(crate) struct Outcome<T> {
    pub(crate) result: T,
    pub(crate) catalog_position: u64,
    #[serde(default)]
    pub(crate) warnings: Vec<Warning>,
}

impl Connection {
    pub(crate) fn new(options: ConnectionOptions) -> Result<Self> {
        let url = checked_url(&options.address)?;
        if let Some(Token::Fixed(token)) = &options.token {
            bearer(token)?;
        }
        let mut headers = HeaderMap::new();
        if let Some(shard) = options.shard {
            headers.insert(SHARD, shard_header(&shard)?);
        }
        // A redirect or a proxy could send the token to another host.
        let http = reqwest::Client::builder()
            .redirect(redirect::Policy::none())
            .no_proxy()
            .default_headers(headers)
            .tls_backend_preconfigured(options.tls.config(url.scheme() == "https")?)
            .build()
            .map_err(|error| Error::invalid(format!("The HTTP client can't be set up: {}", root_of(&error))))?;
        Ok(Self {
            http,
            address: url.as_str().trim_end_matches('/').to_owned(),
            token: options.token,
            silence: options.silence.unwrap_or(SILENCE_MAX),
            notices: options.notices,
            bound_at: Mutex::default(),
        })
    }

    /// By a group's path, the catalog position at which this client gave it a filter. Its reads ask for that position,
    /// so the service refuses to read it unfiltered if a restore has lost the filter.
    pub(crate) fn bound_at(&self) -> MutexGuard<'_, HashMap<String, u64>> {
        self.bound_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes one attempt, and gives up when the service has sent nothing for `silence`.
    pub(crate) async fn ask_once<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<&Body>,
        silence: Duration,
    ) -> Result<T> {
        let accept =
            if body.is_some_and(|body| gets_records(path, body)) { ACCEPT_RECORDS } else { "application/json" };
        decode(&self.open(method, path, body, accept, silence, None).await?.whole().await?)
    }

    /// Retries temporary failures. The request must be safe to repeat.
    pub(crate) async fn ask<T: DeserializeOwned>(&self, method: Method, path: &str, body: Option<&Body>) -> Result<T> {
        self.retried(|| self.ask_once(method.clone(), path, body, self.silence)).await
    }

    /// Changes the catalog once, however often the request arrives.
    pub(crate) async fn change<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Body,
        operation_id: Option<u128>,
    ) -> Result<Outcome<T>> {
        let body = body.with("operation_id", operation_id.unwrap_or_else(|| random_id().max(1)).to_string());
        let mut attempts = 0;
        let attempt = || {
            attempts += 1;
            self.ask_once::<Outcome<T>>(method.clone(), path, Some(&body), self.silence)
        };
        match self.retried(attempt).await {
            // An attempt that TLS stopped has changed nothing, but an earlier one may have.
            Err(error) if error.is_retryable() || (matches!(error, Error::Transport(_)) && attempts > 1) => {
                Err(Error::OutcomeUnknown(Box::new(error)))
            }
            outcome => outcome.inspect(|outcome| log_warnings(&outcome.warnings)),
        }
    }

    /// Sends the request when the stream is first polled, and repeats it only before the reply begins.
    pub(crate) fn frames(self: &Arc<Self>, path: &'static str, body: Body, shard: Option<String>) -> Frames {
        let this = self.clone();
        let frames = async move {
            let reader = this.retried(|| this.open_frames(path, &body, shard.as_deref())).await?;
            Ok(try_unfold(reader, async |mut reader| Ok(reader.next().await?.map(|frame| (frame, reader)))))
        };
        Box::pin(frames.try_flatten_stream())
    }

    /// Returns what `read` makes of a whole streamed reply. A retryable error of `read` repeats the request too.
    pub(crate) async fn read_frames<T>(
        &self,
        path: &str,
        body: &Body,
        shard: Option<&str>,
        read: impl Fn(&[Vec<u8>]) -> Result<T>,
    ) -> Result<T> {
        let attempt = || async {
            let mut reader = self.open_frames(path, body, shard).await?;
            let mut frames = Vec::new();
            while let Some(frame) = reader.next().await? {
                frames.push(frame);
            }
            read(&frames)
        };
        self.retried(attempt).await
    }

    async fn open_frames(&self, path: &str, body: &Body, shard: Option<&str>) -> Result<FrameReader> {
        let accept = if gets_records(path, body) { ACCEPT_RECORD_FRAMES } else { "application/x-ndjson" };
        let reply = self.open(Method::POST, path, Some(body), accept, self.silence, shard).await?;
        let given = reply.response.headers().get(CONTENT_TYPE).and_then(|given| given.to_str().ok());
        let is_msgpack = given.and_then(|given| given.split(';').next()) == Some(RECORD_FRAMES);
        Ok(FrameReader { reply, is_msgpack, buffer: Vec::new(), position: 0 })
    }

    async fn retried<T, F: Future<Output = Result<T>>>(&self, mut attempt: impl FnMut() -> F) -> Result<T> {
        for failures in 1..ATTEMPTS_MAX {
            let error = match attempt().await {
                Err(error) if error.is_retryable() => error,
                outcome => return outcome,
            };
            self.notices.retry(&error, failures);
            sleep(back_off(&error, failures)).await;
        }
        attempt().await
    }

    async fn open(
        &self,
        method: Method,
        path: &str,
        body: Option<&Body>,
        accept: &'static str,
        silence: Duration,
        shard: Option<&str>,
    ) -> Result<Reply> {
        let url = format!("{}{path}", self.address);
        let mut request = self.http.request(method, &url).header(ACCEPT, accept);
        if let Some(shard) = shard {
            request = request.header(SHARD, shard_header(shard)?);
        }
        if let Some(token) = &self.token {
            request = request.header(AUTHORIZATION, token.header(silence).await?);
        }
        if let Some(body) = body {
            let (media_type, bytes) = body.encode();
            request = request.header(CONTENT_TYPE, media_type).body(bytes);
        }
        let response = within(silence, &url, request.send()).await?;
        let reply = Reply { response, url, silence };
        if reply.response.status().is_success() { Ok(reply) } else { Err(reply.refusal().await) }
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").field("address", &self.address).finish_non_exhaustive()
    }
}

impl Token {
    /// A failure is retryable, so that a consumer outlasts an outage of the token's provider.
    async fn header(&self, silence: Duration) -> Result<HeaderValue> {
        match self {
            Self::Fixed(token) => bearer(token),
            Self::Fetched(fetch) => match timeout(silence, fetch()).await {
                Ok(Ok(token)) => bearer(&token),
                Ok(Err(cause)) => {
                    let error = TransportError::new(format!("The function that gives the token failed. {cause}"));
                    Err(TransportError { cause: Some(cause), ..error }.into())
                }
                Err(_) => Err(TransportError::new(format!("The token's function gave none in {silence:?}.")).into()),
            },
        }
    }
}

struct Reply {
    response: Response,
    url: String,
    silence: Duration,
}

impl Reply {
    /// Appends the next bytes to `buffer`. Returns false at the end.
    async fn read_into(&mut self, buffer: &mut Vec<u8>) -> Result<bool> {
        let chunk = within(self.silence, &self.url, self.response.chunk()).await?;
        chunk.map_or(Ok(false), |chunk| append(buffer, &chunk).map(|()| true))
    }

    async fn whole(mut self) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        while self.read_into(&mut bytes).await? {}
        Ok(bytes)
    }

    async fn refusal(self) -> Error {
        let status = self.response.status().as_u16();
        let retry_after = retry_after(self.response.headers());
        let document = match self.whole().await {
            Ok(document) => document,
            Err(error) => return error,
        };
        if let Ok(problem) = decode::<Problem>(&document) {
            return Error::Service(Box::new(Problem { retry_after, ..problem }));
        }
        let message =
            format!("Got HTTP status {status} without a Winnow error document. Check the address and any proxy.");
        if TRY_LATER_STATUSES.contains(&status) {
            TransportError { retry_after, ..TransportError::new(message) }.into()
        } else {
            Error::Reply(message)
        }
    }
}

/// A reply of JSON lines, or of MessagePack values back to back.
struct FrameReader {
    reply: Reply,
    is_msgpack: bool,
    buffer: Vec<u8>,
    /// How much of `buffer` has been taken.
    position: usize,
}

impl FrameReader {
    /// Returns the next frame, or `None` at the end. A last frame that was cut off is left out.
    async fn next(&mut self) -> Result<Option<Vec<u8>>> {
        let (mut value_end, mut searched) = (ValueEnd::new(), 0);
        loop {
            let rest = &self.buffer[self.position..];
            let length = match self.is_msgpack {
                true => value_end.find(rest)?,
                false => memchr::memchr(b'\n', &rest[searched..]).map(|at| searched + at + 1),
            };
            if let Some(length) = length {
                self.position += length;
                return Ok(Some(rest[..length].to_vec()));
            }
            searched = rest.len();
            self.buffer.drain(..self.position);
            self.position = 0;
            if !self.reply.read_into(&mut self.buffer).await? {
                return Ok(None);
            }
        }
    }
}

/// True for a request whose reply has records, which MessagePack carries faster than JSON.
fn gets_records(path: &str, body: &Body) -> bool {
    path == "/v1/scan" && body.get("reply").is_none_or(|reply| reply != "offsets" && reply != "count")
}

/// Returns the wait after so many failures in a row. It is at least what the service asks for.
pub(crate) fn back_off(error: &Error, failures: u32) -> Duration {
    let doubled = BACK_OFF_MIN.saturating_mul(2u32.saturating_pow(failures.saturating_sub(1)));
    doubled.min(BACK_OFF_MAX).max(error.retry_after().unwrap_or_default())
}

/// Returns 128 random bits. The standard library seeds its hash keys from the operating system.
pub(crate) fn random_id() -> u128 {
    let half = || u128::from(RandomState::new().hash_one((SystemTime::now(), std::process::id())));
    half() << 64 | half()
}

/// A date is compared with the reply's own `Date`, because our clock may differ from the sender's.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name| headers.get(name)?.to_str().ok();
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    let wait = match text(RETRY_AFTER)?.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => date(RETRY_AFTER)?.duration_since(date(DATE).unwrap_or_else(SystemTime::now)).unwrap_or_default(),
    };
    Some(wait.min(RETRY_AFTER_MAX))
}

fn append(buffer: &mut Vec<u8>, bytes: &[u8]) -> Result<()> {
    if buffer.len() + bytes.len() > REPLY_BYTES_MAX {
        let mebibytes = REPLY_BYTES_MAX >> 20;
        return Err(Error::Reply(format!("The reply has more than {mebibytes} MiB. Check the address and any proxy.")));
    }
    buffer.extend_from_slice(bytes);
    Ok(())
}

async fn within<T>(silence: Duration, url: &str, step: impl Future<Output = reqwest::Result<T>>) -> Result<T> {
    let mut step = pin!(step);
    for wait in [silence, CATCH_UP] {
        if let Ok(outcome) = timeout(wait, &mut step).await {
            return outcome.map_err(|error| transport_error(url, error).into());
        }
    }
    Err(TransportError::new(format!("Got no complete reply from {url}: it was silent for {silence:?}.")).into())
}

fn transport_error(url: &str, error: reqwest::Error) -> TransportError {
    let trouble = lasting_trouble(&error);
    let message = match trouble {
        Some(trouble) => format!("The service at {url} {trouble} ({})", root_of(&error)),
        None => format!("Got no complete reply from {url}: {}", root_of(&error)),
    };
    TransportError { message, is_retryable: trouble.is_none(), retry_after: None, cause: Some(Arc::new(error)) }
}

fn checked_url(address: &str) -> Result<Url> {
    // The messages don't repeat the value, which may hold a secret.
    let has_scheme = |scheme: &str| ["http", "https"].iter().any(|known| known.eq_ignore_ascii_case(scheme));
    let rule = if !address.split_once("://").is_some_and(|(scheme, _)| has_scheme(scheme)) {
        "must begin with http:// or https://. It is the Winnow service's, not the broker's"
    } else if address.contains('@') {
        "can't hold credentials. Give a key to Winnow::builder(address).token(key)"
    } else if address.contains(['?', '#']) {
        "can't have a ? or a #"
    } else if let Ok(url) = Url::parse(address) {
        return Ok(url);
    } else {
        "has no valid host and port"
    };
    Err(Error::invalid(format!("The address {rule}. An example is http://127.0.0.1:7373.")))
}

fn shard_header(shard: &str) -> Result<HeaderValue> {
    shard.try_into().map_err(|_| Error::invalid("A shard's name cannot have control characters."))
}

fn bearer(token: &str) -> Result<HeaderValue> {
    let is_one_word = !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic());
    let mut header =
        HeaderValue::try_from(format!("Bearer {token}")).ok().filter(|_| is_one_word).ok_or_else(|| {
            Error::invalid(
                "The token must be one word in ASCII. If it comes from a file, trim() the line break. \
                 If it was pasted, look for invisible characters.",
            )
        })?;
    header.set_sensitive(true);
    Ok(header)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_doubles_up_to_five_seconds_and_is_at_least_what_was_asked_for() {
        let error = TransportError::new("");
        let asking = TransportError { retry_after: Some(Duration::from_secs(1)), ..error.clone() };
        let waits = |error: Error| [1, 2, 5, 6, u32::MAX].map(|failures| back_off(&error, failures).as_millis());
        assert_eq!(waits(error.into()), [200, 400, 3200, 5000, 5000]);
        assert_eq!(waits(asking.into()), [1000, 1000, 3200, 5000, 5000]);
    }
}
