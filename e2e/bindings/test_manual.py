"""Runs the Python in the README and the manual, as it is written."""

import doctest
import importlib.metadata
import os
import re
import subprocess
import sys
import time
import types
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import tikvdb.testing

ROOT = Path(__file__).parents[2]
RECIPES = "docs/develop/recipes.md"


def blocks(page, language="python"):
    return re.findall(rf"^```{language}\n(.*?)^```$", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL)


@pytest.fixture
def recipes():
    module = types.ModuleType("recipes")
    exec("".join(blocks(RECIPES)), vars(module))  # noqa: S102
    return module


def test_readme(tikv_cluster, db, capsys):
    (program,) = blocks("README.md")
    exec(program.replace("127.0.0.1:2379", tikv_cluster.pd), {})  # noqa: S102
    assert len(program.splitlines()) <= 10
    assert capsys.readouterr().out == "{b'alice': b'90', b'bob': b'110'}\n"


def test_tutorial(tmp_path):
    page = "docs/develop/python.md"
    with tikvdb.testing.Cluster() as cluster:
        session = "\n".join(blocks(page, "pycon")).replace("127.0.0.1:2379", cluster.pd)
        test = doctest.DocTestParser().get_doctest(session, {}, page, page, 0)
        failed, attempted = doctest.DocTestRunner(optionflags=doctest.ELLIPSIS).run(test)
    assert failed == 0 < attempted
    (tmp_path / "test_page.py").write_text("".join(blocks(page)))
    subprocess.check_call([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", tmp_path])


def test_type_hints_reach_the_user(tmp_path):
    (tmp_path / "app.py").write_text("".join(blocks(RECIPES)) + "increment(tikvdb.connect(), 'n', 'one')\n")
    found = subprocess.run(
        [sys.executable, "-m", "mypy", "--strict", "app.py"], cwd=tmp_path, text=True, capture_output=True, check=False
    )
    assert '"str"; expected "int"' in found.stdout and "Found 1 error" in found.stdout, found.stdout


def test_the_wheel_has_the_licenses_of_its_libraries():
    files = "\n".join(map(str, importlib.metadata.files("tikvdb")))
    assert "licenses/NOTICE" in files
    for library in ("libabsl", "libfmt", "libnghttp2", "libprotobuf", "libssl"):
        assert f"tikvdb.libs/{library}" in files
        assert re.search(rf"licenses/third-party/{library}.*/copyright", files), library


def test_counter(db, recipes):
    with ThreadPoolExecutor(8) as pool:
        assert sorted(pool.map(lambda _: recipes.increment(db, "n"), range(100))) == list(range(1, 101))
        list(pool.map(lambda _: recipes.tally(db, "views"), range(100)))
    assert recipes.total(db, "views") == 100


def test_secondary_index(db, recipes):
    cities = ["Bern", "Bern/West", "Berne"]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda i: recipes.save_user(db, f"u/{i % 5}", {"city": cities[i % 3]}), range(100)))
    recipes.save_user(db, "u/4", None)
    found = [(name, user["city"] == city) for city in cities for name, user in recipes.users_in(db, city).items()]
    assert sorted(found) == [(f"u/{i}", True) for i in range(4)]


def test_queue(db, recipes):
    def push_and_pop(i):
        recipes.push(db, "jobs", b"%d" % i)
        return int(recipes.pop(db, "jobs"))

    with ThreadPoolExecutor(8) as pool:
        assert sorted(pool.map(push_and_pop, range(100))) == list(range(100))
    for item in (b"first", b""):
        recipes.push(db, "jobs", item)
    assert [recipes.pop(db, "jobs") for _ in range(3)] == [b"first", b"", None]
    assert len(list(db.snapshot().scan())) == 2


def test_cache(db, recipes, tikv_cluster):
    db.run(lambda txn: txn.put("flags/old", "1"))
    cache = recipes.Cache(db, "flags/")
    assert cache.items() == {b"flags/old": b"1"}
    ctl = [os.environ["TIKV_CTL"], "--pd", tikv_cluster.pd, "txn"]
    subprocess.check_call([*ctl, "delete", "--prefix", "flags/", "--yes"])
    subprocess.check_call([*ctl, "put", "flags/new", "2", "other", "3"])
    while cache.items() != {b"flags/new": b"2"}:
        time.sleep(0.05)
    db.close()
    with pytest.raises(tikvdb.ClosedError):
        while cache.items():
            time.sleep(0.05)
