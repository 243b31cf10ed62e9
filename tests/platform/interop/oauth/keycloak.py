"""Runs the commands and the settings of docs/security/identity-providers.md against a real Keycloak, with the login in Chromium."""

import os
import re
import subprocess
import tempfile
from types import SimpleNamespace

from playwright.sync_api import expect

from tests.console.interop import browser
from tests.harness.downloads import installed
from tests.harness.paths import BINARY, DOCS
from tests.harness.security.oauth_platform import INHERIT, OAuthPlatform, Pipeline, fetch_token, prefixed
from tests.harness.servers import Server, free_port
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

PAGE = (DOCS / "security/identity-providers.md").read_text(encoding="utf-8")
TOKEN_SECONDS = 10


def blocks(kind, section):
    return re.findall(rf"(?s)```{kind}\n(.*?)```", PAGE.split(f"\n## {section}\n")[1].split("\n## ")[0])


class Keycloak(browser.BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.folder, console_port = cls.enterClassContext(tempfile.TemporaryDirectory()), free_port()
        cls.console = SimpleNamespace(url=f"http://localhost:{console_port}")
        cls.start_keycloak()
        cls.admin("POST", "", {"realm": "corp", "enabled": True, "accessTokenLifespan": TOKEN_SECONDS})
        cls.shell(f"kcadm.sh config credentials --server {cls.url} --realm master --user admin --password admin\n" + blocks("sh", "Keycloak")[0])
        cls.admin("POST", "/corp/groups", {"name": "sales"})
        for user, groups in ("ann", ["/sales"]), ("bob", []):
            cls.admin("POST", "/corp/users", {"username": user, "enabled": True, "firstName": user, "lastName": user, "email": f"{user}@example.test",
                                              "groups": groups, "credentials": [{"type": "password", "value": f"{user}-secret"}]})
        broker, client, registry_clients, console = (
            dict(line.split("=", 1) for line in cls.local(block).splitlines() if line and not line.startswith("#"))
            for block in blocks("properties", "Settings for OAuth"))
        # OAuthPlatform has these under the same keys.
        assert registry_clients == {key: value for prefix in ("confluent.", "schema.registry.", "ksql.schema.registry.", "highwater.converter.")
                                    for key, value in prefixed(prefix, INHERIT).items()}
        cls.token_url = client["sasl.oauthbearer.token.endpoint.url"]
        cls.platform = cls.enterClassContext(OAuthPlatform(BINARY, broker | {"sasl.oauthbearer.clock.skew.seconds": 0},
                                                           client | {"security.protocol": "SASL_PLAINTEXT"}, console, console_port))

    @classmethod
    def start_keycloak(cls):
        cls.home, port = installed("keycloak"), free_port()
        cls.url = f"http://127.0.0.1:{port}"
        cls.environment = os.environ | {
            "PATH": f"{cls.home}/bin:{os.environ['PATH']}", "KC_OPTS": f"-Duser.home={cls.folder} -XX:TieredStopAtLevel=1",
            "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1", "JAVA_OPTS_KC_HEAP": "-Xmx768m", "KC_BOOTSTRAP_ADMIN_USERNAME": "admin",
            "KC_BOOTSTRAP_ADMIN_PASSWORD": "admin", "SECRET": "SECRET", "CONSOLE_SECRET": "CONSOLE_SECRET"}
        server = Server([f"{cls.home}/bin/kc.sh", "start", "--optimized", "--cache=local", "--http-enabled=true", "--http-host=127.0.0.1",
                         f"--http-port={port}", f"--hostname={cls.url}", f"--db-url=jdbc:h2:file:{cls.folder}/db;NON_KEYWORDS=VALUE"],
                        port, f"{cls.folder}/keycloak.log", 10 * PATIENCE, cls.environment)
        cls.addClassCleanup(server.stop)  # the script passes SIGTERM on to Java
        until(10 * PATIENCE, "Keycloak's start", lambda: Http(cls.url).get("/realms/master").status == 200)

    @classmethod
    def local(cls, text):
        text = text.replace("https://id.example.com", cls.url).replace("https://console.example.com", cls.console.url)
        assert "example.com" not in text, text
        return text

    @classmethod
    def shell(cls, commands):
        subprocess.run(["bash", "-ec", cls.local(commands)], env=cls.environment, check=True, timeout=10 * PATIENCE)

    @classmethod
    def password_token(cls, realm, form, client=None):
        response = Http(cls.url, auth=client).post(f"/realms/{realm}/protocol/openid-connect/token", f"grant_type=password&{form}",
                                                   {"Content-Type": "application/x-www-form-urlencoded"})
        assert response.status == 200, response
        return response.json()["access_token"]

    @classmethod
    def admin(cls, method, path, body=None):
        token = cls.password_token("master", "client_id=admin-cli&username=admin&password=admin")
        response = Http(cls.url, auth=token).request(method, f"/admin/realms{path}", body)
        assert response.status < 300, response
        return response

    def log_in(self, user):
        self.page.context.clear_cookies()
        self.page.goto("/sql")
        self.click("Log in with single sign-on")
        self.page.locator("#username").fill(user)
        self.page.locator("#password").fill(f"{user}-secret")
        self.click("Sign In")
        self.main.get_by_role("textbox", name="SQL").fill("SELECT name FROM sales EMIT CHANGES;")
        self.page.keyboard.press("Control+Enter")

    def test_a_group_gives_rights_across_tokens_until_its_member_leaves(self):
        def token():
            return fetch_token(self.token_url, "highwater", "SECRET")

        pipeline = Pipeline(self.platform, "sales", token)
        self.platform.tool("acls", "--add", "--allow-principal", "Group:/sales", "--operation", "Read", "--topic", "sales")
        pipeline.send([("first", 1)])
        self.log_in("bob")
        expect(self.main.get_by_role("alert")).to_contain_text("User:bob needs")
        self.log_in("ann")
        expect(self.rows).to_have_text(["1first"])

        old = token()
        until(PATIENCE, "the expiry of the first tokens", lambda: self.platform.sql.as_user(old).get("/info").status == 401)
        pipeline.change_schema()
        pipeline.send([("second", 2)])
        expect(self.rows).to_have_text(["2second", "1first"])
        pipeline.check()

        user, group = (self.admin("GET", f"/corp/{path}").json()[0]["id"] for path in ("users?username=ann", "groups"))
        self.admin("DELETE", f"/corp/users/{user}/groups/{group}")
        expect(self.main.get_by_role("alert")).to_contain_text(re.compile("authoriz", re.I))
