"""Both kinds of mirror continue across an upgrade from an earlier release, without copying anything again.

HIGHWATER_EARLIER names the earlier `highwater`, with its `highwater-services` beside it."""

import json
import os
import subprocess
import tempfile
import unittest

from tests.harness.connect.connect_api import cluster_settings, consume, produce
from tests.harness.node import LEVELS_OF_4_3
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.services import Service, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.mirror.interop.sites import schemas_of
from tests.mirror.support.mirror_maker import MirrorMaker, Site, numbered, write_file

EARLIER = os.environ.get("HIGHWATER_EARLIER", "")
TURNS = (EARLIER, BINARY)
RECORDS = 1000
COPIED = 'highwater_mirror_records_total{mirror="m"}'


@unittest.skipUnless(EARLIER, "HIGHWATER_EARLIER is not set")
class Upgrade(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.a = self.enterContext(Site(os.path.join(self.folder, "a"), BINARY))
        target = Site(os.path.join(self.folder, "b"), EARLIER)
        target.node.format_options += LEVELS_OF_4_3
        self.b = self.enterContext(target)
        self.a.create("orders")
        self.a.create("table", 1, "cleanup.policy=compact")

    def begin(self, turn):
        """Writes to the source while no mirror runs, and gives the target this turn's release."""
        self.a.write("orders", numbered(turn * RECORDS, (turn + 1) * RECORDS))
        produce(self.a.bootstrap, "table", [f"k{turn}-{number}:v" for number in range(RECORDS)], "-K:", "-X", "transactional.id=table", "-q")
        self.a.commit("readers", "orders", (turn + 1) * RECORDS)
        self.assertEqual(self.b.node.stop(), 0)
        self.b.node.binary = os.path.abspath(TURNS[turn])
        self.b.node.start()
        self.b.reconnect()

    def check(self, turn, prefix=""):
        end = (turn + 1) * RECORDS
        self.b.wait_for(f"{prefix}orders", numbered(0, end))
        until(PATIENCE, "the table", lambda: len(consume(self.b.bootstrap, f"{prefix}table")) >= end)
        self.assertEqual(*([one["key"] for one in consume(site.bootstrap, topic)] for site, topic in ((self.a, "table"), (self.b, f"{prefix}table"))))
        self.assertEqual(self.b.wait_for_offset("readers", f"{prefix}orders", end), end)

    def service(self, binary, verb, settings, **options):
        service = Service(binary, verb, self.folder, settings, **options)
        self.addCleanup(service.kill)
        return service.wait_ready()

    def test_a_mirror_that_keeps_offsets(self):
        source = self.service(BINARY, "registry", {"kafkastore.bootstrap.servers": self.a.bootstrap})
        file = write_properties(os.path.join(self.folder, "a.properties"), {"bootstrap.servers": self.a.bootstrap, "schema.registry.url": source.url})
        self.a.create("moved")
        port = None

        def mirror(binary, *arguments):
            done = subprocess.run([binary, "mirror", *arguments, "--url", worker.url], capture_output=True, text=True, timeout=PATIENCE)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return done.stdout

        for turn, binary in enumerate(TURNS):
            self.begin(turn)
            ok(register(source, f"subject{turn}", record(name=f"Record{turn}", size="long")))
            registry = self.service(BINARY, "registry", {"kafkastore.bootstrap.servers": self.b.bootstrap}, port=port)
            worker, port = self.service(binary, "connect", cluster_settings("connect") | {"bootstrap.servers": self.b.bootstrap}), registry.port
            if turn == 0:
                mirror(binary, "create", "m", "--source", file, "--topics", "orders|table|moved", "--target-registry", registry.url,
                       "--set", "sync.group.offsets.interval.seconds=1", "--set", "sync.schemas.interval.seconds=1")
                mirror(binary, "status", "m", "--wait")
                mirror(binary, "promote", "m", "--topic", "moved")
            self.check(turn)
            self.b.write("moved", [b"written at the target"])
            mirror(binary, "status", "m", "--wait")
            until(PATIENCE, "the schema", lambda registry=registry: schemas_of(registry) == schemas_of(source))
            if turn > 0:  # the promotion has restarted the task, and so its counter
                until(PATIENCE, "the counter", lambda worker=worker: worker.metrics().get(COPIED, 0) >= 2 * RECORDS)
                self.assertEqual(worker.metrics()[COPIED], 2 * RECORDS)
            if turn + 1 == len(TURNS):
                self.assertEqual(json.loads(mirror(binary, "promote", "m", "-o", "json"))["state"], "promoted")
            self.assertEqual((worker.stop(), registry.stop()), (0, 0))

    def test_mirror_maker(self):
        path = write_file(os.path.join(self.folder, "mm2.properties"), "A", self.a, self.b, {
            "topics": "orders,table", "sync.group.offsets.enabled": "true", "offset.lag.max": 0, "emit.heartbeats.enabled": "false"})
        for turn, binary in enumerate(TURNS):
            self.begin(turn)
            process = MirrorMaker(binary, path)
            self.addCleanup(process.kill)
            self.check(turn, "A.")
            self.assertEqual(process.stop(), 0)
            self.assertNotIn("ERROR", process.output)


if __name__ == "__main__":
    unittest.main()
