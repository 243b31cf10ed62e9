"""The Helm chart and the commands of docs/install/kubernetes.md. Start it with run.sh."""

import base64
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import tempfile
import time
import unittest
from contextlib import contextmanager, suppress
from pathlib import Path

from tests.deployment.kubernetes.control_plane import HOST, ApiError, ControlPlane, run
from tests.deployment.kubernetes.pods import ZONES, Agent
from tests.harness.apache import two_runtimes
from tests.harness.paths import BINARY, DOCS, ROOT
from tests.harness.security.certificates import RSA, Authority
from tests.harness.waiting import PATIENCE, until

CHART = ROOT / "packaging/helm/highwater"
PAGE = (DOCS / "install/kubernetes.md").read_text()
PROGRAMS = Path(BINARY).parent
BROKERS = [f"kafka-broker-{number}" for number in range(3)]
QUICK = "--set=brokers.minReadySeconds=0,controllers.minReadySeconds=0"
UNNUMBERED_CHART = "cdca17d8863e7f5987ab23d832597a21734a22ed"  # the last commit before 1.0.0 that users installed
PASSWORD = 'a "b" \\c ${env:X} é;'


def setUpModule():
    global api, agent, folder
    folder = Path(tempfile.mkdtemp(prefix="highwater-kubernetes-"))
    unittest.addModuleCleanup(folder.rmdir)
    os.environ["PATH"] = f"{PROGRAMS}:{os.environ['PATH']}"
    # Balancing and drains depend on how full the disks are.
    assert os.getpid() == 1, "start the test with run.sh"
    run("mount", "-t", "tmpfs", "-o", "size=4G", "none", folder)
    unittest.addModuleCleanup(run, "umount", "--lazy", folder)
    api = ControlPlane(folder)
    unittest.addModuleCleanup(api.close)
    agent = Agent(api, folder, PROGRAMS)
    unittest.addModuleCleanup(agent.close)
    # Stand-ins for the Prometheus Operator's definitions; they check no field.
    for kind in ("PodMonitor", "PrometheusRule"):
        version = {"name": "v1", "served": True, "storage": True,
                   "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}
        api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": f"{kind.lower()}s.monitoring.coreos.com"},
            "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"kind": kind, "plural": f"{kind.lower()}s"}, "versions": [version]}})


def documented(language, words):
    (block,) = (block for block in re.findall(rf"```{language}\n(.*?)```", PAGE, re.S) if words in block)
    return block


def events(path, name):
    return [event for line in path.read_text().split("\n")[:-1] if (event := json.loads(line))["name"] == name]


class ChartTest(unittest.TestCase):
    def setUp(self):
        self.namespace = f"test-{len(list(folder.glob('test-*/packaging')))}"
        self.base, self.domain = f"/api/v1/namespaces/{self.namespace}", f"{self.namespace}.svc.cluster.local"
        self.work = folder / self.namespace
        self.work.mkdir()
        (self.work / "packaging").symlink_to(ROOT / "packaging")
        (self.work / "client.properties").touch()
        self.cluster = f"--bootstrap-server kafka.{self.domain}:9092 --command-config client.properties"
        api.call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.shell(f"kubectl config set-context --current --namespace {self.namespace}")

    def tearDown(self):
        if not self._outcome.success or any(test is self for test, _ in self._outcome.result.failures + self._outcome.result.errors):
            for pod in self.pods(""):
                # Each message once, or its repetitions would hide the cause.
                notable = {re.sub(r"^\[.*?\]", "", line): line for line in pod.log.read_text().splitlines() if " INFO " not in line}
                print(f"--- {pod.folder.name}, exits {pod.exits}", *list(notable.values())[-12:], sep="\n")
        self.uninstall()
        self.assertEqual(agent.failures, [])

    def attempt(self, script):
        return subprocess.run(["bash", "-eo", "pipefail", "-c", script], cwd=self.work, capture_output=True, text=True, timeout=900)

    def shell(self, script):
        done = self.attempt(script)
        self.assertEqual(done.returncode, 0, f"{script}\n{done.stdout}{done.stderr}")
        return done.stdout

    def refused(self, script, words):
        done = self.attempt(script)
        self.assertNotEqual(done.returncode, 0, script)
        self.assertIn(words, done.stderr + "".join(pod.log.read_text() for pod in self.pods("kafka-before-upgrade")[-1:]))

    def pods(self, prefix):
        return [pod for pod in list(agent.pods.values()) if pod.namespace == self.namespace and pod.name.startswith(prefix)]

    def wait(self, what, condition):
        return until(3 * PATIENCE, what, lambda: self.assertEqual(agent.failures, []) or condition())

    def settle(self):
        def is_settled(each):
            status = each["status"]
            return status.get("observedGeneration") == each["metadata"]["generation"] and all(
                status.get(key) == each["spec"]["replicas"] for key in ("replicas", "readyReplicas", "updatedReplicas"))

        self.wait("ready pods", lambda: all(map(is_settled, api.call("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets")["items"])))
        self.wait("the bootstrap name", lambda: f" kafka.{self.domain}" in agent.hosts.read_text())

    def install(self, options=""):
        self.shell(f"helm install kafka {CHART} {QUICK} {options}")
        self.settle()

    def upgrade(self, options):
        return f"helm upgrade kafka {CHART} --reuse-values {options}"

    def uninstall(self):
        self.shell("helm uninstall kafka shop --ignore-not-found; kubectl delete jobs --all")
        self.wait("the end of all pods", lambda: not agent.live())

    def status(self):
        return json.loads(self.attempt(f"highwater status {self.cluster} -o json").stdout)

    def replicas(self):
        return {broker["id"]: broker["replicas"] for broker in self.status()["brokers"]}

    @contextmanager
    def load(self):
        """A producer and a group's consumer. Neither may report an error, and each record must arrive once and in order."""
        self.shell(f"highwater topics {self.cluster} --create --topic load --partitions 6")
        # As Apache's, the tool turns retries off by default.
        (self.work / "producer.properties").write_text((self.work / "client.properties").read_text() + "retries=2147483647\nenable.idempotence=true\n")
        sent, read = self.work / "sent", self.work / "read"
        commands = {sent: "verifiable-producer --throughput 500 --command-config producer.properties",
                    read: "verifiable-consumer --group-id load --verbose --command-config client.properties"}
        clients = []
        for path, command in commands.items():
            with open(path, "wb") as output:
                clients.append(subprocess.Popen(["highwater", *command.split(), "--topic", "load", "--bootstrap-server", f"kafka.{self.domain}:9092"],
                                                cwd=self.work, stdout=output, stderr=subprocess.DEVNULL))
            self.addCleanup(clients[-1].wait)
            self.addCleanup(clients[-1].kill)
        self.wait("the first records", lambda: events(read, "record_data"))
        yield
        size = sent.stat().st_size
        self.wait("further writes", lambda: sent.stat().st_size > size + 20_000)
        self.assertEqual([client.poll() for client in clients], [None, None])
        clients[0].terminate()
        clients[0].wait(PATIENCE)
        self.assertEqual(events(sent, "producer_send_error"), [])
        acknowledged = events(sent, "producer_send_success")
        self.assertEqual(len(acknowledged), events(sent, "tool_data")[0]["sent"])
        self.wait("all records", lambda: len(events(read, "record_data")) >= len(acknowledged))
        clients[1].terminate()
        clients[1].wait(PATIENCE)
        self.assertEqual([commit for commit in events(read, "offsets_committed") if not commit["success"]], [])
        by_partition = lambda records: sorted(((each["partition"], each["offset"], each["value"]) for each in records), key=lambda each: each[0])
        self.assertTrue(by_partition(events(read, "record_data")) == by_partition(acknowledged))
        self.records = len(acknowledged)

    def roll(self, script, *groups):
        first = len(agent.stops)
        self.shell(script)
        self.settle()
        for group in groups:
            stops = [(name, ready) for name, ready in agent.stops[first:] if name in group]
            self.assertEqual([name for name, _ in stops], group[::-1])
            for name, ready in stops:
                self.assertLessEqual(set(group) - {name}, ready)
        self.assertEqual({code for pod in self.pods("kafka-") for code in pod.exits}, {0})

    def test_a_rolling_update_under_load_causes_no_client_error(self):
        self.shell(documented("sh", "--set image.repository"))
        self.shell(self.upgrade(QUICK))
        self.settle()
        with self.load():
            self.roll(documented("sh", "hours=72"), BROKERS)
        self.assertIn("log.retention.hours=72", self.shell(f"highwater configs {self.cluster} --describe --all --broker 0"))

        cluster_id = self.status()["cluster_id"]
        self.uninstall()
        for change in ("controllers.separate=true", "controllers.replicas=1", "clusterId=AAAAAAAAAAAAAAAAAAAAAQ"):
            self.refused(f"helm install kafka {CHART} --set {change}", "the volume data-kafka-broker-0 belongs to")
        self.install()
        self.assertEqual(self.status()["cluster_id"], cluster_id)
        self.assertEqual(int(self.shell(f"highwater consume load {self.cluster} -e | wc -l")), self.records)

    def test_no_second_broker_is_stopped_while_one_is_not_in_sync(self):
        self.install("--set hooks.waitSeconds=1")
        self.shell(f"highwater topics {self.cluster} --create --topic orders --partitions 3")
        first, stops = agent.live()[BROKERS[0]], len(agent.stops)
        os.kill(first.pid, signal.SIGSTOP)
        try:
            budget = f"/apis/policy/v1/namespaces/{self.namespace}/poddisruptionbudgets/kafka-broker"
            self.wait("a used budget", lambda: api.call("GET", budget)["status"]["currentHealthy"] == 2 and not first.is_ready)
            with self.assertRaisesRegex(ApiError, "429"):
                api.call("POST", f"{self.base}/pods/{BROKERS[1]}/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": BROKERS[1]}})
            self.refused(self.upgrade("--set brokers.podAnnotations.a=b"), "kafka-broker-0 is not in sync")
            # A network plug-in may refuse a new pod for some seconds. The proxy's closed port has that effect on the Job's probes.
            unreachable = "hooks.env[0].name=http_proxy,hooks.env[0].value=http://127.0.0.1:1"
            self.refused(self.upgrade(f"--set 'brokers.podAnnotations.a=b,{unreachable}'"), "kafka-broker-0 is not in sync")
            self.assertEqual(agent.stops[stops:], [])
            # Kubernetes alone does not wait for the first pod.
            self.shell(self.upgrade("--set brokers.podAnnotations.a=b --no-hooks"))
            self.wait("a restart", lambda: agent.stops[stops:])
        finally:
            os.kill(first.pid, signal.SIGCONT)
        self.settle()

    def test_an_upgrade_may_repair_the_last_pod_while_others_are_not_in_sync(self):
        self.install("--set hooks.waitSeconds=1")
        failed = [agent.live()[name] for name in BROKERS[1:]]
        for pod in failed:
            os.kill(pod.pid, signal.SIGSTOP)
        try:
            self.wait("failed probes", lambda: not any(pod.is_ready for pod in failed))
            upgrade = subprocess.Popen(shlex.split(self.upgrade("--set brokers.podAnnotations.a=b")), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.addCleanup(upgrade.wait)
            self.addCleanup(upgrade.kill)
            self.assertEqual(self.wait("the first Job", lambda: [code for pod in self.pods("kafka-before-upgrade") for code in pod.exits]), [0])
        finally:
            for pod in failed:
                os.kill(pod.pid, signal.SIGCONT)

    def test_a_broker_is_drained_before_it_is_scaled_away(self):
        self.install()
        stops = len(agent.stops)
        with self.load():
            self.shell(self.upgrade("--set brokers.replicas=4"))
            self.shell(f"highwater balance {self.cluster} --execute --sample-seconds 0")
            self.assertGreater(self.replicas()[3], 0)
            self.shell(f"highwater topics {self.cluster} --create --topic wide --replication-factor 4")
            self.refused(documented("sh", "brokers.replicas=3 "), "cannot be drained")
            self.refused(self.upgrade("--set brokers.replicas=2"), "brokers.replicas must be at least 3")
            self.assertEqual(agent.stops[stops:], [])
            self.shell(f"highwater topics {self.cluster} --delete --topic wide")
            self.shell(documented("sh", "brokers.replicas=3 "))
            self.assertEqual(set(self.replicas()), {0, 1, 2})

            # The broker returns with its old volume, and a rollback removes it again.
            self.shell(self.upgrade("--set brokers.replicas=4"))
            self.wait("a lifted cordon", lambda: self.attempt(f"highwater topics {self.cluster} --create --topic single --replica-assignment 3").returncode == 0)
            self.shell(f"echo only-copy | highwater produce single {self.cluster}")
            self.shell("helm rollback kafka 1")
        self.assertEqual(set(self.replicas()), {0, 1, 2})
        self.assertEqual(self.shell(f"highwater consume single {self.cluster} -e"), "only-copy\n")
        self.assertEqual([name for name, _ in agent.stops[stops:]], ["kafka-broker-3"] * 2)

    def test_a_node_with_an_empty_volume_catches_up(self):
        self.install()
        with self.load():
            self.shell("kubectl delete pvc data-kafka-broker-1 --wait=false")
            volume = agent.volume(self.namespace, "data-kafka-broker-1")
            volume.rename(self.work / "lost")
            self.shell("kubectl delete pod kafka-broker-1")
            self.wait("a new pod", lambda: len(self.pods(BROKERS[1])) == 2 and self.pods(BROKERS[1])[1].is_ready)
            self.assertEqual(len(list(volume.glob("data/load-*"))), 6)
            self.wait("a healthy cluster", lambda: self.status()["status"] == "healthy")

    def test_empty_controllers_do_not_replace_those_of_a_cluster(self):
        values = "--set brokers.replicas=2,controllers.replicas=1"
        self.install(values)
        self.shell(f"highwater topics {self.cluster} --create --topic orders --replica-assignment 1")
        self.shell(f"echo only-copy | highwater produce orders {self.cluster}")
        self.shell("kubectl delete pvc data-kafka-broker-0 --wait=false")
        agent.volume(self.namespace, "data-kafka-broker-0").rename(self.work / "lost")
        self.shell("kubectl delete pod kafka-broker-0")
        new = self.wait("a new pod", lambda: self.pods(BROKERS[0])[1:])[0]
        self.wait("its start", lambda: new.exits or new.is_ready)
        self.assertIn("only 0 of 1 controllers run", new.log.read_text())
        self.uninstall()
        self.shell("kubectl delete pvc data-kafka-broker-0 --ignore-not-found")
        self.refused(f"helm install kafka {CHART} {values}", "metadata was on data-kafka-broker-0")
        self.assertTrue((agent.volume(self.namespace, "data-kafka-broker-1") / "data/orders-0").is_dir())

    def test_no_empty_node_starts_on_a_volume_with_other_data(self):
        cases = [("kafka-log0/meta.properties", "", "kafka-log0/meta.properties exists"),
                 ("data/meta.properties", "cluster x with 1 combined controllers", "the volume belongs to cluster x"),
                 ("data/meta.properties", "", "Invalid cluster.id")]
        for name, (file, layout, _) in zip(BROKERS, cases):
            volume = agent.volume(self.namespace, f"data-{name}")
            (volume / file).parent.mkdir(parents=True)
            (volume / file).write_text(f"version=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAQ\nnode.id={name[-1]}\n")
            (volume / "layout").write_text(layout)
        self.shell(f"helm install kafka {CHART}")
        for name, (_, _, words) in zip(BROKERS, cases):
            self.wait("a refusal", lambda: self.pods(name) and self.pods(name)[0].exits)
            self.assertIn(words, self.pods(name)[0].log.read_text())
            self.assertEqual(len(list(agent.volume(self.namespace, f"data-{name}").rglob("*"))), 3)

    def test_one_node_advertises_its_node_port(self):
        self.install("--set brokers.replicas=1,controllers.replicas=1,external.enabled=true,external.type=NodePort,external.allowAnonymous=true")
        self.assertIn(f"broker 0 at {HOST}:30091", self.shell(f"kcat -L -b {agent.live()[BROKERS[0]].address}:9094"))
        self.assertEqual(api.call("GET", f"{self.base}/services/{BROKERS[0]}")["spec"]["ports"][0]["nodePort"], 30091)
        with self.load():
            pass

    def test_a_dependency_grows_from_one_broker_to_three_and_any_one_may_stop(self):
        parent = self.work / "shop"
        (parent / "templates").mkdir(parents=True)
        (parent / "Chart.yaml").write_text("apiVersion: v2\nname: shop\nversion: 1.0.0\ndependencies: [{name: highwater, version: '*', condition: highwater.enabled}]")
        (parent / "templates/own.yaml").write_text("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: shop}")
        (parent / "values.yaml").write_text("""
            highwater:
              enabled: true
              fullnameOverride: kafka
              brokers: {replicas: 1}
              controllers: {replicas: 1}
              apply:
                secretName: shop-secrets
                objects:
                  topics: {orders: {partitions: 3}}
                  users: {shop: {password: "${secret:shop}"}}
        """)
        self.shell(f"mkdir shop/charts; cp -rL {CHART} shop/charts; kubectl create secret generic shop-secrets --from-literal=shop=secret")
        self.assertNotIn("StatefulSet", self.shell("helm template shop ./shop --set highwater.enabled=false"))
        self.shell("helm install shop ./shop --set highwater.brokers.minReadySeconds=0")
        self.settle()
        self.assertIn("SCRAM-SHA-512", self.shell(f"highwater configs {self.cluster} --describe --user shop"))
        transactional = f"--bootstrap-server kafka.{self.domain}:9092 --command-config transactional"
        (self.work / "transactional").write_text("transactional.id=shop\n")
        self.shell(f"echo first | highwater produce orders {transactional}; highwater consume orders --group billing --count 1 {self.cluster}")

        growth = documented("sh", "controllers.added=2").replace("kafka packaging/helm/highwater", "shop ./shop")
        self.shell(re.sub(r"(brokers|controllers)\.", r"highwater.\1.", growth))
        self.settle()
        self.assertIn("min.insync.replicas=2", self.shell(f"highwater configs {self.cluster} --describe --entity-type brokers --entity-default"))
        self.assertEqual(set(re.findall(r"ReplicationFactor: (\d)", self.shell(f"highwater topics {self.cluster} --describe"))), {"3"})
        self.assertIn("min.insync.replicas=2", self.shell(f"highwater configs {self.cluster} --describe --topic __transaction_state"))
        for name in BROKERS:
            pod = agent.live()[name]
            os.kill(pod.pid, signal.SIGSTOP)
            try:
                self.wait("the others", lambda: not pod.is_ready and f"{pod.address} kafka.{self.domain}" not in agent.hosts.read_text())
                self.shell(f"echo {name} | highwater produce orders {transactional}")
                self.assertEqual(self.shell(f"highwater consume orders --group billing --count 1 {self.cluster}"), f"{name}\n")
            finally:
                os.kill(pod.pid, signal.SIGCONT)
            self.wait("its return", lambda: pod.is_ready)
            self.settle()
        upgrade = "helm upgrade shop ./shop --reuse-values --set "
        self.refused(upgrade + "highwater.controllers.added=0", "cannot be lowered")
        self.shell(upgrade + r"'highwater.config.min\.insync\.replicas=1'")
        self.assertIn("min.insync.replicas=1", self.shell(f"highwater configs {self.cluster} --describe --entity-type brokers --entity-default"))
        self.settle()

    def test_a_release_of_the_unnumbered_chart_upgrades_grows_and_gets_a_new_ca_and_larger_volumes(self):
        if self.attempt(f"mkdir old; git -C {ROOT} archive {UNNUMBERED_CHART} packaging/helm packaging/monitoring | tar -x -C old").returncode:
            self.skipTest("the clone lacks the earlier chart")
        self.authority = Authority(str(self.work / "ca"), RSA)
        self.issue_certificate()
        # cert-manager writes keys in PKCS #1.
        self.shell(f"""kubectl create secret generic kafka-tls --from-file=tls.crt --from-file=tls.key=<(openssl pkey -traditional -in tls.key) --from-file=ca.crt
                       helm install kafka old/packaging/helm/highwater {QUICK} --set tls.secretName=kafka-tls \\
                         --set brokers.replicas=1,controllers.replicas=1,controllers.separate=true,services.registry.enabled=true""")
        self.settle()
        (self.work / "client.properties").write_text("security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca.crt\n")
        self.shell(f"highwater topics {self.cluster} --create --topic orders; echo first | highwater produce orders {self.cluster}")
        objects = "kubectl get statefulsets,services,configmaps,serviceaccounts,poddisruptionbudgets,persistentvolumeclaims -o name"
        before = self.shell(objects)
        self.refused(self.upgrade("--set fullnameOverride=other"), "set it to kafka")
        self.shell(self.upgrade(""))
        self.settle()
        self.assertEqual(self.shell(objects), before)

        self.shell(documented("sh", "controllers.added=2"))
        self.settle()
        self.assertEqual(set(re.findall(r"ReplicationFactor: (\d)", self.shell(f"highwater topics {self.cluster} --describe"))), {"3"})

        # Both CAs are trusted first, so that the running pods accept one that restarts with the new certificate.
        old_ca = (self.work / "ca.crt").read_bytes()
        self.authority = Authority(str(self.work / "next-ca"))
        renewed = self.issue_certificate()
        both = old_ca + (self.work / "ca.crt").read_bytes()
        (self.work / "ca.crt").write_bytes(both)
        for data in ({}, renewed):
            api.call("PATCH", f"{self.base}/secrets/kafka-tls", {"data": data | {"ca.crt": base64.b64encode(both).decode()}})
            for pod in agent.live().values():
                pod.refresh_secrets()

        # A quorum that has grown is dynamic, so a controller with an empty volume must join it again.
        self.shell("kubectl delete pvc data-kafka-controller-0 --wait=false")
        agent.volume(self.namespace, "data-kafka-controller-0").rename(self.work / "lost")
        count = len(self.pods("kafka-controller-0"))
        self.shell("kubectl delete pod kafka-controller-0")
        self.wait("a new pod", lambda: any(pod.is_ready for pod in self.pods("kafka-controller-0")[count:]))
        stored = (agent.volume(self.namespace, "data-kafka-controller-0") / "data/meta.properties").read_text()
        voter = re.search(r"directory\.id=(\S+)", stored)[1] + ".*(Leader|Follower)"
        self.wait("its vote", lambda: re.search(voter, self.attempt(f"highwater metadata-quorum {self.cluster} describe --replication").stdout))

        stops = len(agent.stops)
        self.shell("kubectl delete statefulset kafka-broker --cascade=orphan")
        self.shell(self.upgrade("--set brokers.storage.size=30Gi"))
        self.settle()
        self.assertEqual(agent.stops[stops:], [])
        self.assertEqual(self.shell(f"highwater consume orders {self.cluster} -e"), "first\n")

    def test_a_node_is_restored_in_a_copy_of_its_pod(self):
        def execute(script):
            """`kubectl exec`, which needs a kubelet."""
            for name, command in re.findall(r"kubectl exec (\S+) -- (.*)", script):
                pod = agent.live()[name]
                variables = shlex.join(f"{variable['name']}={pod.value_of(variable)}" for variable in pod.spec["containers"][0]["env"])
                self.shell(f"nsenter -t {pod.pid} -m -n -p -r -S 1000 -G 1000 env -i -C / PATH=/opt/highwater/bin:/usr/bin {variables} {command}")

        self.install("--set brokers.replicas=1,controllers.replicas=1")
        self.shell(f"echo saved | highwater produce orders {self.cluster}")
        execute(documented("sh", "node.sh backup"))
        self.shell(f"echo later | highwater produce orders {self.cluster}")
        self.shell(documented("sh", "kubectl debug"))
        copy = self.wait("the copy", lambda: agent.live().get("repair-0"))
        self.wait("its start", lambda: copy.pid and Path(f"/proc/{copy.pid}/comm").read_text() == "sleep\n")
        self.assertEqual([probe for probe in copy.spec["containers"][0] if probe.endswith("Probe")], [])
        execute(documented("sh", "node.sh restore"))
        # The agent does not share a pod's processes, so `sleep` is process 1 and ignores SIGTERM.
        self.shell("kubectl delete pod repair-0 --wait=false")
        self.wait("its deletion", copy.deleted.is_set)
        os.kill(copy.pid, signal.SIGKILL)
        self.shell(documented("sh", "delete pod repair-0").replace("repair-0", "repair-0 --ignore-not-found"))
        self.settle()
        self.assertEqual(self.shell(f"highwater consume orders {self.cluster} -e"), "saved\n")

    def test_objects_are_applied_without_a_hook_and_the_name_cannot_change(self):
        values = "--set fullnameOverride=kafka,brokers.replicas=1,controllers.replicas=1,apply.useHook=false,apply.objects.topics.orders.partitions"
        for partitions in (2, 3):
            self.shell(f"helm upgrade --install shop {CHART} {QUICK} {values}={partitions} --no-hooks --wait --wait-for-jobs")
            self.assertIn(f"PartitionCount: {partitions}", self.shell(f"highwater topics {self.cluster} --describe --topic orders"))
        for name in ("", "other"):
            self.refused(f"helm upgrade shop {CHART} --reuse-values --set fullnameOverride={name}", "set it to kafka")

    def test_clients_log_in_by_certificate_and_the_external_listener_has_its_own(self):
        self.authority, public, clients = (Authority(str(self.work / name)) for name in ("ca", "public", "clients"))
        self.issue_certificate()
        self.shell(f"""kubectl create secret generic kafka-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt
                       kubectl create secret generic clients --from-file=ca.crt={clients.certificate}
                       pem={public.issue("/CN=public", f"IP:{HOST},DNS:*.balancer.test")}
                       kubectl create secret generic public --from-file=tls.key=$pem --from-file=tls.crt=<(openssl x509 -in $pem)
                       cat tls.key tls.crt > admin.pem""")
        (self.work / "values.yaml").write_text(documented("yaml", "clientAuth"))
        self.install("-f values.yaml --set 'brokers.replicas=1,controllers.replicas=1,external.host=kafka-broker-{id}.balancer.test'".replace("{id}", r"\{id\}"))
        (self.work / "client.properties").write_text("security.protocol=SSL\nssl.truststore.location=ca.crt\nssl.keystore.location=admin.pem\n")
        self.shell(f"highwater topics {self.cluster} --create --topic orders; highwater acls {self.cluster} --add --allow-principal User:CN=shop --producer --topic orders")

        def kcat(subject):
            identity = f"-X ssl.key.location={(pem := clients.issue(subject))} -X ssl.certificate.location={pem}" if subject else ""
            return f"echo a | kcat -P -t orders -b kafka-external.balancer.test:9094 -X security.protocol=SSL -X ssl.ca.location={public.certificate} -m 3 {identity}"

        self.wait("the ACL", lambda command=kcat("/CN=shop"): self.attempt(command).returncode == 0)
        self.refused(kcat("/CN=other"), "authorization failed")
        self.refused(kcat(None), "certificate")
        self.shell(self.upgrade("--set networkPolicy.enabled=true,external.externalTrafficPolicy=Local"))
        self.assertEqual(api.call("GET", f"{self.base}/services/{BROKERS[0]}")["spec"]["externalTrafficPolicy"], "Local")

        # An orphan, as `kubectl exec` leaves one. The script that renews the stores must leave none.
        pod = agent.live()[BROKERS[0]]
        self.shell(f"nsenter --pid --target {pod.pid} sh -c 'sleep 0.2 &'")

        def zombies():
            count = 0
            for child in Path(f"/proc/{pod.pid}/task/{pod.pid}/children").read_text().split():
                with suppress(OSError):
                    count += "\nState:\tZ" in Path(f"/proc/{child}/status").read_text()
            return count

        self.wait("the orphan's end", zombies)
        self.wait("no zombie", lambda: not zombies())
        # By default, two rounds of the script.
        seconds, start = int(os.environ.get("HIGHWATER_POD_SECONDS", 11)), time.monotonic()
        until(seconds + PATIENCE, "the end of the watch", lambda: self.assertEqual(zombies(), 0) or time.monotonic() >= start + seconds)
        api.call("PATCH", f"{self.base}/secrets/kafka-tls", {"data": self.issue_certificate()})
        pod.refresh_secrets()
        self.wait("the new certificate", lambda: self.serial_number(f"kafka-broker-0.kafka-pods.{self.domain}", 9092, self.work / "admin.pem") == 2)
        self.assertEqual((zombies(), pod.exits), (0, []))

    def test_the_api_server_accepts_accounts_probes_and_an_ingress(self):
        (self.work / "values.yaml").write_text("""
            brokers:
              serviceAccount: {annotations: {eks.amazonaws.com/role-arn: "arn:aws:iam::111122223333:role/tiering"}}
              probes: {startup: {failureThreshold: 60}}
            sasl: {secretName: kafka-users}
            services:
              connect: {enabled: true, serviceAccount: {create: false, name: sinks}}
              console: {enabled: true, ingress: {host: tools.example.com, path: /kafka}}
            networkPolicy: {enabled: true}
        """)
        digest = "sha256:" + "0" * 64
        created = self.shell(f"helm template kafka {CHART} -f values.yaml --set image.digest={digest} | kubectl create --dry-run=server -o json -f -")
        objects = {(each["kind"], each["metadata"]["name"]): each for each in map(json.loads, re.findall(r"(?ms)^\{.*?^\}", created))}
        for component, account in (("broker", "kafka-broker"), ("connect", "sinks"), ("console", "kafka")):
            pod = objects["StatefulSet", f"kafka-{component}"]["spec"]["template"]["spec"]
            self.assertEqual(pod["serviceAccountName"], account)
            self.assertTrue(pod["containers"][0]["image"].endswith("@" + digest))
        self.assertEqual({name for kind, name in objects if kind == "ServiceAccount"}, {"kafka", "kafka-broker", "kafka-hook"})
        self.assertIn("eks.amazonaws.com/role-arn", objects["ServiceAccount", "kafka-broker"]["metadata"]["annotations"])
        self.assertEqual(objects["StatefulSet", "kafka-broker"]["spec"]["template"]["spec"]["containers"][0]["startupProbe"]["failureThreshold"], 60)
        self.assertEqual(objects["Ingress", "kafka-console"]["spec"]["rules"][0]["http"]["paths"][0]["path"], "/kafka")
        self.assertRegex(objects["ConfigMap", "kafka"]["data"]["console.properties"], r"(?s)base.path=/kafka\n.*allowed.hosts=tools.example.com,kafka-console,")
        self.assertEqual([len(rule["from"]) for rule in objects["NetworkPolicy", "kafka"]["spec"]["ingress"]], [1, 1])

    def test_the_console_responds_under_the_host_and_path_of_its_ingress(self):
        ingress = "services.console.ingress"
        self.install(f"--set brokers.replicas=1,controllers.replicas=1,services.console.enabled=true,{ingress}.host=tools.example.com,"
                     f"{ingress}.path=/kafka,{ingress}.allowAnonymous=true")
        url = f"http://kafka-console.{self.domain}:9021/kafka"
        self.assertIn(url, self.shell("helm get notes kafka"))
        self.wait("its name", lambda: f" kafka-console.{self.domain}" in agent.hosts.read_text())
        self.assertIn("<html", self.shell(f"curl -fsS -H 'Host: tools.example.com' {url}/"))
        self.refused(f"curl -fsS -H 'Host: other.example.com' {url}/", "403")

    def test_values_that_cannot_work_are_refused_by_name(self):
        for values, words in {"broker.replicas=3": "broker", "controllers.replicas=2": "controllers/replicas", "brokers.storage.size=big": "size",
                              r"config.log\.dirs=/tmp": "log.dirs", "services.rest.enabled=true,services.rest.config.listeners=x": "services.rest.config",
                              r"config.default\.replication\.factor=4": "default.replication.factor", "config.a=é": "not ASCII",
                              "external.enabled=true": "external.allowAnonymous", "monitoring.alerts=true": "monitoring.podMonitor",
                              "external.enabled=true,sasl.secretName=a,external.host=a": "{id}",
                              "external.host=a:9094": "external.host", r"config.ssl\.client\.auth=required": "mutual TLS",
                              r"services.rest.config.listeners\.https\.ssl\.client\.auth=required": "mutual TLS",
                              "brokers.env[0].name=KAFKA_LOG_RETENTION_HOURS": "KAFKA_LOG_RETENTION_HOURS",
                              "services.sql.env[0].name=KSQL_KSQL_SERVICE_ID": "services.sql.env",
                              "tls.secretName=a,monitoring.podMonitor=true": "monitoring.tokenSecretName"}.items():
            self.refused(f"helm template kafka {CHART} --set '{values}'", words)
        (self.work / "values.yaml").write_text("config: {log.flush.interval.messages: 9223372036854775807}")
        self.refused(f"helm template kafka {CHART} -f values.yaml", "config.log.flush.interval.messages is a number of 2^53")
        (self.work / "values.yaml").write_text("config: {log.retention.bytes: 10000000000, auto.create.topics.enable: false, broker.rack: '${env:KAFKA_RACK}'}\n"
                                               "brokers: {env: [{name: KAFKA_RACK, value: a}, {name: KAFKA_OPTS, value: -Da=b}]}")
        self.assertRegex(self.shell(f"helm template kafka {CHART} -f values.yaml"), r"(?s)topics.enable=false\n.*retention.bytes=10000000000\n")

    def test_the_network_policy_admits_the_namespace_also_with_the_values_of_an_earlier_chart(self):
        # --reuse-values replaces the chart's defaults by those of the installed one.
        self.shell(f"cp -rL {CHART} chart; sed -i '/^networkPolicy:/,/^$/d' chart/values.yaml")
        policy = "helm template kafka chart -s templates/network.yaml --set networkPolicy.enabled=true"
        self.assertIn('from: [{"podSelector":{}}]', self.shell(policy))
        self.assertNotIn("{port: 9092}", self.shell(policy + " --set-json 'networkPolicy.clients=[]'"))

    def test_only_a_chart_that_sees_all_declared_topics_may_prune_them(self):
        parent = self.work / "shop"
        (parent / "charts").mkdir(parents=True)
        (parent / "Chart.yaml").write_text("apiVersion: v2\nname: shop\nversion: 1.0.0\n")
        values = "{apply: {prune: [topics], objects: {topics: {orders: null, payments: {}}}}}"
        (self.work / "values.yaml").write_text(values)
        self.assertIn('"orders": null', self.shell(f"helm template kafka {CHART} -f values.yaml"))
        (parent / "values.yaml").write_text(f"highwater: {values}")
        self.refused(f"cp -rL {CHART} shop/charts; helm template shop ./shop", "cannot prune topics")

    def test_components_share_an_account_that_one_of_them_defines(self):
        shared = (f"helm template kafka {CHART} -s templates/account.yaml --set serviceAccount.name=shared,serviceAccount.annotations.role=a,"
                  "brokers.serviceAccount.name=shared")
        for more in ("", ",brokers.serviceAccount.create=false"):
            self.assertIn("role: a", self.shell(shared + more))
        self.refused(shared + ",brokers.serviceAccount.annotations.role=b", "different annotations")

    def test_the_derived_cluster_id_never_changes(self):
        self.assertIn('"NGI3ZDA4ZDA3ZTU0YjQzZA"', self.shell(f"helm template kafka {CHART} --namespace default"))

    def test_the_chart_has_the_version_of_the_programs(self):
        version = self.shell("highwater --version").split()[1]
        self.assertIn(f'image: "highwater:{version}"', self.shell(f"helm template kafka {CHART}"))

    def issue_certificate(self):
        names = [name.replace("NAMESPACE", self.namespace) for name in documented("text", "kafka-pods").split()] + ["*.balancer.test"]
        pem = Path(self.authority.issue("/CN=kafka", ",".join(f"DNS:{name}" for name in names))).read_text()
        key, mark, certificate = pem.partition("-----BEGIN CERTIFICATE")
        files = {"tls.key": key, "tls.crt": mark + certificate, "ca.crt": Path(self.authority.certificate).read_text()}
        for name, text in files.items():
            (self.work / name).write_text(text)
        return {name: base64.b64encode(text.encode()).decode() for name, text in files.items()}

    def serial_number(self, host, port, identity=None):
        context = self.authority.context()
        if identity:
            context.load_cert_chain(identity)
        with context.wrap_socket(socket.create_connection((host, port)), server_hostname=host) as connection:
            return int(connection.getpeercert()["serialNumber"], 16)

    def http(self, service, path, body=None, kind="application/json"):
        port = {"registry": 8081, "rest": 8082, "connect": 8083, "sql": 8088, "console": 9021}[service]
        (self.work / "body").write_text(json.dumps(body))
        post = f"-H 'Content-Type: {kind}' -d @body" if body else ""
        return self.shell(f'curl -sS --fail-with-body --cacert ca.crt -u "admin:$(< admin.password)" {post} '
                          f"'https://kafka-{service}.{self.domain}:{port}{path}'")

    def test_apache_workers_run_beside_ours_with_tls_and_a_login(self):
        script = self.work / "bin/connect-distributed.sh"
        script.parent.mkdir()
        script.write_text("#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 $KAFKA_OPTS -cp '/opt/kafka/libs/*' org.apache.kafka.connect.cli.ConnectDistributed $1\n")
        script.chmod(0o755)
        java = {str(path): path for path in (Path("/etc/alternatives"), *Path("/etc").glob("java*"))}
        agent.images["apache/kafka:4.3.1"] = java | {"/opt/kafka/bin": script.parent, "/opt/kafka/libs": Path(two_runtimes.connect_jars())}
        self.authority = Authority(str(self.work / "ca"))
        self.issue_certificate()
        (self.work / "admin.password").write_text(PASSWORD)
        objects, values = re.findall(r"(?s)```yaml\n(.*?)```", two_runtimes.PAGE)[:2]
        (self.work / "values.yaml").write_text(values + "apply:\n  objects:\n    topics: {orders: {}}\n" + re.sub(r"(?m)^", "    ", objects))
        self.shell("kubectl create secret generic tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt;"
                   "kubectl create secret generic users --from-file=admin=admin.password")
        self.install("-f values.yaml --set brokers.replicas=1,controllers.replicas=1,tls.secretName=tls,sasl.secretName=users,apacheConnect.replicas=2 "
                     r"--set 'apacheConnect.config.plugin\.discovery=service_load'")
        self.http("console", "/api/topics/orders/records", {"value": '{"schema": null, "payload": "first"}'})
        outputs = [pod.folder / "tmp/orders.txt" for pod in self.pods("kafka-apache")]
        self.wait("the record", lambda: any(path.exists() and path.read_text() == "first\n" for path in outputs))
        self.assertEqual(json.loads(self.http("console", "/api/proxy/connect/connectors/archive/status"))["cluster"], "apache")
        self.refused(f"curl -fsS --cacert ca.crt https://kafka-apache.{self.domain}:8083/connectors", "401")
        # One of the two forwards this to the leader.
        for pod in self.pods("kafka-apache"):
            self.shell(f'curl -fsS --cacert ca.crt -u "admin:$(< admin.password)" -X POST https://{pod.name}.kafka-pods.{self.domain}:8083/connectors/archive/restart')

    def test_separate_controllers_with_tls_sasl_racks_load_balancers_and_services(self):
        self.authority = Authority(str(self.work / "ca"))
        self.issue_certificate()
        (self.work / "admin.password").write_text(PASSWORD + "\n")
        (self.work / "app.password").write_text("app-secret")
        (self.work / "production.yaml").write_text(documented("yaml", "separate: true"))
        self.shell(documented("sh", "create secret"))
        for name in BROKERS:
            api.call("PATCH", f"{self.base}/services/{name}/status", {"status": {"loadBalancer": {"ingress": [{"hostname": f"{name}.balancer.test"}]}}})
        self.shell(self.upgrade(QUICK + " --set services.connect.replicas=2,services.sql.replicas=2"))
        self.settle()
        quoted = PASSWORD.replace("\\", "\\\\").replace('"', '\\"')
        (self.work / "jaas").write_text(f'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="{quoted}";')
        (self.work / "client.properties").write_text(
            "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca.crt\nsasl.mechanism=PLAIN\n"
            f"config.providers=directory\nsasl.jaas.config=${{directory:{self.work}:jaas}}\n")
        status = self.status()
        self.assertEqual([broker["rack"] for broker in status["brokers"]], list(ZONES))
        self.assertIn(status["controller"], (1000, 1001, 1002))

        self.shell(f"highwater topics {self.cluster} --create --topic outside --partitions 3")
        kcat = "kcat -b kafka-external.balancer.test:9094 -X security.protocol=SASL_SSL -X ssl.ca.location=ca.crt -X sasl.mechanism=PLAIN -X sasl.username=app"
        self.refused(f"echo a | {kcat} -X sasl.password=app-secret -P -t outside", "authorization failed")
        self.shell(f"highwater acls {self.cluster} --add --allow-principal User:app --producer --topic outside")
        self.wait("the ACL", lambda: self.attempt(f"echo a | {kcat} -X sasl.password=app-secret -P -t outside").returncode == 0)
        self.assertIn("broker 2 at kafka-broker-2.balancer.test:9094", self.shell(f"{kcat} -X sasl.password=app-secret -L"))
        self.refused(f"{kcat} -X sasl.password=wrong -L -m 2", "Authentication failed")

        self.check_services()
        self.check_monitors()
        self.check_service_outlasts_its_endpoint()

        api.call("PATCH", f"{self.base}/secrets/kafka-tls", {"data": self.issue_certificate()})
        for pod in agent.live().values():
            pod.refresh_secrets()
        for host, port in ((f"kafka-broker-0.kafka-pods.{self.domain}", 9092), (f"kafka-registry.{self.domain}", 8081)):
            self.wait("the new certificate", lambda: self.serial_number(host, port) == 2)

        with self.load():
            self.roll(documented("sh", "hours=72"), BROKERS, [f"kafka-controller-{number}" for number in range(3)])
        self.refused(self.upgrade("--set brokers.replicas=2"), "cannot be drained")
        self.refused(self.upgrade("--set controllers.replicas=1"), "belongs to")

    def check_services(self):
        """Each service reaches the cluster, the registry and its peers."""
        schema = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]})
        self.shell(f"highwater topics {self.cluster} --create --topic orders")
        self.http("rest", "/topics/orders", {"value_schema": schema, "records": [{"value": {"item": "tea"}}]}, "application/vnd.kafka.avro.v2+json")
        self.http("connect", "/connectors", {"name": "users", "config": {
            "connector.class": "io.confluent.kafka.connect.datagen.DatagenConnector", "kafka.topic": "users", "schema.string": schema, "iterations": "1",
            "value.converter": "io.confluent.connect.avro.AvroConverter"}})
        self.wait("the connector's schema", lambda: {"orders-value", "users-value"} <= set(json.loads(self.http("registry", "/subjects"))))
        self.http("sql", "/ksql", {"ksql": "CREATE STREAM orders WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='AVRO');"})
        self.assertIn("tea", self.http("sql", "/query", {"ksql": "SELECT * FROM orders;"}))
        self.assertIn("users", self.http("sql", "/ksql", {"ksql": "SHOW CONNECTORS;"}))
        for path, words in (("registry/subjects", "orders-value"), ("connect/connectors", "users"), ("sql/info", "KsqlServerInfo")):
            self.assertIn(words, self.http("console", f"/api/proxy/{path}"))

    def check_service_outlasts_its_endpoint(self):
        pod = agent.live()["kafka-rest-0"]
        self.shell(f"kubectl delete pod {pod.name} --wait=false")
        self.wait("the deletion", lambda: not pod.is_ready)
        began = time.monotonic()
        self.wait("the end of the service", lambda: not pod.passes(pod.spec["containers"][0]["livenessProbe"]))
        self.assertGreater(time.monotonic() - began, 5)
        self.settle()

    def check_monitors(self):
        base = f"/apis/monitoring.coreos.com/v1/namespaces/{self.namespace}"
        (endpoint,) = api.call("GET", f"{base}/podmonitors/kafka")["spec"]["podMetricsEndpoints"]
        pod, secret = agent.live()["kafka-controller-0"], endpoint["authorization"]["credentials"]
        token = pod.secret(secret["name"])[secret["key"]].decode()
        self.assertIn("highwater_node_info", self.shell(f"curl -fsS -H 'Authorization: Bearer {token}' {pod.address}:9404/metrics"))
        (group,) = api.call("GET", f"{base}/prometheusrules/kafka")["spec"]["groups"]
        self.assertEqual([rule["alert"] for rule in group["rules"]], re.findall(r"- alert: (\w+)", (ROOT / "packaging/monitoring/alerts.yml").read_text()))


if __name__ == "__main__":
    unittest.main()
