import contextlib
import os
import signal
import subprocess
from pathlib import Path

import pytest


@pytest.fixture
def db(tikv_client):
    return tikv_client


@pytest.fixture
def raw(tikv_raw_client):
    return tikv_raw_client


@pytest.fixture
def paused():
    """Stops a cluster's store for a `with` block."""

    @contextlib.contextmanager
    def pause(cluster):
        pid = int(subprocess.check_output(["pgrep", "-f", f"tikv-server .*{cluster.folder}/"]))
        os.kill(pid, signal.SIGSTOP)
        try:
            while not all(") T " in thread.read_text() for thread in Path(f"/proc/{pid}/task").glob("*/stat")):
                pass
            yield
        finally:
            os.kill(pid, signal.SIGCONT)

    return pause
