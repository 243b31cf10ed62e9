"""Every command block of the PAGES, as written except for the ports. grow_test.py runs those for growing."""

import re
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import DOCS
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, until

PAGES = ("guide/operations.md", "guide/maintenance.md", "cluster/membership.md", "cluster/disks.md")


class Operations(DocTest):
    def test_the_commands_of_the_page_work(self):
        port = free_ports(7)
        page = re.sub(r"\b909\d\b", lambda found: str(port + int(found[0]) - 9092), "".join((DOCS / name).read_text(encoding="utf-8") for name in PAGES))
        (dev, set_up, servers, add_voters, round_trip, health, before_restart, after_restart, set_up_broker, broker, reconfigure, _, _, remove_voter,
         sizes, lower_retention, delete_records, delete_topic) = re.findall(r"(?s)```sh\n(.*?)```", page)

        status, quorum, _ = health.splitlines()

        def roles_in(output):
            return sorted(re.findall(r"\b(Leader|Follower|Observer)\b", output))

        def wait_for_healthy(*roles):
            def healthy():
                output = self.shell(health.replace(status, f"{status} || echo NOT YET"))
                return "NOT YET" not in output and "orders" not in output and roles_in(output) == sorted(roles)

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

        self.assertRegex(self.shell(before_restart), r"(?s)healthy.*LeaderId")
        self.assertEqual(nodes[1].stop(), 0)
        self.serve(servers.splitlines()[1]).wait_ready()
        self.assertIn("healthy", self.shell(after_restart))

        self.shell(set_up_broker)
        added = self.serve(broker).wait_ready()
        self.assertIn("Completed updating", self.shell(reconfigure))
        self.shell(remove_voter)
        until(PATIENCE, "a report of the removed voter", lambda: "Controllers that are not voters" in self.shell(f"{status} || true"))
        self.assertEqual(roles_in(self.shell(quorum)), ["Follower", "Leader", "Observer", "Observer"])

        self.assertIn("Added controller 3", self.shell(re.search(r"`(highwater metadata-quorum .* add-controller)`", page)[1]))

        self.assertIn('"partition":"orders-0"', self.shell(sizes))
        self.assertIn("Completed updating", self.shell(lower_retention))
        self.assertIn("orders-0\tlow_watermark", self.shell(delete_records))
        self.assertIn("Deleted topic", self.shell(delete_topic))
        self.assertEqual(added.stop(), 0)


if __name__ == "__main__":
    unittest.main()
