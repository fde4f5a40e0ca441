"""What the lint scripts share."""

import os
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The same folder as in cmake/Toolchain.cmake.
CACHE = Path(
    os.environ.get("TIKV_CACHE_DIR") or Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "tikv-cpp"
)


def git_paths(*arguments: str) -> list[Path]:
    """The existing files among those that a git command prints, relative to ROOT."""
    names = subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).splitlines()
    return [Path(name) for name in names if (ROOT / name).is_file()]


def tracked_files() -> list[Path]:
    """With those that are new and not ignored."""
    return git_paths("ls-files", "--cached", "--others", "--exclude-standard")
