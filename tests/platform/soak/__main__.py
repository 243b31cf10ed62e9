"""`make soak`: the whole platform under one steady pipeline and seeded faults, with days that last a minute.

It needs PostgreSQL, kcat, npm and micromamba, and root to limit the nodes' memory. With HIGHWATER_EARLIER, it starts on that release and upgrades under load, and at the end one node goes back.
It passes if nothing needs a manual step, every copy is equal, no process crashes, a fault explains every error, and all series are level in the second half (see level.py).
The report, plots, samples and logs are in the output folder; after a failure, also the nodes' data."""

import argparse
import collections
import contextlib
import os
import resource
import shutil
import signal
import sys
import time
from pathlib import Path

from tests.harness import corpus
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY, BUILD, ROOT
from tests.harness.security.certificates import Authority
from tests.harness.security.openid_provider import OpenIdProvider
from tests.harness.storage.targets import Minio
from tests.harness.waiting import PATIENCE, until
from tests.platform.soak import accounts, report, schedule, settings, verification
from tests.platform.soak.actions import EARLIER, Actions
from tests.platform.soak.findings import Findings
from tests.platform.soak.load import Load, Repeated
from tests.platform.soak.memory_limits import MemoryLimits
from tests.platform.soak.pipeline import DOWNLOADS, VISITS, Pipeline
from tests.platform.soak.readers import Reader
from tests.platform.soak.samples import MIB, Samples, disk_mib
from tests.platform.soak.schedule import Step
from tests.platform.soak.sites import Site, run

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
SAMPLE_SECONDS = 5


def interrupt(*_):
    """A second signal must not interrupt the cleanup."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def kill_children():
    """Also those whose start was interrupted."""
    for path in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            if int(path.read_text(errors="replace").rpartition(") ")[2].split()[1]) == os.getpid():
                os.kill(int(path.parent.name), signal.SIGKILL)
                os.waitpid(int(path.parent.name), 0)


def version_of(binary):
    return " ".join(run("--version", binary=binary).stdout.split())


class Soak:
    def __init__(self, options):
        self.options, self.folder, self.findings = options, options.output, Findings(options.output / "soak.log")
        self.steps, self.verified, self.readers, self.reached = collections.Counter(), [], {}, {}
        self.samples = self.load = self.sampler = self.half = self.end = None
        self.kinds, self.limits = collections.defaultdict(list), MemoryLimits(self.findings)

    def build(self, stack):
        binary = EARLIER or BINARY
        self.store, database = stack.enter_context(Minio()), stack.enter_context(Postgres())
        stack.callback(shutil.copy, f"{database.folder}/log", self.folder / "postgres.log")
        provider = OpenIdProvider(BUILD, self.folder, {}, accounts.TOKEN_USERS, settings.DAY // 1000)
        common = binary, Authority(str(self.folder / "authority")), provider, self.limits
        source = Site(self.folder / "source", "", *common, nodes=3, store=self.store, services={"registry": 2, "rest": 1, "connect": 2, "sql-server": 2, "console": 1})
        target = Site(self.folder / "target", "target-", *common, nodes=1, services={"registry": 1, "connect": 1})
        self.members = [*source.members, *target.members]
        for member in self.members:
            self.kinds[member.kind].append(member.name)
        self.pipeline, packages = Pipeline(source, target, database), corpus.packages(self.options.rows)
        self.samples = Samples(self.folder / "samples.csv", self.members, self.findings)
        self.load = Load(self.pipeline, packages, self.options.seed)
        self.actions = Actions(self.pipeline, self.store, packages, self.clocks, self.limits, self.findings)

    def start(self):
        pipeline = self.pipeline
        pipeline.source.start(accounts.SOURCE)
        pipeline.target.start(accounts.TARGET)
        self.findings.say(f"{len(self.members)} processes are ready")
        pipeline.fill(self.load.present)
        pipeline.start_capture()
        until(PATIENCE, "the schemas of the captured table", pipeline.has_schemas)
        pipeline.start_queries()
        pipeline.start_mirror(EARLIER or BINARY)
        self.readers = {topic: [Reader(f"{prefix}consumer", pipeline.source, topic, self.findings, f"debian.{prefix}reader"),
                                Reader(f"{prefix}mirror", pipeline.target, topic, self.findings)] for topic, prefix in ((DOWNLOADS, ""), (VISITS, "wide-"))}
        self.load.start(self.findings)
        self.actions.wait_for_recovery()
        self.findings.say(f"the pipeline runs, with {len(self.load.present)} packages")

    def all_readers(self):
        return [reader for pair in self.readers.values() for reader in pair]

    def clocks(self):
        """The row of a section is briefly without its package while that changes, so the highest reading counts."""
        for name, clock in (self.pipeline.clocks() | {reader.name: reader.clock() for reader in self.all_readers()}).items():
            self.reached[name] = max(clock, self.reached.get(name, 0))
        return self.reached.copy()

    def sample(self):
        with self.findings.attempt("sampling"):
            self.samples.read_logs()
            self.limits.sample()
            figures = [("lag", name, 0, max(0, time.time() - clock)) for name, clock in self.clocks().items() if clock]
            figures += [*self.samples.of_members(), ("disk", "bucket", 0, disk_mib(f"{self.store.folder}/data/bucket"))]
            if (slot := self.pipeline.slot_bytes()) is not None:
                figures.append(("disk", "replication-slot", 0, slot / MIB))
            self.samples.add(figures)

    def take(self, step):
        begun = time.time()
        self.findings.say(step)
        self.steps[step.action] += 1
        self.actions.take(step)
        time.sleep(max(0, begun + self.options.pace - time.time()))

    def take_until(self, end, steps):
        while time.time() < end:
            self.take(next(steps))

    def live(self):
        """The second half has its full length even if the early period overruns, as in a short run."""
        seconds, seed = 60 * self.options.minutes, self.options.seed
        begun = time.time()
        for action in "change guests", "change guests", "upgrade" if EARLIER else "rolling restart":
            self.take(Step(action))
        self.take_until(begun + schedule.early_seconds(seconds), schedule.steps(seed, self.kinds, is_late=False))
        self.findings.say(f"from now on, only these are ended: {', '.join(schedule.mortal_members(seed, self.kinds))}")
        half = max(begun + seconds / 2, time.time())
        self.half = half - self.findings.begun
        self.take_until(half + seconds / 2, schedule.steps(seed, self.kinds, is_late=True))

    def roll_back(self):
        """Last, so that the earlier release opens all that this one has written, and every copy is verified with it."""
        node = self.kinds["node"][0]
        self.take(Step("roll back", node))
        self.take(Step("change guests"))
        self.verified.append(f"{node} went back to {version_of(EARLIER)} and leads partitions")

    def check(self, check, *arguments):
        with self.findings.attempt(check.__name__):
            for line in check(self.pipeline, *arguments):
                self.findings.say(line)
                self.verified.append(line)

    def verify(self):
        long_ago = time.time() - (settings.OFFSET_DAYS + 2) * settings.DAY / 1000
        if former := [guest for left, guest in self.actions.departures if left < long_ago]:
            self.check(verification.daily_work, former)
        load_end = time.time()
        self.load.stop()
        self.check(verification.database_copies)
        for topic, readers in self.readers.items():
            self.check(verification.events, topic, self.load.acknowledged[topic], readers)
        self.check(verification.active_partitions, self.readers[VISITS], load_end)
        self.check(verification.download_counts, self.readers[DOWNLOADS][0])
        for guest in self.actions.guests:
            with self.findings.attempt(guest.name):
                guest.check()
        for check in *verification.UNDER_LOAD, verification.health:
            self.check(check)

    def shut_down(self):
        self.limits.sample()
        for reader in self.all_readers():
            reader.process.kill()
        with self.findings.fault("shutdown"):
            for member in reversed(self.members):
                if member.process and not self.samples.has_crashed(member):
                    self.actions.stop(member)
        self.check(verification.log_directories)

    def run(self, stack):
        self.build(stack)
        stack.callback(lambda: [member.process.kill() for member in self.members if member.process])  # before they miss the store
        self.sampler = Repeated("sampler", SAMPLE_SECONDS, self.sample, self.findings)
        stack.callback(self.end_sampling)
        stack.callback(lambda: [thread.is_done.set() for thread in self.load.threads])
        with self.findings.fault("start"):
            self.start()
        with self.findings.attempt("the schedule has ended early"):
            self.live()
        self.end_sampling()
        if EARLIER:
            with self.findings.attempt("the rollback"):
                self.roll_back()
        self.verify()
        self.shut_down()

    def end_sampling(self):
        self.sampler.stop()
        self.end = self.end or time.time() - self.findings.begun

    def report(self):
        usage = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
        cores = sum(part.ru_utime + part.ru_stime for part in usage) / (time.time() - self.findings.begun)
        sections = {"Run": [f"seed {self.options.seed}, {(self.end or 0) / 60:.1f} minutes, {cores:.2f} cores on average", version_of(BINARY),
                            *([f"upgraded from {version_of(EARLIER)}"] if EARLIER else [])],
                    "Steps": [f"{count} {action}" for action, count in self.steps.most_common()], "Verified": self.verified,
                    "Memory limits": self.limits.lines}
        if self.end:
            self.samples.read_logs()
            sections["Load"] = [f"{len(self.load.present)} packages", *(f"{count} {what}" for what, count in self.load.counts.items())]
            half, growing = min(self.half or self.end, self.end), {}
            if half < self.end:
                sections["Second half"], growing = report.judge(self.samples, self.kinds, half, self.end, self.findings)
            report.write_plots(self.folder, self.samples, self.findings, half, self.end, growing)
        return report.write(self.folder, sections, self.findings)


def main():
    parser = argparse.ArgumentParser(prog="python3 -m tests.platform.soak", description=__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--pace", type=float, default=25, help="least seconds from one step to the next")
    parser.add_argument("--rows", type=int, help="use only the first packages")
    parser.add_argument("--output", type=lambda path: Path(path).resolve(), default=ROOT / "build/soak", help="replaces the output of an earlier run")
    options = parser.parse_args()
    if (options.output / "soak.log").exists():
        shutil.rmtree(options.output)
    options.output.mkdir(parents=True)
    for number in STOP_SIGNALS:
        signal.signal(number, interrupt)
    soak = Soak(options)
    soak.findings.say(f"seed {options.seed}, {options.minutes:g} minutes")
    try:
        with soak.findings.attempt("the soak has ended early"), contextlib.ExitStack() as stack:
            stack.callback(soak.limits.close)
            stack.callback(kill_children)
            soak.run(stack)
    except KeyboardInterrupt:
        soak.findings.fail("interrupted")
    if not soak.report():
        return 1
    for member in soak.members:
        if member.data:
            shutil.rmtree(member.data, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
