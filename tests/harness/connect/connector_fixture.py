"""A Connect worker for tests of connectors: creates them, feeds their topics and waits for their effects."""

import json
import subprocess
import time

from tests.harness.connect.connect_api import JSON, STRING, cluster_settings, consume, wait_for_states
from tests.harness.waiting import PATIENCE, until

PLAIN = {"key.converter": STRING, "value.converter": JSON, "value.converter.schemas.enable": "false"}
ACCEPTS_GAPS = {"highwater.incomplete.tables": ".*"}  # so a table sink lists them and goes on
TYPES = {int: "int64", str: "string", bool: "boolean", float: "double"}


def worker_settings(group):
    return cluster_settings(group) | {"key.converter": JSON, "value.converter": JSON}


def with_schema(row):
    """A flat dictionary as JsonConverter's envelope."""
    fields = [{"field": name, "type": TYPES[type(value)], "optional": True} for name, value in row.items()]
    return {"schema": {"type": "struct", "fields": fields}, "payload": row}


def as_uncompacted(records):
    """Undoes the forms that change events have only in a compacted topic; see docs/dev/formats/connectors.md."""
    plain, is_repetition = [], False
    for record in records:
        headers = record.get("headers", [])
        if is_repetition:
            is_repetition = False
        elif record["payload"] is None and "__highwater.reread.end" in headers and plain:
            plain[-1]["headers"], is_repetition = headers, True
        elif "__highwater.key.none" in headers:
            plain.append(record | {"key": None, "headers": headers[:-2]})
        else:
            plain.append(record)
    return plain


class Lab:
    def __init__(self, bootstrap, worker):
        self.bootstrap, self.worker, self.names = bootstrap, worker, []

    def create(self, name, config):
        response = self.worker.put(f"/connectors/{name}/config", {key: str(value) for key, value in config.items()})
        assert response.status in (200, 201), response
        self.names += [name] * (name not in self.names)

    def create_sink(self, name, config):
        """Reads the topic `name`. Skipped records go to NAME-refused."""
        self.create(name, {"topics": name, "errors.retry.delay.max.ms": 100, "errors.tolerance": "all",
                           "errors.deadletterqueue.topic.name": f"{name}-refused"} | config)

    def remove(self, name):
        """Returns when its tasks have ended, which a deletion alone does not await. Its offsets stay."""
        self.worker.put(f"/connectors/{name}/stop")
        wait_for_states(self.worker, name, "STOPPED")
        self.names.remove(name)
        self.worker.delete(f"/connectors/{name}")

    def delete_all(self):
        while self.names:
            self.worker.delete(f"/connectors/{self.names.pop()}")

    def validated_keys(self, config):
        response = self.worker.put(f"/connector-plugins/{config['connector.class']}/config/validate",
                                   {key: str(value) for key, value in ({"name": "checked"} | config).items()})
        return response.json()["configs"]

    def errors(self, config):
        """Of a validation, by key."""
        return {entry["value"]["name"]: entry["value"]["errors"][0] for entry in self.validated_keys(config) if entry["value"]["errors"]}

    def warnings(self, config):
        """Likewise."""
        definitions = [entry["definition"] for entry in self.validated_keys(config)]
        return {key["name"]: key["documentation"] for key in definitions if key["group"] == "Warnings"}

    def failure(self, name):
        tasks = self.worker.get(f"/connectors/{name}/status").json().get("tasks", [])
        return next((task.get("trace") or "FAILED" for task in tasks if task["state"] == "FAILED"), None)

    def wait_for_failure(self, name):
        return until(PATIENCE, f"the failure of {name}", lambda: time.sleep(0.05) or self.failure(name))

    def wait_for_trouble(self, name, words):
        self.wait(f"'{words}' in the status", lambda: words in self.worker.get(f"/connectors/{name}/status").text)

    def wait(self, what, attempt, seconds=PATIENCE, interval=0.05):
        """Fails at once if a task does."""

        def checked():
            if result := attempt():
                return result
            failures = {name: failure for name in self.names if (failure := self.failure(name))}
            # What was awaited may have come together with the failure.
            if failures and (result := attempt()):
                return result
            assert not failures, failures
            return time.sleep(interval)

        try:
            return until(seconds, what, checked)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.worker.output[-3000:]}") from None

    def produce(self, topic, records):
        """Pairs of key and value, to partition 0. A key that is no string, and a value other than None, are sent as JSON."""
        lines = (f"{key if isinstance(key, str) else json.dumps(key)}\x1f{'' if value is None else json.dumps(value)}\n" for key, value in records)
        subprocess.run(["kcat", "-P", "-Z", "-K", "\x1f", "-b", self.bootstrap, "-t", topic, "-p", "0"], input="".join(lines).encode(), check=True,
                       timeout=PATIENCE)

    def consume(self, topic):
        return as_uncompacted(consume(self.bootstrap, topic))

    def wait_for_records(self, topic, count):
        return self.wait(f"{count} records in {topic}", lambda: len(records := self.consume(topic)) >= count and records, interval=0.2)

    def refused_keys(self, name, count):
        return [record["key"] for record in self.wait_for_records(f"{name}-refused", count)]
