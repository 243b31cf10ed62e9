"""Every command block of the PAGES, as written except for the ports. grow_test.py runs those for growing."""

import json
import os
import re
import socket
import unittest
from unittest import mock

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import DOCS
from tests.harness.servers import free_ports
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

PAGES = ("guide/operations.md", "guide/maintenance.md", "cluster/membership.md", "cluster/disks.md")
PORTS = (*range(9090, 9099), 8081, 8083, 8088, 9021, 5488)


def roles_in(output):
    return sorted(re.findall(r"\b(Leader|Follower|Observer)\b", output))


class Operations(DocTest):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=self.folder, HIGHWATER_PROFILE=""))
        first = free_ports(len(PORTS))
        self.ports = {port: first + index for index, port in enumerate(PORTS)}

    def status(self, *options):
        return json.loads(self.shell(f"highwater status --json {' '.join(options)} 2> /dev/null || true"))

    def test_the_commands_of_the_page_work(self):
        page = re.sub(r"\b\d{4}\b", lambda found: str(self.ports.get(int(found[0]), found[0])),
                      "".join((DOCS / name).read_text(encoding="utf-8") for name in PAGES))
        (dev, set_up, servers, profile, add_voters, round_trip, health, set_up_services, services, use_services, before_restart, after_restarts,
         set_up_broker, broker, reconfigure, _, _, remove_voter, sizes, lower_retention, delete_records, delete_topic) = re.findall(r"(?s)```sh\n(.*?)```", page)
        status, quorum = health.splitlines()

        def wait_for_healthy(*roles):
            def healthy():
                output = self.shell(health.replace(status, f"{status} || echo NOT YET"))
                return "NOT YET" not in output and roles_in(output) == sorted(roles)

            until(PATIENCE, f"a healthy cluster of {roles}", healthy)

        self.shell(profile)
        self.assertIn(f"=localhost:{self.ports[9092]},", self.shell("highwater profile show"))  # or the commands would go to the default port
        cluster = self.serve(f"{dev} --port {self.ports[9092]}")
        cluster.wait_for("Highwater is ready")
        wait_for_healthy("Leader", "Follower", "Follower")
        self.assertEqual(cluster.stop(), 0)

        self.assertRegex(self.shell(set_up), r"^Formatted .* node 1 .* first voter.\n(Formatted .* does not vote .*\n){2}$")
        self.commands = dict(enumerate([*servers.splitlines(), broker], 1))
        self.nodes = {number: self.serve(self.commands[number]) for number in (1, 2, 3)}
        for node in self.nodes.values():
            node.wait_ready()
        self.assertIn("needs its only voter", self.shell(before_restart, 1))
        self.shell(add_voters)
        self.assertIn("\nhello\n", self.shell(round_trip))
        wait_for_healthy("Leader", "Follower", "Follower")

        self.check_a_crash()
        self.shell(set_up_services)
        self.check_services(services, use_services)
        self.shell(profile.replace(" -b ", " --replace -b "))
        self.nodes[1] = self.serve(self.commands[1]).wait_ready()

        self.shell(set_up_broker)
        self.nodes[4] = self.serve(broker).wait_ready()
        until(PATIENCE, "a healthy cluster", lambda: self.status()["status"] == "healthy")
        production = self.status("--production")
        self.assertEqual((len(production["brokers"]), production["survives_node_loss"]), (4, True))
        self.assertEqual({each["code"] for each in production["advice"]} & {"new_topics_unreplicated", "settings_differ", "setting_hidden", "min_isr_one"}, set())
        self.check_the_plan_of_a_drain()
        self.check_a_rolling_restart(before_restart, after_restarts)

        self.assertIn("Completed updating", self.shell(reconfigure))
        self.shell(remove_voter)
        until(PATIENCE, "a report of the removed voter", lambda: "Controllers that are not voters" in self.shell(f"{status} || true"))
        self.assertEqual(roles_in(self.shell(quorum)), ["Follower", "Leader", "Observer", "Observer"])

        self.assertIn("Added controller 3", self.shell(re.search(r"`(highwater metadata-quorum .* add-controller)`", page)[1]))

        self.assertIn('"partition":"orders-0"', self.shell(sizes))
        self.assertIn("Completed updating", self.shell(lower_retention))
        self.assertIn("orders-0\tlow_watermark", self.shell(delete_records))
        self.assertIn("Deleted topic", self.shell(delete_topic))
        self.assertEqual(self.nodes[4].stop(), 0)

    def check_a_crash(self):
        """Leaves node 1 down."""
        self.shell("highwater topic create single --replication-factor 1 -p 3")
        self.assertRegex(self.shell("highwater spare 2", 1), "^Node 2 cannot be stopped. These topics need all their replicas .*: single. .*--accept-outage.\n$")
        self.assertEqual(self.shell("highwater spare 2 --accept-outage 2> /dev/null"), "Node 2 can be stopped.\n")
        self.shell("highwater topic delete single --yes")
        for words, error in ("9", "There is no node 9."), ("one", "must be an id"), ("1 --timeout=-1", "at least 0"):
            self.assertIn(error, self.shell(f"highwater spare {words}", 1))

        self.nodes[1].kill()
        self.assertFalse(json.loads(self.shell("highwater spare 2 --timeout 0 --json 2> /dev/null", 1))["can_stop"])
        self.shell("highwater spare 1")
        self.assertIn("Broker 1 is down.", self.shell("highwater spare 2 --timeout 0", 1))
        self.assertEqual([each["state"] for each in self.status()["brokers"]], ["down", "up", "up"])

    def check_services(self, services, use_services):
        running = [self.serve(line) for line in services.splitlines()]
        for service, port in zip(running, (8081, 8083, 8088, 9021), strict=True):
            service.wait_for("is listening on")
            until(PATIENCE, f"the service of port {port}", lambda port=port: Http(f"http://localhost:{self.ports[port]}").get("/readyz").status == 200)
        self.assertIn("orders", self.shell(use_services))
        socket.create_connection(("localhost", self.ports[5488]), PATIENCE).close()
        for service in running:
            self.assertEqual(service.stop(), 0)

    def check_the_plan_of_a_drain(self):
        self.shell("highwater consume orders -g readers -e; seq 9999 | highwater produce orders -p 2")
        plan = self.shell("highwater balance --drain 1 --sample-seconds 0")
        listed = re.findall(r"(?m)^(\S+-\d+) +\d,", plan)
        self.assertEqual((listed[0], sorted(listed)), ("orders-2", ["orders-0", "orders-1", "orders-2"]), plan)
        self.assertRegex(plan, r"\nPartitions of internal topics: \d\d+, with .* to copy.\n")

    def placements(self):
        rows = re.findall(r"Leader: (\w+)\tReplicas: (\S+)\tIsr: (\S*)", self.shell("highwater topics --describe"))
        self.assertTrue(rows)
        return [(leader, replicas.split(","), set(in_sync.split(","))) for leader, replicas, in_sync in rows]

    def check_a_rolling_restart(self, before_restart, after_restarts):
        self.shell("highwater balance --execute --sample-seconds 0")
        for number in sorted(self.nodes, key=self.status()["controller"].__eq__):
            self.assertIn(f"Node {number} can be stopped.", self.shell(before_restart.replace("1", str(number))))
            self.assertEqual([each for each in self.placements() if str(number) in each[1] and set(each[1]) - each[2] - {str(number)}], [])
            self.assertEqual(self.nodes[number].stop(), 0)
            self.nodes[number] = self.serve(self.commands[number])  # the next command waits for it
        self.shell(after_restarts)
        until(PATIENCE, "the preferred leaders", lambda: all(leader == replicas[0] for leader, replicas, _ in self.placements()))
        leaders = [each["leaders"] for each in self.status()["brokers"]]
        self.assertGreater(min(leaders), max(leaders) / 2, leaders)


if __name__ == "__main__":
    unittest.main()
