"""Queues. docs/guide/queues.md describes their guarantees."""

import itertools
from collections.abc import AsyncIterator, Callable, Sequence
from functools import partial
from types import EllipsisType
from typing import Any, Unpack

from .._arguments import checks_arguments
from .._asyncio_runtime import BulkInput, Returns, check_callback
from .._callbacks import check_plain_callback
from .._codecs import encode_json, from_model, readable
from .._errors import HoldfastError, bad_request
from .._generated import responses
from .._generated.options import MessageOptions
from .._generated.results import Enqueued, QueueStats, Replaced
from .._model_fields import has_fields
from .._options import (
    CallOptions,
    EnqueueOptions,
    MessageState,
    NewMessage,
    PreparedMessage,
    ReplaceOptions,
    given,
)
from .._protocol import Request, Response, positive, present, resource_path
from .._results import BatchError, StoredMessage, from_json
from .bulk import AsyncBulkCall, Entry
from .message import MESSAGES_MAX, POLL_MS, AsyncMessage
from .pagination import AsyncRows
from .polls import AsyncPolls
from .transport import AsyncTransport
from .worker import AsyncWorker

_BATCH_BYTES_MAX = 256 * 1024
_VISIBILITY_MS_DEFAULT = 30_000
_VISIBILITY_MS_MAX = 43_200_000


@checks_arguments
class AsyncQueue[T]:
    """A queue of JSON messages, each of which is delivered at least once. It needs no creation."""

    def __init__(self, transport: AsyncTransport, keyspace: str, name: str, model: Any) -> None:
        self._transport = transport
        self._model = readable(model)
        self._path = resource_path(keyspace, "queues", name)
        self.keyspace = keyspace
        self.name = name

    async def enqueue(self, body: T, **options: Unpack[EnqueueOptions]) -> Enqueued:
        """Adds a message, whose body has at most 256 KiB."""
        checked = given(options, EnqueueOptions)
        return (await self._enqueue(self._enqueue_request([self._encode(checked, body)], checked)))[0]

    def message(self, body: T, **options: Unpack[MessageOptions]) -> PreparedMessage:
        """Prepares a message for the option `enqueue` of `Client.transact`. Nothing is sent."""
        message = {"keyspace": self.keyspace, "name": self.name, "body": from_model(self._model, body)}
        return PreparedMessage(message | given(options, MessageOptions))

    async def enqueue_many(
        self, messages: BulkInput[T | NewMessage[T]], **options: Unpack[EnqueueOptions]
    ) -> list[Enqueued]:
        """Adds any number of messages in order. Each is a body, or a `NewMessage` with options of its own.

        They are divided into atomic batches of up to 100 messages and 256 KiB, and the call stops at the
        first that fails. If there are several, it raises `BatchError`. With an `idempotency_key`, repeating
        the call with the same messages adds only the missing batches.
        """
        if isinstance(messages, dict) or has_fields(type(messages)):
            raise bad_request("enqueue_many takes several messages, not one")
        checked = given(options, EnqueueOptions)
        call: AsyncBulkCall[Entry] = AsyncBulkCall(checked, self._transport)
        indexes = itertools.count()

        async def send(batch: list[Entry]) -> None:
            request = self._enqueue_request(batch, checked)
            if (index := next(indexes)) and "idempotency_key" in checked:
                request.options = checked | {"idempotency_key": f"{checked['idempotency_key']}#{index}"}
            try:
                for entry, enqueued in zip(batch, await self._enqueue(call.prepare(request)), strict=True):
                    entry.result = enqueued
            except HoldfastError as error:
                for entry in batch:
                    entry.result = error
                raise

        # The limits are fixed, so that a repeated call has the same batches.
        def fits(count: int, size: int) -> bool:
            return count <= MESSAGES_MAX and size <= _BATCH_BYTES_MAX

        try:
            return await call.run(messages, partial(self._encode, checked), lambda: fits, send)
        except BatchError as error:
            first, last = error.results[0], error.results[-1]
            if first is not last:
                raise
        raise first

    def _encode(self, options: dict[str, Any], message: T | NewMessage[T]) -> Entry:
        own = message if isinstance(message, NewMessage) else NewMessage(message)
        shared = {name: value for name, value in options.items() if name in MessageOptions.__annotations__}
        return Entry(encode_json(shared | own.options | {"body": from_model(self._model, own.body)}))

    def _enqueue_request(self, batch: list[Entry], options: dict[str, Any]) -> Request:
        request = Request("POST", f"{self._path}:enqueue", "recorded", options, keys=len(batch))
        request.headers["content-type"] = "application/json"
        request.body = b'{"messages":[%b]}' % b",".join(entry.text for entry in batch)
        request.sends_repeated_since = True
        return request

    async def _enqueue(self, request: Request) -> list[Enqueued]:
        shape = {"messages": (responses.ENQUEUE_MESSAGES["messages"][0],) * request.keys}
        response = await self._transport.send(request, shape)
        return [from_json(Enqueued, each) for each in response.json["messages"]]

    async def replace(self, body: T, **options: Unpack[ReplaceOptions]) -> Replaced:
        """Adds a message in place of the waiting one with its `deduplication_id`, which is required.

        With `delay_ms`, this debounces: of a burst of calls, only the last one is delivered.
        """
        settings = given(options, ReplaceOptions)
        members = {name: value for name, value in settings.items() if name != "deadline_ms"}
        members["body"] = from_model(self._model, body)
        request = Request("POST", f"{self._path}:replace", "unrepeatable", settings, body=members)
        request.recognizes_copies = True
        return from_json(Replaced, (await self._transport.send(request, responses.REPLACE_MESSAGE)).json)

    async def receive(
        self,
        *,
        max_messages: int = 1,
        wait_ms: int = 0,
        visibility_ms: int = _VISIBILITY_MS_DEFAULT,
        **options: Unpack[CallOptions],
    ) -> list[AsyncMessage[T]]:
        """Takes up to 100 messages, and waits up to `wait_ms` for the first one.

        They are delivered again unless they are acknowledged within `visibility_ms`. Those that arrive after
        a cancellation return to the queue at once, and keep their attempts.
        """
        checked = given(options, CallOptions)
        with AsyncPolls(self._transport, wait_ms and positive("wait_ms", wait_ms)) as polls:
            while True:
                poll_ms = await polls.next_wait_ms(POLL_MS)
                messages = await self._poll(max_messages, visibility_ms, poll_ms, checked)
                if messages or polls.has_ended:
                    return messages

    async def _poll(
        self, max_messages: int, visibility_ms: int, wait_ms: int, options: dict[str, Any]
    ) -> list[AsyncMessage[T]]:
        def to_messages(response: Response) -> list[AsyncMessage[T]]:
            delivered = response.json["messages"]
            return [AsyncMessage(self, each, visibility_ms, response.sent_ms) for each in delivered]

        async def give_back(response: Response | None) -> None:
            for message in to_messages(response) if response else ():
                await message.defer(0)

        body = {"max_messages": max_messages, "visibility_ms": visibility_ms}
        request = Request(
            "POST", f"{self._path}:receive", "unrepeatable", options, body=body, wait_ms=wait_ms
        )
        request.keeps_digits = self._model is not Any
        return to_messages(await self._transport.claim(request, responses.RECEIVE_MESSAGES, give_back))

    def work(
        self,
        handler: Callable[[AsyncMessage[T]], Returns[object]],
        *,
        concurrency: int = 1,
        prefetch: int | None = None,
        visibility_ms: int = _VISIBILITY_MS_DEFAULT,
        timeout_ms: int | None = None,
        on_error: Callable[[Exception, AsyncMessage[T] | None], object] | None = None,
    ) -> AsyncWorker[T]:
        """Starts a worker in the background, which runs up to `concurrency` handlers at a time.

        A message is acknowledged when its handler returns, and retried when it raises an exception. Its
        visibility timeout is extended meanwhile. `on_error` gets the exceptions of handlers, and those of
        requests that the worker survives; by default, they are logged. An exception that is not an
        `Exception` is reported as the cause of a `RuntimeError`. `SystemExit` and `KeyboardInterrupt` also
        stop the worker, whose `wait` raises them.

        A handler that exceeds `timeout_ms` has failed: `message.lost` is set, the message is retried, and
        the worker no longer waits for the handler. A task is also cancelled, whereas a thread continues.

        While handlers are quick, up to `prefetch` messages are received ahead: by default `concurrency - 1`,
        and at most 100. One that gets no handler within a second, or before the worker stops, is returned
        without using an attempt. A crash does use one.
        """
        check_callback("handler", handler, 1)
        if on_error is not None:
            check_plain_callback("on_error", on_error, 2)
        if positive("visibility_ms", visibility_ms) > _VISIBILITY_MS_MAX:
            raise bad_request(f"visibility_ms is {visibility_ms}; the limit is {_VISIBILITY_MS_MAX}")
        if timeout_ms is not None:
            positive("timeout_ms", timeout_ms)
        positive("concurrency", concurrency)
        if prefetch is None:
            prefetch = min(concurrency - 1, MESSAGES_MAX)
        if type(prefetch) is not int or not 0 <= prefetch <= MESSAGES_MAX:
            raise bad_request(f"prefetch must be an integer from 0 to {MESSAGES_MAX}, not {prefetch!r}")
        return AsyncWorker(self, handler, concurrency, prefetch, visibility_ms, timeout_ms, on_error)

    async def stats(self, **options: Unpack[CallOptions]) -> QueueStats:
        request = Request("GET", self._path, "read", given(options, CallOptions))
        return from_json(QueueStats, (await self._transport.send(request, responses.GET_QUEUE)).json)

    async def cancel(self, id: str, **options: Unpack[CallOptions]) -> bool:
        """Removes a message that is ready, delayed or blocked. Returns false for any other."""
        return await self._change("cancel", {"id": id}, given(options, CallOptions))

    async def reschedule(self, id: str, delay_ms: int, **options: Unpack[CallOptions]) -> bool:
        """Makes a message due in `delay_ms`. Returns false unless `cancel` could remove it."""
        return await self._change("reschedule", {"id": id, "delay_ms": delay_ms}, given(options, CallOptions))

    async def _change(self, action: str, members: dict[str, Any], options: dict[str, Any]) -> bool:
        request = Request("POST", f"{self._path}:{action}", "unrepeatable", options, body=members)
        request.recognizes_copies = True
        return bool((await self._transport.send(request, responses.CANCEL_MESSAGE)).json["is_changed"])

    async def purge(self, **options: Unpack[CallOptions]) -> int:
        """Removes all messages, including those in flight, and returns their number. It is not atomic."""
        return await self._purge("POST", f"{self._path}:purge", given(options, CallOptions))

    async def delete(self, **options: Unpack[CallOptions]) -> int:
        """Like `purge`, and also forgets the queue and its deduplication ids."""
        return await self._purge("DELETE", self._path, given(options, CallOptions))

    async def _purge(self, method: str, path: str, options: dict[str, Any]) -> int:
        total = 0
        while True:
            request = Request(method, path, "unrepeatable", options, recognizes_copies=True)
            result = (await self._transport.send(request, responses.PURGE_QUEUE)).json
            total += int(result["purged"])
            if result["is_complete"]:
                return total

    def messages(
        self, state: MessageState, **options: Unpack[CallOptions]
    ) -> AsyncIterator[StoredMessage[T]]:
        """Iterates over the messages in one state, without receiving them."""
        return AsyncRows(partial(self._list, state, given(options, CallOptions)), "")

    async def _list(
        self, state: str, options: dict[str, Any], cursor: str
    ) -> tuple[list[StoredMessage[T]], str | None]:
        query = present(state=state, cursor=cursor or None)
        request = Request("GET", f"{self._path}:messages", "read", options, query)
        request.keeps_digits = self._model is not Any
        page = (await self._transport.send(request, responses.LIST_MESSAGES)).json
        messages = [
            from_json(StoredMessage, each | {"_body": each["body"], "_model": self._model})
            for each in page["messages"]
        ]
        return messages, page.get("cursor")

    async def redrive(
        self,
        ids: Sequence[str] | EllipsisType = ...,
        *,
        limit: int | None = None,
        **options: Unpack[CallOptions],
    ) -> list[str]:
        """Returns some of these dead letters, or of all, to the queue. The result has their ids.

        One call moves up to 100, and fewer if they are large, so repeat it until the result is empty.
        """
        return await self._select("redrive", ids, limit, given(options, CallOptions))

    async def discard(
        self,
        ids: Sequence[str] | EllipsisType = ...,
        *,
        limit: int | None = None,
        **options: Unpack[CallOptions],
    ) -> list[str]:
        """Deletes some of these dead letters, or of all. Repeat it like `redrive`."""
        return await self._select("discard", ids, limit, given(options, CallOptions))

    async def _select(
        self,
        action: str,
        ids: object,
        limit: int | None,
        options: dict[str, Any],
    ) -> list[str]:
        body = present(ids=None if ids is ... else ids, limit=limit)
        request = Request("POST", f"{self._path}:{action}", "unrepeatable", options, body=body)
        request.recognizes_copies = True
        return list((await self._transport.send(request, responses.REDRIVE_MESSAGES)).json["ids"])
