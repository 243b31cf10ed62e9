"""archive_test.py SYSTEM HOME: the archive, unpacked at HOME in the minimal root directory SYSTEM, needs none of Debian's files. The commands use
the default ports, so this runs in a network namespace of its own."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from tests.deployment.portability.name_server import NameServer
from tests.harness.node import NodeProcess
from tests.harness.paths import DOCS, ROOT
from tests.harness.security.certificates import PASSWORD, Authority
from tests.harness.security.identity_providers import REALM, Kdc
from tests.harness.servers import Server
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.links import dead_links

SYSTEM, HOME = sys.argv[1:3]
NOBODY = "65534"


def inside(script):
    return [str(ROOT / "tests/deployment/portability/enter.sh"), SYSTEM, "setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups",
            "env", "-C", HOME, "-u", "SSL_CERT_FILE", "-u", "SSL_CERT_DIR", "bash", "-ec", script]


def documented_commands():
    section = (DOCS / "install/installation.md").read_text().split("## From the archive")[1].split("\n## ")[0]
    return re.findall(r"(?ms)^```sh\n(.*?)^```$", section)


class Archive(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="highwater_test_")
        self.addCleanup(shutil.rmtree, self.folder)
        self.addCleanup(shutil.rmtree, f"{SYSTEM}{HOME}/data", True)
        subprocess.run(["chown", "-R", NOBODY, SYSTEM + HOME, self.folder], check=True)

    def shell(self, script, succeeds=True):
        done = subprocess.run(inside(script), capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode == 0, succeeds, script + done.stdout + done.stderr)
        return done.stdout + done.stderr

    def start_broker(self, overrides=""):
        *preparation, start = documented_commands()[0].splitlines()
        self.shell("\n".join(preparation))
        node = NodeProcess(inside(f"exec {start} {overrides}"), f"{self.folder}/broker.log")
        self.addCleanup(node.kill)
        node.wait_ready()

    def start_service(self, command, port):
        service = Server(inside(f"exec bin/{command}"), port, f"{self.folder}/{port}.log")
        self.addCleanup(service.kill)

    def test_the_documented_commands_run_without_privileges(self):
        self.start_broker()
        self.assertIn("hello", self.shell(documented_commands()[1]))

    def test_every_sample_configuration_starts(self):
        self.start_broker()
        for command, port in [("schema-registry-start config/registry.properties", 8081), ("kafka-rest-start config/rest.properties", 8082),
                              ("connect-distributed.sh config/connect-distributed.properties", 8083),
                              ("ksql-server-start config/sql-server.properties", 8088), ("highwater console config/console.properties", 9021)]:
            self.start_service(command, port)
            until(PATIENCE, command, lambda port=port: Http(f"http://localhost:{port}").get("/readyz").status == 200)

    def test_time_zones_come_from_the_archive_if_the_system_has_none(self):
        self.assertFalse(os.path.exists(f"{SYSTEM}/usr/share/zoneinfo"))
        self.start_broker()
        self.start_service("ksql-server-start config/sql-server.properties", 8088)
        until(PATIENCE, "the SQL server", lambda: Http("http://localhost:8088").get("/readyz").status == 200)
        Path(self.folder, "zones.sql").write_text("""
            CREATE STREAM s (t TIMESTAMP) WITH (KAFKA_TOPIC = 's', PARTITIONS = 1, FORMAT = 'JSON');
            INSERT INTO s VALUES ('2024-07-15T12:00');
            SELECT CONVERT_TZ(t, 'UTC', 'US/Eastern') FROM s;""")
        self.assertIn("2024-07-15T08:00", self.shell(f"bin/highwater sql --output json -f {self.folder}/zones.sql"))

    def test_tls_reads_an_old_key_store_and_the_trusted_certificates_of_red_hat(self):
        authority = Authority(f"{self.folder}/authority")
        store = f"{self.folder}/old.p12"
        subprocess.run(["openssl", "pkcs12", "-export", "-legacy", "-in", authority.issue("/CN=localhost"), "-passout", f"pass:{PASSWORD}",
                        "-out", store], check=True)
        os.chmod(store, 0o644)
        keys = ["ssl.keystore.type=PKCS12", f"ssl.keystore.location={store}", f"ssl.keystore.password={PASSWORD}"]
        listeners = "listeners=PLAINTEXT://localhost:9092,SSL://localhost:9094,CONTROLLER://localhost:9093"
        protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT"
        self.start_broker(" ".join(f"--override {line}" for line in [listeners, protocols, *keys]))
        Path(self.folder, "registry").write_text("\n".join(["listeners=https://localhost:8081", "kafkastore.bootstrap.servers=localhost:9092", *keys]))
        self.start_service(f"schema-registry-start {self.folder}/registry", 8081)
        until(PATIENCE, "the registry", lambda: Http("https://localhost:8081", authority.certificate).get("/readyz").status == 200)
        Path(self.folder, "client").write_text("security.protocol=SSL\nrequest.timeout.ms=3000\ndefault.api.timeout.ms=3000\n")
        clients = [f"bin/kafka-topics.sh --bootstrap-server localhost:9094 --command-config {self.folder}/client --list",
                   "bin/highwater schema list --url https://localhost:8081"]
        for client in clients:
            self.shell(client, succeeds=False)
        os.makedirs(f"{SYSTEM}/etc/pki/tls/certs")
        self.addCleanup(shutil.rmtree, f"{SYSTEM}/etc/pki")
        shutil.copy(authority.certificate, f"{SYSTEM}/etc/pki/tls/certs/ca-bundle.crt")
        for client in clients:
            self.shell(client)

    def test_hosts_and_a_kdc_are_found_through_dns(self):
        kdc = Kdc(self.folder, "kafka/localhost", "Ann")
        self.addCleanup(kdc.close)
        settings = Path(kdc.environment["KRB5_CONFIG"]).read_text()
        port = int(re.search(r"kdc = .*:(\d+)", settings)[1])
        Path(self.folder, "krb5.conf").write_text(re.sub(r"\n +kdc = .*", "", settings).replace("dns_lookup_kdc = false", "dns_lookup_kdc = true"))
        self.enterContext(mock.patch.dict(os.environ, kdc.environment | {"KRB5_CONFIG": f"{self.folder}/krb5.conf"}))
        self.enterContext(NameServer({"broker.highwater.test", "kdc.highwater.test"}, {f"_kerberos._tcp.{REALM.lower()}": ("kdc.highwater.test", port)}))
        Path(SYSTEM, "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
        self.addCleanup(shutil.copy, "/etc/resolv.conf", f"{SYSTEM}/etc")

        def login(principal):
            options = " ".join(f'{name}="{value}"' for name, value in kdc.options(principal).items())
            return f"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required {options};"

        Path(self.folder, "client").write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n{login('Ann')}")
        subprocess.run(["chown", "-R", NOBODY, self.folder], check=True)
        keys = ["listeners=PLAINTEXT://localhost:9092,LOGIN://localhost:9094,CONTROLLER://localhost:9093", "sasl.kerberos.service.name=kafka",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                "listener.name.login.sasl.enabled.mechanisms=GSSAPI", f"listener.name.login.gssapi.{login('kafka/localhost')}"]
        self.start_broker(" ".join(f"--override {shlex.quote(line)}" for line in keys))
        self.shell("bin/kafka-topics.sh --bootstrap-server broker.highwater.test:9092 --create --topic orders")
        self.assertIn("orders", self.shell(f"bin/kafka-topics.sh --bootstrap-server localhost:9094 --command-config {self.folder}/client --list"))

    def test_no_link_of_the_manual_is_dead(self):
        pages = list(Path(SYSTEM + HOME).rglob("*.md"))
        self.assertGreater(len(pages), 40)
        self.assertEqual(dead_links(pages), [])

    def test_every_file_has_its_checksum_and_every_library_its_license(self):
        self.shell("sha256sum --quiet -c SHA256SUMS")
        licenses = {path.stem for path in Path(SYSTEM + HOME, "licenses").glob("*.txt")}
        libraries = [path.name for path in Path(SYSTEM + HOME, "lib").glob("*.so.*")]
        owners = subprocess.check_output(["dpkg-query", "-S", *(f"*-linux-gnu/{name}" for name in libraries)], text=True)
        self.assertGreater(len(libraries), 20)
        self.assertLessEqual({line.split(":")[0] for line in owners.splitlines() if "cross" not in line}, licenses)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
