"""`apply` and `export` with the settings of groups, dead-letter topics and ACLs for address ranges."""

import tempfile
import unittest

from tests.apply.support.plain_site import Site
from tests.harness.cases.node_case import run
from tests.harness.node import LEVELS_OF_4_3, Node
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
FILE = """groups:
  workers:
    config:
      errors.deadletterqueue.topic.name: failed.jobs
      share.auto.offset.reset: earliest
acls:
  - {principal: 'User:a', allow: Read, topic: jobs, host: '2001:db8::/32'}
settings: {errors.deadletterqueue.topic.name.prefix: failed.}
topics:
  jobs: {}
  failed.jobs: {config: {errors.deadletterqueue.group.enable: true}}
"""


class Groups(unittest.TestCase):
    def site(self, *levels: str) -> Site:
        node = Node(self.enterContext(tempfile.TemporaryDirectory()), BINARY, ACLS)
        node.format(None, *levels)
        self.addCleanup(node.kill)
        node.start()
        return Site(self.enterContext(Platform(BINARY, bootstrap=node.bootstrap)), services=False)

    def test_one_run_sets_up_dead_letters_and_an_export_repeats_it(self) -> None:
        site = self.site()
        printed = site.apply(FILE)
        self.assertRegex(printed, r"(?s)\+ topic failed.jobs.*~ the cluster.*~ group workers.*\+ ACL .* from 2001:db8::/32\nMade 5 changes.\n$")
        site.platform.tool("produce", "jobs", input="bad\n")
        site.platform.tool("console-share-consumer", "--topic", "jobs", "--group", "workers", "--reject", "--max-messages", "1")
        until(PATIENCE, "the dead letter", lambda: site.platform.tool("get-offsets", "--topic", "failed.jobs") == "failed.jobs:0:1\n")
        exported, second = site.export(), self.site()
        self.assertEqual(site.apply(exported), "No changes.\n")
        second.apply(exported)
        self.assertEqual(second.export(), exported)

        kept = site.apply(FILE.rsplit("  failed.jobs", 1)[0], "--prune", "topics", "--yes")
        self.assertRegex(kept, "^No changes.\n.*topic failed.jobs stays")
        site.apply("groups: {workers: {}}", "--prune", "settings", "--yes")
        self.assertNotIn("workers", site.export())

    def test_what_would_not_work_is_refused_with_its_line(self) -> None:
        site = self.site()
        before = site.export()
        for old, new, message in (("prefix: failed.", "prefix: dead.", "line 4: .* does not begin with 'dead.'"),
                                  ("enable: true", "enable: false", "line 4: .* needs errors.deadletterqueue.group.enable=true"),
                                  ("  failed.jobs: {", "  other: {", "line 4: .* topic failed.jobs does not exist"),
                                  ("name: failed.jobs", "name: failed.a b", "line 4: .* 'failed.a b' is not a valid topic name"),
                                  ("reset: earliest", "reset: soon", "line 5: "),
                                  ("::/32", "::/129", "line 7: .* is not an address range")):
            self.assertRegex(site.apply(FILE.replace(old, new), status=1), message)
        self.assertEqual(site.export(), before)

    def test_a_low_feature_level_is_named_with_a_remedy_that_works(self) -> None:
        site = self.site(*LEVELS_OF_4_3)
        errors = site.apply(FILE, status=1)
        for line, remedy in (4, "--feature share.version=2"), (7, "--release-version 4.4"):
            self.assertRegex(errors, f"line {line}: .*kafka-features upgrade {remedy}")
            done = run("features", "--bootstrap-server", site.platform.bootstrap, "upgrade", *remedy.split())
            self.assertEqual(done.returncode, 0, done)
        until(PATIENCE, "the levels", lambda: site.platform.command("apply", site.file, *site.options).returncode == 0)


if __name__ == "__main__":
    unittest.main()
