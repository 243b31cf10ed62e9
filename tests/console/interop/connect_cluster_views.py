"""Uses the connector views against our worker and Apache's."""

import json

from playwright.sync_api import expect

from tests.console.interop.browser import BrowserTest
from tests.harness.apache.two_runtimes import JAVA_TRANSFORM, start_both
from tests.harness.connect.connect_api import SINK, create, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.services import Platform


class ConnectClusterViews(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.platform = cls.enterClassContext(Platform(BINARY))
        cls.ours, cls.apache = start_both(cls.platform)
        cls.console = cls.platform.start("console", {"connect.url": f"{cls.ours.url},{cls.apache.url}"})

    def test_the_connectors_of_both_are_created_shown_and_controlled(self):
        self.platform.tool("topic", "create", "orders")
        self.platform.tool("produce", "orders", input="bad\n")
        sink = {"connector.class": SINK, "topics": "orders", "file": f"{self.platform.folder}/out"}
        create(self.ours, "moved", sink)
        self.assertEqual(self.apache.post("/connectors", {"name": "moved", "config": sink, "initial_state": "STOPPED"}).status, 201)
        self.page.goto("/connectors?create=true")
        self.main.get_by_role("link", name="FileStreamSinkConnector").click()
        self.sees("Choose by plugin: highwater")
        self.click("JSON")
        self.main.get_by_label("Configuration as JSON").fill(json.dumps(sink | JAVA_TRANSFORM | {"name": "java"}))
        self.sees("Choose by plugin: apache")
        self.shot("connect-clusters-editor")
        self.click("Create")
        self.sees("on cluster apache")
        self.sees("the value is bad")
        self.shot("connect-clusters-connector")
        self.page.goto("/")
        self.sees("the value is bad")
        self.shot("connect-clusters-overview")
        self.page.goto("/connectors")
        expect(self.row("moved")).to_have_count(2)
        self.shot("connect-clusters-list")
        uses = self.console.get("/api/topics/orders/uses").json()
        self.assertEqual((sorted(use["name"] for use in uses["uses"] if use["kind"] == "connector"), uses["unknown"]), (["java", "moved", "moved"], []))

        self.page.goto("/connectors/moved")
        self.page.wait_for_url(lambda url: url.endswith("connect=highwater"))
        self.click("Stop")
        wait_for_states(self.ours, "moved", "STOPPED")
        self.follow("Offsets")
        self.click("Resume")
        wait_for_states(self.ours, "moved", "RUNNING", "RUNNING")
        wait_for_states(self.apache, "moved", "STOPPED")

        self.apache.stop()
        self.page.goto("/connectors")
        self.sees("Connectors may be missing")
        expect(self.row("moved")).to_have_count(1)
        self.shot("connect-clusters-outage")
