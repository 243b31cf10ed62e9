"""A mirror whose source is away does not look healthy."""

import json

from playwright.sync_api import expect

from tests.console.interop.secured import SecuredTest
from tests.console.servers import highwater_only
from tests.harness.paths import BINARY
from tests.harness.services import Platform, write_properties


@highwater_only("no mirrors that keep offsets")
class MirrorOutage(SecuredTest):
    def mirror(self, *words):
        done = self.platform.command("mirror", *words, "--url", self.worker.url, "--command-config", self.platform.client_file)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_the_page_and_the_command_say_that_it_is_cut_off(self):
        source = self.enterContext(Platform(BINARY))
        source.tool("topic", "create", "remote", "--partitions", "1")
        source.tool("produce", "remote", input="one\n")
        file = write_properties(f"{source.folder}/source.properties", {"bootstrap.servers": source.bootstrap})
        self.mirror("create", "remote", "--source", file, "--topics", "remote")
        self.addCleanup(self.worker.delete, "/connectors/remote")
        self.page.goto("/mirrors")
        badge = self.main.get_by_role("heading", name="remote").locator(".badge")
        expect(badge).to_have_text("Mirroring")
        source.broker.kill()
        expect(badge).to_have_text("Cut off")
        self.sees("its source has not responded for")
        self.shot("mirror-cut-off")
        self.assertEqual([(row["state"], row["problems"]) for row in json.loads(self.mirror("list", "-o", "json"))], [("cut_off", 1)])
        source.start_broker()
        expect(badge).to_have_text("Mirroring")
