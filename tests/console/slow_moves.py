"""A topic whose partitions take minutes to move at a low throttle."""

import os

from tests.harness.waiting import PATIENCE, until

RECORDS, RECORD_BYTES = 12, 500_000


def create_heavy_topic(platform, console, name, partitions):
    """With one replica of each partition, on broker 1."""
    platform.tool("topics", "--create", "--topic", name, "--replica-assignment", ",".join(["1"] * partitions))
    until(PATIENCE, "the leaders", lambda: console.get(f"/api/topics/{name}").json().get("records") == 0)
    lines = (os.urandom(RECORD_BYTES // 2).hex() + "\n") * RECORDS
    for index in range(partitions):
        platform.tool("produce", name, "-p", str(index), input=lines)


def running_moves(console):
    return console.get("/api/reassignments").json()


def cancel(console, moves):
    targets = [{"topic": move["topic"], "partition": move["partition"], "replicas": None} for move in moves]
    response = console.post("/api/reassignments", {"partitions": targets})
    assert response.status == 200, response


def end_moves(console):
    if moves := running_moves(console):
        cancel(console, moves)
    until(PATIENCE, "no throttle", lambda: console.get("/api/throttle").json()["rate"] is None)


def set_cordon(console, broker, is_cordoned):
    response = console.request("PATCH", f"/api/brokers/{broker}/config", {"config": {"cordoned.log.dirs": "*" if is_cordoned else None}})
    assert response.status == 200, response
    until(PATIENCE, "the cordon", lambda: console.get("/api/destinations").json()[broker - 1]["cordoned"] is is_cordoned)
