"""What the container's entry point makes of the variables and volumes of the images that it replaces. tests/deployment/container runs the image."""

import re
import socket
import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.monitoring import ENTRYPOINT, PACKAGING, container_environment
from tests.harness.waiting import PATIENCE

NODE = {"KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER", "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093"}
BITNAMI = {name.replace("KAFKA_", "KAFKA_CFG_"): value for name, value in NODE.items()}
ANONYMOUS = f"/volumes/{'0' * 64}/_data"


class ContainerVariablesTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        subprocess.run([PACKAGING / "container/layout.sh", self.folder], check=True)
        self.program = self.write("/bin/highwater", '#!/bin/sh\necho "$@"\n')
        self.program.chmod(0o755)
        self.write("/proc/self/mountinfo", "")
        self.mount("/var/lib/kafka/data", ANONYMOUS)
        self.mount("/var/lib/highwater", ANONYMOUS)

    def write(self, path: str, text: str) -> Path:
        file = Path(self.folder + path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def mount(self, path: str, source: str = "/volumes/named/_data", options: str = "rw") -> None:
        with open(self.folder + "/proc/self/mountinfo", "a") as table:
            table.write(f"1 0 0:0 {source} {path} {options},relatime - ext4 /dev/vda rw\n")

    def fill(self, path: str, node: int = 1) -> None:
        self.write(path + "/meta.properties", f"cluster.id=stored\\=\nnode.id={node}\n")

    def enter(self, variables: dict[str, str], *arguments: str, script: str = ENTRYPOINT) -> subprocess.CompletedProcess[str]:
        """With a `highwater` that only prints its arguments."""
        environment = container_environment(self.folder, self.program, variables)
        return subprocess.run([script, *arguments], env=environment, capture_output=True, text=True, timeout=PATIENCE)

    def settings(self, variables: dict[str, str], *arguments: str, verb: str = "server") -> dict[str, str]:
        self.done = self.enter(variables, *arguments)
        started, file = (self.done.stdout or self.done.stderr).splitlines()[-1].split()[:2]
        self.assertEqual(started, verb, self.done.stderr)
        return dict(re.findall(r"(?m)^([^=\n]+)=(.*)$", Path(file).read_text().replace(self.folder, "")))

    def test_a_new_node_takes_the_volume_that_the_user_mounted(self) -> None:
        self.assertEqual(self.settings(NODE)["log.dirs"], "/var/lib/kafka/data")
        self.assertIn("is not on a named volume", self.done.stderr)
        self.assertEqual(self.settings(BITNAMI)["log.dirs"], "/bitnami/kafka/data")
        self.mount("/tmp")
        for mounted, expected in [("/tmp/kraft-combined-logs",) * 2, ("/bitnami", "/bitnami/kafka/data"), ("/var/lib/kafka/data",) * 2,
                                  ("/tmp/kafka-logs",) * 2]:
            self.mount(mounted)
            self.assertEqual(self.settings(NODE)["log.dirs"], expected)
            self.assertEqual(self.done.stderr, "")

    def test_a_claim_is_preferred_to_a_volume_that_containerd_made_for_the_image(self) -> None:
        for made, claimed, variables in ("/var/lib/highwater", "/var/lib/kafka/data", {"KAFKA_NODE_ID": "1"}), ("/var/lib/kafka/data", "/var/lib/highwater", NODE):
            self.mount(made, f"/var/lib/containerd/io.containerd.grpc.v1.cri/containers/{'0' * 64}/volumes/{'1' * 64}")
            self.mount(claimed, "/")
            self.assertIn(claimed, self.settings(variables)["log.dirs"])

    def test_no_secret_is_on_the_command_line_of_a_node(self) -> None:
        for name in "KAFKA_HIGHWATER_HTTP_TOKEN", "KAFKA_DELEGATION_TOKEN_SECRET_KEY", "KAFKA_CONFLUENT_BASIC_AUTH_USER_INFO":
            self.assertNotIn("hidden", self.enter({name: "hidden"}).stdout)

    def test_existing_data_is_used_with_its_cluster_id(self) -> None:
        self.mount("/tmp/kafka-logs")
        self.mount("/var/lib/kafka/data")
        self.fill("/var/lib/kafka/data")
        for variables in NODE, BITNAMI | {"KAFKA_KRAFT_CLUSTER_ID": "other"}:
            self.assertEqual(self.settings(variables)["log.dirs"], "/var/lib/kafka/data")
            self.assertIn("--cluster-id=stored= ", self.done.stdout)
        self.assertIn("KAFKA_KRAFT_CLUSTER_ID is other", self.done.stderr)
        self.refused(self.enter(NODE | {"CLUSTER_ID": "other"}), 78, "CLUSTER_ID is other")
        self.assertEqual(self.settings({})["log.dirs"], "/var/lib/kafka/data")
        self.fill("/var/lib/highwater/data")
        self.refused(self.enter(NODE), 78, "set KAFKA_LOG_DIRS to the one to use")
        self.fill("/tmp/kafka-logs")
        self.assertEqual(self.settings(NODE)["log.dirs"], "/tmp/kafka-logs")
        self.assertIn("not that in", self.done.stderr)

    def test_it_never_starts_empty_beside_data(self) -> None:
        elsewhere = NODE | {"KAFKA_LOG_DIRS": self.folder + "/disk/mine"}
        self.mount("/disk")
        self.fill("/disk/other", node=2)
        self.settings(elsewhere)
        self.fill("/disk/old")
        for variables in NODE, elsewhere, {}:
            self.refused(self.enter(variables), 78, "/disk/old has")
        self.write("/var/lib/kafka/data/orders-0/00000000000000000000.log", "")
        self.refused(self.enter(elsewhere), 78, "/var/lib/kafka/data has data")
        self.fill("/disk/mine")
        self.settings(elsewhere)

    def test_it_never_starts_with_empty_metadata_beside_partitions(self) -> None:
        old, new = self.folder + "/old", self.folder + "/new"
        self.mount("/old")
        self.mount("/new")
        self.fill("/old")
        moved = [{"KAFKA_LOG_DIRS": f"{new},{old}"}, {"KAFKA_LOG_DIRS": old, "KAFKA_METADATA_LOG_DIR": new}]
        self.settings(NODE | moved[0])
        self.write("/old/orders-0/00000000000000000000.log", "")
        for variables in moved:
            for quorum in {}, {"KAFKA_CONTROLLER_QUORUM_VOTERS": ""}:
                self.refused(self.enter(NODE | variables | quorum), 78, f"{old} has partitions, but {new} has no metadata log")
            for copies_it in {"KAFKA_PROCESS_ROLES": "broker"}, {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:1,2@b:1,3@c:1"}:
                self.settings(NODE | variables | copies_it)
        self.write("/old/__cluster_metadata-0/00000000000000000000.log", "")
        for variables in moved:
            self.refused(self.enter(NODE | variables), 78, f"the metadata log is in {old}, not in {new}")
        self.settings(NODE | {"KAFKA_LOG_DIRS": f"{old}/, {new}"})
        self.settings(NODE | moved[0] | {"KAFKA_METADATA_LOG_DIR": old})

    def test_an_unusable_disk_beside_a_formatted_one_is_left_to_the_node(self) -> None:
        self.fill("/a")
        self.mount("/b", options="ro")
        done = self.enter(NODE | {"KAFKA_LOG_DIRS": f"{self.folder}/a,{self.folder}/b"})
        self.assertRegex(done.stdout, "^server ")
        self.assertIn("/b is on a read-only volume", done.stderr)

    def test_a_cluster_id_that_started_once_starts_again(self) -> None:
        self.assertIn("--cluster-id=id --config", self.enter(NODE | {"CLUSTER_ID": "id\r\n"}).stdout)
        for stored, given in ("id", "id\n"), ("id\\ ", "id "), ("\\u201Ca\\:b\\u201D", "\u201ca:b\u201d"):
            self.write("/var/lib/kafka/data/meta.properties", f"cluster.id={stored}\r\n")
            self.settings(NODE | {"CLUSTER_ID": given})

    def test_a_signal_before_the_start_is_handled(self) -> None:
        """Process 1 never gets a signal that it does not handle."""
        self.program.write_text('#!/bin/sh\necho "$1"\nkill $PPID\n')
        done = self.enter(NODE)
        self.assertEqual([done.returncode, done.stdout], [143, "format\n"])
        self.write("/etc/confluent/docker/ensure", "#!/bin/sh\nkill $PPID\n")
        self.assertEqual(self.enter(NODE, script=self.folder + "/etc/confluent/docker/run").returncode, 143)

    def test_a_password_arrives_as_it_is_or_is_refused_by_name(self) -> None:
        sasl = BITNAMI | {"KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:9092", "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "SCRAM-SHA-256",
                          "KAFKA_INTER_BROKER_USER": "broker", "KAFKA_INTER_BROKER_PASSWORD": "b"}
        self.mount("/bitnami")
        settings = self.settings(sasl | {"KAFKA_CLIENT_PASSWORDS": '"\u00e4\U0001f511"'})
        self.assertIn(r'user_user="\\"\u00e4\ud83d\udd11\\""', settings["listener.name.sasl_plaintext.plain.sasl.jaas.config"])
        self.assertIn('SCRAM-SHA-512=[name=user,password=""\u00e4\U0001f511""]', self.done.stdout)
        self.refused(self.enter(sasl | {"KAFKA_CLIENT_PASSWORDS": "c", "KAFKA_INTER_BROKER_PASSWORD": "a,b"}), 78, "KAFKA_INTER_BROKER_PASSWORD")
        from_file = sasl | {"KAFKA_CLIENT_PASSWORDS_FILE": str(self.write("/password", "word\r\n"))}
        self.assertIn('password="word"]', self.enter(from_file).stdout)
        self.write("/password", "")
        self.refused(self.enter(from_file), 78, "KAFKA_CLIENT_PASSWORDS_FILE")

    def test_a_read_only_volume_gets_one_sentence(self) -> None:
        self.mount("/var/lib/kafka/data", options="ro")
        done = self.enter(NODE)
        self.refused(done, 78, "read-only volume: mount it without 'ro'")
        self.assertEqual(len(done.stderr.splitlines()), 1)

    def test_variables_without_roles_change_the_default_node(self) -> None:
        self.assertRegex(self.enter({"KAFKA_NUM_PARTITIONS": "3"}).stdout, "^dev --data .* --override num.partitions=3\n")
        settings = self.settings({"KAFKA_BROKER_ID": "4", "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9093"})
        self.assertEqual([settings["listeners"], settings["controller.quorum.voters"]],
                         ["PLAINTEXT://0.0.0.0:9093,CONTROLLER://localhost:9094", "4@localhost:9094"])
        local = {name: value for name, value in NODE.items() if "NAMES" not in name}
        self.assertEqual(self.settings(local)["offsets.topic.replication.factor"], "1")
        self.assertEqual(self.settings(BITNAMI)["offsets.topic.replication.factor"], "1")
        self.assertNotIn("replication.factor", str(self.settings(BITNAMI | {"KAFKA_CFG_CONTROLLER_QUORUM_VOTERS": "1@a:9093,2@b:9093,3@c:9093"})))
        for name in "KAFKA_ZOOKEEPER_CONNECT", "KAFKA_CFG_ZOOKEEPER_CONNECT":
            self.refused(self.enter({name: "zookeeper:2181"}), 78, name)

    def test_a_controller_founds_a_quorum_only_if_it_is_the_one_that_is_named(self) -> None:
        dynamic = {name: value for name, value in BITNAMI.items() if "VOTERS" not in name}
        for servers, option in [("localhost:9093", "--standalone"), ("localhost:9099", "--no-initial-controllers"),
                                ("192.0.2.1:9093", "--no-initial-controllers"), ("localhost:9093,b:9093", "--no-initial-controllers")]:
            self.assertIn(option, self.enter(dynamic | {"KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": servers}).stdout)
        self.assertIn("--initial-controllers 1@a:1:x", self.enter(dynamic | {"KAFKA_INITIAL_CONTROLLERS": "1@a:1:x"}).stdout)

    def test_a_variable_without_effect_is_named(self) -> None:
        for variables, name in [(NODE, "KAFKA_CFG_NUM_PARTITIONS"), (BITNAMI, "KAFKA_NUM_PARTITIONS"), (NODE, "JMX_PORT"),
                                (NODE, "CONFLUENT_METRICS_ENABLE"), (NODE, "KAFKA_LOG4J_ROOT_LOGLEVEL"), (NODE, "KSQL_BOOTSTRAP_SERVERS"),
                                (NODE, "KAFKA_REST_ID"), (NODE, "KAFKA_INITIAL_CONTROLLERS")]:
            self.assertNotIn("num.partitions", self.settings(variables | {name: "3"}))
            self.assertIn(f"{name} has no effect", self.done.stderr)

    def test_no_account_gets_the_default_password_of_bitnami(self) -> None:
        sasl = BITNAMI | {"KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:9092", "KAFKA_OPTS": "-Djava.security.auth.login.config=/missing"}
        self.mount("/bitnami")
        self.refused(self.enter(sasl), 78, "KAFKA_CLIENT_PASSWORDS")
        internal = sasl | {"KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "SASL_PLAINTEXT"}
        self.refused(self.enter(internal | {"KAFKA_CLIENT_PASSWORDS": "c"}), 78, "KAFKA_INTER_BROKER_PASSWORD")
        self.assertNotIn('"bitnami"', str(self.settings(internal | {"KAFKA_INTER_BROKER_PASSWORD": "b"})) + self.done.stdout)
        self.refused(self.enter(BITNAMI | {"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:SASL_PLAINTEXT",
                                           "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN"}), 78, "KAFKA_CONTROLLER_PASSWORD")
        self.refused(self.enter({"SCHEMA_REGISTRY_KAFKA_BROKERS": "SASL_PLAINTEXT://kafka:9092"}), 78, "SCHEMA_REGISTRY_KAFKA_SASL_PASSWORDS")
        self.write("/bitnami/kafka/config/kafka_jaas.conf", "")
        self.assertNotIn("bitnami\"", str(self.settings(sasl)))
        self.assertNotIn("--add-scram", self.done.stdout)

    def test_a_value_never_runs_into_another_line(self) -> None:
        self.settings(NODE | {"KAFKA_A": "one \\\n  two\nthree=3\n", "KAFKA_B": "end\\", "KAFKA_C-1": "c"})
        self.assertIn("a=one two\\nthree=3\nb=end\\\n\nc-1=c\n", Path(self.folder, "etc/kafka/kafka.properties").read_text())

    def test_a_file_that_is_mounted_over_the_configuration_is_read_and_kept(self) -> None:
        text = "process.roles=broker\nlog.dirs = \\\n  " + self.folder + "/logs\n"
        file = self.write("/opt/kafka/config/server.properties", text)
        self.mount("/opt/kafka/config/server.properties")
        self.fill("/logs")
        self.assertEqual(self.settings({"KAFKA_NODE_ID": "1"})["process.roles"], "broker")
        self.assertIn("--cluster-id=stored= ", self.done.stdout)
        self.assertEqual(file.read_text(), text)

    def test_the_variables_of_a_service_start_that_service(self) -> None:
        for verb, name, key, port in [("registry", "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS", "kafkastore.", 8081),
                                      ("registry", "SCHEMA_REGISTRY_KAFKA_BROKERS", "kafkastore.", 8081),
                                      ("rest", "KAFKA_REST_BOOTSTRAP_SERVERS", "", 8082), ("connect", "CONNECT_BOOTSTRAP_SERVERS", "", 8083),
                                      ("sql-server", "KSQL_BOOTSTRAP_SERVERS", "", 8088),
                                      ("console", "CONTROL_CENTER_BOOTSTRAP_SERVERS", "", 9021)]:
            for arguments in [], [verb]:
                settings = self.settings({name: "kafka:1", "KAFKA_HEAP_OPTS": "-Xmx1g", "KAFKA_STRAY": "1"}, *arguments, verb=verb)
                self.assertEqual([settings[key + "bootstrap.servers"], settings["listeners"]], ["kafka:1", f"http://0.0.0.0:{port}"])
        file = self.write("/own.properties", "debug=true\nkafkastore.topic=a\n")
        self.assertEqual(self.settings({"SCHEMA_REGISTRY_KAFKASTORE_TOPIC": "b"}, "registry", str(file), verb="registry"),
                         {"debug": "true", "kafkastore.topic": "b"})
        self.refused(self.enter({"CONNECT_GROUP_ID": "g"}), 78, "needs CONNECT_BOOTSTRAP_SERVERS")
        self.refused(self.enter({"CONNECT_BOOTSTRAP_SERVERS": "a:1", "KSQL_BOOTSTRAP_SERVERS": "a:1"}), 78, "select two services")

    def test_addresses_are_read_as_the_other_images_and_testcontainers_write_them(self) -> None:
        console = {"CONTROL_CENTER_BOOTSTRAP_SERVERS": "b:9092", "CONTROL_CENTER_CONNECT_CONNECT-DEFAULT_CLUSTER": "one:8083, two:8083"}
        self.assertEqual(self.settings(console, verb="console")["connect.url"], "http://one:8083,http://two:8083")
        urls = self.settings(console | {"CONTROL_CENTER_CONNECT_JAVA_CLUSTER": "java:8083"}, verb="console")["connect.url"]
        self.assertEqual(urls, "http://one:8083,http://two:8083,http://java:8083")
        self.assertEqual(self.settings(NODE | {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://a:9092,"})["advertised.listeners"], "PLAINTEXT://a:9092")

    def test_the_steps_of_confluent_may_be_edited(self) -> None:
        with open(self.folder + "/etc/confluent/docker/configure", "a") as configure:
            configure.write("echo added\n")
        done = self.enter(NODE, "CLUSTER_ID=given", script=self.folder + "/etc/confluent/docker/run")
        self.assertRegex(done.stdout, "^added\nformat .*--cluster-id=given .*\nserver ")

    def test_the_variable_that_turns_the_services_off_is_named(self) -> None:
        for name, value in [("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:9092"), ("CLUSTER_ID", "id"), ("KAFKA_CFG_NUM_PARTITIONS", "3")]:
            self.settings({"KAFKA_A": "1", name: value})
            self.assertIn(f"because of {name}, the node runs without the console", self.done.stderr)

    def test_files_of_connectors_outside_a_volume_cause_a_warning(self) -> None:
        self.mount("/var/lib/kafka/data")
        self.assertRegex(self.enter({}).stderr, "kafka/data-services is not on a named volume.*mount a separate one there")
        self.mount("/var/lib/kafka/data-services")
        self.assertEqual(self.enter({}).stderr, "")
        connect = {"CONNECT_BOOTSTRAP_SERVERS": "a:1", "CONNECT_HIGHWATER_FILE_ALLOWED_PATHS": self.folder + "/files"}
        self.assertIn("and set CONNECT_HIGHWATER_FILE_ALLOWED_PATHS to", self.enter(connect).stderr)
        self.mount("/files")
        self.assertEqual(self.enter(connect).stderr, "")

    def test_only_a_container_that_starts_no_server_is_healthy_without_one(self) -> None:
        self.program.write_text("#!/bin/sh\nexit 1\n")
        self.write("/proc/1/cmdline", f"/sbin/docker-init\0--\0{ENTRYPOINT}\0")
        self.write("/proc/9/cmdline", f"bash\0{ENTRYPOINT}\0--health\0")
        for command, variables, status in [
                ("sleep\0infinity", NODE, 0), ("/bin/sh\0-c\0kafka-topics --create\nkafka-topics --list", {}, 0), (f"bash\0{ENTRYPOINT}", {}, 1),
                ("bash\0-c\0sleep 9\n/etc/confluent/docker/run", {}, 1), ("/bin/sh\0/mine.sh", NODE, 1), ("/usr/bin/highwater\0dev", {}, 1),
                ("bash\0/mine.sh", {"SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": "a:1"}, 1), ("kafka-server-start.sh\0file", {}, 1)]:
            self.write("/proc/7/cmdline", command + "\0")
            self.assertEqual(self.enter(variables, "--health").returncode, status, command)

    def test_a_volume_at_the_data_directory_is_not_to_be_moved(self) -> None:
        self.mount("/var/lib/highwater/data")
        self.assertRegex(self.enter({}).stderr, "highwater/data-services is not on a named volume.*mount a separate one there")

    def test_a_service_explains_an_advertised_address_that_it_cannot_reach(self) -> None:
        # The service ends once it is checked, and the first check finds no cluster yet.
        self.program.write_text(f"""#!/bin/sh
cd {self.folder}
[ "$1" = status ] || exec cat checked
mkdir asked && exit 1
echo '"examples": ["1 at localhost:9092 (nothing answers there)"]'
echo "$3" > checked
exit 2
""")
        subprocess.run(["mkfifo", self.folder + "/checked"], check=True)
        for name, arguments in ("CONNECT_BOOTSTRAP_SERVERS", []), ("SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS", ["registry"]):
            done = self.enter({name: "PLAINTEXT://kafka:9092"}, *arguments)
            self.assertEqual([done.returncode, done.stdout], [0, "kafka:9092\n"])
            self.assertRegex(done.stderr, f"cannot reach broker 1 at localhost:9092 .* set {name} .*=PLAINTEXT://kafka:29092,")

    def test_the_port_to_publish_is_named(self) -> None:
        for name in "KAFKA_ADVERTISED_LISTENERS", "KAFKA_CFG_ADVERTISED_LISTENERS":
            self.assertIn("0.0.0.0:19092", self.settings({name: "PLAINTEXT://localhost:19092"})["listeners"])
            self.assertEqual(self.done.stderr.count("publish it as 19092:19092"), 1)
            self.assertNotIn("publish", self.enter({name: "PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092"}).stderr)

    def test_the_way_to_found_a_quorum_is_named_with_its_syntax(self) -> None:
        self.mount("/var/lib/kafka/data")
        joining = NODE | {"KAFKA_CONTROLLER_QUORUM_VOTERS": "", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "a:1,b:1"}
        self.assertIn("KAFKA_CONTROLLER_QUORUM_VOTERS=ID@HOST:PORT,", self.enter(joining).stderr)
        self.refused(self.enter(joining | {"KAFKA_INITIAL_CONTROLLERS": "1@a:1,2@b:1"}), 78, "ID@HOST:PORT:DIRECTORY_ID")
        self.assertNotIn("initial.controllers", self.settings(joining | {"KAFKA_INITIAL_CONTROLLERS": "1@a:1:x"}))

    def test_the_health_check_finds_the_listener_in_the_file_of_the_command(self) -> None:
        self.program.write_text("#!/bin/sh\nexit 1\n")
        with socket.create_server(("127.0.0.1", 0)) as server:
            listeners = f"listeners=PLAINTEXT://127.0.0.1:{server.getsockname()[1]}"
            file = self.write("/proc/7/cwd/node", listeners + "\n")
            self.write("/proc/7/cwd/default", "listeners=PLAINTEXT://:9092\n")
            for command, status in [(f"highwater\0server\0{file}", 0), ("/bin/kafka-server-start.sh\0node", 0), ("highwater\0server\0default", 1),
                                    (f"highwater\0server\0default\0--override\0{listeners}", 0)]:
                self.write("/proc/7/cmdline", command + "\0")
                self.assertEqual(self.enter({}, "--health").returncode, status, command)
        self.assertEqual(self.enter({}, "--health").returncode, 1)

    def test_a_log_directory_at_the_top_of_a_new_volume_is_empty(self) -> None:
        top = Path(self.folder, "var/lib/highwater")
        self.assertRegex(self.enter(NODE | {"KAFKA_LOG_DIRS": str(top)}, "restore", "/backup").stdout, "^restore ")
        self.assertEqual(list(top.iterdir()), [])

    def test_a_mounted_file_replaces_a_sample(self) -> None:
        self.write("/mnt/shared/config/producer.properties", "acks=1\n")
        self.settings(NODE)
        self.assertEqual(Path(self.folder, "opt/kafka/config/producer.properties").read_text(), "acks=1\n")

    def test_the_keys_of_a_named_cluster_do_not_stop_the_console(self) -> None:
        variables = {"CONTROL_CENTER_BOOTSTRAP_SERVERS": "a:1", "CONTROL_CENTER_KAFKA_MAIN_SECURITY_PROTOCOL": "SASL_SSL"}
        self.assertEqual(set(self.settings(variables, verb="console")), {"bootstrap.servers", "listeners"})
        self.assertIn("CONTROL_CENTER_KAFKA_MAIN_SECURITY_PROTOCOL has no effect", self.done.stderr)

    def test_any_program_on_the_path_runs(self) -> None:
        self.assertEqual(self.enter({}, "cat", str(self.write("/file", "text"))).stdout, "text")
        self.assertEqual(self.enter({}, "groups", "--list").stdout, "groups --list\n")


if __name__ == "__main__":
    unittest.main()
