"""The steady load: changes of the database, events for the REST proxy, and a user of the console. Each repeats in a thread of its own."""

import collections
import itertools
import json
import random
import threading
import time

from tests.harness.databases.postgres import literal
from tests.platform.soak import accounts
from tests.platform.soak.accounts import OWNER
from tests.platform.soak.pipeline import CLOCK, DOWNLOADS, EVENT_PARTITIONS, PACKAGES, VISITS, insert, select

UPDATES, REPLACEMENTS, EVENTS, WIDE_EVENTS = 20, 5, 20, 100  # per second
JSON_RECORDS = {"Content-Type": "application/vnd.kafka.json.v2+json"}
PAGES = ("health", "topics", "partitions", "groups", "group-lags", "topic-sizes", f"topics/{PACKAGES}/traffic", f"topics/{PACKAGES}/uses",
         "proxy/connect/connectors?expand=status", "proxy/registry/subjects")
EARLIER_PAGES = ("topics", "partitions", "groups")  # the console's API may change between releases


class Repeated(threading.Thread):
    """Calls `action` every `seconds`. An exception is a symptom, which a fault must explain."""

    def __init__(self, name, seconds, action, findings):
        super().__init__(name=name, daemon=True)
        self.seconds, self.action, self.findings, self.is_done = seconds, action, findings, threading.Event()
        self.start()

    def run(self):
        while not self.is_done.is_set():
            begun = time.time()
            try:
                self.action()
            except Exception as error:
                self.findings.symptom(self.name, repr(error), begun, time.time())
            self.is_done.wait(begun + self.seconds - time.time())

    def stop(self):
        self.is_done.set()
        self.join()


class Load:
    """A hundredth of the packages is absent from the table at any time, so that its size stays the same."""

    def __init__(self, pipeline, packages, seed):
        self.pipeline, self.site, self.packages, self.seed = pipeline, pipeline.source, packages, seed
        self.absent, self.present = packages[::100], [package for index, package in enumerate(packages) if index % 100]
        self.sections = sorted({package["section"] for package in packages})
        self.counts, self.numbers, self.threads = collections.Counter(), itertools.count(), []
        self.acknowledged, self.wide_partitions = {topic: {} for topic in EVENT_PARTITIONS}, itertools.cycle(range(EVENT_PARTITIONS[VISITS]))

    def start(self, findings):
        changes, events = random.Random(f"changes {self.seed}"), random.Random(f"events {self.seed}")
        self.threads = [Repeated("database writer", 1, lambda: self.change(changes), findings), Repeated("REST client", 1, lambda: self.post(events), findings),
                        Repeated("wide REST client", 1, self.post_wide, findings), Repeated("console user", 15, self.browse, findings),
                        Repeated("SQL client", 15, self.query, findings)]

    def stop(self):
        for thread in self.threads:
            thread.stop()

    def change(self, chance):
        statements = [f"UPDATE packages SET size = {int(time.time() * 1000)} WHERE package = '{CLOCK}'"]
        for package in chance.sample(self.present, UPDATES):
            section = chance.choice(self.sections) if chance.random() < 0.2 else package["section"]
            statements.append(f"UPDATE packages SET size = {chance.randrange(1 << 30)}, section = {literal(section)} WHERE package = {literal(package['package'])}")
        swaps = list(zip(chance.sample(range(len(self.present)), REPLACEMENTS), chance.sample(range(len(self.absent)), REPLACEMENTS)))
        for leaving, coming in swaps:
            statements += [f"DELETE FROM packages WHERE package = {literal(self.present[leaving]['package'])}", insert([self.absent[coming]])]
        self.pipeline.database.run(f"BEGIN; {'; '.join(statements)}; COMMIT")
        for leaving, coming in swaps:
            self.present[leaving], self.absent[coming] = self.absent[coming], self.present[leaving]
        self.counts.update(updates=UPDATES + 1, deletes=REPLACEMENTS, inserts=REPLACEMENTS)

    def post(self, chance):
        events = [{"n": next(self.numbers), "package": package["package"], "section": package["section"]} for package in chance.sample(self.packages, EVENTS)]
        response = self.site.http("rest", OWNER).post(f"/events/{DOWNLOADS}?key_field=package&schema=none", events)
        self.note_acknowledged(DOWNLOADS, events, response)

    def post_wide(self):
        """To the partitions in turn."""
        records = [{"partition": partition, "value": {"n": next(self.numbers)}} for partition in itertools.islice(self.wide_partitions, WIDE_EVENTS)]
        response = self.site.http("rest", OWNER).post(f"/topics/{VISITS}", {"records": records}, JSON_RECORDS)
        self.note_acknowledged(VISITS, [record["value"] for record in records], response)

    def note_acknowledged(self, topic, events, response):
        assert response.status == 200, response
        places = response.json()["offsets"]
        for event, place in zip(events, places, strict=True):
            if not place.get("error"):
                self.acknowledged[topic].setdefault((place["partition"], place["offset"]), []).append(event)
                self.counts[f"acknowledged events of {topic}"] += 1
        errors = {place.get("error") for place in places} - {None}
        assert not errors, errors

    def browse(self):
        """The session is left to expire."""
        console = self.site.http("console").as_user(None)
        response = console.post("/api/login", dict(zip(("user", "password"), accounts.login(OWNER))))
        assert response.status == 200, response
        cookie = {"Cookie": response.headers["Set-Cookie"].split(";")[0]}
        for page in PAGES if self.site.has_this_build() else EARLIER_PAGES:
            response = console.get(f"/api/{page}", cookie)
            assert response.status == 200, (page, response)
        self.counts["console sessions"] += 1

    def query(self):
        """A pull query, and a push query whose client goes away."""
        server = self.site.http("sql-server", OWNER, self.counts["pull and push queries"])
        assert select(server, "SELECT section, n FROM totals;")
        with server.open("POST", "/query-stream", {"sql": "SELECT package FROM downloads EMIT CHANGES;"}) as stream:
            header, row = stream.readline(), stream.readline()
            assert stream.status == 200 and isinstance(json.loads(row), list), (header, row)
        self.counts["pull and push queries"] += 1
