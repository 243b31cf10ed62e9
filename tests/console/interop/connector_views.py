"""Uses the connector views against a real worker."""

import json
import re
import unittest
from pathlib import Path

from playwright.sync_api import expect

from tests.console.interop.browser import BrowserTest
from tests.console.servers import IS_APACHE, Platform, highwater_only
from tests.harness.connect.connect_api import SINK, SOURCE, cluster_settings, create, lines_in, path_of, wait_for_states
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until

# Apache's worker refuses a path with an escaped percent sign.
MARKUP = "<img src=x onerror=alert(1)> 100%#? 🌊".replace("%", "" if IS_APACHE else "%")


class ConnectorViews(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        platform = cls.enterClassContext(Platform(BINARY))
        cls.folder = Path(platform.folder)
        cls.worker = platform.start("connect", cluster_settings("connect") | {"highwater.file.allowed.paths": cls.folder})
        cls.console = platform.start("console", {"connect.url": cls.worker.url})

    def topic_with(self, name, value):
        self.assertEqual(self.console.post("/api/topics", {"name": name, "partitions": 1}).status, 200)
        until(PATIENCE, name, lambda: self.console.post(f"/api/topics/{name}/records", {"value": value}).status == 200)

    def field(self, name):
        return self.main.get_by_label(name, exact=True)

    def test_a_connector_from_creation_to_deletion(self):
        self.topic_with("orders", "first")
        self.page.goto("/connectors")
        self.click("Create connector")
        expect(self.main).to_contain_text("FileStreamSourceConnector")
        self.shot("connector-plugins")
        self.main.get_by_role("link", name="FileStreamSinkConnector").click()
        expect(self.field("topics")).to_have_attribute("aria-invalid", "false")
        self.fill({"name": "archive", "tasks.max": "many", "file": str(self.folder / "orders.txt")}, self.main)
        expect(self.field("tasks.max")).to_have_accessible_description(re.compile("many"))
        self.click("Create")
        expect(self.field("topics")).to_have_accessible_description(re.compile("Must configure one of"))
        self.shot("connector-form")
        self.fill({"tasks.max": "", "topics": "orders"}, self.main)
        self.field("topics").press("Enter")
        expect(self.rows.first).to_contain_text("Running")
        until(PATIENCE, "the file", lambda: len(lines_in(self.folder / "orders.txt")) == 1)
        expect(self.rows.first.locator("td.number")).to_have_text("–" if IS_APACHE else "0")  # the lag

        self.click("Pause")
        expect(self.rows.first).to_contain_text("Paused")
        self.click("Resume")
        expect(self.rows.first).to_contain_text("Running")

        self.follow("Configuration")
        expect(self.field("name")).to_be_disabled()
        self.fill({"Find a setting": "transforms", "transforms": "rename"}, self.main)
        self.fill({"transforms.rename.type": "org.apache.kafka.connect.transforms.RegexRouter"}, self.main)
        self.fill({"transforms.rename.regex": ".*", "transforms.rename.replacement": "all"}, self.main)
        self.click("Save")
        expect(self.rows.first).to_contain_text("Running")
        self.assertEqual(self.worker.get(path_of("archive", "config")).json()["transforms.rename.replacement"], "all")
        self.click("Delete")
        expect(self.dialog.get_by_role("button", name="Delete connector")).to_be_disabled()
        self.submit("Delete connector", {"Type archive to confirm": "archive"})
        self.assertNotIn("archive", self.worker.get("/connectors").json())

    @highwater_only("no HTTP sink")
    def test_a_password_is_hidden_and_kept_until_its_host_changes(self):
        config = {"connector.class": "HttpSink", "topics": "unwritten", "http.api.url": self.console.url, "auth.type": "BASIC",
                  "connection.user": "ann", "connection.password": "planted"}
        create(self.worker, "hook", config)
        self.addCleanup(self.worker.delete, path_of("hook"))
        self.page.goto("/connectors/hook/config")
        self.click("JSON")
        expect(self.field("Configuration as JSON")).to_have_value(re.compile(r'"connection.password": "\[hidden\]"'))
        self.click("Form")
        self.fill({"http.api.url": self.worker.url}, self.main)
        expect(self.field("connection.password")).to_have_accessible_description(re.compile("Enter connection.password again"))
        self.fill({"http.api.url": self.console.url, "tasks.max": "2"}, self.main)
        self.sees("The stored secret is kept")
        self.shot("connector-secret")
        self.click("Save")
        expect(self.rows).to_have_count(2)
        self.assertEqual(self.worker.get(path_of("hook", "config")).json(), config | {"name": "hook", "tasks.max": "2"})

    def test_json_is_validated_and_does_not_replace_another_connector(self):
        config = {"connector.class": SOURCE, "topic": "lines", "file": str(self.folder / "lines.txt")}
        (self.folder / "lines.txt").write_text("a line\n")
        create(self.worker, "taken", config)
        self.page.goto(f"/connectors?create=true&class={SINK}")
        self.click("JSON")
        self.fill({"Configuration as JSON": "{"}, self.main)
        expect(self.main.get_by_role("button", name="Create")).to_be_disabled()
        self.fill({"Configuration as JSON": json.dumps({"name": "taken", "config": config | {"tasks.max": "many"}}, indent=2)}, self.main)
        expect(self.main.get_by_role("alert")).to_contain_text("tasks.max")
        self.shot("connector-json")
        self.click("Form")
        self.fill({"tasks.max": ""}, self.main)
        self.click("Create")
        expect(self.main.get_by_role("alert")).to_contain_text("already exists")
        self.fill({"name": MARKUP}, self.main)
        self.click("Create")
        expect(self.main.get_by_role("heading", level=1)).to_have_text(MARKUP)
        self.follow("lines")
        self.sees("a line")

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    @highwater_only("no verification")
    def test_a_copy_is_verified_and_repaired(self):
        database = self.enterContext(Postgres())
        database.run(f"CREATE TABLE items (name text PRIMARY KEY, n int); INSERT INTO items VALUES ('{MARKUP}', 1), ('b', 2)")
        configs = {"capture": database.source("shop", "public.items") | {"signal.enabled.channels": "kafka", "status.update.interval.ms": 100},
                   "items-copy": database.change_event_sink("copy") | {"topics": "shop.public.items"}}
        for name, config in configs.items():
            create(self.worker, name, config | {"key.converter": "JsonConverter", "value.converter": "JsonConverter"})
            self.addCleanup(self.worker.delete, path_of(name))
        until(PATIENCE, "the copy", lambda: len(database.rows("TABLE copy")) == 2)
        database.run("UPDATE copy SET n = 0 WHERE n = 1")
        self.page.goto("/connectors/items-copy")
        self.follow("Verification")
        self.sees("Not verified yet")
        self.click("Verify")
        self.submit("Start", {})
        expect(self.rows.first).to_contain_text("Different")
        expect(self.main.locator(".code")).to_contain_text(f"name={MARKUP}: differs in n")
        self.shot("connector-verification")
        self.click("Verify")
        self.dialog.get_by_role("checkbox", name="Repair").check()
        self.submit("Verify and repair", {})
        expect(self.main.locator(".code").last).to_contain_text("(repaired)")
        expect(self.main.locator(".code").first).to_contain_text("send 1 row of public.items again")
        expect(self.rows.first).to_contain_text("Equal")

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    @highwater_only("no PostgreSQL source")
    def test_the_gaps_of_a_source_are_listed_by_table(self):
        database = self.enterContext(Postgres())
        database.run("CREATE UNLOGGED TABLE cache AS SELECT 1 AS id")
        create(self.worker, "lax", database.source("lax", "public.cache") | {"highwater.copy": "false"})
        self.addCleanup(self.worker.delete, path_of("lax"))
        self.page.goto("/connectors")
        expect(self.row("lax")).to_contain_text("1 gap")
        self.follow("lax")
        expect(self.row("public.cache").first).to_contain_text("is unlogged, so its changes are not captured")
        self.shot("connector-gaps")

    def test_a_failed_task_shows_its_error_and_restarts(self):
        self.topic_with("events", "not JSON")
        create(self.worker, "strict", {"connector.class": SINK, "topics": "events", "file": str(self.folder / "events.txt"),
                                       "value.converter": "org.apache.kafka.connect.json.JsonConverter",
                                       "highwater.missing.records.tolerance": "all"})
        wait_for_states(self.worker, "strict", "RUNNING", "FAILED")
        self.page.goto("/connectors")
        expect(self.row("strict")).to_contain_text(re.compile("Failed0 of 1.*" + ("JsonParseException" if IS_APACHE else "events")))
        self.shot("connectors")
        self.follow("strict")
        expect(self.main.locator(".code")).to_contain_text("token 'not'" if IS_APACHE else "offset 0")
        self.click("Switch theme")
        self.shot("connector-failed-dark")
        self.assertEqual(self.console.delete("/api/topics/events/records?confirm=true").status, 200)
        self.click("Restart task")
        expect(self.rows.first).to_contain_text("Running")
        self.console.post("/api/topics/events/records", {"value": "still not JSON"})
        expect(self.main.locator(".code")).to_contain_text("token 'still'" if IS_APACHE else "offset 1")
        self.console.delete("/api/topics/events/records?confirm=true")
        self.click("Restart")
        expect(self.rows.first).to_contain_text("Running")
