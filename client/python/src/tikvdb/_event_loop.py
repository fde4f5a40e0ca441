"""Awaits the library's futures. Its thread never takes the GIL: it makes a descriptor readable."""

import asyncio
import itertools
import weakref
from collections.abc import Coroutine, Generator
from contextlib import AbstractAsyncContextManager
from types import TracebackType
from typing import Any

from tikvdb import _native

type Resource = AbstractAsyncContextManager[Any, None]


class _Poller:
    """One for each event loop, which owns it until it is closed."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._queue = _native.Queue()
        self._tags = itertools.count()
        self._waiters: dict[int, asyncio.Future[None]] = {}
        loop.add_reader(self._queue.fileno(), self._wake)

    def add(self, future: _native.Future[object]) -> asyncio.Future[None]:
        tag = next(self._tags)
        self._queue.add(future, tag)
        waiter = self._waiters[tag] = self._loop.create_future()
        return waiter

    def _wake(self) -> None:
        for tag in self._queue.take():
            waiter = self._waiters.pop(tag)
            if not waiter.done():
                waiter.set_result(None)


_pollers: weakref.WeakValueDictionary[int, _Poller] = weakref.WeakValueDictionary()  # By the id of the loop.


def when_ready(future: _native.Future[object]) -> asyncio.Future[None]:
    """At most once for a future. Cancelling the result leaves the call alone."""
    loop = asyncio.get_running_loop()
    poller = _pollers.get(id(loop))
    if poller is None:
        poller = _pollers[id(loop)] = _Poller(loop)
    return poller.add(future)


async def finished[T](future: _native.Future[T]) -> _native.Future[T]:
    """Cancelling the task cancels the call."""
    try:
        await when_ready(future)
    except BaseException:
        future.cancel()
        raise
    return future


async def result_of[T](future: _native.Future[T]) -> T:
    return (await finished(future)).result()


class Opening[R: Resource](Coroutine[Any, Any, R]):
    """A coroutine that can also stand in `async with`, which then closes its result."""

    def __init__(self, coroutine: Coroutine[Any, Any, R]) -> None:
        self._coroutine = coroutine

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, R]:
        return self._coroutine.__await__()

    async def __aenter__(self) -> R:
        self._resource = await self._coroutine
        return self._resource

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._resource.__aexit__(kind, error, traceback)
