"""The console's login by OpenID Connect, against npm's oidc-provider. A mock supplies the tokens that no real provider would."""

import http.client
import http.server
import json
import shutil
import tempfile
import threading
import time
import unittest
import urllib.parse

from tests.harness.node import Node
from tests.harness.paths import BINARY, BUILD
from tests.harness.security.identity_providers import SigningKey, base64url
from tests.harness.security.openid_provider import Browser, OpenIdProvider
from tests.harness.servers import free_port
from tests.harness.services import Http, Platform, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import jaas

AS_CONSOLE = {"credentials": "console", "allowed.claim": "groups", "allowed.values": "admins,operators"}
OPERATOR = {"groups": ["staff", "operators"]}
PROXY = "https://console.example.test"


def oidc_settings(url, issuer, client, keys):
    keys = {"issuer": issuer, "client.id": client, "client.secret": OpenIdProvider.SECRET} | keys
    return {"highwater.console.external.url": url} | {f"highwater.console.oidc.{key}": value for key, value in keys.items()}


def query_of(url):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))


class LoginTest(unittest.TestCase):
    url = console = None

    def tearDown(self):
        self.assertNotRegex(self.console.output, "-secret|eyJ")

    def callback(self, browser, user, query=""):
        return browser.authorize(f"{self.url}/api/oidc/login{query}", user)

    def log_in(self, user):
        browser = Browser()
        self.assertEqual(browser.arrive(self.callback(browser, user)).headers["Location"], f"{self.url}/", self.console.output)
        return browser

    def session(self, browser):
        return browser.request("GET", f"{self.url}/api/session")

    def assert_refused(self, browser, callback, error):
        self.assertEqual(browser.arrive(callback).headers["Location"], f"{self.url}/?login_error={error}")
        self.assertEqual(self.session(browser).status, 401)

    def wait_for_audit(self, *words):
        until(PATIENCE, f"an audit line with {words}", lambda: any(
            all(word in line for word in ("highwater.audit", "address=127.0.0.1", *words)) for line in self.console.lines))

    def tail(self, browser, topic):
        url = f"{self.url}/api/topics/{topic}/tail"
        stream = self.enterContext(Http(self.url).open("POST", url.removeprefix(self.url), {}, {"Cookie": browser.cookie_header(url)}))
        self.assertEqual(stream.status, 200)
        return stream

    def wait_for_end(self, stream):
        deadline = time.monotonic() + PATIENCE
        try:
            while stream.readline():
                self.assertLess(time.monotonic(), deadline)
        except (http.client.IncompleteRead, ConnectionError):
            pass


@unittest.skipUnless(shutil.which("npm"), "needs npm")
class RealProvider(LoginTest):
    """One node. Its plain listener serves the consoles that act for their users, and SECURE the one that passes tokens on."""

    @classmethod
    def setUpClass(cls):
        node = Node(cls.enterClassContext(tempfile.TemporaryDirectory()), BINARY)
        ports = {name: free_port() for name in ("shared", "tokens", "secure")}
        cls.urls = {name: f"http://localhost:{ports[name]}" for name in ("shared", "tokens")}
        cls.urls["further"] = cls.urls["shared"] + "/clusters/b"
        cls.platform = cls.enterClassContext(Platform(BINARY, bootstrap=node.bootstrap))
        cls.provider = OpenIdProvider(BUILD, cls.platform.folder, cls.urls | {"public": PROXY})
        cls.addClassCleanup(cls.provider.kill)
        listeners = f"PLAINTEXT://{node.bootstrap},SECURE://127.0.0.1:{ports['secure']}"
        node.configure({
            "listeners": f"{listeners},CONTROLLER://{node.controller}", "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SECURE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms": "OAUTHBEARER", "listener.name.secure.oauthbearer.sasl.jaas.config": jaas("OAUTHBEARER"),
            "sasl.oauthbearer.jwks.endpoint.url": f"{cls.provider.url}/jwks", "sasl.oauthbearer.expected.issuer": cls.provider.url,
            "sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.clock.skew.seconds": 0,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"})
        node.format()
        cls.addClassCleanup(node.start().kill)
        for topic in "orders", "payroll":
            cls.platform.tool("topics", "--create", "--topic", topic)
        keys = AS_CONSOLE | {"user.claim": "email", "refresh.ms": 200, "provider.logout": "true"}
        further = oidc_settings(None, cls.provider.url, "further", keys) | {"bootstrap.servers": node.bootstrap}
        clusters = {"highwater.console.clusters": "b"} | {f"highwater.console.cluster.b.{key}": value for key, value in further.items()}
        cls.consoles = dict.fromkeys(("shared", "further"), cls.start("shared", cls.urls["shared"], keys, clusters, port=ports["shared"]))
        login = {"highwater.login.bootstrap.servers": f"127.0.0.1:{ports['secure']}", "highwater.login.security.protocol": "SASL_PLAINTEXT"}
        keys = {"parameter.resource": "urn:kafka", "scope": "openid kafka", "refresh.ms": 1000}
        cls.consoles["tokens"] = cls.start("tokens", cls.urls["tokens"], keys, login, port=ports["tokens"])

    @classmethod
    def start(cls, client, url, keys, settings=None, **options):
        return cls.platform.start("console", oidc_settings(url, cls.provider.url, client, keys) | (settings or {}), **options)

    def setUp(self):
        self.use("shared")

    def use(self, name):
        self.url, self.console = self.urls[name], self.consoles[name]

    def add(self, user, claims=OPERATOR):
        self.provider.set_account(user, {"email": f"{user}@example.test", "email_verified": True} | claims)
        return user

    def test_an_allowed_user_acts_with_the_credentials_of_the_console(self):
        self.assertEqual([self.console.get(path).status for path in ("/api/session", "/api/topics")], [401, 401])
        self.assertEqual(self.console.get("/api/login").json(), {"passwords": False, "tokens": False, "oidc": f"{self.url}/api/oidc/login"})
        browser = Browser()
        response = browser.arrive(self.callback(browser, self.add("ann"), "?return=/topics%3Ffilter=a"))
        self.assertEqual(response.headers["Location"], f"{self.url}/topics?filter=a")
        self.assertEqual(self.session(browser).json()["user"], "User:ann@example.test")
        self.assertEqual(browser.request("POST", f"{self.url}/api/topics", {"name": "notes"}).status, 200)
        self.wait_for_audit("User:ann@example.test", '"LOGIN"', "outcome=done")
        self.wait_for_audit("User:ann@example.test", "notes")

    def test_a_further_cluster_has_a_login_of_its_own(self):
        first = self.log_in(self.add("flo"))
        self.use("further")
        self.assertEqual(self.session(first).status, 401)
        further = self.log_in("flo")
        self.assertEqual(self.session(further).json()["user"], "User:flo@example.test")
        self.use("shared")
        self.assertEqual(self.session(further).status, 401)

    def test_other_users_and_unverified_addresses_are_refused(self):
        for user, claims, error in ("bob", {"groups": ["staff"]}, "not_allowed"), ("cy", OPERATOR | {"email_verified": False}, "refused"):
            browser = Browser()
            self.assert_refused(browser, self.callback(browser, self.add(user, claims)), error)
            self.wait_for_audit(user, '"LOGIN"', "outcome=denied")

    def test_a_response_works_once_and_only_in_its_browser(self):
        first, second = Browser(), Browser()
        callback, other = self.callback(first, self.add("dee")), self.callback(second, "dee")
        self.assert_refused(Browser(), callback, "expired")
        self.assert_refused(second, callback, "expired")
        # The state fits, but the code belongs to another verifier.
        self.assert_refused(second, other.replace(query_of(other)["code"], query_of(self.callback(Browser(), "dee"))["code"]), "refused")
        copy = Browser()
        copy.cookies = dict(first.cookies)
        self.assertEqual(first.arrive(callback).headers["Location"], f"{self.url}/")
        self.assert_refused(copy, callback, "refused")

    def test_a_login_returns_only_to_the_console(self):
        browser = Browser()
        self.add("eve")
        for target in "https://other.test/", "//other.test/", "/\\other.test", "@other.test", "/a\r\nb: c":
            callback = self.callback(browser, "eve", "?return=" + urllib.parse.quote(target))
            self.assertEqual(browser.arrive(callback).headers["Location"], f"{self.url}/")

    def test_sessions_and_streams_end_with_the_account_or_the_group(self):
        for user, claims in ("fay", None), ("gus", {"groups": ["staff"]}):
            browser = self.log_in(self.add(user))
            until(PATIENCE, "two refreshes", lambda: self.assertEqual(self.session(browser).status, 200) or
                  self.provider.output.count(f"granted refresh_token to {user}") >= 2)
            stream = self.tail(browser, "orders")
            self.provider.set_account(user, claims)
            self.wait_for_end(stream)
            self.assertEqual(self.session(browser).status, 401)
            self.wait_for_audit(f"User:{user}@", "REFRESH LOGIN", "outcome=denied")

    def test_logout_ends_the_session_and_revokes_its_token(self):
        browser, copy = self.log_in(self.add("hal")), Browser()
        copy.cookies = dict(browser.cookies)
        redirect = browser.request("POST", f"{self.url}/api/logout", "").json()["redirect"]
        self.assertEqual(self.session(copy).status, 401)
        until(PATIENCE, "the revocation", lambda: "revoked for hal" in self.provider.output)
        self.assertIn("sign-out", browser.arrive(redirect).text)
        self.wait_for_audit("User:hal@", "LOGOUT")

    def test_a_public_client_behind_a_proxy(self):
        self.console = self.start("public", PROXY, AS_CONSOLE | {"client.secret": None})
        self.url, browser = PROXY, Browser({PROXY: self.console.url})
        self.assertRegex(browser.arrive(f"{PROXY}/api/oidc/login").headers["Set-Cookie"], "^__Host-.*HttpOnly; SameSite=Lax; Secure$")
        response = browser.arrive(self.callback(browser, self.add("ida")))
        self.assertEqual(response.headers["Location"], f"{PROXY}/")
        self.assertRegex(response.headers["Set-Cookie"], "HttpOnly; SameSite=Strict; Secure$")
        self.assertEqual(self.session(browser).json()["user"], "User:ida")

    def test_the_acls_of_the_cluster_apply_beyond_the_first_token(self):
        self.use("tokens")
        self.platform.allow(self.add("joe", {}), "Read", "--topic", "orders")
        browser = self.log_in("joe")
        self.assertEqual(self.session(browser).json()["user"], "User:joe")

        def topics():
            response = browser.request("GET", f"{self.url}/api/topics")
            self.assertEqual(response.status, 200, response)
            return response.text

        until(PATIENCE, "the ACL", lambda: "orders" in topics())
        stream = self.tail(browser, "orders")
        until(PATIENCE, "more refreshes than a token has seconds", lambda: self.provider.output.count("granted refresh_token to joe") > 7)
        self.platform.tool("produce", "orders", input="late\n")
        self.assertTrue(any(b"late" in line for line in stream))
        self.assertNotIn("payroll", topics())
        self.assertEqual(browser.request("POST", f"{self.url}/api/topics", {"name": "mine"}).status, 403)
        self.provider.set_account("joe", None)
        self.wait_for_end(stream)
        self.assertEqual(self.session(browser).status, 401)


class MockHandler(http.server.BaseHTTPRequestHandler):
    """Responds to a path with the server's document for it, or with 503."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        document = self.server.documents.get(self.path)
        body = json.dumps(document).encode()
        self.send_response(200 if document else 503)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class BadTokens(LoginTest):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY))
        cls.mock = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), MockHandler))
        threading.Thread(target=cls.mock.serve_forever, args=(0.05,), daemon=True).start()
        cls.addClassCleanup(cls.mock.shutdown)
        cls.issuer, cls.key = f"http://127.0.0.1:{cls.mock.server_port}", SigningKey(cls.platform.folder, "first")
        discovery = {"issuer": cls.issuer, "authorization_endpoint": f"{cls.issuer}/auth", "token_endpoint": f"{cls.issuer}/token",
                     "jwks_uri": f"{cls.issuer}/keys"}
        cls.mock.documents = {"/.well-known/openid-configuration": discovery, "/keys": {"keys": [cls.key.jwk]}}
        port = free_port()
        cls.url = f"http://localhost:{port}"
        cls.console = cls.platform.start("console", oidc_settings(cls.url, cls.issuer, "console", AS_CONSOLE), port=port)

    def claims(self, **changes):
        now = int(time.time())
        return {"iss": self.issuer, "aud": "console", "sub": "ann", "iat": now, "exp": now + 3600} | OPERATOR | changes

    def issue(self, token, **fields):
        self.mock.documents["/token"] = {"access_token": "a", "token_type": "Bearer", "id_token": token} | fields

    def begin(self, sign, **fields):
        """Returns a browser and its callback. `sign` makes the ID token of the right claims."""
        browser = Browser()
        asked = query_of(browser.arrive(f"{self.url}/api/oidc/login").headers["Location"])
        self.issue(sign(self.claims(nonce=asked["nonce"])), **fields)
        return browser, f"{asked['redirect_uri']}?code=c&state={asked['state']}"

    def accepted(self, sign, **fields):
        browser, callback = self.begin(sign, **fields)
        self.assertEqual(browser.arrive(callback).headers["Location"], f"{self.url}/")
        return browser

    def test_only_a_valid_id_token_logs_in(self):
        self.assertEqual(self.session(self.accepted(self.key.sign)).status, 200)
        for change in {"nonce": "other"}, {"aud": "other"}, {"azp": "other"}, {"iss": self.issuer + "/"}, {"exp": 1}, {"sub": ""}:
            with self.subTest(change):
                self.assert_refused(*self.begin(lambda claims: self.key.sign(claims | change)), "refused")
        stranger = SigningKey(self.platform.folder, "stranger")
        for sign in (stranger.sign, lambda claims: stranger.sign(claims, kid="first"), lambda claims: self.key.sign(claims, alg="HS256"),
                     lambda claims: base64url(b'{"alg":"none"}') + "." + base64url(json.dumps(claims).encode()) + ".", lambda claims: None):
            self.assert_refused(*self.begin(sign), "refused")
        for query in "&iss=https://other.test", "&error=access_denied":
            browser, callback = self.begin(self.key.sign)
            self.assert_refused(browser, callback + query, "refused")

    def test_a_group_overage_is_named(self):
        for overage in {"_claim_names": {"groups": "src1"}}, {"hasgroups": True}:
            with self.subTest(overage):
                self.assert_refused(*self.begin(lambda claims: self.key.sign(
                    {name: value for name, value in claims.items() if name != "groups"} | overage)), "too_many_groups")
        self.wait_for_audit("left out the claim groups", "200 groups")

    def test_a_new_key_of_the_provider_is_fetched(self):
        self.accepted(self.key.sign)
        second = SigningKey(self.platform.folder, "second")
        self.mock.documents["/keys"]["keys"].append(second.jwk)
        self.accepted(second.sign)

    def test_a_session_ends_with_its_token_unless_that_is_refreshed_for_the_same_user(self):
        browsers = [self.accepted(self.key.sign, expires_in=2), self.accepted(self.key.sign, expires_in=2, refresh_token="r")]
        self.issue(self.key.sign(self.claims(sub="bob")), expires_in=3600)
        for browser in browsers:
            until(PATIENCE, "the end of the session", lambda: self.session(browser).status == 401)
        self.wait_for_audit("no refresh token")
        self.wait_for_audit("another user")

    def test_an_outage_of_the_provider_suspends_a_session(self):
        browser = self.accepted(self.key.sign, expires_in=1, refresh_token="r")
        late = self.begin(self.key.sign)
        del self.mock.documents["/token"]
        self.assert_refused(*late, "unavailable")
        until(PATIENCE, "the token's expiry", lambda: self.session(browser).status == 502)
        self.issue(None, expires_in=3600)
        until(PATIENCE, "the refresh", lambda: self.session(browser).status == 200)

    def test_unsafe_settings_stop_the_start(self):
        for keys, word in (({}, "set this key to 'console'"), ({"credentials": "console"}, "every user of the provider"),
                           (AS_CONSOLE | {"issuer": "http://id.example.test"}, "https"), (AS_CONSOLE | {"issuer": None}, "oidc.issuer"),
                           (AS_CONSOLE | {"parameter.state": "a"}, "parameter.state")):
            settings = self.platform.settings("console") | {"listeners": f"http://127.0.0.1:{free_port()}"}
            path = write_properties(f"{self.platform.folder}/bad.properties", settings | oidc_settings(self.url, self.issuer, "console", keys))
            done = self.platform.command("console", path)
            self.assertEqual(done.returncode, 78, keys)
            self.assertIn(word, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
