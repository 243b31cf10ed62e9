"""The console below highwater.console.base.path. tests/console/interop/path_views.py has the browser's part."""

import re
import unittest
from pathlib import Path

from tests.harness.paths import BINARY
from tests.harness.services import Http, Platform, write_properties

KEY = "highwater.console.base.path"


class BasePath(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY))
        users = Path(cls.platform.folder, "users.properties")
        users.write_text("ana: secret\n", encoding="utf-8")
        cls.console = cls.platform.start("console", {
            KEY: "/tools/kafka/", "highwater.login.password.file": users, "highwater.console.clusters": "b",
            "highwater.console.cluster.b.bootstrap.servers": cls.platform.bootstrap, "highwater.console.cluster.b.highwater.login.password.file": users})

    def test_the_page_and_its_assets_are_only_below_the_path(self):
        for path in ("", "/", "/topics/a", "/clusters/b/topics"):
            page = self.console.get(f"/tools/kafka{path}", {"Accept-Encoding": "gzip"})
            links = re.findall(r'(?:href|src)="([^"]*)"', page.text)
            self.assertEqual([link.startswith("/tools/kafka/assets/") for link in links], [True] * 3, page)
        self.assertEqual({self.console.get(link).status for link in links}, {200})
        for path in ("/", "/api/session", "/tools/kafka2", links[0].removeprefix("/tools/kafka"), "/tools/kafka/api/none", "/tools/kafka/clusters/c/api/session"):
            self.assertEqual(self.console.get(path).status, 404, path)
        self.assertIn("The console is at /tools/kafka/", self.console.get("/").text)

    def test_probes_are_at_the_root_and_below_the_path(self):
        for base in ("", "/tools/kafka"):
            self.assertEqual([self.console.get(f"{base}/{name}").text for name in ("healthz", "readyz")], ["ok\n"] * 2)
            self.assertEqual(self.console.get(f"{base}/metrics").status, 401)

    def test_each_cluster_has_a_cookie_for_its_own_path(self):
        clusters = self.console.get("/tools/kafka/api/clusters").json()
        self.assertEqual([cluster["path"] for cluster in clusters], ["/tools/kafka", "/tools/kafka/clusters/b"])
        for path in (cluster["path"] for cluster in clusters):
            self.assertEqual(self.console.get(f"{path}/api/topics").status, 401)
            cookie = self.console.post(f"{path}/api/login", {"user": "ana", "password": "secret"}).headers["Set-Cookie"]
            self.assertIn(f"; Path={path}/api;", cookie)
            self.assertEqual(Http(self.console.url).get(f"{path}/api/topics", {"Cookie": cookie.split(";")[0]}).status, 200)

    def test_a_wrong_path_is_refused(self):
        for path in ("kafka", "//", "/a//b", "/a/../b", "/.", "/a;b", '/a"', "/{a}", "/a b", "/a%2F", "/a?b", "/metrics", "/" + "a" * 200):
            settings = self.platform.settings("console") | {"listeners": "http://127.0.0.1:0", KEY: path}
            done = self.platform.command("console", write_properties(Path(self.platform.folder, "wrong.properties"), settings))
            self.assertEqual((done.returncode, KEY in done.stderr), (78, True), path)


if __name__ == "__main__":
    unittest.main()
