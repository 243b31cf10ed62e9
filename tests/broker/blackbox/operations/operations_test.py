"""Every command block of docs/guide/operations.md, as written except for the ports. grow_test.py runs those for growing."""

import re
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import DOCS
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, until

PAGE = DOCS / "guide/operations.md"


class Operations(DocTest):
    def test_the_commands_of_the_page_work(self):
        port = free_ports(7)
        page = re.sub(r"\b909\d\b", lambda found: str(port + int(found[0]) - 9092), PAGE.read_text(encoding="utf-8"))
        (dev, set_up, servers, add_voters, round_trip, health, _, _, set_up_broker, broker, reconfigure, remove_voter,
         sizes, lower_retention, delete_records, delete_topic) = re.findall(r"(?s)```sh\n(.*?)```", page)

        status, quorum, _ = health.splitlines()

        def roles_in(output):
            return sorted(re.findall(r"\b(Leader|Follower|Observer)\b", output))

        def wait_for_healthy(*roles):
            def healthy():
                output = self.shell(health)
                return "orders" not in output and roles_in(output) == sorted(roles)

            until(PATIENCE, f"a healthy cluster of {roles}", healthy)

        cluster = self.serve(f"{dev} --port {port}")
        cluster.wait_for("Highwater is ready")
        wait_for_healthy("Leader", "Follower", "Follower")
        self.assertEqual(cluster.stop(), 0)

        self.shell(set_up)
        nodes = [self.serve(line) for line in servers.splitlines()]
        for node in nodes:
            node.wait_ready()
        self.shell(add_voters)
        self.assertIn("\nhello\n", self.shell(round_trip))
        wait_for_healthy("Leader", "Follower", "Follower")

        self.shell(set_up_broker)
        added = self.serve(broker).wait_ready()
        self.assertIn("Completed updating", self.shell(reconfigure))
        self.shell(remove_voter)
        until(PATIENCE, "a report of the removed voter", lambda: "Controllers that do not vote" in self.shell(f"{status} || true"))
        self.assertEqual(roles_in(self.shell(quorum)), ["Follower", "Leader", "Observer", "Observer"])

        self.assertIn("Added controller 3", self.shell(re.search(r"`(highwater metadata-quorum .* add-controller)`", page)[1]))

        self.assertIn('"partition":"orders-0"', self.shell(sizes))
        self.assertIn("Completed updating", self.shell(lower_retention))
        self.assertIn("orders-0\tlow_watermark", self.shell(delete_records))
        self.assertIn("Deleted topic", self.shell(delete_topic))
        self.assertEqual(added.stop(), 0)


if __name__ == "__main__":
    unittest.main()
