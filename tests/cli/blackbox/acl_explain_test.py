"""`highwater acl` (docs/security/authorization.md) agrees with what the broker does."""

import json
import re
import shlex
import subprocess
import unittest

from tests.broker.support.group_acls import ENTRIES, DirectoryGroupTest, GroupTest
from tests.harness.paths import BINARY, DOCS
from tests.harness.security.certificates import Authority
from tests.harness.security.ldap_server import SLAPD, LdapServer
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_rights import may_write
from tests.harness.wire.sasl_client import SCRAM, password_settings

PAGE = (DOCS / "security/authorization.md").read_text(encoding="utf-8").split("## Who may do what")[1]


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class WithGroups(GroupTest):
    settings, start_with = DirectoryGroupTest.settings, DirectoryGroupTest.start_with

    def run_tool(self, *words):
        config = self.properties(password_settings(SCRAM[0], "node"))
        return subprocess.run([BINARY, *words, "--bootstrap-server", f"localhost:{self.port}", "--command-config", config],
                              capture_output=True, text=True, timeout=PATIENCE)

    def answers(self, *options):
        verdicts = json.loads(self.run_tool("acl", "explain", "-o", "json", *options).stdout)["verdicts"]
        return {verdict["principal"]: verdict["answer"] for verdict in verdicts}

    def test_explanations_and_warnings(self):
        authority = Authority(f"{self.folder}/authority")
        self.directory = LdapServer(f"{self.folder}/directory", authority.issue("/CN=directory"), ENTRIES)
        self.addCleanup(self.directory.kill)
        self.start_with()
        for topic in ("team", "open", "staff"):
            everybody = self.answers("--topic", topic, "--operation", "Write")
            for user in ("ann", "bob", "eve", "root"):
                is_allowed = may_write(self.connect().plain(user), topic)
                asked = self.run_tool("acl", "explain", "--topic", topic, "--operation", "write", "--user", user)
                self.assertEqual(asked.returncode, 0 if is_allowed else 1, asked)
                self.assertEqual(everybody.get(f"User:{user}", everybody.get("User:*")) == "allowed", is_allowed, (topic, user, everybody))
        question, overview, of_user, check = (shlex.split(line, comments=True)[1:] for line in re.findall(r"(?m)^highwater acl .*", PAGE))
        self.assertEqual(self.run_tool(*question).stdout,
                         "PRINCIPAL  HOST  OPERATION  ANSWER  REASON\n"
                         "User:eve   *     READ       denied  DENY Group:contractors ALL on TOPIC prefix 'team'\n"
                         "The groups of User:eve are Group:contractors, Group:engineering, Group:payments.\n")
        self.assertRegex(self.run_tool(*overview).stdout, r"User:root +\* +READ +allowed +super.users has Group:admins")
        self.assertRegex(self.run_tool(*of_user).stdout, r"TOPIC +PREFIXED +team +\* +denied +READ,WRITE.* Group:contractors")
        self.assertEqual(self.answers("--topic", "team", "--operation", "Read", "--user", "bob", "--member-of", "engineering"), {"User:bob": "allowed"})
        self.assertIn("use one of READ, WRITE", self.run_tool("acl", "explain", "--topic", "team", "--operation", "ClusterAction").stderr)

        self.assertEqual(self.run_tool(*check).returncode, 0)
        added = self.run_tool("acls", "--add", "--deny-principal", "Group:Payments", "--topic", "team")
        self.assertEqual((added.returncode, added.stderr), (0, "Warning: ACL of Group:Payments: the LDAP directory has no such group\n"))
        until(PATIENCE, "the warning", lambda: "Group:Payments" in self.run_tool(*check).stdout)
        self.run_tool("acls", "--add", "--deny-principal", "User:eve", "--topic", "pay.*")
        until(PATIENCE, "the warning", lambda: "no topic can have the name 'pay.*'" in self.run_tool(*check).stdout)


class WithoutGroups(unittest.TestCase):
    def test_without_an_authorizer_everything_is_allowed(self):
        platform = self.enterContext(Platform(BINARY))
        self.assertIn("the cluster has no authorizer", platform.tool("acl", "explain", "--cluster", "--user", "ann", "--operation", "Alter"))


if __name__ == "__main__":
    unittest.main()
