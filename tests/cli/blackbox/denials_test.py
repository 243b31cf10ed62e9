"""A short command that is denied names the right and the resource, and works once the rights that it has named are granted."""

import re
import unittest
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.waiting import PATIENCE, until

MISSING = re.compile(r"User:ann needs (\w+) on (?:the (cluster)|(topic|group|transactional id) ([\w.-]+))")
# In this order, each with the rights that it needs beyond those of the commands before it.
COMMANDS = (
    ("topic create a", ["CREATE topic a"]),
    ("topic alter a -c retention.ms=-1", ["DESCRIBE topic a", "DESCRIBE_CONFIGS topic a", "ALTER_CONFIGS topic a"]),
    ("topic alter a -p 2 --yes", ["ALTER topic a"]),
    ("produce a", ["WRITE topic a"]),
    ("produce b", ["WRITE topic b", "CREATE topic b"]),
    ("produce a --command-config transactional", ["WRITE transactional id tx"]),
    ("consume a --end", ["READ topic a"]),
    ("consume a -g readers --count 1", ["READ group readers"]),
    ("consume a -g others --end", ["READ group others"]),
    ("verify b", ["DESCRIBE_CONFIGS topic b", "READ topic b"]),
    ("group reset known --to earliest --yes", ["READ group known"]),
    ("group delete known --yes", ["DELETE group known"]),
    ("group show shown", ["DESCRIBE group shown"]),
    ("group reset tried --to earliest --dry-run", ["DESCRIBE group tried"]),
    ("group reset moved --to earliest --yes", ["READ group moved"]),
    ("group delete removed --yes", ["DELETE group removed"]),
    ("topic delete b --yes", ["DELETE topic b"]),
    ("acl list", ["DESCRIBE cluster"]),
    ("acl allow --user bob --operation Read --topic a", ["ALTER cluster"]),
)


class Denials(DocTest):
    def test_the_named_rights_are_those_that_are_missing(self) -> None:
        node = self.begin("dev", "--secure", "--data", self.data, "--port", "0", "--override", "group.initial.rebalance.delay.ms=0")
        address = f"--bootstrap-server localhost:{node.port_of('SASL_SSL')}"
        node.wait_for("--list")
        admin = f"{address} --command-config {self.data}-security/client.properties"
        login = (f"security.protocol=SASL_SSL\nssl.truststore.location={self.data}-security/ca.pem\n"
                 "sasl.mechanism=SCRAM-SHA-256\nsasl.username=ann\nsasl.password=secret\n")
        Path(self.folder, "ann").write_text(login, encoding="utf-8")
        Path(self.folder, "transactional").write_text(login + "transactional.id=tx\n", encoding="utf-8")

        def as_ann(command: str) -> str:
            config = "" if "--command-config" in command else "--command-config ann"
            return str(self.shell(f"echo 1 | highwater {command} {address} {config} || echo FAILED"))

        def grant(operation: str, resource: str) -> None:
            self.shell(f"highwater acl allow --user ann --operation {operation} {resource} {admin}")
            until(PATIENCE, "the right", lambda: "allowed" in self.shell(f"highwater acl explain --user ann --operation {operation} {resource} {admin} || true"))

        self.shell(f"highwater configs {admin} --alter --entity-type users --entity-name ann --add-config 'SCRAM-SHA-256=[password=secret]'")
        until(PATIENCE, "the login", lambda: "FAILED" not in as_ann("topic list"))
        for command, expected in COMMANDS:
            if command.startswith("group reset known"):
                for group in "known", "shown", "tried", "moved", "removed":
                    self.shell(f"highwater consume a -g {group} --end {admin}")
                grant("Describe", "--group known")
            named: list[str] = []
            while "FAILED\n" in (output := as_ann(command)):
                missing = MISSING.search(output)
                assert missing, f"{command}: {output}"
                named.append(" ".join(filter(None, missing.groups())))
                self.assertEqual(named, expected[:len(named)], output)
                operation, cluster, kind, name = missing.groups()
                grant(operation, "--cluster" if cluster else f"--{kind.replace(' ', '-')} {name}")
            self.assertEqual(named, expected, command)
        self.shell(f"highwater topic create hidden {admin}; echo 1 | highwater produce hidden {admin}")
        for operation in "DescribeConfigs", "AlterConfigs":
            grant(operation, "--cluster")
        for command in "balance --drain 1 --execute --sample-seconds 0", "balance --execute --sample-seconds 0", "grow":
            self.assertIn("you lack DESCRIBE", self.shell(f"highwater {command} {address} --command-config ann", 1))
        self.assertIn("DESCRIBE_CONFIGS on the node's topics", self.shell(f"highwater spare 1 {address} --command-config ann", 1))
        self.assertNotIn("needs", as_ann("topics --create --topic c"))  # Kafka's tools keep their words


if __name__ == "__main__":
    unittest.main()
