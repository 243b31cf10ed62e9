"""Moves, users, quotas, topics, settings and groups: each dialog does what it shows, and reports what happened."""

import json
import re
import subprocess

from playwright.sync_api import expect

from tests.console.interop.secured import SecuredTest
from tests.console.slow_moves import cancel, create_heavy_topic, end_moves, running_moves, set_cordon
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SCRAM, Refused, SaslConnection


class AdminTest(SecuredTest):
    def create(self, name, partitions=1, **config):
        self.assertEqual(self.console.post("/api/topics", {"name": name, "partitions": partitions, "config": config}).status, 200)
        until(PATIENCE, "the leaders", lambda: self.console.get(f"/api/topics/{name}").json().get("records") == 0)

    def card(self, title):
        return self.main.locator(".card", has=self.page.get_by_role("heading", name=title, exact=True))

    def figure(self, label):
        return self.main.locator(".stats > div").filter(has_text=label).locator("dd")

    def refuses(self, action, text):
        self.click(action, self.dialog)
        expect(self.dialog.get_by_role("alert").last).to_contain_text(text)


class MoveViews(AdminTest):
    own_platform, package_count = True, 3

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        create_heavy_topic(cls.platform, cls.console, "heavy", 6)

    def tearDown(self):
        super().tearDown()
        end_moves(self.console)

    def open_move(self, topic, index):
        self.page.goto(f"/topics/{topic}/partitions")
        self.click("Move", self.rows.nth(index))

    def test_a_move_without_a_rate_shows_and_keeps_the_one_in_force(self):
        self.open_move("heavy", 0)
        expect(self.dialog.get_by_label("Throttle")).to_have_attribute("placeholder", "50")
        self.submit("Reassign", {"Replicas": "2", "Throttle": "0.125"})
        self.open_move("heavy", 1)
        expect(self.dialog).to_contain_text("Moves now run at 128 KiB/s")
        self.shot("move-rate")
        self.submit("Reassign", {"Replicas": "3"})
        self.follow("Reassignments")
        expect(self.main.locator("td[data-title=Throttled]")).to_have_text(["yes", "yes"])
        self.sees("Throttled moves share 128 KiB/s")
        self.shot("moves-throttled")

    def test_a_cordoned_broker_is_not_ticked_and_stops_the_whole_plan(self):
        self.page.goto("/reassignments")
        self.click("Plan a reassignment")
        self.fill({"Topics": "heavy"})
        self.click("Preview")
        expect(self.dialog).to_contain_text("+3")
        set_cordon(self.console, 3, True)
        self.addCleanup(set_cordon, self.console, 3, False)
        self.refuses("Reassign 4 partitions", "Broker 3 is cordoned, so nothing was moved")
        self.assertEqual(running_moves(self.console), [])
        self.click("Cancel", self.dialog)
        self.click("Plan a reassignment")
        expect(self.dialog.get_by_label("Broker 2")).to_be_checked()
        expect(self.dialog.get_by_label("Broker 3, cordoned")).not_to_be_checked()

    def test_the_cancelled_moves_of_a_plan_are_neither_done_nor_copied(self):
        self.page.goto("/balance")
        self.click("Execute plan")
        self.submit("Start", {"Throttle": "0.125"})
        moves = until(PATIENCE, "four moves", lambda: (found := running_moves(self.console)) and {move["topic"] for move in found} == {"heavy"} and found)
        planned = self.console.get("/api/balance").json()["moves"]
        cancel(self.console, moves[1:])
        expect(self.card("In progress").locator("tbody tr")).to_have_count(1)
        cancel(self.console, moves[:1])
        self.sees("cancelled by another client")
        done = int(self.figure("Partitions").inner_text().split()[0])
        self.assertLessEqual(done, planned - len(moves))
        expect(self.figure("Copied")).to_have_text(re.compile(r"^[\d.]+ (B|KiB) of [\d.]+ MiB"))

    def test_the_warning_about_a_missing_throttle_stays(self):
        self.platform.tool("topics", "--create", "--topic", "stray", "--replica-assignment", "1")
        self.addCleanup(self.console.delete, "/api/topics/stray?confirm=true")
        self.platform.allow("mover", "Alter", "--cluster")
        self.platform.allow("mover", "Describe", "--topic", "stray")
        self.log_in(*self.platform.add_user("mover"))
        # A replica on a stopped broker never catches up.
        node = self.platform.cluster.nodes[3]
        node.stop()
        self.addCleanup(until, PATIENCE, "the broker", lambda: self.console.get("/api/health").json().get("status") == "healthy")
        self.addCleanup(node.start)
        self.open_move("stray", 0)
        expect(self.dialog).to_contain_text("The rate in force could not be read")
        self.submit("Reassign", {"Replicas": "1, 3"})
        expect(self.page.get_by_text("Reassignment started")).to_have_count(0)  # the toast has come and gone
        expect(self.page.get_by_role("region", name="Warnings")).to_contain_text("not throttled")
        self.log_in("admin")
        self.page.goto("/reassignments")
        expect(self.row("stray")).to_contain_text("not throttled")


class UserViews(AdminTest):
    def accepted_mechanisms(self, user, password):
        accepted = []
        for mechanism in SCRAM:
            with SaslConnection(self.platform.cluster.nodes[1].port) as connection:
                try:
                    connection.scram(user, password, mechanism)
                    accepted.append(mechanism)
                except Refused:
                    pass
        return accepted

    def test_a_changed_password_ends_the_old_one_of_both_mechanisms(self):
        for mechanism in SCRAM:
            self.platform.tool("configs", "--alter", "--user", "twofold", "--add-config", f"{mechanism}=[password=old]")
        until(PATIENCE, "both", lambda: self.accepted_mechanisms("twofold", "old") == list(SCRAM))
        self.page.goto("/users?q=twofold")
        expect(self.rows).to_have_count(2)
        self.click("Change password", self.rows.first)
        expect(self.dialog).to_contain_text(re.compile(r"For SCRAM-SHA-\d+ and SCRAM-SHA-\d+"))
        self.submit("Save", {"Password": "new"})
        until(PATIENCE, "the new password", lambda: self.accepted_mechanisms("twofold", "new") == list(SCRAM))
        self.assertEqual(self.accepted_mechanisms("twofold", "old"), [])

    def test_a_user_and_an_acl_get_the_names_that_were_meant(self):
        self.page.goto("/users?q=carla")
        self.click("Add user")
        self.fill({"Name": "car\u200bla", "Password": "secret"})
        self.refuses("Save", "U+200B")
        self.submit("Save", {"Name": "carla "})
        expect(self.rows).to_have_count(1)
        self.log_in("carla")
        self.log_in("admin")
        self.page.goto("/acls?q=carla")
        self.click("Add ACL")
        self.submit("Add", {"Principal": "user: carla ", "Name": " packages ", "Read": True})
        expect(self.rows).to_have_count(1)
        self.assertEqual([acl["name"] for acl in self.console.get("/api/acls").json() if acl["principal"] == "User:carla"], ["packages"])

    def quotas_of(self, user):
        return [each["quotas"] for each in self.console.get("/api/quotas").json() if each["entity"] == {"user": user}]

    def test_a_quota_reaches_its_user_and_shows_what_is_there(self):
        self.page.goto("/quotas")
        self.click("Add quota")
        self.submit("Save", {"User": "User:dana ", "Produce (bytes/s)": "1048576"})
        expect(self.row("User dana")).to_contain_text("1 MiB/s")
        self.click("Add quota")
        self.fill({"User": "dana"})
        expect(self.dialog.get_by_label("Produce (bytes/s)")).to_have_value("1048576")
        expect(self.dialog).to_contain_text("has quotas already: Produce 1 MiB/s")
        self.shot("quota-exists")
        self.platform.tool("configs", "--alter", "--user", "dana", "--add-config", "producer_byte_rate=5000")
        until(PATIENCE, "the other change", lambda: self.quotas_of("dana") == [{"producer_byte_rate": 5000}])
        self.fill({"Produce (bytes/s)": "7000"})
        self.refuses("Save", "Somebody else has set producer_byte_rate to 5000")
        self.submit("Save", {"Produce (bytes/s)": "1048576", "Consume (bytes/s)": "9000"})
        until(PATIENCE, "both limits", lambda: self.quotas_of("dana") == [{"producer_byte_rate": 5000, "consumer_byte_rate": 9000}])


class TopicViews(AdminTest):
    def test_a_setting_that_is_given_twice_is_refused(self):
        self.page.goto("/topics")
        self.click("Create topic")
        self.fill({"Name": "twice", "Retention": "Unlimited", "Other settings": "retention.ms=1000"})
        self.refuses("Create", "retention.ms is set both by Retention and under Other settings")
        self.fill({"Other settings": "segment.ms=600000\nsegment.ms=700000"})
        self.refuses("Create", "segment.ms is set twice")
        self.assertEqual(self.console.get("/api/topics/twice").status, 404)

    def test_an_edit_does_not_undo_the_change_of_another_user(self):
        self.create("contested")
        self.addCleanup(self.console.request, "PATCH", "/api/brokers/1/config", {"config": {"log.cleaner.backoff.ms": None}})
        for path, owner, key in (("topics/contested", ["--topic", "contested"], "segment.jitter.ms"), ("brokers/1", ["--broker", "1"], "log.cleaner.backoff.ms")):
            self.page.goto(f"/{path}{'/config' if 'topics' in path else ''}?q={key}")
            self.click("Edit", self.row(key))
            expect(self.dialog.get_by_role("button", name="Save")).to_be_disabled()
            self.platform.tool("configs", "--alter", *owner, "--add-config", f"{key}=777")
            until(PATIENCE, "the other change", lambda path=path: "777" in [entry["value"] for entry in self.console.get(f"/api/{path}/config").json()])
            self.fill({"Value": "888"})
            self.refuses("Save", f"Somebody else has set {key} to '777'")
            self.click("Cancel", self.dialog)
            expect(self.row(key)).to_contain_text("777")
            self.click("Edit", self.row(key))
            self.submit("Save", {"Value": "888"})
            expect(self.row(key)).to_contain_text("888")

    def test_the_dialogs_say_beforehand_what_a_purge_or_deletion_would_do(self):
        self.create("keyed", **{"cleanup.policy": "compact"})
        self.page.goto("/topics/keyed")
        self.sees("in sync")
        self.click("Purge")
        expect(self.dialog).to_contain_text("has cleanup.policy=compact")
        expect(self.dialog.get_by_role("textbox")).to_have_count(0)
        self.click("Close")
        self.click("Delete")
        expect(self.dialog).to_contain_text("brings it back, empty and with default settings")
        self.shot("delete-hint")


class GroupViews(AdminTest):
    def committed(self, group):
        return [row["committed"] for row in self.console.get(f"/api/group?id={group}").json()["offsets"]]

    def test_a_reset_needs_its_own_confirmation_and_leaves_the_old_offsets_in_view(self):
        self.platform.tool("group", "reset", "rewound", "--yes", "--topic", "packages", "--to", "123")
        self.page.goto("/groups/rewound")
        self.click("Reset offsets")
        self.dialog.get_by_label("Partition").press("Enter")
        self.page.keyboard.press("Enter")
        expect(self.dialog).to_contain_text("replays 123")
        self.page.keyboard.press("Enter")
        self.shot("reset-preview")
        self.assertEqual(self.committed("rewound"), [123] * 3)
        self.submit("Reset 3 partitions")
        expect(self.card("Last reset").locator("td[data-title='Old offset']")).to_have_text(["123"] * 3)
        self.assertEqual(self.committed("rewound"), [0] * 3)
        self.shot("reset-done")

    def test_members_with_one_client_id_are_told_apart_and_each_has_its_lag(self):
        self.create("halves", 2)
        for index, records in enumerate((3, 40)):
            self.platform.tool("produce", "halves", "-p", str(index), input="x\n" * records)
        for _ in range(2):
            member = self.enterContext(subprocess.Popen([*self.platform.kcat, "-G", "twins", "-X", "enable.auto.offset.store=false", "-q", "halves"],
                                                         stdout=subprocess.DEVNULL))
            self.addCleanup(member.kill)
        self.page.goto("/groups/twins")
        members = self.card("Members")
        expect(members.locator("td[data-title=Partitions]")).to_have_text(["1", "1"])
        names = json.loads(self.platform.tool("group", "show", "twins", "--json"))["lag"]["partitions"]
        self.assertNotEqual(names[0]["members"], names[1]["members"])
        for row, lag in zip(names, ("3", "40"), strict=True):
            expect(members.locator("tr", has_text=row["members"][0]).locator("td[data-title=Lag]")).to_have_text(lag)
            expect(self.card("Offsets").locator("tr", has_text=row["members"][0]).locator("td[data-title=Lag]")).to_have_text(lag)
        members.scroll_into_view_if_needed()
        self.shot("group-members")
        expect(self.main.locator(".chart b").first).to_have_text("43")
