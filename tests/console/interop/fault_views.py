"""Every page while a service is stopped, hangs or responds with 500, and while each of its own requests fails."""

import contextlib
import http.server
import signal
import threading

from tests.console.interop.all_pages import AllPagesTest, settle
from tests.console.servers import IS_APACHE
from tests.harness.waiting import PATIENCE, until

# What a page says, apart from what changes by itself.
FACTS = """() => {
  const texts = (selector) => [...document.querySelectorAll(`main :is(${selector})`)].map((one) => one.textContent.trim());
  return {
    admissions: texts(".notice.warn, .notice.bad, .unknown"),
    good: texts(".badge.good"),
    empty: texts(":not(.unknown) > .empty strong"),
    zeros: [...document.querySelectorAll("main .stats dd")].filter((one) => /^0\\b/.test(one.textContent)).map((one) => one.previousSibling.textContent),
    links: texts("a"),
    failed: requests.failed,
    started: [...new Set(requests.started)],
  };
}"""
# Its lists are those of the last minute.
CHANGING = "/clients"


class Failing(http.server.BaseHTTPRequestHandler):
    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b'{"error_code": 500, "message": "An injected failure."}'
        self.send_response(500)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PUT = respond

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def failing_server(port):
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Failing) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


class FaultTest(AllPagesTest):
    def setUp(self):
        super().setUp()
        self.watch()
        self.healthy = {}
        for path, text in self.pages.items():
            self.visit(path)
            self.sees(text)
            settle(self.page)
            self.healthy[path] = self.page.evaluate(FACTS)

    def news(self, path, facts, kind):
        return [text for text in facts[kind] if text not in self.healthy[path][kind]]

    def judge(self, path, facts):
        """Returns whether the page says that something could not be read."""
        with self.subTest(path):
            for kind in "good", "empty", "zeros":
                self.assertEqual(self.news(path, facts, kind), [], f"it claims what it could not read ({kind})")
            lost = [] if path == CHANGING else [link for link in self.healthy[path]["links"] if link not in facts["links"]]
            failed = self.news(path, facts, "failed")
            if lost or failed:
                self.assertTrue(self.news(path, facts, "admissions"), f"it is silent. Failed: {failed}. No longer shown: {lost}")
        return bool(self.news(path, facts, "admissions"))

    def visit_each(self):
        """Returns the pages that tell of a failure."""
        telling = set()
        for path in self.pages:
            self.visit(path)
            until(PATIENCE, path, lambda path=path: self.page.evaluate("isSettled()") or self.has_given_up(path))
            if self.judge(path, self.page.evaluate(FACTS)):
                telling.add(path)
        return telling

    def has_given_up(self, path):
        news = self.news(path, self.page.evaluate(FACTS), "admissions")
        return news and (self.page.evaluate("requests.isImpatient") or any("no response for" in text for text in news))

    @contextlib.contextmanager
    def frozen(self, process):
        process.send(signal.SIGSTOP)
        self.page.evaluate("requests.isImpatient = true")
        try:
            yield
        finally:
            self.page.evaluate("requests.isImpatient = false")
            process.send(signal.SIGCONT)


class RequestFaults(FaultTest):
    def test_a_page_tells_of_each_request_that_fails_at_first(self):
        for path, healthy in self.healthy.items():
            for request in healthy["started"]:
                with self.subTest(request=request):
                    self.page.evaluate("name => requests.failing = name", request)
                    self.visit(path)
                    settle(self.page)
                    self.judge(path, self.page.evaluate(FACTS))

    def test_a_page_that_cannot_be_refreshed_says_so_and_has_nothing_green(self):
        for path in self.pages:
            self.visit(path)
            settle(self.page)
            self.page.route("**/api/**", lambda route: route.fulfill(status=500, json={"message": "An injected failure."}))
            self.page.evaluate("dispatchEvent(new Event('reload'))")
            settle(self.page)
            facts = self.page.evaluate(FACTS)
            self.page.unroute("**/api/**")
            with self.subTest(path):
                self.assertEqual(facts["good"] if facts["failed"] else [], [])
            self.judge(path, facts)


class ServiceFaults(FaultTest):
    def test_no_page_shows_as_fine_or_empty_what_it_could_not_read(self):
        # Apache's worker cannot be started again, so Connect is the last of the services.
        for name, service, prefix in ("registry", self.registry, "/schemas"), ("sql", self.sql, "/sql/"), ("connect", self.worker, "/connectors"):
            needing = {"/", *(path for path in self.pages if path.startswith(prefix))}
            with self.subTest(name, fault="hangs"), self.frozen(service):
                self.assertLessEqual(needing, self.visit_each())
            service.stop()
            with self.subTest(name, fault="stopped"):
                self.assertLessEqual(needing, self.visit_each())
            with self.subTest(name, fault="500"), failing_server(service.port):
                self.assertLessEqual(needing, self.visit_each())
            if service is not self.worker or not IS_APACHE:
                service.start().wait_ready()


class BrokerFaults(FaultTest):
    def test_no_page_shows_as_fine_or_empty_what_it_could_not_read(self):
        needing = {path for path in self.pages if not path.startswith(("/schemas", "/sql", "/connectors", "/mirrors"))}
        with self.subTest(fault="hangs"), self.frozen(self.platform.broker):
            self.assertLessEqual(needing, self.visit_each())
        self.platform.broker.kill()
        with self.subTest(fault="stopped"):
            self.assertLessEqual(needing, self.visit_each())
