"""The commands that list. The help says which those are, so a new one fails this part until it has a case."""

import contextlib
import functools
from collections.abc import Callable, Iterator, Sequence

from bench.services import objects
from bench.services.lab import Lab, require_all
from bench.services.table import Case
from tests.cli.interop.tool_lines import CLASSES
from tests.harness.connect.connect_api import SINK, create, wait_for_states
from tests.harness.connect.mirrors import CONNECTOR
from tests.harness.paths import load_script
from tests.harness.servers import free_port
from tests.harness.services import Platform, write_properties

help_text = load_script("packaging/help_text.py")

LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret"'
GROUPS_PER_SECOND = 5000  # the fewest that `--describe` must manage


@functools.cache
def listing_commands(binary: str, *words: str) -> list[str]:
    page = help_text.ask(binary, *words)
    if page.commands:
        return [found for command in page.commands for found in listing_commands(binary, *words, command)]
    options = [entry.name.split()[0] for entry in page.entries if entry.name.split()[0] in ("--list", "--describe")]
    return [" ".join((*words, option)) for option in options] + [" ".join(words)] * page.about.startswith("List ")


class Commands:
    def __init__(self, stack: contextlib.ExitStack, binary: str, count: int) -> None:
        self.login_address = f"127.0.0.1:{free_port()}"
        self.lab = Lab(stack, binary, objects.SETTINGS)
        self.objects, self.count, self.few, self.rare = objects.Objects(self.lab, count), count, count // 10, max(1, count // 100)
        self.measured: list[str] = []
        self.done: set[Callable[[], None]] = set()

    def case(self, line: str, size: str, text: str, count: int = 1, *needs: Callable[[], None], address: Sequence[str] | None = None,
             kcat: bool = False, statuses: Sequence[int] = (0,), max_seconds: float = float("inf")) -> Case:
        """`needs` make its objects, once. A tool of Apache's has that as its peer, on the same node."""
        lab, (tool, *words) = self.lab, line.split()
        where = ["--bootstrap-server", lab.bootstrap] if address is None else address
        arguments = [*where, *words] if tool in ("transactions", "features", "metadata-quorum") else [*words, *where]

        def prepared(command: Callable[[], Sequence[object]]) -> Sequence[object]:
            for need in needs:
                if need not in self.done:
                    self.done.add(need)
                    need()
            return command()

        def work(command: Callable[[], Sequence[object]], printed: str = text, times: int = count) -> Callable[[], float]:
            return lab.printing(lambda: prepared(command), printed, times, statuses)

        self.measured.append(line)
        own = work(lambda: [lab.binary, tool, *arguments])
        if name := CLASSES.get(f"kafka-{tool}"):
            return Case(f"`kafka-{line}`", size, own, "Apache's", work(lambda: lab.apache(name, *arguments)), max_seconds=max_seconds)
        peer = work(lambda: lab.kcat("-L"), "topic-", self.count) if kcat else None
        return Case(f"`{line}`", size, own, "`kcat -L`", peer, max_seconds=max_seconds)

    def of_topics(self) -> Iterator[Case]:
        size, topics = f"{self.count:,} topics", self.objects.add_topics
        yield self.case("topic list", size, "topic-", self.count, topics, kcat=True)
        yield self.case("status", size, f"Topics: {self.count + 1}.", 1, topics, kcat=True, statuses=(0, 2))
        yield self.case("topic show wide", f"{self.few:,} partitions", "\n", self.few, topics)
        for line in ("topics --list", "topics --describe", "configs --describe --entity-type topics", "get-offsets", "log-dirs --describe"):
            yield self.case(line, size, "topic-", self.count, topics)
        for line, text in (("reassign-partitions --list", "No partition reassignments"), ("cluster list-endpoints", "127.0.0.1"), ("cluster api-versions", "Produce"),
                           ("features describe", "metadata.version"), ("metadata-quorum describe --status", "LeaderId"),
                           ("transactions find-hanging --broker-id 1", "ProducerId")):
            yield self.case(line, size, text, 1, topics)

    def of_groups(self) -> Iterator[Case]:
        size, groups = f"{self.count:,} groups", (self.objects.add_topics, self.objects.add_groups)
        limit = max(1, self.count / GROUPS_PER_SECOND)
        for line in ("group list", "groups --list", "consumer-groups --list"):
            yield self.case(line, size, "group-", self.count, *groups)
        for option in ("", " --state"):
            yield self.case(f"consumer-groups --describe --all-groups{option}", size, "group-", self.count, *groups, max_seconds=limit)
        yield self.case("consumer-groups --describe --all-groups --members", size, "CONSUMER-ID", self.count, *groups, max_seconds=limit)
        yield self.case("group show wide", f"{self.few:,} members", "\nwide ", self.few, *groups)
        yield self.case("top --once", size, "REQ/S", 1, *groups)
        for kind in ("share", "streams"):
            for option in ("--list", "--describe --all-groups", "--describe --all-groups --state"):
                yield self.case(f"{kind}-groups {option}", f"{self.few:,} groups", f"{kind}-", self.few, *groups, self.objects.add_share_and_streams_groups)

    def of_access(self) -> Iterator[Case]:
        size, acls = f"{self.count:,} ACLs", (self.objects.add_topics, self.objects.add_acls)
        yield self.case("acl list", size, "topic-", self.count, *acls)
        yield self.case("acls --list", size, "topic-", self.count, *acls)
        yield self.case("acl check", size, "ACL", 1, *acls)
        yield self.case("acl explain --topic topic-0", size, "ANONYMOUS", 1, *acls)
        yield self.case("transactions list", f"{self.few:,} ids", "writer-", self.few, self.objects.add_transactions)
        for option in ("--list", "--describe"):
            yield self.case(f"client-metrics {option}", f"{self.few:,} subscriptions", "metrics-", self.few, self.add_subscriptions)

    def of_services(self) -> Iterator[Case]:
        made = (self.objects.add_topics, self.objects.add_acls, self.objects.add_subjects)
        yield self.case("schema list", f"{self.count:,} subjects", "topic-", self.count, self.objects.add_subjects, address=())
        yield self.case("export", f"{self.count:,} topics, ACLs and subjects", "topic-", 3 * self.count, *made)
        for line, text, count in (("connector list", "sink-", self.rare), ("connector plugins", "FileStreamSink", 1)):
            yield self.case(line, f"{self.rare} connectors", text, count, self.objects.add_topics, self.add_connectors, address=())
        yield self.case("mirror list", f"{self.rare} mirrors", "mirror-", self.rare, self.add_mirrors, address=())

    def without_cluster(self) -> Iterator[Case]:
        yield self.case("profile list", f"{self.rare} profiles", "profile-", self.rare, self.add_profiles, address=())
        for line, text in (("keys", "log.dirs"), ("storage version-mapping", "metadata.version"),
                           ("storage feature-dependencies --feature group.version=1", "group.version")):
            yield self.case(line, "nothing", text, address=())

    def of_tokens(self) -> Iterator[Case]:
        """Only a user who has logged in gets tokens, so this restarts the node with another listener. It must precede the other objects."""
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": LOGIN + ";"}
        address = ["--bootstrap-server", self.login_address, "--command-config", write_properties(self.lab.folder / "login.properties", login)]

        def add_tokens() -> None:
            node, listeners = self.lab.platform.node, f"PLAINTEXT://{self.lab.bootstrap},SASL_PLAINTEXT://{self.login_address}"
            node.stop()
            node.add_settings({"listeners": f"{listeners},CONTROLLER://{node.controller}", "advertised.listeners": listeners, "sasl.enabled.mechanisms": "PLAIN",
                               "listener.name.sasl_plaintext.plain.sasl.jaas.config": LOGIN + ' user_admin="secret";', "delegation.token.secret.key": "secret",
                               "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"})
            self.lab.platform.start_broker()
            for _ in range(self.rare):
                self.lab.run([self.lab.binary, "delegation-tokens", "--create", "--max-life-time-period", "-1", *address])

        yield self.case("delegation-tokens --describe", f"{self.rare} tokens", "User:admin", self.rare, add_tokens, address=address)

    def add_subscriptions(self) -> None:
        client_metrics = 16
        self.lab.site.succeed(44, 1, {"Resources": [{"ResourceType": client_metrics, "ResourceName": f"metrics-{number}", "Configs": [
            {"Name": "match", "Value": f"client_id=client{number}"}]} for number in range(self.few)]})

    def add_connectors(self) -> None:
        self.start_connectors({f"sink-{number}": {"connector.class": SINK, "topics": f"topic-{number}", "file": f"{self.lab.folder}/sink-{number}"}
                               for number in range(self.rare)})

    def add_mirrors(self) -> None:
        source = self.lab.stack.enter_context(Platform(self.lab.binary))
        for number in range(self.rare):
            source.tool("topic", "create", f"copied{number}")
        self.start_connectors({f"mirror-{number}": {"connector.class": CONNECTOR, "source.cluster.bootstrap.servers": source.bootstrap, "topics": f"copied{number}"}
                               for number in range(self.rare)})

    def start_connectors(self, configs: dict[str, dict[str, str]]) -> None:
        for name, config in configs.items():
            create(self.lab.worker, name, config)
        for name in configs:
            wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")

    def add_profiles(self) -> None:
        for number in range(self.rare):
            self.lab.run([self.lab.binary, "profile", "create", f"profile-{number}", "--bootstrap-server", self.lab.bootstrap])
        self.lab.run([self.lab.binary, "profile", "use", "none"])


def cases(stack: contextlib.ExitStack, binary: str, count: int) -> list[Case]:
    commands = Commands(stack, binary, count)
    found = [*commands.without_cluster(), *commands.of_tokens(), *commands.of_topics(), *commands.of_groups(), *commands.of_access(), *commands.of_services()]
    listing = listing_commands(binary)
    require_all("commands", (name for name in listing if any(f"{line} ".startswith(f"{name} ") for line in commands.measured)), listing)
    return found
