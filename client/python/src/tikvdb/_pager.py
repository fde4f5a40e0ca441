"""The state of a scan, for both APIs."""

import operator
from collections.abc import Iterator

from tikvdb import _native
from tikvdb._types import Data, Pair
from tikvdb.errors import InvalidArgumentError, InvalidStateError, TooLargeError


class Pager:
    """Cuts a scan into requests."""

    def __init__(
        self,
        start: Data,
        end: Data,
        *,
        prefix: Data = b"",
        limit: int | None = None,
        reverse: bool = False,
        keys_only: bool = False,
    ) -> None:
        if limit is not None and operator.index(limit) < 0:
            raise InvalidArgumentError(f"limit must not be negative, not {limit}")
        self._start, self._end, self._prefix = map(_native.to_bytes, (start, end, prefix))
        self._reverse, self._keys_only = reverse, keys_only
        self._left = 1 << 63 if limit is None else limit
        # The size of the values is unknown at first.
        self._page_size = self._left if self._left <= 1024 else 32
        self._ended = False
        self._page: list[Pair] = []
        self._unread = iter(self._page)
        self._request_is_stale = False
        self._written_ahead: bytes | None = None

    def has_more(self) -> bool:
        """Call it when the last page has been read to its end."""
        if self._page:
            self._start, self._end = self._range_after(len(self._page))
            self._left -= len(self._page)
            self._page = []
        if self._left and self._written_ahead is not None:
            raise InvalidStateError(
                f"the transaction has written {self._written_ahead[:100]!r}, which its scan had yet to reach; "
                "take list(txn.scan(...)) before writing to the range"
            )
        if self._ended:
            self._left = 0
        self._page_size = min(self._page_size, self._left)
        return self._left > 0

    def request(self, reader: _native._Reader, timeout: float | None) -> _native.Future[tuple[list[Pair], int]]:
        self._request_is_stale = False
        bounds = (self._start, self._end, self._prefix)
        return reader.scan(bounds, self._page_size, self._reverse, self._keys_only, timeout)

    def take(self, request: _native.Future[tuple[list[Pair], int]]) -> Iterator[Pair]:
        try:
            pairs, next_size = request.result()
        except TooLargeError:
            if self._page_size == 1:
                raise
            self._page_size //= 2
            return iter(())
        if self._request_is_stale:
            return iter(())
        self._ended = len(pairs) < self._page_size or (self._reverse and not pairs[-1][0])
        self._page_size = next_size
        self._page = pairs
        self._unread = iter(self._page)
        return self._unread

    def note_write(self, key: bytes) -> None:
        """Fails the scan's next step if the key lies ahead: whether it showed would depend on the pages."""
        if self._comes_after(key, self._pairs_read()):
            self._written_ahead = key
            self._drop_unread()

    def note_lock(self, key: bytes) -> None:
        """A pessimistic lock gives the key its newest value, so a page that covers it is read again."""
        is_on_later_page = self._page and not self._ended and self._comes_after(key, len(self._page))
        if self._comes_after(key, self._pairs_read()) and not is_on_later_page:
            self._drop_unread()

    def _pairs_read(self) -> int:
        return len(self._page) - operator.length_hint(self._unread)

    def _drop_unread(self) -> None:
        del self._page[self._pairs_read() :]
        self._ended, self._request_is_stale = False, True

    def _comes_after(self, key: bytes, count: int) -> bool:
        start, end = self._range_after(count)
        return key.startswith(self._prefix) and start <= key and (key < end or not end)

    def _range_after(self, count: int) -> tuple[bytes, bytes]:
        """What is left after so many pairs of the page."""
        if count == 0:
            return self._start, self._end
        key = self._page[count - 1][0]
        return (self._start, key) if self._reverse else (key + b"\0", self._end)
