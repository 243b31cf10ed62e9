"""Uses every view of the console as a person would."""

import csv
import json
import re
import tempfile
import time
import unittest

from playwright.sync_api import expect

from tests.console.interop.browser import BrowserTest
from tests.console.interop.shop import Shop
from tests.console.servers import IS_APACHE, Platform, new_cluster
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client

HEALTHY = "no known problem" if IS_APACHE else "healthy"  # Apache's brokers do not report damaged logs and stalled disks
MARKUP = '<img src=x onerror=alert(1)><b id="injected">x</b>'


class Views(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.shop = cls.enterClassContext(Shop(BINARY)).start()
        cls.console = cls.shop.console

    def produce(self, topic, **record):
        response = self.console.post(f"/api/topics/{topic}/records", record)
        self.assertEqual(response.status, 200, response)

    def commit(self, group, topic, offset):
        body = {"offsets": [{"topic": topic, "partition": 0, "offset": offset}]}
        self.assertEqual(self.console.put(f"/api/group/offsets?id={group}&confirm=true", body).status, 200)

    def test_a_topic_from_creation_to_deletion(self):
        self.page.goto("/topics")
        self.click("Create topic")
        self.fill({"Name": "no spaces", "Partitions": "2", "Retention": "1 day"})
        self.click("Create", self.dialog)
        expect(self.dialog.get_by_role("alert")).to_contain_text("no spaces")
        self.shot("create-topic")
        self.submit("Create", {"Name": "returns"})
        self.sees("This topic is empty")
        self.click("Produce")
        self.fill({"Key": "r-1", "Value": '{"id": 9007199254740993}', "Headers": "source=console"})
        self.shot("produce")
        self.submit("Produce")
        self.row("r-1").click()
        expect(self.dialog).to_contain_text('"id": 9007199254740993')
        expect(self.dialog).to_contain_text("source: console")
        self.page.keyboard.press("Escape")
        self.follow("Configuration")
        expect(self.rows.first).to_contain_text("86400000 1 d")
        self.shot("config")
        self.click("Edit", self.rows.first)
        self.fill({"Value": "7200000"})
        self.click("Save", self.dialog)
        expect(self.dialog).to_contain_text("records older than 2 hours will be deleted")
        self.submit("Save anyway")
        expect(self.rows.first).to_contain_text("2 h")
        self.click("Add partitions")
        self.submit("Add")
        self.sees("3 partitions")
        self.click("Purge")
        self.submit("Delete records anyway", {"Type returns to confirm": "returns"})
        self.sees("0 records")
        self.click("Delete")
        expect(self.dialog.get_by_role("button", name="Delete topic")).to_be_disabled()
        self.shot("confirm")
        self.submit("Delete topic" if IS_APACHE else "Delete topic anyway", {"Type returns to confirm": "returns"})  # only ours report producers
        expect(self.row("orders")).to_be_visible()
        expect(self.row("returns")).to_have_count(0)

    def test_records_are_found_by_offset_time_and_text_and_tailed(self):
        self.shop.create("audit")
        for i in range(60):
            if i == 55:
                cut = int(time.time() * 1000)
            self.produce("audit", value=f"entry {i}.")
        self.page.goto("/topics/audit")
        expect(self.rows.first).to_contain_text("entry 59.")
        self.click("Load more")
        expect(self.rows).to_have_count(60)
        self.fill({"Start": "Offset", "Offset": "42"}, self.main)
        expect(self.rows.first).to_contain_text("entry 42.")
        self.page.reload()
        expect(self.rows).to_have_count(18)
        self.page.goto(f"/topics/audit?from=time&at={cut}")
        expect(self.rows).to_have_count(5)
        self.click("Live tail")
        self.main.get_by_role("searchbox").fill("7.")
        expect(self.rows).to_have_count(6)
        self.produce("audit", value="other")
        self.produce("audit", value="late 7.")
        expect(self.rows.first).to_contain_text("late 7.")
        self.console.stop()
        self.console.start().wait_ready()
        self.produce("audit", value="after a restart 7.")
        expect(self.rows.first).to_contain_text("after a restart")
        expect(self.rows).to_have_count(8)

    def test_markup_formulas_binary_and_large_records_stay_what_they_are(self):
        self.shop.create("odd")
        self.produce("odd", key=MARKUP, value=MARKUP, headers=[{"key": MARKUP, "value": MARKUP}])
        self.produce("odd", key="formula", value="=SUM(A1:A9)")
        self.produce("odd", key="binary", value={"format": "hex", "text": bytes(range(256)).hex()})
        self.produce("odd", key="large", value="word " * 200_000 + "the end")
        self.page.goto("/topics/odd")
        self.row(MARKUP).click()
        expect(self.dialog.locator("pre")).to_have_text([MARKUP, MARKUP, f"{MARKUP}: {MARKUP}"])
        expect(self.page.locator("#injected")).to_have_count(0)
        self.click("Close")
        self.shot("odd-records")
        self.row("binary").click()
        expect(self.dialog).to_contain_text("4e 4f @ABCDEFGHIJKLMNO")
        self.shot("binary")
        self.click("Close")
        self.row("large").click()
        self.click("Show all 1,000,007 characters")
        expect(self.dialog).to_contain_text("word the end")
        self.click("Close")
        self.click("Export")
        with self.page.expect_download() as download:
            self.submit("Download", {"Format": "CSV"})
        csv.field_size_limit(2_000_000)
        with open(download.value.path(), encoding="utf-8-sig", newline="") as file:
            self.assertEqual([row["value"] for row in csv.DictReader(file)][:2], [MARKUP, "'=SUM(A1:A9)"])

    def test_markup_in_group_and_client_ids_stays_text(self):
        self.commit("..", "orders", 0)
        speaker = group_client.Speaker(self.shop.cluster.nodes[1].port)
        port = speaker.call(10, 3, {"Key": MARKUP})["Port"]
        member = group_client.ClassicMember(port, MARKUP, MARKUP, ["orders"])
        group_client.gather([member], [{"orders": [0]}])
        self.page.goto("/groups")
        self.follow(MARKUP)
        expect(self.page.get_by_role("heading", level=1)).to_have_text(MARKUP)
        expect(self.rows.last.locator("td").first).to_have_text(MARKUP)
        expect(self.page.locator("#injected")).to_have_count(0)
        member.leave()
        speaker.close(), member.speaker.close()
        for name in MARKUP, "..":
            self.page.goto("/groups")
            self.follow(name)
            self.click("Delete")
            self.submit("Delete group")

    def test_records_are_encoded_and_decoded_by_schema(self):
        avro = {"type": "record", "name": "Parcel", "fields": [{"name": "grams", "type": "int"}]}
        schemas = {"AVRO": json.dumps(avro), "PROTOBUF": 'syntax = "proto3"; message Parcel { int32 grams = 1; }',
                   "JSON": json.dumps({"type": "object", "properties": {"grams": {"type": "integer"}}})}
        for kind, schema in schemas.items():
            topic = f"parcels-{kind.lower()}"
            self.shop.create(topic)
            self.assertEqual(self.shop.registry.post(f"/subjects/{topic}-value/versions", {"schemaType": kind, "schema": schema}).status, 200)
            self.produce(topic, key="unknown schema", value={"format": "hex", "text": "000000ffff01"})
            self.page.goto(f"/topics/{topic}")
            self.click("Produce")
            self.fill({"Value format": "JSON, by schema", "Value": '{"grams": "heavy"}'})
            self.click("Produce", self.dialog)
            expect(self.dialog.get_by_role("alert")).to_contain_text("grams")
            self.submit("Produce", {"Value": '{"grams": 250}'})
            expect(self.rows.first).to_contain_text(re.compile(kind.lower() + r' {"grams": ?250}'))
            expect(self.rows.last).to_contain_text("00 00 00 ff ff 01")

    def test_offsets_are_reset_after_a_preview(self):
        self.commit("reporting", "orders", 3)
        self.page.goto("/groups/reporting")
        self.click("Reset offsets")
        self.click("Preview")
        expect(self.dialog).to_contain_text("replays 3")
        expect(self.dialog).to_contain_text("leaves out 5 partitions")
        self.shot("reset")
        self.assertEqual(self.console.get("/api/group?id=reporting").json()["offsets"][0]["committed"], 3)
        self.submit("Reset 1 partition")
        self.click("Dismiss")
        expect(self.rows.first.get_by_title("Show the next records")).to_have_text("0")

    def test_the_balance_page_shows_a_plan_and_refuses_an_impossible_drain(self):
        self.page.goto("/balance")
        self.sees("Before and after")
        expect(self.row("zone-c")).to_contain_text("up")
        self.shot("balance")
        self.main.get_by_label("Broker 3").check()
        self.sees("Broker 3 cannot be drained")

    def test_reassignments_are_planned_started_and_cancelled(self):
        self.shop.create("moved", 2)
        self.page.goto("/reassignments")
        self.click("Plan a reassignment")
        self.fill({"Topics": "moved", "Broker 3 (zone-c)": False, "Replication factor": "2"})
        self.click("Preview")
        expect(self.dialog).to_contain_text("−3")
        self.shot("plan")
        self.submit("Reassign 2 partitions")
        self.page.goto("/topics/moved/partitions")
        expect(self.row("2/2")).to_have_count(2)
        expect(self.main.get_by_role("img", name="on broker 3")).to_have_count(0)
        # A replica on a stopped broker never catches up.
        self.shop.cluster.nodes[3].stop()
        self.click("Move", self.rows.first)
        self.submit("Reassign", {"Replicas": "1, 3"})
        self.follow("Reassignments")
        expect(self.row("moved")).to_contain_text("+3")
        self.shot("reassignments")
        self.click("Cancel")
        self.submit("Cancel reassignment")
        self.sees("No reassignment is in progress")
        self.recover(3)

    def recover(self, broker):
        self.shop.cluster.nodes[broker].start()
        self.follow("Overview")
        self.sees(HEALTHY)
        self.follow("Reassignments")
        self.click("Elect preferred leaders")
        self.submit("Elect")

    def test_a_killed_leader_is_replaced_on_the_map(self):
        self.page.goto("/partitions?q=orders")
        row = self.main.get_by_role("row", name="orders-0")
        leader = int(re.search(r"broker (\d)", row.get_by_role("img", name=re.compile("^Leader")).get_attribute("aria-label"))[1])
        self.shop.cluster.nodes[leader].kill()
        expect(row.get_by_role("img", name=f"Offline on broker {leader}")).to_be_visible()
        expect(row.get_by_role("img", name=re.compile(rf"^Leader on broker [^{leader}], log end \d"))).to_be_visible()
        expect(row.get_by_role("img", name=re.compile(r"^In sync on broker \d, log end \d"))).to_be_visible()
        expect(row).to_contain_text("2/3")
        self.main.get_by_role("searchbox").fill("")
        self.sees("payments")
        self.shot("map-degraded")
        self.follow("Overview")
        self.sees("degraded")
        self.shot("overview-degraded")
        self.follow("Show on the map")
        expect(self.row("2/3").first).to_be_visible()
        self.follow("Balance")
        expect(self.row("down").locator("td[data-title=Leaders]")).to_have_text("0")
        self.shot("balance-degraded")
        self.recover(leader)
        self.follow("Partition map")
        expect(row.get_by_role("img", name=re.compile(f"^Leader on broker {leader}"))).to_be_visible()

    def test_the_keyboard_is_enough(self):
        self.page.goto("/")
        self.sees("Brokers up")
        keys = self.page.keyboard
        keys.press("Control+k")
        keys.type("topi")
        keys.press("Enter")
        expect(self.row("orders")).to_be_visible()
        keys.press("/")
        keys.type("pa")
        expect(self.rows.first).to_contain_text("page-views")
        for _ in range(self.main.get_by_role("columnheader").count() + 2):  # the checkbox and the column titles come first
            keys.press("Tab")
        expect(self.page.get_by_role("link", name="page-views")).to_be_focused()
        keys.press("ArrowDown")
        keys.press("ArrowUp")
        keys.press("Enter")
        expect(self.page).to_have_url(re.compile("/topics/page-views$"))
        produce = self.page.get_by_role("button", name="Produce")
        keys.press("Tab")  # towards the button; Enter twice in a row would be one gesture
        produce.press("Enter")
        expect(self.dialog.get_by_label("Key", exact=True)).to_be_focused()
        keys.press("Escape")
        expect(produce).to_be_focused()
        self.page.go_back()
        expect(self.main.get_by_role("searchbox")).to_have_value("pa")

    def test_views_open_by_url_in_light_and_dark(self):
        views = {"overview": ("/", "Records per second" if IS_APACHE else "Consumer lag"), "map": ("/partitions", "Rack zone-b"), "broker": ("/brokers/2", "Edit"),
                 "topics": ("/topics", "iB"), "records": ("/topics/orders", "order-"), "consumers": ("/topics/orders/consumers", "billing"),
                 "groups": ("/groups", "orders, payments"), "group": ("/groups/billing", "billing-1"), "acls-off": ("/acls", "Not available"),
                 "missing": ("/topics/missing", "does not exist")}
        for name, (path, text) in views.items():
            self.page.goto(path)
            self.sees(text)
            for theme in "light", "dark":
                expect(self.page.locator("html")).to_have_attribute("data-theme", theme)
                self.shot(f"{name}-{theme}")
                self.click("Switch theme")
        self.page.goto("/")
        expect(self.main.locator(".chart b").first).to_have_text(re.compile("^[1-9]"))
        self.shot("charts")


class Balancing(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cluster = cls.enterClassContext(new_cluster(cls.enterClassContext(tempfile.TemporaryDirectory()), BINARY, (1, 2)))
        cluster.create_topic("uneven", [[1, 2]] * 4)  # only leaders move, so the plan does not depend on free disk space
        cls.console = cls.enterClassContext(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap)).start("console")
        until(PATIENCE, "two brokers", lambda: [each["state"] for each in cls.console.get("/api/health").json()["brokers"]] == ["up", "up"])

    def test_a_plan_is_shown_and_carried_out(self):
        self.page.goto("/balance")
        expect(self.rows.first.locator("td[data-title=Leaders]")).to_have_text("4 → 2")
        self.shot("balance-plan")
        self.click("Execute plan")
        self.shot("balance-start")
        self.submit("Start")
        self.sees("2 of 2")
        self.sees("Nothing to move")
        self.shot("balance-done")


class Secured(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.platform = cls.enterClassContext(Platform(BINARY, {"offsets.topic.num.partitions": "1"}, secure=True))
        cls.console = cls.platform.start("console")
        cls.console.post("/api/topics", {"name": "salaries"})
        until(PATIENCE, "a record", lambda: cls.console.post("/api/topics/salaries/records", {"value": "hidden"}).status == 200)
        cls.console.put("/api/group/offsets?id=payroll", {"offsets": [{"topic": "salaries", "partition": 0, "offset": 0}]})

    def log_in(self, user, password):
        self.fill({"User": user, "Password": password}, self.main)
        self.click("Log in")

    def test_an_administrator_manages_users_acls_and_quotas(self):
        self.page.goto("/users")
        self.log_in("admin", "wrong")
        self.sees("rejected")
        self.shot("login")
        self.log_in(*self.platform.auth)
        self.click("Add user")
        self.submit("Save", {"Name": "reporting", "Password": "secret"})
        expect(self.row("reporting")).to_be_visible()
        self.shot("users")
        self.follow("reporting")
        self.click("Add ACL")
        self.fill({"Principal": "reporting", "Match": "Prefixed", "Name": "sal", "Read": True, "Write": True})
        self.shot("add-acl")
        self.submit("Add")
        expect(self.rows).to_have_count(2)
        self.shot("acls")
        self.click("Delete", self.row("Write"))
        self.submit("Delete ACL")
        expect(self.rows).to_have_count(1)
        self.follow("Quotas")
        self.click("Add quota")
        self.submit("Save", {"User": "reporting", "Consume (bytes/s)": "1048576"})
        expect(self.row("reporting")).to_contain_text("1 MiB/s")
        self.shot("quotas")
        self.click("Delete")
        self.submit("Delete quotas")
        self.sees("No quotas")
        self.click("Log out")
        self.log_in("reporting", "secret")
        self.follow("Topics")
        self.follow("salaries")
        self.sees("hidden")
        self.click("Delete")
        self.fill({"Type salaries to confirm": "salaries"})
        self.click("Delete topic anyway", self.dialog)  # the group payroll has an offset
        expect(self.dialog.get_by_role("alert").last).to_contain_text(re.compile("authoriz", re.IGNORECASE))

    def test_a_user_without_rights_sees_and_changes_nothing(self):
        self.page.goto("/")
        self.log_in(*self.platform.add_user("nobody"))
        self.sees("The charts need DESCRIBE")
        self.shot("no-rights-overview")
        denied = "You do not have access"
        for path, text in {"/partitions": "No partitions", "/groups": "No consumer groups", "/reassignments": denied, "/acls": denied,
                           "/users": denied, "/quotas": denied, "/groups/payroll": denied, "/topics/salaries": denied, "/topics": "No topics"}.items():
            self.page.goto(path)
            self.sees(text)
            expect(self.rows).to_have_count(0)
        self.click("Create topic")
        self.fill({"Name": "mine"})
        self.click("Create", self.dialog)
        expect(self.dialog.get_by_role("alert")).to_contain_text(re.compile("authoriz", re.IGNORECASE))
        self.assertEqual([topic["name"] for topic in self.console.get("/api/topics").json() if not topic["internal"]], ["salaries"])


class ManyTopics(BrowserTest):
    """Asserts that the pages stay small, and prints how long each step takes."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        platform = cls.enterClassContext(Platform(BINARY))
        speaker = group_client.Speaker(platform.node.port)
        for first in range(0, 10_000, 1000):
            topics = [{"Name": f"tenant-{i:05}", "NumPartitions": 1, "ReplicationFactor": 1} for i in range(first, first + 1000)]
            created = speaker.call(19, 5, {"Topics": topics, "timeoutMs": 120_000, "TimeoutMs": 120_000})
            assert not any(topic["ErrorCode"] for topic in created["Topics"]), created
        speaker.close()
        cls.console = platform.start("console")
        until(5 * PATIENCE, "the last topic", lambda: cls.console.post("/api/topics/tenant-09999/records", {"value": "last"}).status == 200)

    def step(self, name, action, text):
        start = time.monotonic()
        action()
        self.main.get_by_text(text).first.wait_for()
        print(f"{name}: {time.monotonic() - start:.2f} s", flush=True)
        self.assertLess(self.page.locator("*").count(), 3000)

    def test_ten_thousand_topics_stay_usable(self):
        search = self.main.get_by_role("searchbox")
        self.step("overview", lambda: self.page.goto("/"), "10,000")
        self.step("topic list", lambda: self.follow("Topics"), "1–50 of 10,000")
        self.step("sizes", lambda: None, "0 B")
        self.shot("many-topics")
        self.step("sort by records", lambda: self.click("Records"), "tenant-09999")
        self.step("filter", lambda: search.fill("0777"), "tenant-07779")
        self.step("partition map", lambda: self.follow("Partition map"), "1–100 of 10,000")
        self.step("next page of the map", lambda: self.click("Next"), "tenant-00100")
        self.page.keyboard.press("Control+k")
        self.page.keyboard.type("09999")
        self.step("go to a topic's records", self.dialog.get_by_role("option").click, "last")


if __name__ == "__main__":
    unittest.main()
