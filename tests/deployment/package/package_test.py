"""The life of the package in a Debian 12 that systemd runs: `package_test.py ROOT OLD NEW`. ROOT is that Debian, OLD and NEW are
two versions of the package. Everything happens in a container of its own (systemd-nspawn) with a network of its own, on a copy
that is thrown away."""

import os
import signal
import subprocess
import sys
import tempfile
import time

from tests.harness.paths import FIXTURES, ROOT
from tests.harness.waiting import PATIENCE, until

CONFIG = "/etc/highwater/server.properties"
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
STORED = sorted(f"{codec} {number:03}" for codec in CODECS for number in range(1, 101))  # by tests/fixtures/data_format_1


def name_of(process: str) -> str:
    try:
        with open(f"/proc/{process}/comm", encoding="utf-8") as name:
            return name.read().strip()
    except FileNotFoundError:
        return ""


class Container:
    def __init__(self, root: str, old: str, new: str, log_path: str) -> None:
        fixture = FIXTURES / "data_format_1"
        binds = {os.path.abspath(old): "/old.deb", os.path.abspath(new): "/new.deb", os.path.abspath(fixture): "/data_format_1",
                 str(ROOT / "examples"): "/examples"}
        with open(log_path, "wb") as log:
            self.process = subprocess.Popen(
                ["systemd-nspawn", "--register=no", "--keep-unit", "--private-network", "--volatile=overlay", "--directory", root,
                 *(f"--bind-ro={outside}:{inside}" for outside, inside in binds.items()), "--boot"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.first = until(PATIENCE, "a container", self.find_first)
        until(PATIENCE, "systemd in the container",
              lambda: self.run("systemctl is-system-running --wait", check=False).strip() in ("running", "degraded"))

    def find_first(self) -> str:
        """The systemd of the container, once it is there; the id of its process outside."""
        if self.process.poll() is not None:
            raise AssertionError("the container has ended; build/package/container.log tells why")
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children", encoding="ascii") as children:
            for child in children.read().split():
                if name_of(child) == "systemd":
                    return child
        return ""

    def run(self, command: str, text: str = "", check: bool = True) -> str:
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C.UTF-8"}
        done = subprocess.run(["nsenter", "--target", self.first, "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd",
                               "sh", "-c", command], input=text, capture_output=True, text=True, env=environment, timeout=5 * PATIENCE)
        if check and done.returncode != 0:
            log = self.run("journalctl --no-pager -n 40 -u highwater", check=False)
            raise AssertionError(f"{command}\nended with {done.returncode}\n{done.stdout}{done.stderr}\n{log}")
        return done.stdout + done.stderr

    def end(self) -> None:
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()


def step(what: str) -> None:
    print(f"ok   {time.monotonic() - BEGUN:5.1f} s  {what}", flush=True)


def walk(debian: Container) -> None:
    debian.run("apt-get install -y /old.deb")
    assert debian.run("systemctl is-active highwater").strip() == "active"
    debian.run("highwater produce first -k :", "hello:water\n")
    # A freshly unpacked Debian has no /etc/hosts. Highwater resolves localhost without it, librdkafka does not.
    debian.run("test -e /etc/hosts || echo 127.0.0.1 localhost > /etc/hosts")
    assert "water" in debian.run("kcat -C -b localhost:9092 -t first -o beginning -e -q")
    step("installed: the service runs, a record was written and read")

    debian.run("cmake -S /examples -B /tmp/built && cmake --build /tmp/built --target produce")
    assert debian.run("/tmp/built/produce localhost:9092 first", "from:a program\n") == "1 records written\n"
    assert "a program" in debian.run("highwater consume first -e")
    step("an example program was built with the installed client library, and wrote a record")

    debian.run(f"systemctl stop highwater && rm -r /var/lib/highwater/data && cp -r /data_format_1 /var/lib/highwater/data && "
               f"chown -R highwater: /var/lib/highwater/data && echo log.retention.ms=-1 >> {CONFIG} && systemctl start highwater")
    debian.run("highwater produce first -k :", "hello:water\n")
    assert "water" in debian.run("kcat -G readers -b localhost:9092 -X auto.offset.reset=earliest -e -q first")
    before = debian.run("systemctl show -P MainPID highwater")
    step("it runs on data of an earlier format, with a configuration that was changed")

    debian.run("apt-get install -y /new.deb")
    assert debian.run("systemctl is-active highwater").strip() == "active"
    assert debian.run("systemctl show -P MainPID highwater") != before
    log = debian.run("journalctl --no-pager -u highwater")
    assert "shut down completed" in log and "The shutdown was not clean" not in log, log
    # Every start recovers the metadata log, as in Apache Kafka.
    assert "[LogManager id=1] Recovering segment" not in log.rsplit("shut down completed", 1)[1], log
    assert "log.retention.ms=-1" in debian.run(f"tail -n 1 {CONFIG}")
    assert sorted(debian.run("kcat -C -b localhost:9092 -t codecs -o beginning -e -q").splitlines()) == STORED
    debian.run("highwater produce first", "more\n")
    assert debian.run("kcat -G readers -b localhost:9092 -X auto.offset.reset=earliest -e -q first").split() == ["more"]
    step("upgraded while it ran: a clean stop, all records, the group goes on, the configuration was kept")

    assert "/var/lib/highwater" in debian.run("apt-get remove -y highwater")
    assert not debian.run("pgrep -x highwater", check=False)
    assert "/var/lib/highwater" in debian.run("apt-get purge -y highwater")
    debian.run(f"test ! -e {CONFIG} && test -s /var/lib/highwater/data/codecs-0/00000000000000000000.log")
    step("removed and purged: the data is there")

    debian.run("apt-get install -y /new.deb")
    assert "more" in debian.run("kcat -C -b localhost:9092 -t first -o beginning -e -q")
    step("installed again: it goes on with the data")


def main() -> int:
    root, old, new = sys.argv[1:4]
    with tempfile.TemporaryDirectory(prefix="highwater_package_") as folder:
        debian = Container(root, old, new, os.path.join(folder, "container.log"))
        try:
            walk(debian)
        finally:
            debian.end()
    print("6 passed, 0 failed")
    return 0


BEGUN = time.monotonic()
if __name__ == "__main__":
    sys.exit(main())
