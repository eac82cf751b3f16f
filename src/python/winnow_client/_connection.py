"""Calls one service over HTTP, turns refusals into errors, and retries. No other module uses the network.

An incomplete reply is an error, never a short answer. Every attempt of a change has the same operation id.
"""

import re
import time
import uuid
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from ssl import SSLContext

import msgpack
import urllib3
from urllib3.exceptions import HTTPError, InvalidHeader

from ._errors import ReplyError, ServiceError, TransportError, WinnowError, refusal
from ._notices import Notices, log_warnings
from ._pool import Pool
from ._tls import lasting_tls_trouble
from ._wire import Json, decode, encode, without_none

#: A UUID or a number from 1 to 2**128 - 1, or the text of either.
type OperationId = uuid.UUID | int | str

# The waits between six attempts add up to about six seconds.
_ATTEMPTS_MAX = 6
_BACK_OFF_SECONDS = (0.2, 0.4, 0.8, 1.6, 3.2, 5.0)
# A proxy's mistake must not put a consumer to sleep for hours.
_RETRY_AFTER_SECONDS_MAX = 60
# No step of the service takes more than seconds, and a search sends a frame at least every ten.
_SILENCE_SECONDS_MAX = 30.0
_TRY_LATER_STATUSES = {408, 429, 502, 503, 504}
_RECORDS = "application/vnd.winnow.records+msgpack"
_RECORD_FRAMES = "application/vnd.winnow.record-frames+msgpack"


class Connection:
    def __init__(
        self,
        address: str,
        token: str | Callable[[], str] | None,
        shard: str | None,
        ssl_context: SSLContext | None,
        notices: Notices,
    ) -> None:
        # The message doesn't repeat the value, which may hold a secret.
        if not address.startswith(("http://", "https://")):
            raise ValueError("The address must begin with http:// or https://, as in http://127.0.0.1:7373.")
        if not re.fullmatch(r"https?://[^/@?#\s]+(/[^@?#\s]*)?", address):
            raise ValueError("The address must be a URL without credentials, such as http://127.0.0.1:7373.")
        self._token = token if token is None or callable(token) else _checked(token)
        self.notices = notices
        #: By a group's path, the catalog position at which this client gave it a filter. Its reads ask for that
        #: position, so the service refuses to read it unfiltered if a restore has lost the filter.
        self.bound_at: dict[str, int] = {}
        self._address = urllib3.util.parse_url(address).url.rstrip("/")
        self._shard = shard
        self._pool = Pool(ssl_context)

    def close(self) -> None:
        self._pool.close()

    def ask_once(
        self, method: str, path: str, body: Json | None = None, silence_seconds: float = _SILENCE_SECONDS_MAX
    ) -> Json:
        with self._transport_errors(path):
            accept = _accept(path, body, _RECORDS, "application/json")
            response = self._open(method, path, body, accept, silence_seconds)
            if not _has_type(response, _RECORDS):
                return _object_in(response.data)
            with _msgpack_errors():
                return _checked_map(msgpack.unpackb(response.data))

    def ask(self, method: str, path: str, body: Json | None = None) -> Json:
        """Retry temporary failures. The request must be safe to repeat."""
        return self._retried(lambda: self.ask_once(method, path, body))

    def change(self, method: str, path: str, body: Json, operation_id: OperationId | None) -> Json:
        """Change the catalog once, however often the request arrives. Return the changed object."""
        id = uuid.uuid4() if operation_id is None else operation_id
        if isinstance(id, str) and not id.isdecimal():
            if id.count("-") != 4:
                raise ValueError(f"operation_id must be a UUID with its hyphens, or a positive integer, not {id!r}.")
            id = uuid.UUID(id)
        operation = {**body, "operation_id": str(id.int if isinstance(id, uuid.UUID) else id)}
        attempts = 0

        def attempt() -> Json:
            nonlocal attempts
            attempts += 1
            return self.ask_once(method, path, operation)

        try:
            outcome = self._retried(attempt)
        except WinnowError as error:
            # An attempt that TLS stopped has changed nothing, but an earlier one may have.
            if error.retryable or (isinstance(error, TransportError) and attempts > 1):
                error.add_note("The change may have been made, or may still be. Look before you repeat it.")
            raise
        log_warnings(outcome)
        return {
            **outcome["result"],
            "catalog_position": outcome["catalog_position"],
            "warnings": outcome.get("warnings", []),
        }

    def frames(self, path: str, body: Json, shard: str | None = None) -> Generator[Json]:
        """Yield the complete frames of a streamed reply. The request is repeated only before the reply begins."""
        yield from self._frames_of(self._retried(lambda: self._open_stream(path, body, shard)), path)

    def read_frames[T](self, path: str, body: Json, shard: str | None, read: Callable[[list[Json]], T]) -> T:
        """Return what `read` makes of a whole streamed reply. A retryable error of `read` repeats the request too."""
        return self._retried(lambda: read(list(self._frames_of(self._open_stream(path, body, shard), path))))

    def _open_stream(self, path: str, body: Json, shard: str | None) -> urllib3.BaseHTTPResponse:
        accept = _accept(path, body, _RECORD_FRAMES, "application/x-ndjson")
        return self._open("POST", path, body, accept, _SILENCE_SECONDS_MAX, shard)

    def _frames_of(self, response: urllib3.BaseHTTPResponse, path: str) -> Generator[Json]:
        try:
            with self._transport_errors(path):
                if _has_type(response, _RECORD_FRAMES):
                    yield from _unpacked_frames(response)
                else:
                    yield from (_object_in(line) for line in response if line.endswith(b"\n"))
        finally:
            response.close()
            response.release_conn()

    def _retried[T](self, attempt: Callable[[], T]) -> T:
        for failures in range(1, _ATTEMPTS_MAX):
            try:
                return attempt()
            except WinnowError as error:
                if not error.retryable:
                    raise
                self.notices.retry(error, failures)
                time.sleep(back_off_seconds(error, failures))
        return attempt()

    def _open(
        self, method: str, path: str, body: Json | None, accept: str, silence_seconds: float, shard: str | None = None
    ) -> urllib3.BaseHTTPResponse:
        headers = without_none({"winnow-shard": self._shard if shard is None else shard, "accept": accept})
        if self._token is not None:
            headers["authorization"] = f"Bearer {_token_from(self._token) if callable(self._token) else self._token}"
        content = None
        if body is not None:
            headers["content-type"], content = encode(body)
        with self._transport_errors(path):
            response = self._pool.manager.urlopen(
                method,
                self._address + path,
                body=content,
                headers=headers,
                timeout=silence_seconds,
                retries=False,
                redirect=False,  # It could send the key to another host.
                preload_content=False,
            )
            if response.status < 300:
                return response
            error = _refusal_of(response)
        with suppress(InvalidHeader):
            asked_seconds = urllib3.Retry().get_retry_after(response) or 0
            error.retry_after_seconds = min(asked_seconds, _RETRY_AFTER_SECONDS_MAX)
        raise error

    @contextmanager
    def _transport_errors(self, path: str) -> Iterator[None]:
        try:
            yield
        except HTTPError as error:
            if trouble := lasting_tls_trouble(error):
                lasting = TransportError(f"The service at {self._address} {trouble} ({error})")
                lasting.retryable = False
                raise lasting from error
            raise TransportError(f"Got no complete reply from {self._address}{path}: {error}") from error


def back_off_seconds(error: WinnowError, failures: int) -> float:
    """Return the wait after so many failures in a row. It is at least what the service asks for."""
    return max(error.retry_after_seconds, _BACK_OFF_SECONDS[min(failures, len(_BACK_OFF_SECONDS)) - 1])


def _token_from(source: Callable[[], str]) -> str:
    """A failure is retryable, so that a consumer outlasts an outage of the provider."""
    try:
        token = source()
    except WinnowError:
        raise
    except Exception as error:
        raise refusal("unavailable", f"The function that gives the token failed. {error}") from error
    return _checked(token)


def _checked(token: str) -> str:
    if not re.fullmatch(r"[!-~]+", token):
        raise ValueError(
            "The token must be one word in ASCII. If it comes from a file, strip() the line break. "
            "If it was pasted, look for invisible characters."
        )
    return token


def _accept(path: str, body: Json | None, msgpack_type: str, json_type: str) -> str:
    """Prefer MessagePack for a reply with records."""
    has_records = path == "/v1/scan" and (body or {}).get("reply") not in ("offsets", "count")
    return f"{msgpack_type}, {json_type};q=0.9" if has_records else json_type


def _has_type(response: urllib3.BaseHTTPResponse, media_type: str) -> bool:
    return response.headers.get("content-type", "").partition(";")[0] == media_type


def _unpacked_frames(response: urllib3.BaseHTTPResponse) -> Iterator[Json]:
    unpacker = msgpack.Unpacker(read_size=4096)
    for chunk in response.stream(decode_content=True):
        with _msgpack_errors():
            unpacker.feed(chunk)
            yield from map(_checked_map, unpacker)


def _checked_map(value: object) -> Json:
    if not isinstance(value, dict):
        raise ValueError("it has a value that is not a map")
    return value


@contextmanager
def _msgpack_errors() -> Iterator[None]:
    try:
        yield
    except (ValueError, msgpack.UnpackException) as error:
        raise ReplyError(f"The reply can't be read as MessagePack ({error!r}). Check any proxy.") from error


def _object_in(text: bytes) -> Json:
    advice = "Check that the address is that of a Winnow service."
    try:
        value = decode(text)
    except (ValueError, ArithmeticError) as error:
        raise ReplyError(f"The reply can't be read as JSON ({error}). {advice}") from error
    if not isinstance(value, dict):
        raise ReplyError(f"The reply is not a JSON object. {advice}")
    return value


def _refusal_of(response: urllib3.BaseHTTPResponse) -> WinnowError:
    with suppress(ReplyError):
        problem = _object_in(response.data)
        if problem.keys() >= {"code", "detail", "retryable"}:
            return ServiceError(problem)
    message = f"Got HTTP status {response.status} without a Winnow error document. Check the address and any proxy."
    return TransportError(message) if response.status in _TRY_LATER_STATUSES else ReplyError(message)
