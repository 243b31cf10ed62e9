"""Repeats the jobs whose dialogs need three brokers or a database, and presses each of their submit buttons twice."""

from playwright.sync_api import expect

from tests.console.interop import connector_editor_views, views
from tests.console.interop.gesture_views import CHECKS


class Twice:
    own_platform = True  # a job that runs twice must not meet its own offsets

    def press_twice(self, button, wait):
        changes = []

        def note(request):
            if request.method != "GET" and not CHECKS.search(request.url) and not request.url.endswith("/plan"):
                changes.append(f"{request.method} {request.url}")

        expect(button).to_be_enabled()
        self.page.on("request", note)
        self.page.keyboard.press("Shift")  # ends the last gesture
        if self.gesture == "click":
            button.dblclick()
        else:
            button.press("Enter")
            self.page.keyboard.press("Enter")
        wait()
        self.page.remove_listener("request", note)
        self.assertEqual(len(changes), 1, changes)

    def submit(self, action, fields=None):
        self.fill(fields or {})
        self.press_twice(self.dialog.get_by_role("button", name=action, exact=True), lambda: expect(self.dialog).to_have_count(0))

    def create_a_connector(self):
        name = f"twice-{self.gesture}"
        self.page.goto(f"/connectors?create=true&class={connector_editor_views.SINK}")
        self.fill({"name": name, "topics": "unwritten", "file": str(self.platform.files / name)}, self.main)
        self.addCleanup(self.worker.delete, f"/connectors/{name}")
        heading = self.main.get_by_role("heading", level=1)
        self.press_twice(self.main.get_by_role("button", name="Create", exact=True), lambda: expect(heading).to_have_text(name))


def repeated(base, job, gesture):
    without_tests = dict.fromkeys(name for name in dir(base) if name.startswith("test_"))
    return type(f"{base.__name__}_{gesture}", (Twice, base), without_tests | {"gesture": gesture, "test_each_change_is_sent_once": job})


JOBS = {views.Views: views.Views.test_reassignments_are_planned_started_and_cancelled,
        views.Balancing: views.Balancing.test_a_plan_is_shown_and_carried_out,
        connector_editor_views.Captures: connector_editor_views.Captures.test_a_repair_can_delete_the_rows_of_others,
        connector_editor_views.Edits: Twice.create_a_connector}
globals().update({f"{base.__name__}_{gesture}": repeated(base, job, gesture) for base, job in JOBS.items() for gesture in ("click", "enter")})
