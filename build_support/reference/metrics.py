"""metrics.md, from /metrics. A metric without samples is not served, so the clusters get a little of every kind of work first."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from build_support.reference.dev_cluster import DevCluster, run
from build_support.reference.markdown import code, header, table, text
from build_support.reference.sql_functions import execute
from tests.harness.servers import Process
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

# Whether these are served depends on the machine.
LEFT_OUT = ("highwater_log_dir_time_until_full_seconds",
            *(f"kafka_server_kafkaserver_linux_disk_{field}"
              for field in ("read_bytes", "write_bytes", "cancelled_write_bytes", "rchar", "wchar", "syscr", "syscw")))
# By service, the metrics that appear only some time after the work has begun.
AWAITED = {
    "Schema Registry": [],
    "REST proxy": [],
    "Connect": ["highwater_connect_lag_records", "highwater_connect_lag_bytes", "highwater_mirror_lag_records", "highwater_mirror_lag_seconds",
                "highwater_mirror_sync_failing", "highwater_connect_records_read_total", "highwater_connect_connector_state", "highwater_connect_generation"],
    "SQL server": ["highwater_sql_query_lag"],
    "Console": [],
}
AWAITED_OF_NODE = ["highwater_share_dead_letters_pending", "highwater_share_dead_letters_without_copy_total",
                   "kafka_consumergroup_lag_sum", "highwater_consumergroup_lag_seconds", "kafka_server_sharepartitionmetrics_inflightbatchcount",
                   "kafka_network_requestmetrics_errors_total", "kafka_server_raftmetrics_commit_latency_avg",
                   "kafka_server_brokertopicmetrics_remotelogsizebytes{topic", "kafka_server_brokertopicmetrics_remotecopybytes_total{topic"]


@dataclass
class Metric:
    type: str
    help: str
    labels: set[str] = field(default_factory=set)


def scrape(server: Http, found: dict[str, Metric], awaited: Sequence[str]) -> dict[str, Metric]:
    """Adds to `found` until each awaited text has begun a sample."""
    missing = set(awaited)

    def is_complete() -> bool:
        served = server.get("/metrics").text
        for name, meaning, kind, samples in re.findall(r"(?m)^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)\n((?:[^#].*\n)*)", served):
            found.setdefault(name, Metric(kind, meaning)).labels |= set(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', samples)) - {"le"}
        missing.difference_update([start for start in awaited if f"\n{start}" in served])
        return bool(found) and not missing

    try:
        until(PATIENCE, "every awaited metric", is_complete)
    except AssertionError:
        raise RuntimeError(f"{server.url} does not serve {sorted(missing)}") from None
    return found


def leave_dead_letter_pending(cluster: DevCluster) -> None:
    cluster.run("topic", "create", "dlq.events", "--config", "errors.deadletterqueue.group.enable=true", "--config", "max.message.bytes=100")
    cluster.run("configs", "--alter", "--group", "rejecters", "--add-config", "share.auto.offset.reset=earliest,errors.deadletterqueue.topic.name=dlq.events")
    cluster.run("console-share-consumer", "--topic", "events", "--group", "rejecters", "--reject", "--max-messages", "1")


def start_work(cluster: DevCluster, source: DevCluster) -> None:
    source.run("topic", "create", "mirrored")
    cluster.run("topic", "create", "events", "--config", "remote.storage.enable=true")
    cluster.run("produce", "events", records='{"id": 1}\n')
    cluster.run("consumer-groups", "--reset-offsets", "--group", "readers", "--topic", "events", "--to-earliest", "--execute")
    execute(cluster.service("SQL server"), "CREATE STREAM events (id INT) WITH (kafka_topic='events', value_format='JSON');"
                                           "CREATE STREAM copied AS SELECT * FROM events;")
    connect = cluster.service("Connect")
    lines = cluster.data.with_name(cluster.data.name + "-services") / "connect" / "lines"
    lines.write_text("line\n", encoding="utf-8")
    response = connect.put("/connectors/lines/config", {"connector.class": "FileStreamSource", "file": str(lines), "topic": "lines"})
    if response.status != 201:
        raise RuntimeError(f"the connector was not created: {response}")
    client = source.data.with_suffix(".properties")
    client.write_text(f"bootstrap.servers={source.bootstrap}\n", encoding="utf-8")
    run([cluster.program, "mirror", "create", "copy", "--topics", "mirrored", "--source", str(client), "--url", connect.url, *cluster.login])


def section(title: str, metrics: dict[str, Metric]) -> list[str]:
    rows = [(code(name), metric.type, ", ".join(map(code, sorted(metric.labels))), text(metric.help))
            for name, metric in sorted(metrics.items()) if name not in LEFT_OUT]
    return [f"## {title}", "", *table(("name", "type", "labels", "meaning"), rows)] if rows else []


def page(cluster: DevCluster, source: DevCluster) -> list[str]:
    """`cluster` has TLS, tiered storage and the services. `source` has several nodes."""
    start_work(cluster, source)
    leave_dead_letter_pending(cluster)
    share_consumer = Process(cluster.tool("console-share-consumer", "--topic", "events", "--group", "workers"), f"{cluster.data}-share.log")
    try:
        node = scrape(cluster.node(), {}, AWAITED_OF_NODE)
        scrape(source.node(), node, ["highwater_peer_silent"])
    finally:
        share_consumer.kill()
    services = {name: scrape(cluster.service(name), {}, awaited) for name, awaited in AWAITED.items()}
    common = {name: metric for name, metric in services["Console"].items() if all(other.get(name) == metric for other in services.values())}
    lines = header("Metrics", f"What `/metrics` serves in the default dialect, except {', '.join(map(code, LEFT_OUT))}, which depend on the machine.")
    lines += section("Node", node) + section("Every service", common)
    for title, metrics in services.items():
        lines += section(title, {name: metric for name, metric in metrics.items() if name not in common})
    return lines
