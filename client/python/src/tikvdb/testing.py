"""A real cluster for tests, on free ports and in a temporary folder."""

import contextlib
import os
import random
import shutil
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Self


class Cluster:
    """One PD and some stores, run by `tikv-ctl playground` until `stop` or the end of a `with` block.

    tikv-ctl is found on the PATH, or by the variable TIKV_CTL. `store_config` is TOML.

    Attributes:
        pd: The address to connect to.
        folder: Holds the servers' data and logs.
    """

    def __init__(self, *, stores: int = 1, store_config: str = "") -> None:
        program = shutil.which(os.environ.get("TIKV_CTL", "tikv-ctl"))
        if program is None:
            raise FileNotFoundError(
                "a test cluster needs tikv-ctl and the servers: put them on the PATH, or set TIKV_CTL"
            )
        with contextlib.ExitStack() as cleanup:
            self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="tikv-")))
            (self.folder / "store.toml").write_text(store_config)
            port = _reserve_ports(2 + 2 * stores, cleanup)
            self.pd = f"127.0.0.1:{port}"
            ports = [f"--pd-port={port}", f"--store-port={port + 2}", f"--status-port={port + 2 + stores}"]
            files = [f"--data-dir={self.folder}", f"--store-config={self.folder / 'store.toml'}"]
            self._start([program, "playground", f"--stores={stores}", *ports, *files], cleanup)
            self._cleanup = cleanup.pop_all()

    def _start(self, command: list[str], cleanup: contextlib.ExitStack) -> None:
        log = self.folder / "playground.log"
        with log.open("wb") as output:
            playground = cleanup.enter_context(subprocess.Popen(command, stdout=output, stderr=output))
        cleanup.callback(playground.terminate)
        # Its input ends when this process dies, even of SIGKILL.
        watchdog = ["sh", "-c", 'read -r _; kill "$0"', str(playground.pid)]
        cleanup.callback(cleanup.enter_context(subprocess.Popen(watchdog, stdin=subprocess.PIPE)).kill)
        while "The cluster is up" not in log.read_text():
            if playground.poll() is not None:
                raise RuntimeError(f"the cluster did not start:\n{log.read_text()}")
            time.sleep(0.02)

    def stop(self) -> None:
        """Stops the servers and deletes their data."""
        self._cleanup.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def _reserve_ports(count: int, cleanup: contextlib.ExitStack) -> int:
    """The first of consecutive ports. They stay bound, so that only a server that names them can have them."""
    for _ in range(100):
        first = random.SystemRandom().randrange(10_000, 30_000)
        with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
            for port in range(first, first + count):
                holder = sockets.enter_context(socket.socket())
                holder.bind(("127.0.0.1", port))
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            cleanup.push(sockets.pop_all())
            return first
    raise OSError("there are no free ports for a test cluster")
