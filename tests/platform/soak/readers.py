"""Reads the events with kcat, which shares no code with the product."""

import subprocess
import threading
import time
from typing import NamedTuple

from tests.harness.waiting import PATIENCE
from tests.platform.soak import accounts
from tests.platform.soak.pipeline import EVENT_PARTITIONS


class Record(NamedTuple):
    timestamp_ms: int
    value: str


def kcat(site, *arguments):
    user, password = accounts.login(accounts.OWNER)
    options = {"security.protocol": "SASL_SSL", "ssl.ca.location": site.ca, "sasl.mechanism": accounts.MECHANISM, "sasl.username": user,
               "sasl.password": password, "auto.offset.reset": "earliest", "reconnect.backoff.max.ms": 1000, "topic.metadata.refresh.interval.ms": 10_000}
    return ["kcat", "-b", site.bootstrap, "-u", "-E", "-f", r"%p %o %T %s\n", *(f"-X{key}={value}" for key, value in options.items()), *arguments]


def parse(line):
    partition, offset, timestamp, value = line.rstrip("\n").split(" ", 3)
    return (int(partition), int(offset)), Record(int(timestamp), value)


def read_retained(site, topic):
    """By partition and offset."""
    done = subprocess.run(kcat(site, "-C", "-t", topic, "-o", "beginning", "-e"), capture_output=True, encoding="utf-8", timeout=PATIENCE, check=True)
    return dict(map(parse, done.stdout.splitlines()))


class Reader:
    """Follows the topic, as a member of `group` if there is one. `records` has all that it has read, by partition and offset.
    `longest_silence` is the most seconds between the arrivals of two records of one partition."""

    def __init__(self, name, site, topic, findings, group=None):
        self.name, self.findings, self.records, self.newest = name, findings, {}, dict.fromkeys(range(EVENT_PARTITIONS[topic]), 0)
        self.arrivals, self.longest_silence = {}, 0
        arguments = ["-G", group, topic] if group else ["-C", "-t", topic, "-o", "beginning"]
        with open(site.folder / f"kcat-{topic}.log", "ab") as log:
            self.process = subprocess.Popen(kcat(site, *arguments), stdout=subprocess.PIPE, stderr=log, encoding="utf-8")
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self):
        for line in self.process.stdout:
            place, record = parse(line)
            if self.records.setdefault(place, record) != record:
                self.findings.fail(f"{self.name} has read {record} at {place}, and earlier {self.records[place]}")
            self.newest[place[0]] = max(self.newest[place[0]], record.timestamp_ms)
            now = time.time()
            self.longest_silence = max(self.longest_silence, now - self.arrivals.get(place[0], now))
            self.arrivals[place[0]] = now

    def clock(self):
        """The time in seconds that all partitions have reached."""
        return min(self.newest.values()) / 1000
