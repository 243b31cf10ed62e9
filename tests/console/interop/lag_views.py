"""A group with a stuck member reads the package index: its lag, a search in its topics and its reset in the browser."""

import re

from playwright.sync_api import expect

from tests.console.index_application import AVRO_TOPIC, GROUP, JSON_TOPIC, STUCK
from tests.console.interop.browser import BrowserTest
from tests.console.stuck_group import STUCK_PARTITION, StuckGroup


class LagViews(BrowserTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.group = cls.enterClassContext(StuckGroup()).start()
        cls.console = cls.group.console

    def expect_figure(self, label: str, value: str | re.Pattern[str]) -> None:
        expect(self.main.locator(".stats > div").filter(has_text=label).locator("dd")).to_have_text(value)

    def test_a_stuck_member_is_found_and_its_partitions_are_reset(self) -> None:
        self.page.goto(f"/topics/{JSON_TOPIC}/consumers")
        expect(self.row(GROUP)).to_contain_text(JSON_TOPIC)  # it has never committed
        self.group.write_index()
        stuck = self.group.counts[STUCK_PARTITION]

        self.page.goto("/clients")
        expect(self.row("packages-json-2").filter(has_text=GROUP)).to_contain_text(f"{2 * stuck:,}")
        self.shot("lagging-groups")
        self.page.goto("/groups")
        expect(self.row(GROUP).locator("td[data-title='Lag']")).to_have_text(f"{2 * stuck:,}")
        self.follow(GROUP)
        self.expect_figure("Total lag", f"{2 * stuck:,}")
        self.expect_figure("Oldest unread", re.compile(r"^3(\.0\d)? h$"))
        self.sees("no commit in packages-avro-2, packages-json-2")
        members = self.main.locator(".card", has=self.page.get_by_role("heading", name="Members")).locator("tbody tr")
        expect(members.filter(has_text=STUCK).locator("td[data-title='Lag']")).to_have_text(f"{2 * stuck:,}")
        for topic, hours in (JSON_TOPIC, 3), (AVRO_TOPIC, 2):
            expect(self.row("no commit").filter(has_text=topic).locator("td")).to_have_text(
                [topic, str(STUCK_PARTITION), STUCK, "no commit", f"{stuck:,}", re.compile(rf"^{hours}(\.0\d)? h$"), f"{stuck:,}"])
        self.row("no commit").last.scroll_into_view_if_needed()
        self.shot("group-stuck")
        self.row("no commit").last.get_by_title("Show the next records").click()
        expect(self.rows.first).to_contain_text(self.group.rows[STUCK_PARTITION]["package"])

        name, packages = self.group.maintainer_with_umlaut()
        for topic in JSON_TOPIC, AVRO_TOPIC:
            self.page.goto(f"/topics/{topic}")
            self.main.get_by_role("searchbox").fill(name)
            expect(self.rows).to_have_count(len(packages))
            expect(self.row(name)).to_have_count(len(packages))

        self.group.stop_members()
        self.page.goto(f"/groups/{GROUP}")
        self.expect_figure("Total lag", f"{2 * stuck:,}")
        self.click("Reset offsets")
        self.fill({"Reset to": "A relative offset"})
        self.click("Preview")
        expect(self.dialog).to_contain_text("leaves out 2 partitions without an offset: packages-avro-2, packages-json-2")
        self.fill({"Reset to": "Earliest"})
        self.click("Preview")
        expect(self.dialog.locator("tr", has_text="first commit")).to_have_count(2)
        self.shot("reset-stuck")
        self.submit("Reset 6 partitions")
        self.expect_figure("Total lag", f"{2 * len(self.group.rows):,}")
        self.assertEqual(self.group.read_from_the_end(), 2 * len(self.group.rows))
