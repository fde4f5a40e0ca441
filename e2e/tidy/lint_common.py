"""What the lint scripts share."""

import os
import subprocess
import sys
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


def python_tools(packages: list[str]) -> Path:
    """The `bin` folder of a cached virtual environment with these pinned packages."""
    folder = CACHE / "-".join(packages).replace("==", "-")
    if not (folder / "installed").exists():
        print(f"installing {' and '.join(packages)} ...", flush=True)
        subprocess.run([sys.executable, "-m", "venv", folder], check=True)
        subprocess.run([folder / "bin/pip", "install", "-q", *packages], check=True)
        (folder / "installed").touch()
    return folder / "bin"
