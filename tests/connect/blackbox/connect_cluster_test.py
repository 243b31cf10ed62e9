"""Several Connect workers: tasks are spread and moved, and an exactly-once source survives kills."""

import collections
import os
import signal
import subprocess
import threading
import unittest

from tests.harness.connect.connect_api import (
    SINK,
    SOURCE,
    append,
    cluster_settings,
    consume,
    create,
    lines_in,
    path_of,
    produce,
    status,
    wait_for_records,
    wait_for_states,
    wait_for_task,
)
from tests.harness.connect.connector_mocks import Mock, http_sink
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


def worker_id(worker):
    return f"127.0.0.1:{worker.port}"


def placement(worker, name):
    """The number of running tasks by worker."""
    return collections.Counter(task["worker_id"] for task in status(worker, name)["tasks"] if task["state"] == "RUNNING")


class ClusterTest(unittest.TestCase):
    def setUp(self):
        self.platform = self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000"}))
        self.input, self.output = (os.path.join(self.platform.folder, name) for name in ("input", "output"))

    def start(self, **settings):
        more = {key.replace("_", "."): value for key, value in settings.items()}
        return self.platform.start("connect", cluster_settings("cluster") | {"highwater.file.allowed.paths": self.platform.folder} | more)

    def wait_for_placement(self, expected):
        wanted = {worker_id(worker): count for worker, count in expected.items()}
        for worker in expected:
            until(PATIENCE, f"the tasks {wanted}", lambda worker=worker: placement(worker, "sink") == wanted)

    def test_only_the_surplus_moves_and_a_departed_worker_is_awaited(self):
        first = self.start(scheduled_rebalance_max_delay_ms=600_000)
        create(first, "sink", {"connector.class": SINK, "file": self.output, "topics": "t", "tasks.max": 4})
        self.wait_for_placement({first: 4})
        second = self.start()
        self.wait_for_placement({first: 2, second: 2})
        until(PATIENCE, "the log", lambda: first.output.count("Stopping task") == 2)
        self.assertEqual(first.output.count("Starting task"), 4)

        moved = next(task["id"] for task in status(first, "sink")["tasks"] if task["worker_id"] == worker_id(second))
        self.assertEqual(first.post(path_of("sink", "tasks", str(moved), "restart")).status, 204)
        until(PATIENCE, "the restart", lambda: second.output.count(f"Starting task sink-{moved}") == 2)

        self.assertEqual(second.stop(), 0)
        until(PATIENCE, "waiting tasks", lambda: first.metrics()["highwater_connect_unassigned"] == 2)
        until(PATIENCE, "their statuses", lambda: sorted(task["state"] for task in status(first, "sink")["tasks"]) == ["RUNNING"] * 2 + ["UNASSIGNED"] * 2)
        second.start()
        self.wait_for_placement({first: 2, second: 2})
        self.assertEqual(first.output.count("Starting task"), 4)

        self.assertEqual(second.post("/connectors", {"name": "sink", "config": first.get("/connectors/sink/config").json()}).status, 409)
        self.assertEqual(second.request("PATCH", "/connectors/sink/config", {"tasks.max": 2}).status, 200)
        wait_for_states(first, "sink", "RUNNING", "RUNNING", "RUNNING")
        self.assertEqual(second.delete("/connectors/sink").status, 204)
        self.assertEqual(second.get("/connectors").json(), [])

    def test_an_exactly_once_source_survives_kills_of_workers_and_the_broker(self):
        workers = [self.start(exactly_once_source_support="enabled", session_timeout_ms=4000) for _ in range(2)]
        append(self.input, "")
        create(workers[0], "source", {"connector.class": SOURCE, "file": self.input, "topic": "t", "exactly.once.support": "required", "batch.size": 20})
        create(workers[1], "sink", {"connector.class": SINK, "file": self.output, "topics": "t"})
        lines = []
        for victim in ("owner", "broker", "owner"):
            more = [f"line {number}" for number in range(len(lines), len(lines) + 3000)]
            append(self.input, "".join(f"{line}\n" for line in more))
            wait_for_records(self.platform.bootstrap, "t", len(lines) + 1)
            lines += more
            if victim == "broker":
                self.platform.broker.kill()
                self.platform.start_broker()
                continue
            owner = wait_for_states(workers[0], "source", "RUNNING", "RUNNING")["tasks"][0]["worker_id"]
            workers.sort(key=lambda worker, owner=owner: worker_id(worker) == owner)
            workers[1].kill()
            self.assertEqual(workers[0].put("/connectors/sink/resume").status, 202)
            until(PATIENCE, "the takeover", lambda: placement(workers[0], "source") == {worker_id(workers[0]): 1})
            workers[1].start()
        until(PATIENCE, "all lines in the file", lambda: set(lines_in(self.output)) >= set(lines))
        self.assertEqual([record["payload"] for record in consume(self.platform.bootstrap, "t")], lines)
        fencing = [record["payload"] for record in consume(self.platform.bootstrap, "cluster-config") if record["key"] == "tasks-fencing-source"]
        self.assertEqual(fencing, ['{"task-count":1}'])

    def test_an_outdated_task_does_not_fence_its_successor(self):
        old, new = (self.start(exactly_once_source_support="enabled", session_timeout_ms=4000) for _ in range(2))
        # Each retry of this task starts transactions, and then finds no database.
        create(old, "source", {"connector.class": "PostgresConnector", "database.hostname": "127.0.0.1", "database.port": free_port(),
                               "database.user": "u", "database.dbname": "d", "topic.prefix": "p", "errors.retry.delay.max.ms": 500})
        if wait_for_task(old, "source", lambda task: task.get("retrying"))["worker_id"] != worker_id(old):
            old, new = new, old
        old.send(signal.SIGSTOP)
        self.addCleanup(old.send, signal.SIGCONT)
        until(PATIENCE, "the takeover", lambda: placement(new, "source") == {worker_id(new): 1})
        append(self.input, "a\n")
        self.assertEqual(new.put("/connectors/source/config", {"connector.class": SOURCE, "file": self.input, "topic": "t"}).status, 200)
        wait_for_records(self.platform.bootstrap, "t", 1)

        def epoch():
            described = subprocess.check_output([BINARY, "transactions", "--bootstrap-server", self.platform.bootstrap, "describe",
                                                 "--transactional-id", "cluster-source-0"], text=True, timeout=PATIENCE).splitlines()
            return int(described[1].split()[described[0].split().index("ProducerEpoch")])

        def count(line):
            return (old.output + new.output).count(f"{line} task source-0")

        first_epoch, starts, stops = epoch(), count("Starting"), count("Stopping")
        old.send(signal.SIGCONT)
        until(PATIENCE, "the end of the old task", lambda: count("Stopping") > stops)
        self.assertEqual(old.stop(), 0)
        # Only a task that a rebalance has started since may have raised it.
        self.assertLessEqual(epoch() - first_epoch, count("Starting") - starts)

    def test_an_interval_boundary_joins_polls_into_one_transaction(self):
        worker, bootstrap = self.start(exactly_once_source_support="enabled"), self.platform.bootstrap
        append(self.input, "a\nb\nc\n")
        source = {"connector.class": SOURCE, "file": self.input, "batch.size": 1, "transaction.boundary": "interval"}
        create(worker, "long", source | {"topic": "long", "transaction.boundary.interval.ms": 600_000})
        until(PATIENCE, "the open transaction", lambda: len(consume(bootstrap, "long", "-X", "isolation.level=read_uncommitted")) == 3)
        create(worker, "short", source | {"topic": "short", "transaction.boundary.interval.ms": 500})
        wait_for_records(bootstrap, "short", 3)
        self.assertEqual(consume(bootstrap, "long"), [])
        worker.put(path_of("long", "pause"))
        # The marker that ends a transaction takes an offset.
        self.assertEqual([record["offset"] for record in wait_for_records(bootstrap, "long", 3)], [0, 1, 2])
        self.assertNotIn("transaction.boundary", worker.output)

        create(worker, "polls", source | {"topic": "polls", "transaction.boundary": "poll", "transaction.boundary.interval.ms": 600_000})
        self.assertEqual([record["offset"] for record in wait_for_records(bootstrap, "polls", 3)], [0, 2, 4])
        until(PATIENCE, "the warning", lambda: "interval.ms has no effect without transaction.boundary=interval" in worker.output)

    def test_a_worker_stops_while_the_broker_is_down(self):
        worker = self.start(session_timeout_ms=4000)
        append(self.input, "one\n")
        create(worker, "source", {"connector.class": SOURCE, "file": self.input, "topic": "t"})
        create(worker, "sink", {"connector.class": SINK, "file": self.output, "topics": "t"})
        until(PATIENCE, "the line", lambda: lines_in(self.output))
        self.platform.broker.kill()
        append(self.input, "two\n")
        wait_for_states(worker, "source", "UNASSIGNED", "UNASSIGNED")
        self.assertEqual(worker.stop(), 0)
        self.platform.start_broker()
        worker.start()
        until(PATIENCE, "the second line", lambda: "two" in lines_in(self.output))

    def test_a_sink_that_was_stopped_in_an_outage_does_not_wait_for_its_old_session(self):
        worker = self.start(session_timeout_ms=2000, heartbeat_interval_ms=300, task_shutdown_graceful_timeout_ms=100,
                            consumer_default_api_timeout_ms=500, consumer_request_timeout_ms=500, consumer_session_timeout_ms=1_800_000)
        produce(self.platform.bootstrap, "t", ["one"])
        create(worker, "sink", {"connector.class": SINK, "file": self.output, "topics": "t"})
        until(PATIENCE, "the line", lambda: lines_in(self.output))
        self.platform.broker.kill()
        until(PATIENCE, "the end of the consumer", lambda: "could not leave its group" in worker.output)
        self.platform.start_broker()
        produce(self.platform.bootstrap, "t", ["two"])
        until(PATIENCE, "the second line", lambda: "two" in lines_in(self.output))

    def test_a_stopping_task_delays_only_its_own_connector(self):
        release = threading.Event()
        silent = self.enterContext(Mock(lambda _: release.wait() and (200, ""), []))
        self.addCleanup(release.set)
        worker = self.start(task_shutdown_graceful_timeout_ms=1_800_000)
        produce(self.platform.bootstrap, "t", ['"one"'])
        create(worker, "hung", http_sink(silent.url) | {"topics": "t", "http.request.timeout.ms": 1_800_000})
        until(PATIENCE, "the request", lambda: silent.requests)
        self.assertEqual(worker.delete(path_of("hung")).status, 204)
        successor = self.output + ".successor"
        create(worker, "hung", {"connector.class": SINK, "file": successor, "topics": "t", "consumer.override.group.id": "successor"})
        create(worker, "other", {"connector.class": SINK, "file": self.output, "topics": "t"})
        until(PATIENCE, "the other connector's line", lambda: lines_in(self.output))
        self.assertEqual(worker.output.count("Starting task hung-0"), 1)
        release.set()
        until(PATIENCE, "the successor's line", lambda: lines_in(successor))


if __name__ == "__main__":
    unittest.main()
