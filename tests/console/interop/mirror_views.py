"""Uses the mirror views against a real worker and a source with a login."""

import json
import re
from pathlib import Path

from playwright.sync_api import expect

from tests.console.interop.browser import BrowserTest
from tests.console.servers import highwater_only
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.paths import BINARY
from tests.harness.services import Platform

NAME = "<img src=x onerror=alert(1)>"


@highwater_only("no mirrors that keep offsets")
class MirrorViews(BrowserTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.source = cls.enterClassContext(Platform(BINARY, secure=True))
        cls.target = cls.enterClassContext(Platform(BINARY))
        cls.worker = cls.target.start("connect", cluster_settings("connect"))
        cls.console = cls.target.start("console", {"connect.url": cls.worker.url})

    def mirror(self, *words: str) -> None:
        done = self.target.command("mirror", *words, "--url", self.worker.url)
        self.assertEqual(done.returncode, 0, done.stderr)

    def expect_figure(self, label: str, value: str) -> None:
        expect(self.main.locator(".stats > div", has_text=label).locator("dd")).to_have_text(value)

    def test_lag_failures_and_an_unknown_lag_are_shown_but_no_secret(self) -> None:
        self.page.goto("/mirrors")
        self.sees("No mirrors")
        self.source.tool("topic", "create", "orders", "--partitions", "1")
        self.source.tool("produce", "orders", input="one\n")
        self.mirror("create", NAME, "--source", self.source.client_file, "--source-server", f"localhost:{self.source.node.port}", "--topics", "orders")
        self.expect_figure("Lag in records", "0")
        self.follow(NAME)
        expect(self.row("orders-0")).to_contain_text("Copying110")
        self.sees("Inventory")

        self.mirror("pause", NAME)
        expect(self.row("orders-0")).to_contain_text("Paused110")
        self.source.tool("produce", "orders", input="two\nthree\n")
        self.expect_figure("Lag in records", "2")
        expect(self.row("orders-0")).to_contain_text(re.compile(r"Paused132[\d.]+ m?s"))
        self.shot("mirror")

        plan = Path(self.source.folder, "delete.json")
        plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 2}]}), encoding="utf-8")
        self.source.tool("delete-records", "--offset-json-file", str(plan))
        self.mirror("resume", NAME)
        expect(self.main.get_by_role("alert")).to_contain_text("orders-0")
        self.shot("mirror-failed")
        self.follow("Overview")
        self.follow(NAME)
        self.mirror("resume", NAME, "--accept-loss", "--yes")
        self.sees("Offsets 1 to 1 of orders-0")
        self.expect_figure("Lag in records", "0")

        self.source.broker.kill()
        for label in "Lag in records", "Lag in time":
            self.expect_figure(label, "–")
        self.follow("Connector")
        self.follow("Configuration")
        expect(self.row("sasl.jaas.config")).to_contain_text("[hidden]")
        self.assertNotIn(self.source.auth[1], self.page.content())
