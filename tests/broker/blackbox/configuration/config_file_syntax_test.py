"""Configuration files as people save and type them: read as the clean file, or refused with the cause, and the same by
`init`, `format` and `server`."""

import os
import unittest

from tests.harness.cases.node_case import NodeTest, run

BAD_CONFIGURATION = 78


class ConfigFileSyntax(NodeTest):
    def saved(self, config: str, encoding: str) -> str:
        """The same text in another encoding."""
        with open(config, encoding="utf-8") as file:
            text = file.read()
        with open(config, "wb") as file:
            file.write(text.encode(encoding))
        return config

    def refused_by_all(self, config: str, *words: str) -> None:
        """With one sentence that holds the words, before anything is made."""
        before = sorted(os.listdir(self.folder))
        cluster = run("format", "--random-uuid").stdout.strip()
        self.refused(run("format", "-t", cluster, "-c", config), BAD_CONFIGURATION, *words)
        self.refused(run("server", config), BAD_CONFIGURATION, *words)
        told = run("init", "--from", config)
        self.assertEqual(told.returncode, BAD_CONFIGURATION, told.stdout + told.stderr)
        for word in words:
            self.assertIn(word, told.stdout + told.stderr)
        self.assertEqual(sorted(os.listdir(self.folder)), before)

    def test_a_mark_is_read(self) -> None:
        config = self.saved(self.config(num_partitions="7"), "utf-8-sig")
        self.format(config)
        self.assertIn("acts     num.partitions=7", run("init", "--from", config).stdout)
        self.assertEqual(self.server(config).stop(), 0)

    def test_utf_16_is_refused_with_the_command_that_converts_it(self) -> None:
        for encoding in ("UTF-16", "UTF-16LE", "UTF-16BE"):
            self.refused_by_all(self.saved(self.config(), encoding), f"iconv -f {encoding} -t UTF-8")

    def test_quotes_are_told(self) -> None:
        for key, value in (("node.id", "1"), ("process.roles", "broker,controller"), ("auto.create.topics.enable", "true"),
                           ("listeners", "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"), ("log.dirs", self.data)):
            for quote in "\"'":
                self.refused_by_all(self.config(**{key.replace(".", "_"): f"{quote}{value}{quote}"}), key, "the quotes")

    def test_comments_behind_values_are_told(self) -> None:
        for key, value in (("node.id", "1"), ("controller.listener.names", "CONTROLLER"), ("log.dirs", self.data)):
            config = self.config(**{key.replace(".", "_"): f"{value}   # a comment"})
            self.refused_by_all(config, key, "a trailing comment")

    def test_a_folder_that_is_called_so_is_taken(self) -> None:
        self.data = os.path.join(self.folder, "disk #1")
        self.refused_by_all(self.config(), "log.dirs", "create it first")
        os.mkdir(self.data)
        self.format(self.config())

    def test_keys_in_capitals_are_told(self) -> None:
        for key in ("node.id", "process.roles", "log.dirs"):
            other = "".join(part.capitalize() + "." for part in key.split("."))[:-1]
            name = key.replace(".", "_")
            config = self.config(**{name: None})
            with open(config, "a", encoding="utf-8") as file:
                file.write(f"{other}=1\n")
            self.refused_by_all(config, other, key)

    def test_text_of_a_code_page_is_told_and_obeyed_by_no_terminal(self) -> None:
        config = self.saved(self.config(broker_rack="Север"), "cp1251")
        done = run("init", "--from", config)
        self.assertIn("save the file as UTF-8", done.stdout)
        self.assertTrue(done.stdout.replace("\n", "").isprintable(), repr(done.stdout))

    def test_a_folder_has_the_name_that_was_typed(self) -> None:
        self.data = os.path.join(self.folder, "données")
        config = self.config()
        self.format(config)
        self.assertIn("données", os.listdir(self.folder))
        self.assertIn("write log.dirs=", run("init", "--from", config).stdout)  # for Apache Kafka, which reads another folder
        node = self.server(config)
        self.assertEqual(node.stop(), 0)

    def test_the_folder_that_apache_kafka_made_for_the_same_file_is_found(self) -> None:
        self.data = os.path.join(self.folder, "données")
        as_java_reads = self.data.encode().decode("latin-1")
        os.mkdir(as_java_reads)
        self.format(self.config())
        self.assertIn("meta.properties", os.listdir(as_java_reads))
        self.assertFalse(os.path.exists(self.data))

    def test_a_file_of_zookeeper_is_told_and_a_key_of_it_is_only_ignored(self) -> None:
        old = self.config(process_roles=None, node_id=None, broker_id="0", zookeeper_connect="localhost:2181")
        self.refused_by_all(old, "zookeeper.connect", "KRaft")
        config = self.config(zookeeper_connect="localhost:2181")
        self.format(config)
        told = run("init", "--from", config)
        self.assertEqual(told.returncode, 0, told.stdout)
        self.assertIn("ignored  zookeeper.connect=", told.stdout)
        node = self.server(config)
        node.wait_for("'zookeeper.connect' has no effect")
        self.assertEqual(node.stop(), 0)

    def test_three_controllers_are_taken_as_they_are_and_one_named_twice_is_told_by_all(self) -> None:
        three = "1@localhost:9093,2@localhost:9193,3@localhost:9293"
        config = self.config(controller_quorum_voters=three, controller_quorum_bootstrap_servers=None)
        told = run("init", "--from", config)
        self.assertEqual(told.returncode, 0, told.stdout + told.stderr)
        twice = self.config(controller_quorum_voters=three + ",1@localhost:9393", controller_quorum_bootstrap_servers=None)
        self.refused_by_all(twice, "controller.quorum.voters")


if __name__ == "__main__":
    unittest.main()
