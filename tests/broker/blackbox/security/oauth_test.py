"""OAUTHBEARER against a provider that the test runs."""

import hmac
import json
import time
import unittest

from tests.harness.cases.sasl_case import ACCOUNTS, SaslTest
from tests.harness.security.certificates import Authority
from tests.harness.security.identity_providers import OAuthProvider, SigningKey, base64url, openssl
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SECURITY, Refused, SaslConnection, client_settings

MECHANISMS = {"PLAIN": ACCOUNTS, "OAUTHBEARER": {}}
KEYS_URL, TOKEN_URL = "sasl.oauthbearer.jwks.endpoint.url", "sasl.oauthbearer.token.endpoint.url"
BEARER_GRANT = {"sasl.oauthbearer.jwt.retriever.class": f"{SECURITY}.oauthbearer.JwtBearerJwtRetriever"}


class OAuth(SaslTest):
    def setUp(self):
        super().setUp()
        self.key = SigningKey(self.folder, "first")
        self.provider = OAuthProvider(self.key)
        self.addCleanup(self.provider.close)
        self.settings = self.provider.broker_settings()

    def client(self, secret="ann-secret", **options):
        return client_settings("OAUTHBEARER", clientId="ann", clientSecret=secret, **options) | {TOKEN_URL: f"{self.provider.url}/token"}

    def accepts(self, token):
        with SaslConnection(self.port) as client:
            try:
                return client.bearer(token).is_served()
            except Refused:
                return False

    def test_only_valid_tokens_log_in(self):
        node = self.start(MECHANISMS, self.settings)
        token, claims, now = self.provider.token, self.provider.claims("ann"), int(time.time())
        self.assertAlmostEqual(self.connect().bearer(token("ann", aud=["x", "kafka"])).lifetime_ms, 3_600_000, delta=PATIENCE * 1000)
        self.assertTrue(self.accepts(token("ann", exp=now - 1, nbf=now + 20)), "within the clock skew")
        stranger = SigningKey(self.folder, "stranger")
        header, _, signature = token("ann").split(".")
        symmetric = self.key.sign(claims, alg="HS256").rpartition(".")[0]
        bad = {
            "wrong audience": token("ann", aud="billing"), "no audience": token("ann", aud=None), "wrong issuer": token("ann", iss="x"),
            "expired": token("ann", exp=now - 60), "no expiry": token("ann", exp=None), "early": token("ann", nbf=now + 1000),
            "no subject": token(" "), "alg none": self.key.sign(claims, alg="none").rpartition(".")[0] + ".",
            "alg none, signed": self.key.sign(claims, alg="none"), "no signature": token("ann").rpartition(".")[0] + ".",
            "public key as secret": f"{symmetric}.{base64url(hmac.digest(json.dumps(self.key.jwk).encode(), symmetric.encode(), 'sha256'))}",
            "changed claims": f"{header}.{token('node').split('.')[1]}.{signature}", "foreign key": stranger.sign(claims, kid="first"),
            "own key": stranger.sign(claims, jwk=stranger.jwk, jku=f"{self.provider.url}/own"), "critical": self.key.sign(claims, crit=["x"]),
            "no JWT": "abc", "deep JSON": base64url(b"[" * 40_000 + b"]" * 40_000) + ".e30.AAAA"}
        for name, value in bad.items():
            with self.subTest(name):
                self.assertEqual(self.login_fails(self.connect().bearer, value), '{"status":"invalid_token"}')
        node.wait_for("audience 'billing'")
        self.assertEqual(set(self.provider.requests), {"/keys"})
        self.assertEqual(node.stop(), 0)

    def test_a_new_key_is_fetched_but_not_for_every_login(self):
        node = self.start(MECHANISMS, self.settings)
        second = SigningKey(self.folder, "second", "RS256")
        token = second.sign(self.provider.claims("ann"))
        self.assertFalse(any(self.accepts(token) for _ in range(30)))
        self.provider.keys.append(second)
        until(PATIENCE, "the new key", lambda: self.accepts(token))
        self.assertLessEqual(len(self.provider.requests), 2 + time.monotonic() - node.begun)

    def test_keys_outlast_an_outage_and_end_when_withdrawn(self):
        node = self.start(MECHANISMS, self.settings | {"sasl.oauthbearer.jwks.endpoint.refresh.ms": 1})
        token = self.provider.token("ann")
        self.provider.failures = 1000
        self.assertTrue(self.accepts(token))
        node.wait_for("HTTP status 503; the previous keys stay in use")
        self.provider.keys, self.provider.failures = [SigningKey(self.folder, "second")], 0
        until(PATIENCE, "the end of the old key", lambda: not self.accepts(token))

    def test_a_past_outage_does_not_keep_a_withdrawn_key_valid(self):
        self.start(MECHANISMS, self.settings | {"sasl.oauthbearer.jwks.endpoint.refresh.ms": 1})
        token = self.provider.token("ann")
        self.provider.failures = 1
        self.assertTrue(self.accepts(token))
        self.provider.keys = [SigningKey(self.folder, "second")]
        time.sleep(6.5)  # without logins, for longer than the backoff and the timeout of a fetch
        self.assertFalse(self.accepts(token))

    def test_a_client_outlasts_an_outage_of_the_provider(self):
        self.start(MECHANISMS, self.settings)
        self.provider.failures = 3
        self.tool("topics", self.client() | {"sasl.login.retry.backoff.max.ms": 0}, "--list")
        self.provider.failures = 1000
        impatient = {"sasl.login.retry.backoff.max.ms": 0, "default.api.timeout.ms": 3000, "request.timeout.ms": 3000}
        self.assertIn("HTTP status 503", self.tool("topics", self.client() | impatient, "--list", status=1))

    def test_tools_get_tokens_from_the_provider_or_a_file(self):
        self.start(MECHANISMS, self.settings)
        self.provider.failures = 2
        self.assertEqual(self.user_of(self.client(extension_cluster="one")), "User:ann")
        self.assertEqual(self.provider.requests.count("/token"), 3)
        self.assertIn("401, 'invalid_client'", self.tool("topics", self.client("wrong-secret"), "--list", status=1))
        from_file = client_settings("OAUTHBEARER") | {TOKEN_URL: "file://" + self.write("token", self.provider.token("bob") + "\n")}
        self.assertEqual(self.user_of(from_file), "User:bob")
        self.write("token", self.provider.token("bob", aud="billing"))
        self.assertIn("invalid_token", self.tool("topics", from_file, "--list", status=1))

    def test_https_trusts_the_store_of_the_jaas_options(self):
        authority = Authority(f"{self.folder}/ca")
        self.provider = OAuthProvider(self.key, authority.issue("/CN=provider"))
        self.addCleanup(self.provider.close)
        self.start_fails(MECHANISMS, self.provider.broker_settings(), KEYS_URL, "certificate")
        self.start(MECHANISMS | {"OAUTHBEARER": authority.pem_settings()}, self.provider.broker_settings())
        self.assertEqual(self.user_of(self.client(**authority.pem_settings())), "User:ann")

    def test_https_presents_the_key_store_and_can_skip_the_host_name(self):
        authority = Authority(f"{self.folder}/ca")
        self.provider = OAuthProvider(self.key, authority.issue("/CN=provider", "DNS:provider.test"), authority.certificate)
        self.addCleanup(self.provider.close)
        stores, any_name = authority.pem_settings(authority.issue("/CN=kafka")), {"ssl.endpoint.identification.algorithm": ""}
        settings = self.provider.broker_settings()
        self.start_fails(MECHANISMS | {"OAUTHBEARER": stores}, settings, KEYS_URL, "subject name")
        self.start_fails(MECHANISMS | {"OAUTHBEARER": authority.pem_settings() | any_name}, settings, KEYS_URL)
        self.start(MECHANISMS | {"OAUTHBEARER": stores | any_name}, settings)
        self.assertEqual(self.user_of(self.client(**stores | any_name)), "User:ann")

    def test_tokens_signed_by_eddsa_log_in(self):
        keys = [SigningKey(self.folder, curve, curve) for curve in ("Ed25519", "Ed448")]
        self.provider.keys += keys
        self.start(MECHANISMS, self.settings)
        claims = self.provider.claims("ann")
        stranger = SigningKey(self.folder, "stranger", "Ed25519")
        for key in keys:
            header, payload, signature = key.sign(claims).split(".")
            self.assertTrue(self.accepts(f"{header}.{payload}.{signature}"))
            for bad in (f"{header}.{self.provider.token('node').split('.')[1]}.{signature}", f"{header}.{payload}.{signature[:40]}",
                        key.sign(claims, alg="ES256"), key.sign(claims, kid="first"), stranger.sign(claims, kid=key.header["kid"])):
                self.assertFalse(self.accepts(bad))

    def test_an_unverified_audience_or_issuer_must_be_allowed(self):
        allowed = {f"sasl.oauthbearer.allow.unverified.{claim}": "true" for claim in ("audience", "issuer")}
        for name, claim, other in (("audience", "aud", "iss"), ("issuer", "iss", "aud")):
            node = self.start(MECHANISMS, self.settings | allowed | {f"sasl.oauthbearer.expected.{name}": None})
            node.wait_for(f"accepts tokens with any {name}")
            self.assertTrue(self.accepts(self.provider.token("ann", **{claim: None})))
            self.assertFalse(self.accepts(self.provider.token("ann", **{other: None})), "an expected value is still checked")
            self.assertNotIn("not known", node.output)
            self.assertEqual(node.stop(), 0)

    def test_nodes_and_clients_replace_expiring_tokens(self):
        self.provider.lifetime = 5
        own = {"OAUTHBEARER": {"clientId": "node", "clientSecret": "node-secret"}}
        self.start_pair(own, own, self.settings | {TOKEN_URL: f"{self.provider.url}/token", "sasl.oauthbearer.clock.skew.seconds": 1})
        self.produce_steadily(self.client(), 7, retries=100)

    def assertion(self, **keys):
        return {TOKEN_URL: f"{self.provider.url}/token"} | {f"sasl.oauthbearer.assertion.{key.replace('_', '.')}": value for key, value in keys.items()}

    def client_key(self, algorithm):
        self.provider.client_keys.append(SigningKey(self.folder, f"client-{algorithm}", algorithm))
        return self.provider.client_keys[-1]

    def test_nodes_log_in_with_a_signed_assertion(self):
        own = {"OAUTHBEARER": {"clientId": "node"}}
        assertion = self.assertion(private_key_file=self.client_key("RS256").path, claim_iss="cluster", claim_sub="node", claim_aud="provider")
        self.start_pair(own, own, self.settings | assertion)
        self.tool("topics", self.client(), "--create", "--topic", "copied", "--replication-factor", "2")
        form, header, claims = self.provider.assertions[0]
        self.assertEqual(form, {"grant_type": "client_credentials", "client_id": "node",
                                "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"})
        self.assertEqual(header, {"alg": "RS256", "typ": "JWT"})
        now = claims["iat"]
        self.assertAlmostEqual(now, time.time(), delta=2 * PATIENCE)
        self.assertEqual(claims, {"iss": "cluster", "sub": "node", "aud": "provider", "iat": now, "exp": now + 300, "nbf": now - 60})

    def test_the_bearer_grant_with_an_encrypted_key_and_a_template(self):
        self.start(MECHANISMS, self.settings)
        encrypted = openssl("pkcs8", "-topk8", "-in", self.client_key("ES256").path, "-passout", "pass:key-secret").decode()
        template = {"header": {"kid": "k", "alg": "none"}, "payload": {"sub": "bob", "roles": ["a"], "exp": 1}}
        settings = client_settings("OAUTHBEARER") | BEARER_GRANT | {"sasl.oauthbearer.scope": "a b"} | self.assertion(
            algorithm="ES256", private_key_file=self.write("key", encrypted.replace("\n", "\r\n")), private_key_passphrase="key-secret",
            template_file=self.write("template", "\ufeff" + json.dumps(template)), claim_sub="ann", claim_aud="provider", claim_exp_seconds=7,
            claim_nbf_seconds=3, claim_jti_include="true")
        self.assertEqual([self.user_of(settings), self.user_of(settings)], ["User:bob"] * 2)
        (form, header, claims), (_, _, later) = self.provider.assertions
        self.assertEqual(form, {"grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer", "scope": "a b"})
        self.assertEqual(header, {"kid": "k", "alg": "ES256", "typ": "JWT"})
        self.assertNotEqual(claims.pop("jti"), later["jti"])
        now = claims["iat"]
        self.assertEqual(claims, {"sub": "bob", "roles": ["a"], "aud": "provider", "iat": now, "exp": now + 7, "nbf": now - 3})
        bad = {"private.key.passphrase": "wrong-secret", "algorithm": "RS256", "template.file": self.write("list", "[]"),
               "private.key.file": self.write("empty", ""), "claim.exp.seconds": 100_000, "file": self.write("text", "no-secret")}
        for name, value in bad.items():
            key = f"sasl.oauthbearer.assertion.{name}"
            with self.subTest(name):
                self.assertIn(key, self.tool("topics", settings | {key: value}, "--list", status=1))

    def test_a_finished_assertion_is_read_from_its_file(self):
        self.start(MECHANISMS, self.settings)
        path = self.write("assertion", self.client_key("ES256").sign({"sub": "bob"}) + "\r\n")
        settings = client_settings("OAUTHBEARER") | self.assertion(file=path)
        self.assertEqual(self.user_of(settings), "User:bob")
        self.write("assertion", self.key.sign({"sub": "bob"}))
        self.assertIn("400, 'invalid_grant'", self.tool("topics", settings, "--list", status=1))

    def test_unsigned_tokens_need_their_handler_by_name(self):
        self.start_fails(MECHANISMS, {}, KEYS_URL)
        handler = f"{SECURITY}.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
        node = self.start(MECHANISMS | {"OAUTHBEARER": {"unsecuredValidatorRequiredScope": "b"}},
                          {"listener.name.secure.oauthbearer.sasl.server.callback.handler.class": handler})
        node.wait_for("anybody can log in")
        subject = {"unsecuredLoginStringClaim_sub": "dev"}
        self.assertEqual(self.user_of(client_settings("OAUTHBEARER", **subject, unsecuredLoginListClaim_scope="|a|b")), "User:dev")
        self.tool("topics", client_settings("OAUTHBEARER", **subject), "--list", status=1)

    def test_no_start_without_keys_issuer_and_audience(self):
        for key in ("sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.expected.audience"):
            self.start_fails(MECHANISMS, self.settings | {key: None}, key)
        weak = [{"kty": "oct", "k": "AAAA"}, {"kty": "RSA", "e": "AQAB", "n": base64url(b"\xc5" * 128)}, self.key.jwk | {"use": "enc"}]
        self.start_fails(MECHANISMS, self.settings | {KEYS_URL: "file:" + self.write("keys", json.dumps({"keys": weak}))}, "no signature key")
        self.provider.failures = 1000
        self.start_fails(MECHANISMS, self.settings, KEYS_URL, "503")


if __name__ == "__main__":
    unittest.main()
