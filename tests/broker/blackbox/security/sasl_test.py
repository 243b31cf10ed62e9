"""PLAIN and SCRAM, the rules of a login, re-authentication and JAAS."""

import os
import struct
import subprocess
import time
import unittest
from pathlib import Path

from tests.harness.cases.sasl_case import ACCOUNTS, PASSWORD_MECHANISMS, SaslTest, listener_settings
from tests.harness.paths import built_program
from tests.harness.security.certificates import Authority
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import APIS, SCRAM, Refused, client_settings, jaas, password_settings

PLAIN_JAAS = "listener.name.secure.plain.sasl.jaas.config"
UNSUPPORTED_MECHANISM, ILLEGAL_STATE = 33, 34


class Passwords(SaslTest):
    def test_our_tools_and_kcat_log_in_with_each_mechanism(self):
        node = self.start()
        for mechanism in PASSWORD_MECHANISMS:
            self.assertEqual(self.user_of(password_settings(mechanism, "ann")), "User:ann")
            kcat = ["kcat", "-b", f"127.0.0.1:{self.port}", "-t", mechanism, "-Xsecurity.protocol=SASL_PLAINTEXT",
                    f"-Xsasl.mechanism={mechanism}", "-Xsasl.username=ann", "-Xsasl.password=ann-secret", "-Xbroker.address.family=v4"]
            record = b"x" * 700_000 + b"\n"  # above the limit that holds before the login
            subprocess.run([*kcat, "-P"], input=record, check=True, timeout=PATIENCE)
            self.assertEqual(subprocess.check_output([*kcat, "-C", "-q", "-c1"], timeout=PATIENCE), record)
            wrong = client_settings(mechanism, username="ann", password="wrong-secret")
            self.assertIn("Authentication failed", self.tool("topics", wrong, "--list", status=1))
        node.wait_for("PLAIN: wrong password for 'ann'")
        self.assertEqual(node.stop(), 0)

    def test_over_tls_the_login_names_the_user_and_not_the_certificate(self):
        authority = Authority(f"{self.folder}/ca")
        stores = authority.pem_settings(authority.issue("/CN=machine", "DNS:localhost"))
        self.start_pair(PASSWORD_MECHANISMS, {SCRAM[0]: ACCOUNTS}, stores | {
            "listener.security.protocol.map": "SECURE:SASL_SSL,CONTROLLER:SASL_SSL", "listener.name.secure.ssl.client.auth": "required"})
        client = password_settings(SCRAM[1], "ann") | stores | {"security.protocol": "SASL_SSL"}
        self.assertEqual(self.user_of(client), "User:ann")
        self.produce_steadily(client, 1)

    def test_the_client_library_logs_in(self):
        self.start()
        self.set_environment({"BOOTSTRAP_SERVERS": f"127.0.0.1:{self.port}"})
        done = subprocess.run([built_program("login_api")], capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_old_clients_send_bare_frames(self):
        self.start()
        for login in ("plain", "scram"):
            good, bad = self.connect(), self.connect()
            good.handshake_version = bad.handshake_version = 0
            self.assertTrue(getattr(good, login)("ann").is_served())
            self.assertRaises(ConnectionError, getattr(bad, login), "ann", "wrong-secret")

    def test_a_refusal_is_delayed_and_hides_whether_the_user_exists(self):
        self.start(changes={"connection.failed.authentication.delay.ms": 100})
        for login in ("plain", "scram"):
            begun = time.monotonic()
            texts = {self.login_fails(getattr(self.connect(), login), user, "wrong-secret") for user in ("ann", "nobody")}
            self.assertEqual(len(texts), 1)
            self.assertGreater(time.monotonic() - begun, 0.15)
        self.assertIn("authorization id", self.login_fails(self.connect().plain, "ann", act_as="node"))
        self.assertEqual(self.login_fails(self.connect().handshake, "GSSAPI", code=UNSUPPORTED_MECHANISM), ",".join(PASSWORD_MECHANISMS))

    def test_a_recorded_scram_login_cannot_be_replayed(self):
        node = self.start()
        first, final = self.connect().scram("ann").transcript
        client = self.connect()
        client.handshake(SCRAM[0])
        client.exchange(first)
        self.login_fails(client.exchange, final)
        node.wait_for("possibly a replay")

    def test_scram_users_are_added_and_deleted_at_run_time(self):
        def logs_in():
            try:
                return self.connect().scram("zoe", mechanism=SCRAM[1]).is_served()
            except Refused:
                return False

        self.start()
        alter = ("configs", password_settings("PLAIN", "ann"), "--alter", "--user", "zoe")
        self.assertIn("expected [password=P]", self.tool(*alter, "--add-config", f"{SCRAM[1]}=[pasword=zoe-secret]", status=1))
        self.tool(*alter, "--add-config", f"{SCRAM[1]}=[iterations=8192,password=zoe-secret]")
        until(PATIENCE, "the new user", logs_in)
        self.tool(*alter, "--delete-config", SCRAM[1])
        until(PATIENCE, "the deletion", lambda: not logs_in())


class BeforeLogin(SaslTest):
    def test_no_other_request_is_served(self):
        self.start()
        for name in sorted(APIS.keys() - {"ApiVersions", "SaslHandshake", "SaslAuthenticate"}):
            for begun in (False, True):
                client = self.connect()
                if begun:
                    client.handshake("PLAIN")
                client.socket.sendall(APIS[name].frame(APIS[name].request.versions.highest, {}))
                self.assertTrue(client.closes_silently(), name)

    def test_a_request_that_precedes_the_handshake_is_an_illegal_state_after_it(self):
        self.start()
        for name, version, fields in (("ApiVersions", 0, {}), ("ApiVersions", 3, {}), ("SaslHandshake", 1, {"Mechanism": "PLAIN"})):
            client = self.connect()
            client.handshake("PLAIN")
            self.assertEqual(client.request(name, version, **fields)["ErrorCode"], ILLEGAL_STATE)
            self.assertTrue(client.closes_silently(), name)

    def test_a_request_pipelined_behind_a_login_shares_its_fate(self):
        self.start()
        for topic in ("wrong", "ann"):
            client = self.connect()
            create = {"Topics": [{"Name": topic, "NumPartitions": 1, "ReplicationFactor": 1}], "timeoutMs": 60_000}
            client.socket.sendall(APIS["SaslHandshake"].frame(1, {"Mechanism": "PLAIN"})
                                  + APIS["SaslAuthenticate"].frame(1, {"AuthBytes": f"\0ann\0{topic}-secret".encode()})
                                  + APIS["CreateTopics"].frame(4, create))
            client.receive(1), client.receive(1)
            self.assertEqual(client.closes_silently(), topic == "wrong")
        self.assertEqual(self.tool("topics", password_settings("PLAIN", "ann"), "--list").split(), ["ann"])

    def test_requests_behind_a_login_are_not_read_ahead(self):
        def resident_bytes():
            return int(Path(f"/proc/{node.process.pid}/statm").read_text(encoding="ascii").split()[1]) * os.sysconf("SC_PAGESIZE")

        def pipeline(password):
            client = self.connect()
            client.socket.sendall(APIS["SaslHandshake"].frame(1, {"Mechanism": "PLAIN"})
                                  + APIS["SaslAuthenticate"].frame(1, {"AuthBytes": b"\0ann\0" + password})
                                  + struct.pack(">ihhih", 10, 18, 0, 1, -1) * 4000)
            client.receive(1)
            return client

        node = self.start(changes={"connection.failed.authentication.delay.ms": PATIENCE * 1000})
        good = pipeline(b"ann-secret")
        self.assertEqual({good.receive(1).take("h") for _ in range(4001)}, {0})
        before = resident_bytes()
        for _ in range(100):
            pipeline(b"wrong-secret")
        self.assertLess((resident_bytes() - before) / 100, 200 << 10)

    def test_a_large_frame_is_refused_at_once(self):
        node = self.start()
        client = self.connect()
        client.socket.sendall(struct.pack(">i", 524_289))
        self.assertTrue(client.closes_silently())
        node.wait_for("sasl.server.max.receive.size")

    def test_stalled_logins_are_closed_and_others_stay(self):
        timeout = 1
        node = self.start(changes={"highwater.login.timeout.ms": timeout * 1000})

        def connect_and(step):
            """None if the step itself took longer than the timeout, which is the only reason to close the connection."""
            begun, client = time.monotonic(), self.connect()
            try:
                step(client)
            except ConnectionError:
                self.assertGreaterEqual(time.monotonic() - begun, timeout)
                return None
            return client, begun

        steps = (lambda client: client.plain("ann"), lambda client: None, lambda client: client.socket.sendall(b"\0\0\1\0a"),
                 lambda client: (client.handshake(SCRAM[0]), client.exchange("n,,n=ann,r=x")))
        (good, _), *stalled = (until(PATIENCE, "a step within the timeout", lambda step=step: connect_and(step)) for step in steps)
        for client, begun in stalled:
            self.assertTrue(client.closes_silently())
            self.assertGreaterEqual(time.monotonic() - begun, timeout)
        self.assertTrue(good.is_served())
        node.wait_for("highwater.login.timeout.ms")


class Reauthentication(SaslTest):
    def test_a_session_ends_unless_the_same_user_renews_it(self):
        self.start(changes={"listener.name.secure.plain.connections.max.reauth.ms": 2000})
        begun = time.monotonic()
        unlimited, renewed, expiring = self.connect().scram("ann"), self.connect().plain("ann"), self.connect().plain("ann")
        self.assertEqual((unlimited.lifetime_ms, expiring.lifetime_ms), (0, 2000))
        self.assertIn("Cannot change principals", self.login_fails(self.connect().plain("ann").plain, "bob"))
        self.assertIn("not supported for re-authentication", self.login_fails(self.connect().plain("ann").scram, "ann"))
        until(PATIENCE, "the end of the session", lambda: not expiring.is_served())
        renewal = time.monotonic()
        self.assertGreaterEqual(renewal - begun, 2)
        self.assertEqual(renewed.plain("ann").lifetime_ms, 2000)
        self.assertTrue(renewed.is_served() or time.monotonic() - renewal >= 2, "the new session ended early")
        self.assertEqual(unlimited.request("SaslHandshake", 1, Mechanism="PLAIN")["ErrorCode"], ILLEGAL_STATE)
        self.assertEqual(unlimited.request("SaslAuthenticate", 1)["ErrorCode"], ILLEGAL_STATE)
        self.assertTrue(unlimited.is_served())

    def test_clients_followers_and_controller_links_renew_their_sessions(self):
        nodes = self.check_renewals({SCRAM[1]: ACCOUNTS}, {"PLAIN": ACCOUNTS}, {}, password_settings(SCRAM[1], "ann"))
        for node in reversed(nodes):
            self.assertEqual(node.stop(), 0)


class Configuration(SaslTest):
    def test_a_jaas_file_serves_nodes_and_tools_in_kafkas_order(self):
        path = self.write("jaas.conf", f"""KafkaServer {{ {jaas("PLAIN", user_general="general-secret")} }};
            secure.KafkaServer {{ {jaas("SCRAM")} {jaas("PLAIN", **ACCOUNTS, user_filed="filed-secret")} }};
            KafkaClient {{ {jaas("PLAIN", username="filed", password="filed-secret")} }};""")
        self.set_environment({"KAFKA_OPTS": f"-Xmx1G -Djava.security.auth.login.config={path}"})
        node = self.start(changes={PLAIN_JAAS: None})
        self.assertEqual(self.user_of({"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}), "User:filed")
        self.login_fails(self.connect().plain, "general")
        node.stop()
        self.start()
        self.login_fails(self.connect().plain, "filed")

    def test_a_bad_setting_stops_the_start_with_key_and_cause(self):
        for key, value, cause in (
                (PLAIN_JAAS, jaas("PLAIN", **ACCOUNTS)[:-1], "';'"), (PLAIN_JAAS, None, "no JAAS entry"),
                (PLAIN_JAAS, "com.example.Ldap required;", "PlainLoginModule"), (PLAIN_JAAS, jaas("PLAIN", user_a="a-secret"), "username"),
                ("listener.name.secure.sasl.enabled.mechanisms", "PLAIN,CRAM-MD5", "CRAM-MD5"),
                ("sasl.mechanism.inter.broker.protocol", "OAUTHBEARER", "sasl.enabled.mechanisms"),
                ("sasl.server.callback.handler.class", "com.example.Ldap", "com.example.Ldap")):
            self.start_fails(PASSWORD_MECHANISMS, {key: value}, key, cause)

    def test_several_controllers_cannot_use_scram_among_themselves(self):
        port = free_port()
        self.start_fails(PASSWORD_MECHANISMS, listener_settings("controller", PASSWORD_MECHANISMS) | {
            "listeners": f"SECURE://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{port}", "controller.quorum.bootstrap.servers": None,
            "controller.quorum.voters": f"1@127.0.0.1:{port},2@127.0.0.1:{free_port()}", "sasl.mechanism.controller.protocol": SCRAM[0],
            "listener.security.protocol.map": "SECURE:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"}, "sasl.mechanism.controller.protocol", "metadata log")

    def test_a_setting_that_reaches_no_listener_gets_a_warning(self):
        unused = ("sasl.jaas.config", "listener.name.other.plain.sasl.jaas.config", "listener.name.secure.gssapi.sasl.jaas.config")
        node = self.start(changes=dict.fromkeys(unused, jaas("PLAIN", **ACCOUNTS)))
        for key in unused:
            node.wait_for(f"'{key}' has no effect")
        self.assertNotIn(f"'{PLAIN_JAAS}'", node.output)
        self.assertIn("sasl.username has no effect", self.tool("topics", password_settings("PLAIN", "ann") | {"sasl.username": "x"}, "--list"))

    def test_a_dynamic_setting_gets_a_warning_and_stays_secret(self):
        node = self.start()
        broker = ("configs", password_settings("PLAIN", "ann"), "--broker", "1")
        self.tool(*broker, "--alter", "--add-config-file", self.write("change", f"{PLAIN_JAAS}={jaas('PLAIN', user_zoe='zoe-secret')}"))
        node.wait_for(f"have no effect yet: {PLAIN_JAAS}")
        self.assertIn(PLAIN_JAAS, self.tool(*broker, "--describe", "--all"))

    def test_a_tool_explains_a_bad_setting(self):
        self.start({"PLAIN": ACCOUNTS})
        good = password_settings("PLAIN", "ann")
        self.assertIn("sasl.jaas.config: line 1", self.tool("topics", good | {"sasl.jaas.config": good["sasl.jaas.config"][:-1]}, "--list", status=1))
        self.assertIn("enabled mechanisms are [PLAIN]", self.tool("topics", password_settings(SCRAM[0], "ann"), "--list", status=1))
        self.data += "-plaintext"
        self.port = self.dev().port
        self.assertIn("security.protocol", self.tool("topics", good, "--list", status=1))


if __name__ == "__main__":
    unittest.main()
