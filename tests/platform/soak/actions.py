"""Carries out the steps of the schedule. After a fault it only waits: nothing restarts a task or a query, and nothing repairs."""

import itertools
import os
import re
import signal
import time

from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.platform.soak import verification
from tests.platform.soak.guests import BATCH, Guest
from tests.platform.soak.pipeline import PACKAGES, VISITS

EARLIER = os.environ.get("HIGHWATER_EARLIER") and os.path.abspath(os.environ["HIGHWATER_EARLIER"])
RESIDENT_GUESTS = 2
RECOVERY_SECONDS = 2 * PATIENCE  # less than the retention


class NoRecovery(Exception):
    pass


def wait_until_none(what, obstacle):
    deadline = time.monotonic() + RECOVERY_SECONDS
    while found := obstacle():
        if time.monotonic() > deadline:
            raise NoRecovery(f"{what} after {RECOVERY_SECONDS} s: {found}")
        time.sleep(1)


class Actions:
    """`clocks()` returns the time that each end of the pipeline has reached."""

    def __init__(self, pipeline, store, packages, clocks, limits, findings):
        self.pipeline, self.store, self.packages, self.clocks, self.findings = pipeline, store, packages, clocks, findings
        self.sites, self.limits = (pipeline.source, pipeline.target), limits
        self.members = {member.name: member for site in self.sites for member in site.members}
        self.guests, self.departures, self.numbers = [], [], itertools.count(1)

    def take(self, step):
        """Raises NoRecovery if the platform stays broken."""
        harmless = {"change guests": self.change_guests, "renew certificates": self.renew_certificates, "verify": self.verify}
        if step.action in harmless:
            with self.findings.attempt(step):
                harmless[step.action]()
            return
        with self.findings.fault(str(step)):
            getattr(self, step.action.replace(" ", "_"))(step)
            begun = time.time()
            self.wait_for_recovery()
        self.findings.say(f"  recovered in {time.time() - begun:.0f} s")

    def wait_healthy(self, sites):
        wait_until_none("not ready", lambda: [member.name for site in sites for member in site.members if not member.is_ready()])
        for site in sites:
            wait_until_none("not healthy", lambda: (done := site.status()).returncode and f"{done.returncode}: {done.stdout}{done.stderr}")
            for member in site.nodes:
                self.limits.check_detected(member)

    def wait_for_recovery(self):
        now = time.time()
        wait_until_none("no new records", lambda: [name for name, clock in self.clocks().items() if clock < now])
        self.wait_healthy(self.sites)

    def stop(self, member):
        if status := member.stop():
            self.findings.fail(f"{member.name} has ended with status {status} after SIGTERM")

    def kill(self, step):
        member = self.members[step.member]
        member.stop(signal.SIGKILL)
        time.sleep(step.seconds)
        member.start()

    def restart(self, step):
        member = self.members[step.member]
        self.stop(member)
        time.sleep(step.seconds)
        member.start()

    def pause(self, step):
        process = self.members[step.member].process
        process.send(signal.SIGSTOP)
        time.sleep(step.seconds)
        process.send(signal.SIGCONT)

    def stop_database(self, step):
        self.pipeline.database.stop()
        time.sleep(step.seconds)
        self.pipeline.database.start()

    def kill_store(self, step):
        self.store.kill()
        time.sleep(step.seconds)
        self.store.start()

    def rolling_restart(self, _):
        for site in self.sites:
            self.restart_nodes(site)
            for member in site.services:
                self.restart_with(BINARY, member, site)

    def restart_nodes(self, site):
        self.wait_healthy([site])
        leader = int(re.search(r"LeaderId:\s+(\d+)", site.tool("metadata-quorum", "describe", "--status").stdout)[1])
        for member in sorted(site.nodes, key=lambda member: member.node.number == leader):
            self.restart_with(BINARY, member, site)

    def restart_with(self, binary, member, site):
        self.stop(member)
        member.use(binary)
        member.start()
        self.wait_healthy([site])

    def upgrade(self, _):
        """As docs/upgrades.md describes: the nodes one at a time, and then all instances of each service together."""
        assert not any(member.runs(BINARY) for member in self.members.values()), "a process runs this build before the upgrade"
        for site in self.sites:
            self.restart_nodes(site)
            for verb in "registry", "connect", "sql-server", "rest", "console":
                instances = [member for member in site.services if member.kind.endswith(verb)]
                for member in instances:
                    self.stop(member)
                for member in instances:
                    member.use(BINARY)
                    member.start()
                self.wait_healthy([site])
        assert all(member.runs(BINARY) for member in self.members.values()), "a process was not upgraded"

    def roll_back(self, step):
        """The node stays on the earlier release, and leads its share of the partitions."""
        site, member = self.pipeline.source, self.members[step.member]
        self.restart_with(EARLIER, member, site)
        assert member.runs(EARLIER), f"{member.name} does not run the earlier release"

        def leads(topic):
            site.tool("leader-election", "--election-type", "preferred", "--all-topic-partitions", check=False)
            return re.search(rf"Leader: {member.node.number}\b", site.tool("topics", "--describe", "--topic", topic).stdout)

        for topic in PACKAGES, VISITS:
            until(PATIENCE, f"{member.name} leading a partition of {topic}", lambda: leads(topic))

    def renew_certificates(self):
        for site in self.sites:
            site.replace_certificates()
            until(PATIENCE, "the new certificates", lambda: all(map(site.shows_newest_certificate, site.members)))

    def verify(self):
        for check in verification.UNDER_LOAD:
            with self.findings.attempt(f"{check.__name__} under load"):
                list(check(self.pipeline))

    def change_guests(self):
        if len(self.guests) == RESIDENT_GUESTS:
            self.dismiss_guest()
        number = next(self.numbers)
        guest = Guest(number, self.pipeline, self.packages[number * BATCH % (len(self.packages) - 2 * BATCH):][:2 * BATCH])
        guest.arrive()
        self.guests.append(guest)

    def dismiss_guest(self):
        guest = self.guests.pop(0)
        guest.leave()
        self.departures.append((time.time(), guest))
