#!/usr/bin/env python3
"""Does what docs/deploy/systemd.md tells, word for word, on three machines that each run a systemd.

    guide.py --bin build/release/bin

The machines are namespaces of this one (see `machine`) and leave nothing behind.  Without the right
to make those, this says so and is content.
"""
import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BLOCK = re.compile(r"(?:^`(?P<file>[^`]+)`:\n\n)?^```(?P<kind>\w+)\n(?P<text>.*?)^```$", re.M | re.S)
CLIENTS = "kv-1:2379,kv-2:2379,kv-3:2379"
PATIENCE_S = 60  # For a cluster that has just been started.


class Machine:
    def __init__(self, number, folder):
        self.name = f"kv-{number}"
        self.log = folder.parent / f"{self.name}.log"
        unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--net", "--uts", "--ipc", "--cgroup"]
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([*unshare, HERE / "machine", self.name, f"10.0.0.{number}", folder],
                                            stdout=log, stderr=log)
        children = pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children")
        self.pid = wait_for(f"{self.name} to begin", lambda: children.read_text().strip())
        ip(f"link add to-{self.name} type veth peer name eth0 netns {self.pid}")
        ip(f"link set to-{self.name} master br0 up")
        wait_for(f"{self.name} to run: {self.log.read_text()}",
                 lambda: self.run("systemctl is-system-running").stdout.strip() == "running")

    def begin(self, script):
        """As root who has logged in."""
        inside = ["nsenter", "--target", self.pid, "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup", "--root", "--wd"]
        return subprocess.Popen([*inside, "bash", "-ec", f"cd /root/tikv\n{script}"], text=True, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, script):
        process = self.begin(script)
        output, _ = process.communicate()
        return subprocess.CompletedProcess(script, process.returncode, output)


def ip(command):
    subprocess.run(["ip", *command.split()], check=True)


def wait_for(what, done):
    end = time.monotonic() + PATIENCE_S
    while time.monotonic() < end:
        if result := done():
            return result
        time.sleep(0.1)
    raise SystemExit(f"waited in vain for {what}")


def carry_out(machine, file, kind, text):
    if kind != "sh":
        written = machine.run(f"cat >{file} <<'END OF FILE'\n{text}END OF FILE\n")
        if written.returncode:
            raise SystemExit(f"{machine.name}: {file}: {written.stdout}")
        return
    print(f"{machine.name}# {text.strip()}", flush=True)
    end = time.monotonic() + PATIENCE_S
    # What asks the cluster is typed again by who has been too quick for it.
    while (done := machine.run(text)).returncode and text.startswith("tikv-ctl") and time.monotonic() < end:
        time.sleep(0.5)
    print(done.stdout, end="", flush=True)
    if done.returncode:
        raise SystemExit(f"{machine.name}: exit code {done.returncode}; its servers said\n"
                         + machine.run("journalctl -n 40 --no-pager").stdout)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--bin", type=pathlib.Path, required=True)
    args = parser.parse_args()
    own = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if subprocess.run([*own, "mount", "-t", "tmpfs", "tmpfs", "/tmp"], stderr=subprocess.DEVNULL).returncode:
        print("needs the right to make namespaces and to mount")
        sys.exit(77)  # A skip.
    if "PROMETHEUS" not in os.environ:
        prometheus = subprocess.run([ROOT / "e2e/setup/prometheus"], check=True, stdout=subprocess.PIPE, text=True).stdout
        # A network and mounts of our own, which end with us.
        os.execvpe(own[0], [*own, sys.executable, *sys.argv], os.environ | {"PROMETHEUS": prometheus.strip()})
    with tempfile.TemporaryDirectory() as place:
        folder = pathlib.Path(place) / "tikv"
        folder.mkdir()
        for program in ["pd-server", "tikv-server", "tikv-ctl"]:
            shutil.copy(args.bin / program, folder)
        shutil.copy(args.bin / "../lib/tikv-cpp/libstdc++.so.6", folder)
        shutil.copy(os.environ["PROMETHEUS"] + "/promtool", folder)
        for part in ["systemd", "alerts"]:
            shutil.copytree(ROOT / "deploy" / part, folder / part)
        ip("link add br0 type bridge")
        ip("link set br0 up")
        machines = [Machine(number, folder) for number in (1, 2, 3)]
        for machine in machines:  # Debian's package of Prometheus brings these.
            machine.run("install promtool /usr/local/bin && mkdir -p /etc/prometheus")
        for machine in machines:  # Stands for NFS.
            carry_out(machine, None, "sh", "mkdir -p backups /mnt/backups; mount --bind backups /mnt/backups")
        for block in BLOCK.finditer((ROOT / "docs/deploy/systemd.md").read_text()):
            if "systemctl restart" in block["text"]:  # Which clients do not notice.
                load = machines[0].begin(f"tikv-ctl --pd {CLIENTS} bench mixed --clients 8 --keys 1000 --seconds 20 -o json")
                # Wait for its first line of progress, because this block replaces tikv-ctl and its library.
                print(load.stdout.readline(), end="")
            if block["kind"] != "console":  # That happens elsewhere.
                for machine in machines:
                    carry_out(machine, *block.group("file", "kind", "text"))
        value = machines[2].run("tikv-ctl raw get hello").stdout
        report = load.stdout.read()
        if load.wait():
            raise SystemExit(f"the load failed: {report}")
        measured = json.loads(report.splitlines()[-1])
        carry_out(machines[0], None, "sh", "tikv-ctl backup create /mnt/backups --rate-limit 0")
        for machine in machines:
            machine.process.kill()
            machine.process.wait()
    if value.strip() != "world":
        raise SystemExit(f"after all of it `hello` is {value!r}")
    if measured["errors"]:
        raise SystemExit(f"clients noticed the restarts: {measured}")
    print(f"docs/deploy/systemd.md works as it stands; while all was restarted, clients saw {measured}")


if __name__ == "__main__":
    main()
