"""Collects what went wrong. A failure always counts. A symptom, such as an ERROR line or a refused request, counts unless a fault was under way."""

import collections
import contextlib
import math
import re
import time
import traceback
from dataclasses import dataclass

AFTERMATH_SECONDS = 5
LINE = re.compile(r"\[(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d),\d+\] (\w+) (.*)")
CRASH = re.compile(r"\bFATAL |Sanitizer|runtime error:|terminate called")  # not "FATAL:", which is quoted from PostgreSQL


@dataclass
class Period:
    name: str
    begin: float
    end: float = math.inf


def pattern_of(text):
    """The same for lines that differ only in numbers and ids."""
    return re.sub(r"(?<![\w-])[\w-]{22}(?![\w-])|\b[0-9a-f]{8,}\b|\d+", "#", text.partition("\n")[0])[:240]


class Findings:
    def __init__(self, log_path):
        self.begun, self.log_path = time.time(), log_path
        self.failures, self.symptoms, self.faults, self.warnings = [], [], [], collections.Counter()

    def say(self, text):
        line = f"{time.strftime('%H:%M:%S')} {time.time() - self.begun:5.0f} s  {text}"
        print(line, flush=True)
        with open(self.log_path, "a", encoding="utf-8") as file:
            print(line, file=file)

    def fail(self, text):
        self.failures.append(f"{time.strftime('%H:%M:%S')} {text}")
        self.say(f"FAILED: {text}")

    @contextlib.contextmanager
    def attempt(self, what):
        """Turns an exception into a failure."""
        try:
            yield
        except Exception as error:
            place = [frame for frame in traceback.extract_tb(error.__traceback__) if "/platform/soak/" in frame.filename][-1]
            self.fail(f"{what}: {type(error).__name__} in {place.name}, line {place.lineno}: {error}")

    @contextlib.contextmanager
    def fault(self, name):
        """It lasts until the platform has recovered."""
        period = Period(name, time.time())
        self.faults.append(period)
        try:
            yield
        finally:
            period.end = time.time()

    def symptom(self, source, text, begin, end):
        self.symptoms.append((source, text, Period(source, begin, end)))
        if not self.is_explained(self.symptoms[-1][2]):
            self.say(f"no fault explains: {source}: {text[:500]}")

    def is_explained(self, period):
        return any(fault.begin <= period.end and period.begin <= fault.end + AFTERMATH_SECONDS for fault in self.faults)

    def read_line(self, kind, name, line):
        """Of the log of a member."""
        if CRASH.search(line):
            self.fail(f"{name}: {line}")
        elif (found := LINE.match(line)) and found[2] == "WARN":
            self.warnings[f"{kind}: {pattern_of(found[3])}"] += 1
        elif found and found[2] == "ERROR":
            second = time.mktime(time.strptime(found[1], "%Y-%m-%d %H:%M:%S"))
            self.symptom(name, f"ERROR {found[3]}", second, second + 1)

    def summary(self, explained):
        """The count and the first time of each pattern."""
        groups = collections.defaultdict(list)
        for source, text, period in self.symptoms:
            if self.is_explained(period) == explained:
                groups[pattern_of(f"{source}: {text}")].append(period.begin)
        return [f"{len(times)} times from {time.strftime('%H:%M:%S', time.localtime(min(times)))}: {pattern}" for pattern, times in sorted(groups.items())]
