"""Presses every button that changes something twice: by a double click, and by Enter.

The page's requests go to the read-only cluster, which answers those that read, and refuses each change. So every change is
counted, and the next button finds the same cluster."""

import re
from pathlib import Path

from playwright.sync_api import expect

from tests.console.interop.all_pages import AllPagesTest, settle
from tests.harness.connect.connect_api import SOURCE, create, offsets, wait_for_states
from tests.harness.waiting import PATIENCE, until

# Requests that change nothing, although a read-only cluster refuses them.
CHECKS = re.compile(r"/validate\b|/compatibility/|check=true")
BUTTONS = "main button:not([disabled], [aria-pressed], .link, th > *, .pager > *):visible"
SUBMIT = "form > footer > button:last-child"
# The buttons that lead to no change. With one broker, every plan is empty.
READING = ("Columns", "Export", "Refresh", "Query", "Create connector", "Plan a reassignment")
# For the fields that a dialog needs, by label.
SAMPLES = {"Name": "fresh", "Subject": "fresh-value", "Schema": '"string"', "Password": "secret", "Principal": "User:ana", "Value": "1",
           "To topic": "orders", "User": "ana", "Key": "segment.ms", "Produce (bytes/s)": "2048",
           "Partition": "0", "Next offset": "0", "Source partition": '{"filename": "a"}', "Offset": '{"position": 0}'}


class Gestures(AllPagesTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        lines = Path(cls.platform.folder, "lines.txt")
        lines.write_text("one\n", encoding="utf-8")
        create(cls.worker, "halted", {"connector.class": SOURCE, "topic": "lines", "file": str(lines)})
        until(PATIENCE, "an offset", lambda: offsets(cls.worker, "halted"))
        cls.worker.put("/connectors/halted/stop")
        wait_for_states(cls.worker, "halted", "STOPPED")
        cls.pages["/connectors/halted/offsets"] = "lines.txt"

    def setUp(self):
        super().setUp()
        self.changes = []
        self.watch()
        self.page.route("**/api/**", self.refuse_changes)

    def refuse_changes(self, route):
        request = route.request
        if request.method == "GET" or CHECKS.search(request.url) or request.url.endswith(("/tail", "/query")):
            return route.continue_()
        response = route.fetch(url=request.url.replace("/api/", "/clusters/production/api/", 1))
        if response.status == 403:
            self.changes.append(f"{request.method} {request.url.removeprefix(self.console.url)}")
        return route.fulfill(response=response)

    def double_click(self, control):
        """The second click comes after the response to the first, and lands on whatever is there by then."""
        control.hover()
        for count in 1, 2:
            self.page.mouse.down(click_count=count)
            self.page.mouse.up(click_count=count)
            settle(self.page)
            yield

    def enter_twice(self, control):
        control.focus()
        self.page.keyboard.press("Enter")
        self.page.keyboard.down("Enter")
        settle(self.page)
        yield
        self.page.keyboard.down("Enter")  # still held
        self.page.keyboard.up("Enter")
        settle(self.page)
        yield

    def press(self, gesture, control):
        """Returns the changes that the gesture sent. Its second half must add none."""
        self.changes.clear()
        first, both = [list(self.changes) for _ in gesture(control)]
        self.assertEqual(both, first)
        self.assertLessEqual(len(both), 1, both)
        return both

    def complete_dialog(self):
        for field in self.dialog.locator("input:enabled, textarea:enabled").all():
            label, kind, value = field.evaluate("one => [one.labels[0]?.textContent.trim() ?? '', one.type, one.value]")
            if typed := re.fullmatch("Type (.*) to confirm", label):
                field.fill(typed[1])
            elif kind == "file":
                field.set_input_files({"name": "one.jsonl", "mimeType": "text/plain", "buffer": b'{"key": "a", "value": "b"}\n'})
            elif kind == "checkbox":
                field.set_checked(label == "Read" or field.is_checked())
            elif label in SAMPLES and (not value or label in ("Value", "Produce (bytes/s)")):
                field.fill(SAMPLES[label])
        settle(self.page)

    def submit_twice(self, gesture, from_field):
        """Each step of the open dialog needs a gesture of its own. Returns whether the last one sent its change."""
        submit = self.dialog.locator(SUBMIT)
        for step in range(3):
            if step == 0:
                self.complete_dialog()
            expect(submit, "add the dialog's fields to SAMPLES").to_be_enabled()
            before, fields = submit.text_content(), self.dialog.locator("input[type=text]:enabled, input:not([type]):enabled, input[type=number]:enabled")
            self.page.keyboard.press("Shift")  # ends the last gesture
            if self.press(gesture, fields.first if from_field and fields.count() else submit):
                self.assertNotEqual(before, "Preview", "the preview was skipped")
                expect(self.dialog.get_by_role("alert").last).to_contain_text("read-only")
                return True
            if not submit.count() or submit.text_content() == before:
                return False
        return False

    def open(self, path):
        self.visit(path)
        self.sees(self.pages[path])
        if path == "/sql":
            self.main.get_by_role("textbox", name="SQL").fill("INSERT INTO orders VALUES ('bo', 1);")
        settle(self.page)

    def press_all(self, gesture, from_field=False):
        pressed = set()
        for path in self.pages:
            self.open(path)
            for name in dict.fromkeys(self.page.locator(BUTTONS).all_text_contents()):
                key = (path.split("/")[1], name.strip(), path.endswith("/offsets"))
                if key in pressed or not key[1]:
                    continue
                pressed.add(key)
                with self.subTest(path, button=key[1]):
                    self.open(path)
                    self.page.keyboard.press("Shift")
                    sent = self.press(gesture, self.page.locator(BUTTONS).filter(has_text=re.compile(f"^{re.escape(name)}$")).first)
                    if self.dialog.locator(SUBMIT).count():
                        self.assertEqual(sent, [], "the dialog was skipped")
                        sent = key[1] in READING or self.submit_twice(gesture, from_field)
                    self.assertTrue(sent or key[1] in READING, f"no change was sent: {self.dialog.all_inner_texts()}")

    def test_a_double_click_sends_one_change_and_skips_no_confirmation(self):
        self.press_all(self.double_click)

    def test_enter_twice_sends_one_change_and_skips_no_confirmation(self):
        self.press_all(self.enter_twice, from_field=True)
