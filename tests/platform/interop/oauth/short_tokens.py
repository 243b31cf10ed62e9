"""With tokens of 20 s, the Debian package index goes through the proxy, a query and a connector, while Chromium shows a push query.
The schema changes more often than once per token. SECONDS_TO_RUN shortens the five minutes."""

import os
import re
import subprocess
import tempfile
import time
from types import SimpleNamespace

from playwright.sync_api import expect

from tests.console.interop import browser
from tests.harness.paths import BINARY, BUILD
from tests.harness.security.oauth_platform import Pipeline, ShortTokens

SECONDS = int(os.environ.get("SECONDS_TO_RUN", "300"))
TOKEN_SECONDS, SCHEMA_SECONDS = 20, 15


def read_index():
    stanzas = subprocess.check_output(["apt-cache", "dumpavail"], text=True).split("\n\n")
    fields = (dict(re.findall("(?m)^(Package|Size): (.*)", stanza)) for stanza in stanzas)
    return [(each["Package"], int(each.get("Size", 0))) for each in fields if each]


class FiveMinutes(browser.BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.platform = cls.enterClassContext(ShortTokens(BINARY, BUILD, folder, ("ann",), TOKEN_SECONDS))
        cls.console = SimpleNamespace(url=cls.platform.console_url)

    def log_in(self):
        self.page.goto("/sql")
        self.click("Log in with single sign-on")
        self.page.locator("[name=login]").fill("ann")
        self.page.locator("[name=password]").fill("any")
        self.click("Sign-in")
        self.click("Continue")

    def test_nothing_fails_and_no_row_is_lost_or_repeated(self):
        platform, packages = self.platform, read_index()
        self.assertGreater(len(packages), 10_000, "run apt-get update")
        platform.grant_pipelines("User:ann", "packages")
        pipeline = Pipeline(platform, "packages", lambda: platform.token("ann"))
        # The provider's pages name a web font.
        self.page.route(re.compile(r"^https?://(?!localhost:|127\.0\.0\.1:)"), lambda route: route.abort())
        self.log_in()
        editor = self.main.get_by_role("textbox", name="SQL")
        editor.fill("SELECT n, name FROM packages EMIT CHANGES;")
        editor.press("Control+Enter")
        self.sees("Waiting for rows")

        start = time.monotonic()
        for second in range(SECONDS):
            if second % SCHEMA_SECONDS == 0:
                pipeline.change_schema()
            pipeline.send(packages[len(pipeline.sent):len(packages) * (second + 1) // SECONDS])
            if second % SCHEMA_SECONDS == 0 or second == SECONDS - 1:
                count = len(pipeline.sent)
                expect(self.rows.first.locator("td")).to_have_text([str(count), str(count - 1), pipeline.sent[-1][0]])
            self.page.wait_for_timeout(max(0, start + second + 1 - time.monotonic()) * 1000)
        self.sees("Live")
        pipeline.check()
        self.assertEqual(pipeline.sent, packages)
        refreshes = platform.provider.output.count("granted refresh_token to ann")
        self.assertGreaterEqual(refreshes, SECONDS // TOKEN_SECONDS)
        problems = [line for process in platform.processes for line in process.lines
                    if re.search(r"\bERROR\b|(?i:expired|failed authentication|login .*failed)", line)]
        self.assertEqual(problems, [])
        print(f"{len(packages)} packages in {time.monotonic() - start:.0f} s, {pipeline.version} schemas, {refreshes} refreshes of the session")

        platform.provider.set_account("ann", None)
        expect(self.page.get_by_role("button", name="Log in with single sign-on").or_(
            self.main.get_by_role("alert").filter(has_text="cannot be renewed")).first).to_be_visible()
