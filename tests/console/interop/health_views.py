"""The overview, the partition map and `highwater status` on three secured nodes."""

import json
import os
import subprocess

from playwright.sync_api import expect

from tests.console.interop.secured import SecuredTest
from tests.console.servers import highwater_only
from tests.harness.waiting import PATIENCE, until

ALL_FINE = "Every partition has a leader and a full ISR"


class HealthTest(SecuredTest):
    own_platform = True

    def status(self, **variables):
        running = ",".join(node.bootstrap for node in self.platform.cluster.running())
        command = [self.platform.binary, "status", "-o", "json", "-b", running, "--command-config", self.platform.client_file]
        return json.loads(subprocess.run(command, env=os.environ | variables, capture_output=True, timeout=PATIENCE).stdout)

    def wait_until_healthy(self):
        until(PATIENCE, "a healthy cluster", lambda: self.status()["status"] == "healthy")


class Outages(HealthTest):
    def test_the_map_the_overview_and_status_agree(self):
        cluster = self.platform.cluster
        self.wait_until_healthy()
        self.page.goto("/partitions?problems=true")
        self.sees(ALL_FINE)

        cluster.end(3)
        self.page.goto("/partitions?problems=true&q=no-such-topic")
        self.sees("Partitions with a replica out of sync")
        self.sees("No partition that matches has a problem")

        cluster.start([3])
        self.wait_until_healthy()
        [note] = [note for note in self.status()["notes"] if note.startswith("The leaders are uneven")]
        self.page.goto("/")
        self.sees("prefer broker 3")
        subprocess.run(note.partition("run: ")[2].replace("highwater", self.platform.binary, 1), shell=True, check=True, capture_output=True, timeout=PATIENCE)
        until(PATIENCE, "even leaders", lambda: not any("uneven" in note for note in self.status()["notes"]))

        # No controller is left to change the metadata, which still gives every partition a leader and three replicas in sync.
        active = self.status()["controller"]
        for number in active, active % 3 + 1:
            cluster.kill(number)
        [offline] = [problem["count"] for problem in self.status()["problems"] if problem["code"] == "offline_partitions"]
        self.page.goto("/")
        expect(self.main.locator(".stats div", has_text="Offline").locator("dd")).to_have_text(str(offline))
        self.sees("critical")
        self.follow("Show on the map")
        expect(self.row("no leader")).to_have_count(offline)
        self.sees("No active controller responds")
        self.shot("map-without-controller")
        self.fill({"Only problems": False}, self.main)
        expect(self.rows.filter(has_text="packages").filter(has_text="no leader")).to_have_count(2)
        self.page.goto("/topics/packages/partitions")
        self.sees("2 offline")
        self.page.route("**/api/health?*", lambda route: None)  # the check takes long in such an outage
        self.page.reload()
        self.sees("checking")
        self.sees("no response yet")


class Findings(HealthTest):
    @highwater_only("its brokers do not report their clients")
    def test_a_correct_login_with_the_second_mechanism_is_no_failed_login(self):
        self.platform.tool("configs", "--alter", "--user", "ana", "--add-config", "SCRAM-SHA-256=[password=secret]")
        self.log_in("ana")
        for service in self.console, self.registry, self.worker, self.sql:
            self.assertNotEqual(service.as_user(("ana", "secret")).get("/metrics").status, 401)
        wrong = [word.replace("password=secret", "password=wrong") for word in self.platform.kcat]
        for _ in range(3):
            subprocess.run([*wrong, "-L", "-m", "1", "-X", "client.id=forgetful"], capture_output=True, timeout=PATIENCE)
        self.log_in("admin")
        self.page.goto("/clients")
        findings = self.main.locator(".notice", has_text="SASL_AUTHENTICATION_FAILED")
        expect(findings.filter(has_text="forgetful")).to_have_count(1)
        expect(findings.filter(has_text="highwater-rights-check")).to_have_count(0)

    def test_a_service_that_is_down_degrades_the_overview_and_status_alike(self):
        self.wait_until_healthy()
        self.registry.stop()
        self.addCleanup(lambda: self.registry.start().wait_ready())
        [problem] = self.status(HIGHWATER_REGISTRY_URL=self.registry.url)["problems"]
        self.assertEqual(problem["code"], "service_unreachable")
        self.page.goto("/")
        self.sees("degraded")
        self.sees(problem["summary"])
