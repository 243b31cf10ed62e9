"""The editor of a connector shows what the worker says, and saves only what was edited."""

import re
import unittest

from playwright.sync_api import expect

from tests.console.interop.secured import SecuredTest
from tests.console.servers import highwater_only
from tests.harness.connect.connect_api import SINK, SOURCE, create, path_of
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.harness.waiting import PATIENCE, until

POSTGRES = "io.debezium.connector.postgresql.PostgresConnector"
JSON = {"key.converter": "JsonConverter", "value.converter": "JsonConverter"}


class EditorTest(SecuredTest):
    def field(self, name):
        return self.main.get_by_label(name, exact=True)

    def create(self, name, config):
        create(self.worker, name, config)
        self.addCleanup(self.worker.delete, path_of(name))

    def stored(self, name):
        return self.worker.get(path_of(name, "config")).json()


class Edits(EditorTest):
    def open_source(self, name):
        config = {"connector.class": SOURCE, "topic": name, "file": str(self.platform.files / name), "batch.size": "10", "name": name}
        self.create(name, config)
        self.page.goto(f"/connectors/{name}/config")
        expect(self.field("batch.size")).to_have_value("10")
        return config

    def test_a_save_keeps_the_change_of_another_user(self):
        config = self.open_source("both-edit")
        create(self.worker, "both-edit", config | {"batch.size": "20", "errors.log.enable": "true"})
        self.fill({"tasks.max": "2"}, self.main)
        self.click("Save")
        self.sees("Restart task")
        self.assertEqual(self.stored("both-edit"), config | {"batch.size": "20", "errors.log.enable": "true", "tasks.max": "2"})
        self.follow("Configuration")
        expect(self.field("batch.size")).to_have_value("20")
        self.fill({"errors.log.enable": ""}, self.main)
        self.click("Save")
        self.sees("Restart task")
        self.assertEqual(self.stored("both-edit"), config | {"batch.size": "20", "tasks.max": "2"})

    def test_a_key_that_another_user_has_changed_is_replaced_only_by_a_second_save(self):
        config = self.open_source("same-key")
        create(self.worker, "same-key", config | {"batch.size": "20"})
        self.fill({"batch.size": "30"}, self.main)
        self.click("Save")
        expect(self.main.get_by_role("alert")).to_contain_text("Someone else has set batch.size to 20. Nothing was saved.")
        self.assertEqual(self.stored("same-key")["batch.size"], "20")
        self.click("Save")
        self.sees("Restart task")
        self.assertEqual(self.stored("same-key")["batch.size"], "30")

    def test_a_save_does_not_bring_a_deleted_connector_back(self):
        self.open_source("deleted-meanwhile")
        self.worker.delete(path_of("deleted-meanwhile"))
        self.fill({"tasks.max": "2"}, self.main)
        self.click("Save")
        expect(self.main.get_by_role("alert")).to_contain_text("not found")
        self.assertNotIn("deleted-meanwhile", self.worker.get("/connectors").json())

    def test_a_name_is_trimmed_and_dots_are_refused(self):
        self.page.goto(f"/connectors?create=true&class={SINK}")
        self.fill({"name": "..", "topics": "unwritten", "file": str(self.platform.files / "named")}, self.main)
        self.click("Create")
        expect(self.main.get_by_role("alert")).to_contain_text('cannot be ".."')
        self.fill({"name": " padded "}, self.main)
        self.addCleanup(self.worker.delete, path_of("padded"))
        self.main.get_by_role("button", name="Create", exact=True).dblclick()
        expect(self.main.get_by_role("heading", level=1)).to_have_text("padded")
        self.assertEqual({"..", "padded"} & set(self.worker.get("/connectors").json()), {"padded"})


@highwater_only("no PostgreSQL source")
@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class Captures(EditorTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.database = cls.enterClassContext(Postgres())
        cls.database.run("CREATE TABLE orders (id int PRIMARY KEY, n int); INSERT INTO orders VALUES (1, 1), (2, 2)")

    def expect_message(self, name, text):
        expect(self.field(name)).to_have_accessible_description(re.compile(text))

    def test_the_password_reaches_no_browser_and_is_kept(self):
        self.create("secret-capture", self.database.source("secret", "public.orders"))
        reader = self.platform.start("console", {"connect.url": self.worker.url, "highwater.console.read.only": "true"})
        self.addCleanup(reader.kill)
        bodies = []

        def note(route):
            response = route.fetch()
            bodies.append(response.text())
            route.fulfill(response=response)

        self.page.route("**/api/proxy/connect/**", note)
        self.page.goto("/connectors/secret-capture/config")
        self.fill({"tasks.max": "1"}, self.main)
        self.click("JSON")
        expect(self.field("Configuration as JSON")).to_have_value(re.compile(r'"database.password": "\[hidden\]"'))
        self.click("Save")
        self.sees("Restart task")
        self.assertEqual([self.stored("secret-capture")[key] for key in ("database.password", "tasks.max")], [PASSWORD, "1"])
        self.assertTrue(self.page.request.post(f"{reader.url}/api/login", data={"user": "admin", "password": "secret"}).ok)
        self.page.goto(f"{reader.url}/connectors/secret-capture/config")
        expect(self.main.locator(".code")).to_contain_text("[hidden]")
        self.page.unroute_all(behavior="wait")
        self.assertTrue(any("database.password" in body for body in bodies))
        self.assertEqual([body for body in bodies if PASSWORD in body], [])

    def test_the_form_names_the_field_at_fault(self):
        self.page.goto(f"/connectors?create=true&class={POSTGRES}")
        self.fill({"name": "typed", "topic.prefix": "typed", "database.port": str(self.database.port), "database.hostname": "127.0.0.1",
                   "database.user": USER, "database.dbname": "postgres", "database.password": "mistyped"}, self.main)
        self.expect_message("database.password", "may be wrong")
        expect(self.field("database.password")).to_be_focused()
        self.sees("password authentication failed")
        self.shot("connector-warning")
        self.fill({"database.password": PASSWORD, "database.dbname": "absent"}, self.main)
        self.expect_message("database.dbname", "does not exist")
        self.fill({"database.dbname": "postgres", "database.user": "nobody"}, self.main)
        self.expect_message("database.user", "may be wrong")
        self.fill({"database.user": USER, "table.include.list": "orders"}, self.main)
        self.expect_message("table.include.list", "write SCHEMA.orders")
        self.click("Create")
        expect(self.main.get_by_role("alert")).to_contain_text("Correct 1 setting")
        self.fill({"table.include.list": "public.orders,public.oders"}, self.main)
        missing = "does not find in the database: public.oders"
        self.expect_message("table.include.list", missing)
        self.click("JSON")
        self.sees(missing)
        self.addCleanup(self.worker.delete, path_of("typed"))
        self.click("Create")
        self.sees("Restart task")
        expect(self.page.get_by_role("region", name="Warnings")).to_contain_text(missing)

    def test_a_repair_can_delete_the_rows_of_others(self):
        self.create("repaired", self.database.source("repaired", "public.orders") | JSON | {"status.update.interval.ms": 100})
        self.create("repaired-copy", self.database.change_event_sink("copy") | JSON | {"topics": "repaired.public.orders"})
        until(PATIENCE, "the copy", lambda: len(self.database.rows("TABLE copy")) == 2)
        self.database.run("INSERT INTO copy (id, n) VALUES (9, 9)")
        repair = {"Repair: resend rows, and delete extra rows that this pipeline wrote": True}
        self.page.goto("/connectors/repaired-copy/verification")
        self.click("Verify")
        self.submit("Start", repair | {"Only show the plan": True})
        self.sees("--delete-other-rows 1")
        self.click("Verify")
        self.submit("Verify and repair", repair | {"Other rows to delete, at most": "1"})
        expect(self.rows.first).to_contain_text("Equal")
        self.assertEqual(self.database.run("SELECT id FROM copy ORDER BY id"), "1\n2")
