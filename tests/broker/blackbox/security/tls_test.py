"""TLS on real nodes: clients, links between nodes, bad certificates, reloading, and limits."""

import json
import os
import random
import re
import resource
import select
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest
from datetime import datetime
from contextlib import closing
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY, FIXTURES
from tests.harness.security.certificates import Authority, connect_tls, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import BROKER, SET, incremental_alter
from tests.harness.wire.kafka_wire import leader_of, produce_when_led

INVALID_REQUEST = 42


class TlsTest(NodeTest):
    def setUp(self):
        super().setUp()
        self.ca = Authority(os.path.join(self.folder, "ca"))
        self.foreign = Authority(os.path.join(self.folder, "foreign"))
        self.keystore = self.ca.issue("/CN=node")
        self.context = self.ca.context()

    def tls_config(self, **changes):
        return self.config(**{"listeners": "SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "advertised_listeners": None,
                              "listener_security_protocol_map": "SSL:SSL,OUTSIDE:SSL,CONTROLLER:PLAINTEXT",
                              "security_inter_broker_protocol": "SSL", **self.ca.pem_settings(self.keystore), **changes})

    def start(self, **changes):
        config = self.tls_config(**changes)
        if not os.path.exists(self.data):
            self.format(config)
        self.node = self.begin("server", config)
        self.port = self.node.port_of("SSL")

    def connect(self, context=None):
        connection = connect_tls(self.port, context or self.context)
        self.addCleanup(connection.socket.close)
        return connection

    def stalled(self):
        peer = socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE)
        self.addCleanup(peer.close)
        peer.sendall(b"\x16\x03\x01")
        return peer

    def tool(self, settings, name, *arguments):
        config = write_properties(os.path.join(self.folder, "client.properties"), {"security.protocol": "SSL", **settings})
        return run(name, "--bootstrap-server", f"127.0.0.1:{self.port}", "--command-config", config, *arguments)

    def kcat(self, *arguments, given=""):
        settings = ("security.protocol=SSL", f"ssl.ca.location={self.ca.certificate}",
                    f"ssl.key.location={self.keystore}", f"ssl.certificate.location={self.keystore}")
        done = subprocess.run(["kcat", "-b", f"127.0.0.1:{self.port}", *(f"-X{each}" for each in settings), *arguments],
                              input=given, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout


class Traffic(TlsTest):
    def test_records_from_segment_files_reach_kcat_and_our_consumer(self):
        self.start()
        source = random.Random(1)
        lines = "".join(source.randbytes(source.randrange(1, 20_000)).hex() + "\n" for _ in range(300))
        self.kcat("-P", "-t", "t", given=lines)
        self.assertEqual(self.node.stop(), 0)
        self.start(ssl_enabled_protocols="TLSv1.2")
        self.assertEqual(self.connect().socket.version(), "TLSv1.2")
        self.assertTrue(self.kcat("-C", "-t", "t", "-e") == lines)
        done = self.tool(self.ca.pem_settings(), "console-consumer", "--topic", "t", "--from-beginning", "--max-messages", "300")
        self.assertTrue(done.stdout == lines, done.stderr)

    def test_our_producer_sends_more_than_the_socket_buffers_hold(self):
        self.start()
        for acks in ("0", "all"):
            done = self.tool({**self.ca.pem_settings(), "acks": acks}, "producer-perf-test", "--topic", acks,
                             "--num-records", "20", "--record-size", "500000", "--throughput", "-1")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertEqual(self.kcat("-C", "-t", acks, "-c", "20", "-f", "%S ").split(), ["500000"] * 20)

    def test_a_connection_moves_between_cores(self):
        config = self.tls_config(highwater_cores="2", num_partitions="2")
        self.format(config)
        node = self.begin("server", config, "--log-level", "debug")
        self.port = node.port_of("SSL")
        connection = self.connect()
        leader_of(connection, "t")
        for partition in (0, 1):
            produce_when_led(connection, "t", partition, [b"first"])
            for offset in range(1, 300):
                self.assertEqual(connection.produce("t", partition, [b"x"], acks=1), (0, offset))
        node.wait_for("moves to core")

    def test_quorum_replication_and_markers_use_mutual_tls(self):
        own = self.ca.pem_settings(self.keystore)
        controllers = self.foreign.pem_settings(self.foreign.issue("/CN=controller"))
        settings = {"listener.security.protocol.map": "CONTROLLER:SSL,PLAINTEXT:SSL", "ssl.client.auth": "required", **own,
                    **{f"listener.name.controller.{key}": value for key, value in controllers.items()},
                    "transaction.state.log.num.partitions": "1", "min.insync.replicas": "3"}
        with Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), settings, roles={3: "broker"}) as quorum:
            self.port = quorum.nodes[3].port
            until(PATIENCE, "three brokers", lambda: "3 brokers" in self.kcat("-L"))
            done = self.tool(own, "topics", "--create", "--topic", "t", "--replica-assignment", "1:2:3,2:3:1,3:1:2")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.kcat("-P", "-t", "t", "-K:", "-Xtransactional.id=x", given="".join(f"{i}:{i}\n" for i in range(50)))
            read = self.kcat("-C", "-t", "t", "-c", "50", "-Xisolation.level=read_committed")
            self.assertEqual(sorted(map(int, read.split())), list(range(50)))

    def test_a_node_logs_why_it_rejects_its_controller(self):
        self.start(listener_security_protocol_map="SSL:SSL,CONTROLLER:SSL",
                   listener_name_controller_ssl_keystore_location=self.ca.issue("/CN=node", "DNS:other.test"))
        config = self.tls_config(process_roles="broker", node_id="2", listeners="SSL://127.0.0.1:0", log_dirs=self.data + "2",
                                 listener_security_protocol_map="SSL:SSL,CONTROLLER:SSL",
                                 controller_quorum_bootstrap_servers=f"127.0.0.1:{self.node.port_of('CONTROLLER')}")
        run("format", "-t", run("format", "--random-uuid").stdout.strip(), "-c", config)
        self.begin("server", config).wait_for("the certificate of CN=node is not valid for the host 127.0.0.1")


class BadInput(TlsTest):
    def test_tools_report_rejected_certificates(self):
        self.start(ssl_client_auth="required")
        for settings, cause in ((self.ca.pem_settings(), "requires a client certificate"),
                                (self.ca.pem_settings(self.ca.issue("/CN=a", days=-1)), "certificate expired"),
                                (self.ca.pem_settings(self.foreign.issue("/CN=a")), "unknown ca"),
                                (self.foreign.pem_settings(), "the certificate of CN=node is not trusted"),
                                ({"ssl.truststore.location": "missing.jks"}, "missing.jks: No such file")):
            done = self.tool(settings, "topics", "--list")
            self.assertEqual(done.returncode, 1)
            self.assertIn(cause, done.stdout + done.stderr)
            self.assertNotIn("Sasl", done.stderr)
        self.node.wait_for("SSL handshake failed on listener SSL: peer did not return a certificate")

    def test_a_subject_that_no_rule_maps_is_refused(self):
        self.start(ssl_client_auth="requested", ssl_principal_mapping_rules="RULE:CN=(.*),OU=apps/$1/L")
        self.assertTrue(self.connect().api_versions())
        self.assertTrue(self.connect(self.ca.context(self.ca.issue("/OU=apps/CN=Alice"))).api_versions())
        with self.assertRaises(OSError):
            self.connect(self.ca.context(self.ca.issue("/OU=other/CN=Bob"))).api_versions()
        self.node.wait_for("no rule of ssl.principal.mapping.rules matches CN=Bob,OU=other")

    def test_a_plaintext_client_gets_no_response(self):
        self.start()
        self.node.port = self.port
        with self.node.connect() as connection, self.assertRaises(OSError):
            connection.api_versions()
        self.node.wait_for("the peer does not use TLS")

    def test_unusable_settings_stop_the_start(self):
        jks = {"ssl_keystore_type": "JKS", "ssl_keystore_location": FIXTURES / "tls/keystore.jks"}
        for changes, cause in (({**jks, "listener_name_ssl_ssl_keystore_password": "hunter2"}, "listener.name.ssl.ssl.keystore.password is incorrect"),
                               ({"ssl_keystore_location": None}, "set ssl.keystore.location"),
                               ({"ssl_principal_mapping_rules": "DEFAULT,RULE:(/x/"}, "ssl.principal.mapping.rules: rule 2"),
                               ({"listener_name_ssl_principal_builder_class": "a.B"}, "principal.builder.class"),
                               ({"ssl_engine_factory_class": "a.B"}, "ssl.engine.factory.class")):
            done = run("server", self.tls_config(**changes))
            self.refused(done, 78, "listener SSL", cause)
            self.assertNotIn("hunter2", done.stdout + done.stderr)
        config = self.tls_config(ssl_truststore_location=self.foreign.certificate)
        self.format(config)
        self.refused(run("server", config), 1, "cannot connect to each other", "not trusted")


class Reload(TlsTest):
    def serial(self):
        with connect_tls(self.port, self.context) as connection:
            return int(connection.socket.getpeercert()["serialNumber"], 16)

    def alter(self, key, value):
        return incremental_alter(self.connect(), [(BROKER, "1", [(f"listener.name.ssl.ssl.{key}", SET, value)])])[0][2:]

    def test_a_replaced_file_is_loaded_and_a_bad_one_is_not(self):
        self.start()
        established = self.connect()
        truncated = self.ca.issue("/CN=node")
        os.truncate(truncated, 500)
        for bad, cause in ((truncated, "no END line"), (self.ca.issue("/CN=node", days=-1), "has expired"),
                           (self.ca.issue("/CN=other"), "ssl.allow.dn.changes"), (self.ca.issue("/CN=node", "IP:127.0.0.1"), "lacks DNS:localhost"),
                           (self.foreign.issue("/CN=node"), "could not connect to each other")):
            os.replace(bad, self.keystore)
            self.node.wait_for(cause)
            self.assertEqual(self.serial(), 1)
        os.replace(self.ca.issue("/CN=node"), self.keystore)
        self.node.wait_for("Listener SSL reloaded")
        self.assertEqual(self.serial(), self.ca.issued)
        self.assertTrue(established.api_versions())

    def test_status_reports_a_refused_store_until_it_is_corrected(self):
        def status():
            done = self.tool({"ssl.truststore.type": "PEM", "ssl.truststore.location": self.ca.certificate}, "status", "-o", "json")
            return done.returncode, [(problem["code"], problem["examples"]) for problem in json.loads(done.stdout)["problems"]]

        outside = self.ca.issue("/CN=outside")
        previous = Path(outside).read_bytes()
        self.start(listeners="SSL://127.0.0.1:0,OUTSIDE://127.0.0.1:0,CONTROLLER://127.0.0.1:0", listener_name_outside_ssl_keystore_location=outside)
        until(PATIENCE, "a healthy cluster", lambda: status() == (0, []))
        os.truncate(outside, 500)
        self.node.wait_for("Listener OUTSIDE keeps its previous TLS configuration")
        self.assertEqual(status(), (2, [("tls_stores_refused", ["OUTSIDE on broker 1"])]))
        Path(outside).write_bytes(previous)
        until(PATIENCE, "a healthy cluster again", lambda: status() == (0, []))

    def test_status_reports_a_store_that_a_controller_has_refused(self):
        def status(*options):
            done = run("status", "-b", quorum.nodes[3].bootstrap, "-o", "json", "--controllers", quorum.nodes[1].controller, *options)
            self.assertIn(done.returncode, (0, 2, 3), done.stderr)
            self.report = json.loads(done.stdout)
            return done.returncode, [(problem["code"], problem["examples"]) for problem in self.report["problems"]]

        own = self.ca.issue("/CN=controller")
        previous = Path(own).read_bytes()
        login = "--controller-config", write_properties(os.path.join(self.folder, "admin.properties"), {"security.protocol": "SSL", **self.ca.pem_settings()})
        settings = {"listener.security.protocol.map": "CONTROLLER:SSL,PLAINTEXT:PLAINTEXT", **self.ca.pem_settings(self.keystore)}
        roles = {1: "controller", 2: "controller", 3: "broker"}
        with closing(Cluster(self.folder, BINARY, None, dict.fromkeys(roles, "highwater"), settings, roles=roles)) as quorum:
            quorum.nodes[2].add_settings({"ssl.keystore.location": own})
            quorum.start()
            until(PATIENCE, "a healthy cluster", lambda: status(*login) == (0, []))
            os.truncate(own, 500)
            quorum.nodes[2].process.wait_for("Listener CONTROLLER keeps its previous TLS configuration")
            until(PATIENCE, "the report", lambda: status(*login) == (2, [("tls_stores_refused", ["CONTROLLER on controller 2"])]))
            self.assertEqual(status(), (2, [("state_unknown", ["TLS stores of the controllers"])]))
            self.assertIn("--controller-config", " ".join(self.report["notes"]))
            Path(own).write_bytes(previous)
            until(PATIENCE, "a healthy cluster again", lambda: status(*login) == (0, []))

    def test_the_authority_is_rotated_by_dynamic_configuration_and_survives_a_restart(self):
        self.start(ssl_allow_dn_changes="true")
        self.context.load_verify_locations(self.foreign.certificate)
        self.foreign.issued = 76
        renewed = self.foreign.issue("/CN=renamed")
        error, message = self.alter("keystore.location", renewed)
        self.assertEqual(error, INVALID_REQUEST)
        self.assertIn("not trusted", message)
        both = Path(self.folder, "both.pem")
        both.write_bytes(Path(self.ca.certificate).read_bytes() + Path(self.foreign.certificate).read_bytes())
        steps = (("truststore.location", str(both)), ("keystore.location", renewed), ("truststore.location", self.foreign.certificate))
        for count, step in enumerate(steps, 1):
            self.assertEqual(self.alter(*step), (0, None))
            until(PATIENCE, "a reload", lambda count=count: self.node.output.count("Listener SSL reloaded") == count)
        self.assertEqual(self.serial(), 77)
        self.assertNotIn("have no effect yet", self.node.output)
        self.node.stop()
        self.start()
        self.assertEqual(self.serial(), 77)

    def start_with_a_secret(self, trusted):
        """Returns a function that replaces both stores at once, as Kubernetes does with the files of a Secret."""
        def publish(keystore, authorities):
            version = Path(tempfile.mkdtemp(dir=self.folder))
            shutil.copy(keystore, version / "keys.pem")
            (version / "trust.pem").write_bytes(b"".join(Path(each.certificate).read_bytes() for each in authorities))
            (version / "link").symlink_to(version)
            os.replace(version / "link", secret)

        secret = Path(self.folder, "secret")
        publish(self.keystore, trusted)
        self.start(ssl_keystore_location=secret / "keys.pem", ssl_truststore_location=secret / "trust.pem", ssl_client_auth="requested")
        self.context.load_verify_locations(self.foreign.certificate)
        self.foreign.issued = 76
        return publish

    def test_a_new_authority_and_its_certificate_may_arrive_between_two_checks(self):
        publish = self.start_with_a_secret([self.ca])
        renewed = self.foreign.issue("/CN=node")
        publish(renewed, [self.foreign])
        self.node.wait_for("could not connect to each other")
        publish(self.foreign.issue("/CN=other"), [self.ca, self.foreign])
        self.node.wait_for("ssl.allow.dn.changes")
        self.assertEqual(self.serial(), 1)
        publish(renewed, [self.ca, self.foreign])
        self.node.wait_for("Listener SSL reloaded")
        self.assertEqual(self.serial(), 77)
        self.assertTrue(self.connect(self.foreign.context(renewed)).api_versions())

    def test_a_new_certificate_and_the_removal_of_the_old_authority_may_arrive_between_two_checks(self):
        publish = self.start_with_a_secret([self.ca, self.foreign])
        publish(self.foreign.issue("/CN=node"), [self.foreign])
        self.node.wait_for("Listener SSL reloaded")
        self.assertEqual(self.serial(), 77)
        with self.assertRaises(OSError):
            self.connect(self.foreign.context(self.keystore)).api_versions()

    def test_a_dynamic_change_does_not_wait_for_the_next_check_of_the_files(self):
        def reloads():
            return [datetime.fromisoformat(stamp) for stamp in re.findall(r"\[([^\]]+)\] INFO .*Listener SSL reloaded", self.node.output)]

        def follows_the_last_reload_within_one_interval():
            count = len(reloads())
            change = ("listener.name.ssl.ssl.keystore.location", SET, stores[count % 2])
            self.assertEqual(incremental_alter(connection, [(BROKER, "1", [change])])[0][2:], (0, None))
            until(PATIENCE, "a reload", lambda: len(reloads()) > count)
            return count > 0 and (reloads()[count] - reloads()[count - 1]).total_seconds() < 0.49

        self.start()
        connection, stores = self.connect(), [self.ca.issue("/CN=node") for _ in range(2)]
        until(PATIENCE, "two reloads that are closer than two checks, which are 500 ms apart", follows_the_last_reload_within_one_interval)

    def test_a_lost_dynamic_key_store_falls_back_to_the_file_but_trust_does_not(self):
        self.start()
        renewed, trusted = self.ca.issue("/CN=node"), Path(self.folder, "trusted.pem")
        trusted.write_bytes(Path(self.ca.certificate).read_bytes())
        for step in (("keystore.location", renewed), ("truststore.location", str(trusted)), ("client.auth", "required")):
            self.assertEqual(self.alter(*step), (0, None))
        self.node.stop()
        os.remove(renewed)
        self.start()
        self.node.wait_for("uses the key store of the configuration file")
        self.assertTrue(self.connect(self.ca.context(self.keystore)).api_versions())
        with self.assertRaises(OSError):
            self.connect().api_versions()
        self.node.wait_for("peer did not return a certificate")
        self.node.stop()
        trusted.unlink()
        self.refused(run("server", self.tls_config()), 1, "dynamic configuration of listener SSL", "trusted.pem")

    def test_an_expired_certificate_of_another_listener_is_a_warning(self):
        self.start(listeners="SSL://127.0.0.1:0,OUTSIDE://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
                   listener_name_outside_ssl_keystore_location=self.ca.issue("/CN=outside", days=-1))
        self.node.wait_for("The certificate of listener OUTSIDE (CN=outside) expired")
        self.assertEqual(self.serial(), 1)
        with self.assertRaisesRegex(ssl.SSLError, "expired"):
            connect_tls(self.node.port_of("OUTSIDE"), self.context)


class Limits(TlsTest):
    def test_stalled_handshakes_give_way_and_time_out(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        self.start(highwater_cores="1", socket_listen_backlog_size="2000")
        stalled = [self.stalled() for _ in range(1100)]
        self.assertTrue(self.connect().api_versions())
        closed = select.poll()
        for peer in stalled:
            closed.register(peer, select.POLLIN)
        self.assertGreaterEqual(len(closed.poll(0)), 1100 - 1024)
        until(PATIENCE, "all being closed", lambda: len(closed.poll(0)) == len(stalled))
        self.node.wait_for("the handshake timed out")
        self.stalled()
        self.assertEqual(self.node.stop(), 0)

    def test_handshakes_count_as_connections_and_give_way_to_brokers(self):
        self.start(listeners="SSL://127.0.0.1:0,OUTSIDE://127.0.0.1:0,CONTROLLER://127.0.0.1:0", max_connections="2", highwater_cores="1")
        outside = self.node.port_of("OUTSIDE")
        for _ in range(4):
            with self.assertRaises(ssl.SSLCertVerificationError):
                connect_tls(outside, self.foreign.context())
        inside, self.port = self.port, outside
        stalled, client = self.stalled(), self.connect()
        client.api_versions()
        with connect_tls(inside, self.context):
            self.assertEqual(stalled.recv(1), b"")
        self.assertTrue(client.api_versions())

    def test_an_idle_connection_takes_at_most_64_kib(self):
        self.start(ssl_client_auth="required", highwater_cores="1")
        process = Path(f"/proc/{self.node.process.pid}")
        if "jemalloc" not in (process / "maps").read_text():
            self.skipTest("sanitizers keep freed memory")
        context = self.ca.context(self.keystore)

        def kib_after(count):
            for _ in range(count):
                self.connect(context).metadata([f"{i:0200}" for i in range(100)], create=False)
            return int(re.search(r"RssAnon:\s+(\d+)", (process / "status").read_text())[1])

        before = kib_after(20)
        each = (kib_after(300) - before) / 300
        print(f"{each:.1f} KiB per idle TLS connection")
        self.assertLessEqual(each, 64)


if __name__ == "__main__":
    unittest.main()
