"""Random pairs of a cluster and a team's files. HIGHWATER_APPLY_SEEDS=1-100 chooses others.

After `apply`, the export of the scope equals the files, plus what others use. Nothing outside the scope has changed, and a second run does nothing.
"""

import json
import os
import random
import re
import unittest

from tests.apply.support.exported import parse
from tests.apply.support.site import TeamSite
from tests.harness.connect.connect_api import SINK
from tests.harness.paths import BINARY
from tests.harness.services import Platform

# At 31, a stream moves to another topic.
RANGES = [part.split("-") for part in os.environ.get("HIGHWATER_APPLY_SEEDS", "1,31").split(",")]
SEEDS = [seed for ends in RANGES for seed in range(int(ends[0]), int(ends[-1]) + 1)]
EVERYTHING = ("--prune", "topics,settings,groups,users,acls,quotas,schemas,connectors,sql", "--yes")
NAMED = ("topics", "groups", "users", "schemas", "connectors")
VERSIONS = ('"int"', '"long"', '"double"')


def objects_of(document: dict) -> dict:
    """Each object by (section, name), with one entry for each operation of an ACL."""
    objects = {(section, name): value for section in NAMED for name, value in document[section].items()}
    for acl in document["acls"]:
        (resource,) = acl.keys() & {"topic", "group", "cluster"}
        for permission in acl.keys() & {"allow", "deny"}:
            objects |= {("acls", (acl["principal"], resource, acl[resource], acl.get("pattern", ""), permission, operation)): True
                        for operation in acl[permission]}
    objects |= {("quotas", quota["user"]): quota for quota in document["quotas"]}
    return objects | {("sql", re.search(r"CREATE STREAM (\w+)", item["statements"])[1]): item for item in document["sql"]}


class Generator:
    """The names of one team are a prefix of another's, but for the dot."""

    def __init__(self, seed: int, file: str) -> None:
        self.random, self.file = random.Random(seed), file
        self.teams = [f"s{seed}{letters}" for letters in ("a", "ab", "c")]

    def some(self, items) -> list:
        return [item for item in items if self.random.random() < 0.55]

    def values(self, *keys: str) -> dict:
        return {key: self.random.choice(("1000000", "2000000")) for key in self.some(keys)}

    def document(self, teams: list[str], current: dict, claimed: list[str]) -> dict:
        """`claimed` are the principals whose ACLs may be on any resource."""
        document = {section: {} for section in NAMED} | {"acls": [], "quotas": [], "sql": []}
        for team in teams:
            self.add_topics(document, team, current)
        for team in teams:
            self.add_access(document, team)
            self.add_work(document, team)
        for principal in claimed:
            document["acls"] += [{"principal": principal, "allow": ["Read"], "topic": f"{team}.t0"} for team in self.some(self.teams)]
        return document

    def add_topics(self, document: dict, team: str, current: dict) -> None:
        for name in self.some(f"{team}.t{number}" for number in range(4)):
            old = current.get(("topics", name), {"partitions": "1"})
            grows = not name.endswith("t0") and self.random.random() < 0.3  # queries read t0
            config = self.values("retention.ms", "max.message.bytes")
            document["topics"][name] = {"partitions": str(int(old["partitions"]) + grows)} | ({"config": config} if config else {})
        for name in self.some(f"{team}.t{number}-value" for number in range(2)):
            count = self.random.randint(len(current.get(("schemas", name), {"versions": [0]})["versions"]), len(VERSIONS))
            document["schemas"][name] = {"versions": [{"type": "AVRO", "schema": schema} for schema in VERSIONS[:count]]}

    def add_access(self, document: dict, team: str) -> None:
        user = f"{team}.app"
        if self.some([user]):
            document["users"][user] = {"password": f"${{secret:{user}/password}}", "mechanisms": ["SCRAM-SHA-512"], "iterations": "4096"}
        if limits := self.values("consumer_byte_rate", "producer_byte_rate"):
            document["quotas"].append({"user": user} | limits)
        for name in self.some((f"{team}.g0", f"{team}.g1")):
            document["groups"][name] = {"config": {"share.auto.offset.reset": self.random.choice(("earliest", "latest"))}}
        rules = [(principal, resource) for principal in (f"User:{other}.app" for other in self.teams)
                 for resource in ({"topic": f"{team}.t0"}, {"group": f"{team}.", "pattern": "prefixed"})]
        for principal, resource in self.some([*rules, (f"User:{user}", {"cluster": "true"}), (f"User:{user}", {"group": "*"})]):
            permission = self.random.choice(("allow", "allow", "deny" if team in str(resource) else "allow"))
            document["acls"].append({"principal": principal, permission: self.some(["Read"]) + ["Describe"]} | resource)

    def add_work(self, document: dict, team: str) -> None:
        topics = sorted(name for name in document["topics"] if ".t" in name)
        for name in self.some((f"{team}.c0", f"{team}.c1") if topics else ()):
            config = {"connector.class": SINK, "topics": self.random.choice(topics)} | {"tasks.max": "2" for _ in self.some([1])}
            document["connectors"][name] = {"state": "stopped", "config": config | {"file": self.file}}
        if topics and self.some([1]):
            self.add_stream(document, f"{team}_view", self.random.choice(topics))
        if f"{team}.t0" in topics and self.some([1]):
            self.add_stream(document, f"{team}_in", f"{team}.t0")
            document["topics"][f"{team}.out"] = {"partitions": "1"}
            document["sql"].append({"statements": f"CREATE STREAM {team}_out WITH (KAFKA_TOPIC='{team}.out') AS SELECT * FROM {team}_in "
                                                  f"WHERE n > {self.random.randint(0, 1)};\n"})

    def add_stream(self, document: dict, name: str, topic: str) -> None:
        document["sql"].append({"statements": f"CREATE STREAM {name} (n INT) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON');\n"})


def is_within(key: tuple, teams: list[str], claimed: list[str]) -> bool:
    section, name = key
    if section == "acls":
        principal, resource, name = name[:3]
        if principal in claimed:
            return True
        name = principal.removeprefix("User:") if resource == "cluster" or name == "*" else name
    return re.split(r"[._]", name)[0] in teams


def topics_used_by(objects: dict) -> set[str]:
    return set(re.findall(r"(?:\"topics\": \"|KAFKA_TOPIC=')([\w.]+)", json.dumps(list(objects.values()))))


class Seeded(unittest.TestCase):
    maxDiff = None

    def test_random_files_on_random_clusters(self) -> None:
        platform = self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}, secure=True))
        self.site = TeamSite(platform, "registry", "connect", "sql-server")
        for seed in SEEDS:
            try:
                self.check(seed)
            except AssertionError as error:
                error.add_note(f"seed {seed}")
                raise

    def exported(self, *options: str) -> dict:
        return objects_of(parse(self.site.export(*options)))

    def topic_ids(self) -> dict:
        return dict(re.findall(r"Topic: (s\d\S+)\s+TopicId: (\S+)", self.site.platform.tool("topics", "--describe")))

    def apply(self, document: dict, *options: str) -> str:
        return self.site.apply(re.sub(r"\$\{secret:.*?}", "secret", json.dumps(document)), *options, *EVERYTHING)

    def check(self, seed: int) -> None:
        generator = Generator(seed, f"{self.site.platform.folder}/unused.txt")
        cluster = generator.document(generator.teams, {}, ["User:analyst"])
        self.apply(cluster)
        before, ids = self.exported(), self.topic_ids()
        self.assertEqual({key: value for key, value in before.items() if is_within(key, generator.teams, ["User:analyst"])}, objects_of(cluster))

        teams = generator.random.sample(generator.teams, generator.random.randint(1, 2))
        claimed = generator.some(["User:analyst"])
        files, scope = generator.document(teams, before, claimed), [f"{team}.*" for team in teams] + claimed
        run = (files | {"scope": scope},) if generator.some([1]) else (files, "--scope", ",".join(scope))
        self.apply(*run)

        outside = {key: value for key, value in before.items() if not is_within(key, teams, claimed)}
        used = topics_used_by(outside)
        in_use = used | topics_used_by(objects_of(files))
        kept = {key: before[key] for key in [("topics", topic) for topic in used] + [("schemas", f"{topic}-value") for topic in in_use]
                if key in before and key not in outside and ("topics", key[1].removesuffix("-value")) in before}
        self.assertEqual(self.exported("--scope", ",".join(scope)), kept | objects_of(files))
        self.assertEqual({key: value for key, value in self.exported().items() if not is_within(key, teams, claimed)}, outside)
        self.assertEqual({name: found for name, found in self.topic_ids().items() if ids.get(name, found) != found}, {})
        self.assertRegex(self.apply(*run), r"^No changes.\n")


if __name__ == "__main__":
    unittest.main()
