"""Requests whose answers depend on feature levels, as in shapes.py. They go to nodes that have an authorizer and were formatted for
release 4.3, and again after each level is raised."""

from collections.abc import Iterator

from tests.broker.differential import shapes
from tests.broker.differential.shapes import BROKER, CONTROLLER
from tests.broker.differential.txn_shapes import Shape
from tests.harness.wire.access_control import ANY_ACL, CREATE_ACLS, DELETE_ACLS, DESCRIBE_ACLS, Kind, Op, Right

HOSTS = ["10.0.0.1", "*", "", "host.example", "10.0.0.0/8", "10.1.2.3/8", "10.0.0.1/32", "0.0.0.0/0", "010.0.0.0/08", "::/0", "::1/128",
         "2001:db8::/32", "2001:DB8::1/64", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/", "10.0.0/8", "256.0.0.0/8", "10.0.0.0/8/8", "10.0.0.0/x",
         " 10.0.0.0/8", "/", "*/8", "::/129", "::/", "::/x", "::/-1", "::ffff:10.0.0.0/104", "1:2/8"]
FILTERED_HOSTS = [None, "*", "10.0.0.1", "10.0.0.0/8", "10.0.0.0/9", "2001:db8:0:0:0:0:0:0/32", "10.0.0.0/33"]


def create_acls() -> Iterator[Shape]:
    right = Right(Op.READ, Kind.TOPIC, "guarded")
    for turn, host in enumerate(HOSTS):
        yield CREATE_ACLS, 1 + turn % 3, (BROKER, CONTROLLER)[turn % 2], {"Creations": [right.acl(host)]}
    yield CREATE_ACLS, 3, BROKER, {"Creations": [right.acl(host) for host in ("10.0.0.2", "10.0.0.0/33", "10.2.0.0/16")]}


def filter_acls() -> Iterator[Shape]:
    for host in FILTERED_HOSTS:
        yield DESCRIBE_ACLS, 3, BROKER, ANY_ACL | {"HostFilter": host}
    for host in reversed(FILTERED_HOSTS):
        yield DELETE_ACLS, 3, BROKER, {"Filters": [ANY_ACL | {"HostFilter": host}]}


def dead_letter_settings() -> Iterator[Shape]:
    yield shapes.create_topics([shapes.new_topic("dlq.new", configs=[("errors.deadletterqueue.group.enable", "true")])], validate_only=True)
    for name in ("dlq.a", "", "other", "__internal", "dlq.bad/name"):
        config = {"Name": "errors.deadletterqueue.topic.name", "ConfigOperation": 0, "Value": name}
        yield 44, 1, BROKER, {"Resources": [{"ResourceType": 32, "ResourceName": "queue", "Configs": [config]}], "ValidateOnly": True}


def raise_level(name: str, level: int) -> Shape:
    return 57, 2, BROKER, shapes.update((name, level, 1))


def at_one_level() -> Iterator[Shape]:
    yield from shapes.feature_validations(["metadata.version", "share.version"])
    yield from shapes.controllers()
    yield from dead_letter_settings()
    yield from create_acls()


GROUPS = [at_one_level, filter_acls]
for _step in (("metadata.version", 31), ("metadata.version", 32), ("share.version", 2), ("metadata.version", 33)):
    GROUPS += [lambda step=_step: [raise_level(*step)], at_one_level, filter_acls]
