"""handover.py BINARY JARS: file connectors move from Apache's worker to ours and back, and each line arrives exactly once.

It runs on the topics of a distributed worker, with and without exactly-once support, and on the offset file of a standalone worker.
"""

import os
import sys

from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connect_api import (
    JSON,
    SINK,
    SOURCE,
    STRING,
    append,
    cluster_settings,
    create,
    lines_in,
    offsets,
    wait_for_lines,
    wait_for_states,
)
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until


class Pipeline:
    def __init__(self, platform, name):
        self.input, self.output = (os.path.join(platform.folder, f"{name}.{end}") for end in ("in", "out"))
        self.configs = {f"{name}-source": {"connector.class": SOURCE, "file": self.input, "topic": name, "value.converter": JSON},
                        f"{name}-sink": {"connector.class": SINK, "file": self.output, "topics": name, "value.converter": JSON}}
        self.lines = []
        append(self.input, "")

    def copy_more(self, worker):
        more = [f"line {len(self.lines) + number}" for number in range(1000)]
        self.lines += more
        append(self.input, "".join(f"{line}\n" for line in more))
        wait_for_lines(self.output, len(self.lines))
        source, sink = self.configs
        until(PATIENCE, "the offset", lambda: offsets(worker, source) == [{"position": os.path.getsize(self.input)}])
        assert worker.get(f"/connectors/{sink}/topics").json()[sink]["topics"] == [self.configs[sink]["topics"]]
        assert lines_in(self.output) == self.lines, f"{len(lines_in(self.output))} lines instead of {len(self.lines)}"


def distributed(platform, jars, name, more_settings):
    settings = cluster_settings(name) | more_settings
    old, new = Pipeline(platform, f"{name}-old"), Pipeline(platform, f"{name}-new")
    apache = ApacheWorker(platform, jars, settings)
    for connector, config in old.configs.items():
        create(apache, connector, config)
    old.copy_more(apache)
    stopped, paused = old.configs
    apache.put(f"/connectors/{stopped}/stop")
    apache.put(f"/connectors/{paused}/pause")
    wait_for_states(apache, stopped, "STOPPED")
    apache.stop()

    ours = platform.start("connect", settings | {"highwater.file.allowed.paths": platform.folder})
    wait_for_states(ours, stopped, "STOPPED")
    wait_for_states(ours, paused, "PAUSED", "PAUSED")
    for connector in old.configs:
        ours.put(f"/connectors/{connector}/resume")
    for connector, config in (new.configs | {"deleted": old.configs[paused] | {"topics": "none"}}).items():
        create(ours, connector, config)
    assert ours.delete("/connectors/deleted").status == 204
    for pipeline in (old, new):
        pipeline.copy_more(ours)
    assert ours.stop() == 0

    apache = ApacheWorker(platform, jars, settings)
    for pipeline in (old, new):
        pipeline.copy_more(apache)
    assert sorted(apache.get("/connectors").json()) == sorted(old.configs | new.configs)
    ours.start()
    until(PATIENCE, "the refusal to mix", lambda: "not Highwater workers" in ours.get("/readyz").text)
    apache.stop()
    for pipeline in (old, new):
        pipeline.copy_more(ours)
    assert ours.stop() == 0
    print(f"{name}: Apache, Highwater, Apache, Highwater; {len(old.lines) + len(new.lines)} lines arrived once")


def standalone(platform, jars):
    pipelines = [Pipeline(platform, f"standalone-{number}") for number in range(2)]
    settings = {"offset.storage.file.filename": os.path.join(platform.folder, "offsets"), "key.converter": STRING, "value.converter": STRING,
                "offset.flush.interval.ms": 200}
    files = [write_properties(os.path.join(platform.folder, f"{name}.properties"), config | {"name": name})
             for pipeline in pipelines for name, config in pipeline.configs.items()]
    for is_ours in (False, True, False):
        worker = (platform.start("connect", settings | {"highwater.file.allowed.paths": platform.folder}, *files) if is_ours
                  else ApacheWorker(platform, jars, settings, *files))
        for pipeline in pipelines:
            pipeline.copy_more(worker)
        worker.stop()
    print(f"standalone: Apache, Highwater, Apache; {sum(len(pipeline.lines) for pipeline in pipelines)} lines arrived once")


def main(binary, jars):
    with Platform(binary, {"group.initial.rebalance.delay.ms": "0"}) as platform:
        distributed(platform, jars, "distributed", {})
        distributed(platform, jars, "exactly-once", {"exactly.once.source.support": "enabled"})
        standalone(platform, jars)


if __name__ == "__main__":
    main(*sys.argv[1:])
