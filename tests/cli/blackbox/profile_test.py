"""`highwater profile`, and profiles as people save them. No command here connects."""

import json
import os
import shutil
import unittest
from pathlib import Path
from unittest import mock

from tests.harness.cases.doc_runner import DocTest
from tests.harness.releases import fixture

FILE = "bootstrap.servers=127.0.0.1:1\nschema.registry.url=http://127.0.0.1:2\n"


class Profiles(DocTest):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=self.folder, HIGHWATER_PROFILE=""))
        self.profiles = Path(self.folder, "highwater/profiles")

    def listed(self):
        return {row["profile"]: row["current"] for row in json.loads(self.shell("highwater profile --json"))}

    def test_a_profile_is_created_used_and_deleted(self):
        self.assertEqual(self.listed(), {})
        self.shell("highwater profile create staging -b 127.0.0.1:1; highwater profile create test -b 127.0.0.1:2; highwater profile use test")
        self.assertEqual(self.listed(), {"staging": False, "test": True})
        self.assertIn("--replace", self.shell("highwater profile create test -b 127.0.0.1:3", 1))
        self.assertIn("=127.0.0.1:3", self.shell("highwater profile create test -b 127.0.0.1:3 --replace; highwater profile show"))
        self.assertIn("=127.0.0.1:1", self.shell("HIGHWATER_PROFILE=staging highwater profile show"))
        self.assertIn("Did you mean 'staging'?", self.shell("highwater profile use stagign", 1))
        self.assertIn("The deleted profile was the current profile", self.shell("highwater profile delete test"))
        self.assertEqual(self.listed(), {"staging": False})

    def test_secrets_are_private_and_references_stay(self):
        output = self.shell("""export WORD=planted; highwater profile create a -b 127.0.0.1:1 --registry http://u:planted,x@127.0.0.1:2 \
            --set sasl.jaas.config=planted --set ssl.truststore.location=ca.pem --set 'ssl.key.password=${env:WORD}' \
            --set config.providers=env --set config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
            echo pasword=planted >> highwater/profiles/a.properties
            highwater profile show a; highwater profile show a --json; ! highwater topic --profile a""")
        self.assertIn("Profile 'a' has an unknown key", output)
        self.assertNotIn("planted", output)
        self.assertIn(f"location={os.path.realpath(self.folder)}/ca.pem", output)
        self.assertEqual((self.profiles / "a.properties").stat().st_mode & 0o777, 0o600)
        self.assertIn("WORD}", (self.profiles / "a.properties").read_text())

    def test_files_as_people_save_them(self):
        self.profiles.mkdir(parents=True)
        for text, encoding in ((FILE.replace("\n", "\r\n"), "utf-8-sig"), ("# café\n\n" + FILE.strip(), "cp1252"),
                               (FILE.replace("=", ' = "').replace("\n", '" \n'), "ascii"), (FILE.replace("=", ": "), "ascii")):
            (self.profiles / "saved.properties").write_bytes(text.encode(encoding))
            (self.profiles / "current").write_bytes("saved\r\n".encode(encoding))
            self.assertNotIn("setting", self.shell(f"highwater profile create copy --replace --from {self.profiles}/saved.properties"))
            self.assertEqual([(row["current"], row["brokers"]) for row in json.loads(self.shell("highwater profile --json"))],
                             [(False, ["127.0.0.1:1"]), (True, ["127.0.0.1:1"])])

    def test_the_keys_that_earlier_releases_documented_are_accepted(self):
        shutil.copytree(fixture("1.4.0", "profiles"), self.profiles)
        self.enterContext(mock.patch.dict(os.environ, STORE_PASSWORD="example"))
        self.assertEqual(self.listed(), {"kcat": False, "staging": True})
        for name in self.listed():
            file = self.profiles / f"{name}.properties"
            text = file.read_text()
            self.assertEqual(list(json.loads(self.shell(f"highwater profile show {name} --json"))["settings"]), [line.split("=")[0] for line in text.splitlines()])
            self.shell(f"highwater profile create copy --replace --from {file}")
            # A command checks the keys in their order, so it accepts all others before it refuses this one, and does not connect.
            file.write_text(text + "zzz=1\n")
            self.assertIn("has an unknown key. zzz is not", self.shell(f"! highwater topic --profile {name}"))

    def test_an_option_before_the_command_is_explained(self):
        for option in "--profile a", "--profile=a", "-b 127.0.0.1:1":
            self.assertIn("goes after the command", self.shell(f"! highwater {option} topic"))

    def test_a_mistake_saves_nothing(self):
        for words, error in (("../a -b 127.0.0.1:1", "Invalid profile name"), ("none -b 127.0.0.1:1", "reserved"), ("a", "needs brokers"),
                             ("a -b localhost", "HOST:PORT"), ("a --from missing", "cannot be read"),
                             ("a --set bootstrap.server=127.0.0.1:1", "Did you mean bootstrap.servers?"),
                             ("a -b 127.0.0.1:1 --set security.protocl=SSL", "Did you mean security.protocol?"),
                             ("a -b 127.0.0.1:1 --sql ftp://localhost", "highwater.sql.url")):
            self.assertIn(error, self.shell(f"highwater profile create {words}", 1))
        self.assertEqual(self.listed(), {})


if __name__ == "__main__":
    unittest.main()
