#!/usr/bin/env python3
"""Runs the usual linters on the Go, Python, JavaScript and shell files that exempt.txt does not list.

Go: gofmt, go vet, staticcheck.  Python: ruff, and mypy outside tests.  Cython: cython-lint.  Shell: shellcheck.
JavaScript: ESLint, and TypeScript on the JSDoc annotations.  GitHub workflows: actionlint.
The linters are installed into the user's cache the first time.
"""

import hashlib
import os
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

from lint_common import CACHE, ROOT, python_tools, tracked_files

STATICCHECK = "honnef.co/go/tools/cmd/staticcheck@v0.8.2"
ACTIONLINT = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12"
PYTHON_TOOLS = ["ruff==0.17.8", "mypy==2.5.0", "pytest==9.2.0", "cython-lint==0.22.1", "cython==3.3.2"]
JAVASCRIPT_TOOLS = ROOT / "e2e/tidy/javascript"
LANGUAGES = {".go": "go", ".py": "python", ".pyi": "python", ".pyx": "cython", ".sh": "shell", ".js": "javascript", ".mjs": "javascript"}


def language_of(path: Path) -> str | None:
    if path.suffix:
        return LANGUAGES.get(path.suffix)
    with (ROOT / path).open("rb") as file:
        first = file.readline(100)
    if not first.startswith(b"#!"):
        return None
    return "python" if b"python" in first else "shell"


def succeeds(*command: str | Path) -> bool:
    return subprocess.run(command, cwd=ROOT, check=False).returncode == 0


def go_tool(package: str) -> Path:
    name, version = package.rsplit("/", 1)[1].split("@")
    folder = CACHE / f"{name}-{version}"
    if not (folder / name).exists():
        print(f"installing {name} ...", flush=True)
        subprocess.run(["go", "install", package], env={**os.environ, "GOBIN": str(folder)}, check=True)
    return folder / name


def javascript_tools() -> Path:
    """A copy of JAVASCRIPT_TOOLS with its packages installed."""
    contents = b"".join(file.read_bytes() for file in sorted(JAVASCRIPT_TOOLS.glob("*.*")))
    folder = CACHE / f"javascript-linters-{hashlib.sha256(contents).hexdigest()[:12]}"
    if not (folder / "installed").exists():
        print("installing ESLint and TypeScript ...", flush=True)
        shutil.copytree(JAVASCRIPT_TOOLS, folder, dirs_exist_ok=True)
        options = ["--include=dev", "--engine-strict", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]
        subprocess.run(["npm", "ci", *options], cwd=folder, check=True)
        (folder / "installed").touch()
    return folder


def go_findings(command: list[str], module: Path, exempt: set[Path]) -> list[str]:
    """Go's linters take whole packages, so findings in exempt files are dropped afterwards."""
    done = subprocess.run(command, cwd=ROOT / module, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return []
    lines = [line for line in (done.stdout + done.stderr).splitlines() if not line.startswith(("#", "\t"))]
    return [f"{module}: {line}" for line in lines if module / line.split(":")[0] not in exempt]


def lint_go(files: list[Path], exempt: set[Path]) -> bool:
    unformatted = subprocess.check_output(["gofmt", "-l", *files], cwd=ROOT, text=True)
    findings = [f"{name}: run gofmt" for name in unformatted.split()]
    packages: dict[Path, set[str]] = defaultdict(set)
    for file in files:
        module = next(folder for folder in file.parents if (ROOT / folder / "go.mod").exists())
        packages[module].add(f"./{file.parent.relative_to(module)}")
    for module, names in packages.items():
        tags_file = ROOT / module / "build-tags"
        tags = ["-tags", ",".join(tags_file.read_text().split())] if tags_file.exists() else []
        for linter in (["go", "vet"], [str(go_tool(STATICCHECK))]):
            findings += go_findings([*linter, *tags, *sorted(names)], module, exempt)
    for finding in findings:
        print(finding)
    return not findings


def lint_python(files: list[Path]) -> bool:
    tools = python_tools(PYTHON_TOOLS)
    clean = succeeds(tools / "ruff", "check", "--quiet", "--no-cache", *files)
    sources = [file for file in files if not file.stem.endswith("_test") and not {"interop", "bindings"} & set(file.parts)]
    strict = ["--strict", "--no-error-summary", "--scripts-are-modules", f"--cache-dir={CACHE / 'mypy'}"]
    return (not sources or succeeds(tools / "mypy", *strict, *sources)) and clean


def lint_javascript(files: list[Path]) -> bool:
    folder = javascript_tools()
    tools = folder / "node_modules/.bin"
    clean = succeeds(tools / "eslint", "--max-warnings=0", "--config", folder / "eslint.config.mjs", *files)
    sources = [file for file in files if file.name != "eslint.config.mjs"]
    strict = ["--strict", "--allowJs", "--checkJs", "--noEmit", "--skipLibCheck", "--target", "es2022"]
    return succeeds(tools / "tsc", *strict, *sources) and clean


def main() -> int:
    exempt = {Path(line) for line in (Path(__file__).parent / "exempt.txt").read_text().splitlines()}
    files: dict[str | None, list[Path]] = defaultdict(list)
    for path in tracked_files():
        if path not in exempt and "corpus" not in path.parts:
            files[language_of(path)].append(path)
    results = [
        not files["shell"] or succeeds("shellcheck", *files["shell"]),
        not files["python"] or lint_python(files["python"]),
        succeeds(python_tools(PYTHON_TOOLS) / "cython-lint", "--no-pycodestyle", *files["cython"]),
        not files["javascript"] or lint_javascript(files["javascript"]),
        not files["go"] or lint_go(files["go"], exempt),
        succeeds(go_tool(ACTIONLINT), *ROOT.glob(".github/workflows/*.yml")),
    ]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
