"""The console below /kafka, behind a proxy that keeps the prefix and serves nothing else."""

import json
import re
import selectors
import socket
import socketserver
import threading

from tests.console.interop.browser import BrowserTest, expect
from tests.console.servers import Platform
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, register
from tests.harness.security.openid_provider import OpenIdProvider
from tests.harness.waiting import PATIENCE, until


class Relay(socketserver.BaseRequestHandler):
    """Passes bytes on unchanged, and ends a connection at a request outside /kafka."""

    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.target)) as console, selectors.DefaultSelector() as selector:
            selector.register(self.request, selectors.EVENT_READ, console)
            selector.register(console, selectors.EVENT_READ, self.request)
            try:
                while events := selector.select(PATIENCE):
                    for key, _ in events:
                        data = key.fileobj.recv(65536)
                        line = re.match(rb"[A-Z]+ (/\S*) HTTP/", data) if key.fileobj is self.request else None
                        if line and not re.match(rb"/kafka($|[/?])", line[1]):
                            self.server.outside.append(line[1])
                            return
                        if not data:
                            return
                        key.data.sendall(data)
            except ConnectionError:
                pass


class PathViews(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.platform = platform = cls.enterClassContext(Platform(BINARY))
        cls.proxy = cls.enterClassContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay))
        cls.proxy.daemon_threads, cls.proxy.outside = True, []
        cls.url = f"http://localhost:{cls.proxy.server_address[1]}/kafka"
        cls.provider = OpenIdProvider("build/console", platform.folder, {"console": cls.url}, token_seconds=3600)
        cls.addClassCleanup(cls.provider.kill)
        cls.provider.set_account("ann", {"groups": ["operators"]})
        cls.registry = platform.start("registry")
        oidc = {"issuer": cls.provider.url, "client.id": "console", "client.secret": OpenIdProvider.SECRET, "credentials": "console",
                "allowed.claim": "groups", "allowed.values": "operators"}
        cls.console = platform.start("console", {f"highwater.console.oidc.{key}": value for key, value in oidc.items()} | {
            "highwater.console.base.path": "/kafka", "highwater.console.external.url": cls.url, "schema.registry.url": cls.registry.url,
            "highwater.console.clusters": "open", "highwater.console.cluster.open.bootstrap.servers": platform.bootstrap,
            "highwater.console.cluster.open.authentication.method": "NONE", "highwater.http.allowed.hosts": "localhost"})
        cls.proxy.target = cls.console.port
        threading.Thread(target=cls.proxy.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.proxy.shutdown)
        platform.tool("topic", "create", "orders")
        platform.tool("produce", "orders", input="first\n")

    def tearDown(self):
        super().tearDown()
        self.assertEqual(self.proxy.outside, [])

    def log_in(self, path):
        self.page.route(re.compile("^https:"), lambda route: route.abort())  # the provider's pages import a font
        self.page.goto(self.url + path)
        self.click("Log in with single sign-on")
        self.page.locator("[name=login]").fill("ann")
        self.page.locator("[name=password]").fill("any")
        self.click("Sign-in")
        self.click("Continue")
        expect(self.page.get_by_role("button", name="Log out")).to_be_visible()

    def test_a_login_returns_to_its_page_where_streams_and_downloads_work(self):
        self.log_in("/topics/orders")
        expect(self.page).to_have_url(f"{self.url}/topics/orders")
        self.assertEqual([cookie["path"] for cookie in self.page.context.cookies() if cookie["domain"] == "localhost"], ["/kafka/api"])
        expect(self.rows).to_have_count(1)
        self.click("Export")
        with self.page.expect_download() as download:
            self.submit("Download")
        self.assertEqual(json.loads(download.value.path().read_text())["value"]["text"], "first")
        self.click("Live tail")
        self.platform.tool("produce", "orders", input="second\n")
        expect(self.rows.first).to_contain_text("second")
        self.click("Log out")
        self.sees("Log in to Highwater")

    def test_links_other_services_and_other_clusters_stay_below_the_path(self):
        ok(register(self.registry, "orders-key", '"string"'))
        self.log_in("")
        self.page.goto(self.url)
        self.follow("Schemas")
        expect(self.page).to_have_url(f"{self.url}/schemas")
        expect(self.row("orders-key")).to_have_count(1)
        links = self.page.locator("a[href]").evaluate_all("links => links.map(link => link.href)")
        self.assertEqual([link for link in links if not link.startswith(self.url + "/")], [])
        until(PATIENCE, "the logo", lambda: self.page.locator("img.logo").first.evaluate("image => image.naturalWidth > 0"))
        self.page.get_by_label("Cluster", exact=True).select_option(label="open")
        expect(self.page).to_have_url(f"{self.url}/clusters/open/")
        self.follow("Topics")
        self.main.get_by_role("searchbox").fill("ord")
        expect(self.page).to_have_url(f"{self.url}/clusters/open/topics?q=ord")
        self.page.reload()
        expect(self.rows).to_have_count(1)
        self.page.get_by_label("Cluster", exact=True).select_option(label="default")
        expect(self.page).to_have_url(f"{self.url}/")
