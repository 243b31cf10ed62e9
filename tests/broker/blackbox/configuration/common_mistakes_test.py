"""What people trip over in their first days: each is told soon, in one sentence that names the way out."""

import os
import re
import signal
import socket
import ssl
import subprocess
import time
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.wire.sasl_client import jaas
from tests.harness.servers import free_port, free_ports
from tests.harness.waiting import PATIENCE

SOON = 30  # seconds; it takes three to ten, and Apache's tools take 60 to 120
NOWHERE = "nowhere.invalid:9092"


class CommonMistakes(NodeTest):
    def told(self, place: str, *words: str, data: str = "") -> subprocess.CompletedProcess[str]:
        begun = time.monotonic()
        done = subprocess.run([BINARY, *words, "-b", place], input=data, capture_output=True, text=True, timeout=PATIENCE)
        self.assertLess(time.monotonic() - begun, SOON, done.stderr)
        return done

    def test_a_port_where_nobody_listens(self) -> None:
        place = f"127.0.0.1:{free_port()}"
        for words in (["topic"], ["topic", "create", "orders"], ["produce", "orders"], ["consume", "orders"], ["group"]):
            self.refused(self.told(place, *words, data="lost\n"), 1, f"No answer from {place}", "is this its port?")

    def test_a_port_that_says_nothing(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            place = f"127.0.0.1:{silent.getsockname()[1]}"
            self.refused(self.told(place, "topic"), 1, f"No answer from {place}")

    def test_a_port_of_another_kind(self) -> None:
        node = self.dev()
        self.refused(self.told(f"127.0.0.1:{node.port_of('CONTROLLER')}", "topic"), 1, "port of a controller")
        with socket.create_server(("127.0.0.1", 0)) as secured:
            running = subprocess.Popen([BINARY, "topic", "-b", f"127.0.0.1:{secured.getsockname()[1]}"], stderr=subprocess.PIPE, text=True)
            connection, _ = secured.accept()
            connection.recv(1000)
            connection.sendall(b"\x15\x03\x01\x00\x02\x02\x46")  # how TLS refuses what is no handshake
            self.assertRegex(running.communicate(timeout=PATIENCE)[1], "the port may require TLS.* in the file of --command-config")
            self.assertEqual(running.returncode, 1)
            connection.close()

    def test_a_port_that_requires_a_login(self) -> None:
        config = self.config(listeners="PLAINTEXT://127.0.0.1:0,SASL://127.0.0.1:0,CONTROLLER://127.0.0.1:0", sasl_enabled_mechanisms="PLAIN",
                             listener_name_sasl_plain_sasl_jaas_config=jaas("PLAIN", user_alice="alice-secret"),
                             listener_security_protocol_map="PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT")
        self.format(config)
        place = f"127.0.0.1:{self.server(config).port_of('SASL')}"
        self.refused(self.told(place, "topic"), 1, "set security.protocol in the file of --command-config")

    def test_a_server_that_nobody_knows(self) -> None:
        self.refused(self.told(NOWHERE, "topic"), 1, "Cannot resolve the host 'nowhere.invalid'")
        self.refused(self.told("localhost", "topic"), 1, "'localhost' is not HOST:PORT")

    def test_one_working_server_in_the_list_is_enough(self) -> None:
        node = self.dev()
        with socket.create_server(("127.0.0.1", 0)) as frozen:
            done = self.told(f"{NOWHERE},127.0.0.1:{frozen.getsockname()[1]},127.0.0.1:{node.port_of('PLAINTEXT')}", "status")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_an_advertised_address_that_does_not_resolve(self) -> None:
        port = free_ports(2)
        advertised = f"advertised.listeners=PLAINTEXT://{NOWHERE}"
        self.begin("dev", "--data", self.data, "--port", str(port), "--override", advertised).wait_ready()
        place = f"127.0.0.1:{port}"
        self.assertEqual(self.told(place, "topic", "create", "orders").returncode, 0)
        for words in (["topic"], ["produce", "orders"], ["consume", "orders"], ["consume", "orders", "-g", "readers"]):
            self.refused(self.told(place, *words, data="lost\n"), 1, "Broker 1", NOWHERE, "advertised.listeners")

    def test_more_replicas_than_nodes(self) -> None:
        place = f"127.0.0.1:{self.dev().port}"
        self.refused(self.told(place, "topic", "create", "orders", "-r", "3"), 1, "3 replicas need 3 brokers, but this cluster has 1")

    def test_a_topic_that_is_not_there(self) -> None:
        place = f"127.0.0.1:{self.dev('--override', 'auto.create.topics.enable=false').port}"
        self.assertEqual(self.told(place, "topic", "create", "orders").returncode, 0)
        for verb in ("produce", "consume"):
            self.refused(self.told(place, verb, "ordres", data="lost\n"), 1, "There is no topic 'ordres'. Did you mean 'orders'?")

    def test_a_topic_that_is_made_by_mistake(self) -> None:
        place = f"127.0.0.1:{self.dev().port}"
        self.assertEqual(self.told(place, "produce", "orders", data="1\n").stderr, "Created topic 'orders'.\n1 record written to 'orders'\n")
        self.assertIn("Created topic 'ordres'. Did you mean 'orders'?\n", self.told(place, "produce", "ordres", data="1\n").stderr)
        self.refused(self.told(place, "produce", "my orders", data="lost\n"), 1, "'my orders'", "letters")

    def test_a_slip_of_the_keyboard(self) -> None:
        for words, sentence in ((["topic", "create", "orders", "-p", "many"], "--partitions/-p takes a number, not 'many'"),
                                (["topic", "create", "orders", "-r", "65537"], "65537 is too large for --replicas/-r"),
                                (["topic", "lst"], "unknown command 'lst'; the commands are list, show, describe, create, alter, delete, restore"),
                                (["topic", "create"], "missing argument: topic"),
                                (["consume", "orders", "--ned"], "there is no option --ned; did you mean --new?"),
                                (["consume", "orders", "--count"], "--count/-c needs a value"),
                                (["dev", "--port", "99999"], "--port: Value 99999 not in range 0 to 65535"),
                                (["dev", "--nodes", "many"], "--nodes: Value many not in range 1 to 9"),
                                (["server"], "CONFIG is required"),
                                (["storage"], "a subcommand is required"),
                                (["produce", "my", "orders"], "unexpected argument 'orders'")):
            done = subprocess.run([BINARY, *words], input="", capture_output=True, text=True, timeout=PATIENCE)
            name, command = "highwater " + words[0], " create" if "create" in words else ""
            told = re.sub(r"range \[(\d+) - (\d+)\]", r"range \1 to \2", done.stderr)  # the notation of CLI11 2.4
            self.assertEqual((done.returncode, told), (1, f"{name}: {sentence} (see {name}{command} --help)\n"))

    def test_a_setting_that_nobody_knows(self) -> None:
        place = f"127.0.0.1:{self.dev().port}"
        self.refused(self.told(place, "topic", "create", "orders", "-c", "retention.msec=5"), 1, "retention.msec", "Did you mean 'retention.ms'?")
        self.refused(self.told(place, "topic", "create", "orders", "-c", "=5"), 1, "A setting must be KEY=VALUE, not '=5'")

    def test_a_topic_of_kafka_itself(self) -> None:
        place = f"127.0.0.1:{self.dev().port}"
        self.refused(self.told(place, "produce", "__consumer_offsets", data="1\n"), 1, "only brokers write to it")

    def test_a_variable_that_was_never_set(self) -> None:
        for words, option in ((["topic", "delete", "orders", "-b", ""], "-b"), (["consume", "orders", "-g", ""], "-g"),
                              (["produce", "orders", "-k", ""], "-k")):
            self.refused(subprocess.run([BINARY, *words], input="", capture_output=True, text=True, timeout=PATIENCE), 1, f"{option} is empty")

    def test_a_file_of_the_client_that_is_not_there(self) -> None:
        done = self.told(NOWHERE, "topic", "--command-config", "nothing.properties")
        self.refused(done, 1, "'nothing.properties' cannot be read: No such file or directory")

    def test_a_group_that_is_at_work(self) -> None:
        place = f"127.0.0.1:{self.dev().port}"
        self.assertEqual(self.told(place, "produce", "orders", data="1\n").returncode, 0)
        reader = subprocess.Popen([BINARY, "consume", "orders", "-g", "readers", "-b", place], stdout=subprocess.PIPE, text=True)
        assert reader.stdout
        self.assertEqual(reader.stdout.readline(), "1\n")
        self.refused(self.told(place, "group", "delete", "readers"), 1, "Group 'readers' has active members")
        reader.send_signal(signal.SIGINT)
        reader.communicate(timeout=PATIENCE)
        self.assertEqual(self.told(place, "group", "delete", "readers", "--yes").returncode, 0)

    def test_a_disk_that_is_full(self) -> None:
        place = f"127.0.0.1:{self.dev().port}"
        self.assertEqual(self.told(place, "produce", "orders", data="1\n").returncode, 0)
        for words in (["topic", "list"], ["consume", "orders", "-e"]):
            with open("/dev/full", "wb") as full:
                done = subprocess.run([BINARY, *words, "-b", place], stdout=full, stderr=subprocess.PIPE, text=True, timeout=PATIENCE)
            self.assertEqual((done.returncode, done.stderr), (1, "The output could not be written: No space left on device\n"))

    def test_a_client_that_speaks_tls(self) -> None:
        node = self.dev()
        context = ssl.create_default_context()
        with socket.create_connection(("127.0.0.1", node.port)) as plain, self.assertRaises(OSError):
            context.wrap_socket(plain, server_hostname="localhost")
        node.wait_for("a TLS handshake, but this listener uses PLAINTEXT")
        config = os.path.join(self.folder, "client.properties")
        with open(config, "w", encoding="utf-8") as file:
            file.write("security.protocol=SSL\n")
        self.refused(self.told(f"127.0.0.1:{node.port}", "topic", "--command-config", config), 1, "check security.protocol", "PLAINTEXT")

    def test_a_second_node_on_one_directory(self) -> None:
        self.dev()
        second = self.begin("dev", "--data", self.data, "--port", "0")
        self.assertNotEqual(second.wait(), 0)
        self.assertIn("in use by another process", second.output)


if __name__ == "__main__":
    unittest.main(verbosity=2)
