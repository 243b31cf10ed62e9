"""Opens every page of a console with all services, as a writable and as a read-only cluster."""

import re
from pathlib import Path

from playwright.sync_api import expect

from tests.console.interop.all_pages import CHANGES, LONG, PAGES, STREAMS_GROUP, AllPagesTest
from tests.console.interop.browser import PHONE
from tests.harness.waiting import PATIENCE, until


class Pages(AllPagesTest):
    def visit_all(self, cluster: str) -> None:
        for path, text in self.pages.items():
            with self.subTest(path):
                self.page.goto(cluster + path)
                self.sees(text)
                if cluster:
                    expect(self.main.locator(":not(th) > button", has_text=CHANGES)).to_have_count(0)
                    expect(self.page.locator(f"a[href^='/']:not([href^='{cluster}/'])")).to_have_count(0)
                else:
                    self.shot("pages/" + (re.sub(r"\W+", "-", path.replace(LONG, "name")).strip("-") or "overview"))

    def test_every_page_has_its_main_column_in_view(self) -> None:
        self.assertEqual(list(PAGES), re.findall(r'path: "(.*?)"', Path("console/src/routes.ts").read_text(encoding="utf-8")))
        self.visit_all("")

    def test_a_read_only_cluster_shows_every_page_and_offers_no_change(self) -> None:
        requests: list[str] = []
        self.page.on("request", lambda request: requests.append(request.url.removeprefix(self.console.url)))
        self.visit_all("/clusters/production")
        self.assertEqual({path for path in requests if path.startswith("/api/")}, {"/api/clusters"})
        self.follow("SQL")
        editor = self.main.get_by_role("textbox", name="SQL")
        editor.fill("SELECT * FROM orders;\nINSERT INTO orders VALUES ('bo', 1);")
        self.click("Run")
        expect(self.main.get_by_role("alert")).to_contain_text("read-only")
        expect(self.rows).to_have_text(["1ana5"])
        self.shot("read-only")

    def test_another_cluster_has_its_own_login_and_url(self) -> None:
        self.page.goto("/topics")
        self.page.get_by_label("Cluster", exact=True).select_option(label="guarded")
        self.sees("Log in to guarded")
        self.shot("cluster-login")
        self.fill({"User": "ops", "Password": "secret"}, self.main)
        self.click("Log in")
        self.follow("Topics")
        self.main.get_by_role("searchbox").fill("rotter")
        expect(self.page).to_have_url("/clusters/guarded/topics?q=rotter")
        self.page.reload()
        expect(self.rows).to_have_count(1)
        self.assertEqual([cookie["path"] for cookie in self.page.context.cookies()], ["/clusters/guarded/api"])
        self.page.goto("/clusters/gone/topics")
        self.sees("no such cluster")
        self.page.get_by_label("Cluster", exact=True).select_option(label="staging")
        expect(self.page).to_have_url("/")

    def test_the_overview_leads_to_a_failed_task(self) -> None:
        self.page.goto("/")
        self.sees("degraded")
        self.follow("archive")
        self.sees("Last error of task 0")

    def test_an_internal_topic_is_hidden_and_offers_no_deletion(self) -> None:
        self.page.goto("/topics?q=connect-status")
        self.sees("No topic matches")
        self.fill({"Internal topics": True}, self.main)
        self.rows.get_by_role("link").click()
        self.sees("internal")
        expect(self.main.get_by_role("button", name=re.compile("Delete|Purge|Add partitions"))).to_have_count(0)

    def test_without_offsets_a_streams_group_lags_by_the_whole_log_and_a_share_group_is_unknown(self) -> None:
        self.page.goto(f"/streams-groups/{STREAMS_GROUP}")
        expect(self.main.locator(".stats dd").first).to_have_text("1")
        self.sees(f"no commit in {LONG}-0")
        self.page.goto("/share-groups/pickers")
        expect(self.main.locator(".stats dd").first).to_have_text("–")
        self.sees(f"The total leaves out {LONG}-0")

    def test_a_dead_letter_leads_to_its_record_and_its_group(self) -> None:
        tool = self.platform.tool
        tool("topic", "create", "dlq.pickers", "-p", "1", "-c", "errors.deadletterqueue.group.enable=true")
        tool("configs", "--alter", "--group", "packers", "--add-config", "errors.deadletterqueue.topic.name=dlq.pickers,share.auto.offset.reset=earliest")
        tool("console-share-consumer", "--topic", LONG, "--group", "packers", "--reject", "--max-messages", "1")
        until(PATIENCE, "the dead letter", lambda: tool("get-offsets", "--topic", "dlq.pickers").endswith(":1\n"))
        self.page.goto("/share-groups/packers")
        self.follow("dlq.pickers")
        self.sees("dead-letter topic for share groups: packers")
        self.rows.get_by_text("dead letter").click()
        dialog = self.page.get_by_role("dialog")
        expect(dialog).to_contain_text("after 1 delivery attempt")
        self.shot("dead-letter")
        dialog.get_by_role("link", name=f"{LONG}-0, offset 0").click()
        expect(dialog).to_contain_text("not JSON")

    def test_a_phone_has_a_menu(self) -> None:
        self.page.set_viewport_size(PHONE)
        self.page.goto("/")
        self.click("Menu")
        self.shot("menu")
        self.follow("Quotas")
        self.sees("1 MiB/s")
        expect(self.page.get_by_role("navigation", name="Views")).to_be_hidden()
