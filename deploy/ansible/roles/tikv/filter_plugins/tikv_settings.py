"""Filters that find what has left the inventory but is still in force in PD.

A history is a server's earlier configuration files, each after a form feed.  A setting or label counts as the playbooks'
own only while it has a value from the history.  Any other value was set through PD's API, and stays.
"""

import re
import tomllib
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from typing import Any

Table = Mapping[str, Any]

SECTIONS = ("schedule", "replication", "pd-server", "gc")
SECONDS = {"ns": "1e-9", "us": "1e-6", "µs": "1e-6", "ms": "1e-3", "s": "1", "m": "60", "h": "3600", "d": "86400"}
NUMBER = r"\d*\.?\d+"
DURATION_PART = rf"({NUMBER})({'|'.join(SECONDS)})"


def cluster_settings(config: Table) -> dict[str, Any]:
    """The settings that go to PD's API, by dotted key."""
    return {
        f"{section}.{key}": value
        for section in SECTIONS
        for key, value in config.get(section, {}).items()
        if not key.startswith("schedulers")
    }


def removed_settings(history: str, wanted: Table, live: Table, defaults: Table) -> list[str]:
    """The dotted keys to reset.  The tables are whole configurations."""
    kept, now, default = stored(wanted), stored(live), stored(defaults)
    own = {key for config in parse(history) for key, value in stored(config).items() if now.get(key) == value}
    return sorted(key for key in own if key not in kept and now[key] != default.get(key))


def removed_labels(history: str, wanted: Table, live: Table) -> list[str]:
    """The keys of the labels to remove.  PD ignores the case of keys."""
    earlier = [config.get("server", {}).get("labels", {}) for config in parse(history)]
    own = {(key.lower(), str(value)) for labels in earlier for key, value in labels.items()}
    kept = {str(key).lower() for key in wanted}
    return [key for key, value in live.items() if (key.lower(), value) in own and key.lower() not in kept]


def parse(history: str) -> Iterator[Table]:
    for text in history.split("\f"):
        with suppress(tomllib.TOMLDecodeError):  # A damaged file must not block the run that repairs it.
            yield tomllib.loads(text)


def stored(config: Table) -> dict[str, object]:
    """Comparable settings.  PD stores schedule.disable-X as the opposite of schedule.enable-X."""
    settings = {key: comparable(value) for key, value in cluster_settings(config).items()}
    for key in [key for key in settings if key.startswith("schedule.disable-")]:
        settings.setdefault(key.replace("disable-", "enable-"), comparable(settings.pop(key) != "true"))
    if settings.get("gc.lifetime") == "":
        settings["gc.lifetime"] = comparable("0s")
    return settings


def comparable(value: object) -> object:
    """One form for a file's spelling and the API's: 90m and 1h30m0s, true and "true", [a, b] and "a,b"."""
    if isinstance(value, Mapping):
        return {str(key): comparable(item) for key, item in value.items()}
    if isinstance(value, list):
        return ",".join(map(str, value))
    text = str(value).lower() if isinstance(value, bool) else str(value)
    if re.fullmatch(f"(?:{DURATION_PART})+", text):
        return sum(Decimal(number) * Decimal(SECONDS[unit]) for number, unit in re.findall(DURATION_PART, text))
    return Decimal(text) if re.fullmatch(NUMBER, text) else text


class FilterModule:
    """Ansible's entry point."""

    def filters(self) -> dict[str, Callable[..., object]]:
        return {
            "tikv_cluster_settings": cluster_settings,
            "tikv_removed_settings": removed_settings,
            "tikv_removed_labels": removed_labels,
        }
