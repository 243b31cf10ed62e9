"""A test case with a Chromium page. An exception or a violation of the Content-Security-Policy in the page fails the test."""

import shutil
import unittest
from pathlib import Path

from playwright.sync_api import expect, sync_playwright

from tests.harness.waiting import PATIENCE

SCREENSHOTS = "build/console/screenshots"
DESKTOP, PHONE = {"width": 1360, "height": 860}, {"width": 390, "height": 844}
LAYOUT_PROBLEMS = Path(__file__).with_name("layout.js").read_text(encoding="utf-8")
# Charts take their new size in the frame after a resize.
TWO_FRAMES = "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"
expect.set_options(timeout=PATIENCE * 500)


class BrowserTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        playwright = cls.enterClassContext(sync_playwright())
        cls.browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--disable-gpu", "--disable-lcd-text"])
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        context = self.browser.new_context(base_url=self.console.url, viewport=DESKTOP, ignore_https_errors=True)
        self.addCleanup(context.close)
        context.set_default_timeout(PATIENCE * 500)
        self.page, self.errors = context.new_page(), []
        self.page.on("pageerror", lambda error: self.errors.append(str(error)))
        self.page.on("dialog", lambda dialog: (self.errors.append(dialog.message), dialog.dismiss()))
        self.page.on("console", lambda line: line.type == "error" and "Failed to load" not in line.text and self.errors.append(line.text))
        self.main, self.dialog = self.page.get_by_role("main"), self.page.get_by_role("dialog")
        self.rows = self.main.locator("tbody tr")

    def tearDown(self):
        self.page.screenshot(path=f"{SCREENSHOTS}/last/{self._testMethodName}.png")
        self.assertEqual(self.errors, [])

    def shot(self, name):
        """Takes a screenshot and checks the layout, at the width of a desktop and of a phone."""
        before = self.page.viewport_size
        for folder, size in ("desktop", DESKTOP), ("phone", PHONE):
            self.page.set_viewport_size(size)
            self.page.evaluate(TWO_FRAMES)
            self.page.screenshot(path=f"{SCREENSHOTS}/{folder}/{name}.png")
            self.errors += [f"{name} on a {folder}: {problem}" for problem in self.page.evaluate(LAYOUT_PROBLEMS)]
        self.page.set_viewport_size(before)

    def click(self, name, within=None):
        (within or self.page).get_by_role("button", name=name, exact=True).click()

    def follow(self, name):
        self.page.get_by_role("link", name=name, exact=True).first.click()

    def fill(self, fields, within=None):
        for label, value in fields.items():
            field = (within or self.dialog).get_by_label(label, exact=True)
            if value is True or value is False:
                field.set_checked(value)
            elif field.evaluate("element => element.tagName") == "SELECT":
                field.select_option(label=value)
            else:
                field.fill(value)

    def submit(self, action, fields=None):
        """Completes the open dialog, which must succeed."""
        self.fill(fields or {})
        self.click(action, self.dialog)
        expect(self.dialog).to_have_count(0)

    def row(self, text):
        return self.rows.filter(has_text=text)

    def sees(self, text):
        expect(self.main).to_contain_text(text)
