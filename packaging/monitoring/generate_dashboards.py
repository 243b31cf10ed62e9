"""Writes dashboards/*.json with Grafana's Foundation SDK. After `make python`, run it with build/python/bin/python."""

import argparse
import sys
from pathlib import Path
from typing import Any

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, timeseries
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models.common import LegendDisplayMode, LegendPlacement

SOURCE = model.DataSourceRef(type_val="prometheus", uid="${datasource}")
ANY_NAME = "(?s).+"  # a group id may contain a line break
JOB = 'job="$job"'
NODES = f'{JOB},instance=~"$instance"'
TOPICS = f'{JOB},topic=~"$topic"'
GROUPS = f'{TOPICS},consumergroup=~"$consumergroup"'
CONTROLLER = "kafka_controller_kafkacontroller_"
REPLICAS = "kafka_server_replicamanager_"
TRAFFIC = "kafka_server_brokertopicmetrics_"


def series(metric: str, labels: str) -> str:
    return f"{metric}{{{labels}}}"


def rate(metric: str, labels: str) -> str:
    return f"rate({series(metric, labels)}[$__rate_interval])"


def number(title: str, query: str, unit: str = "short", colors: tuple[str, str] = ("text", "text")) -> stat.Panel:
    """`colors` are those for zero and for one or more."""
    steps = [model.Threshold(color=colors[0]), model.Threshold(value=1, color=colors[1])]
    return (stat.Panel().title(title).datasource(SOURCE).unit(unit).span(4).height(4)
            .reduce_options(common.ReduceDataOptions().calcs(["lastNotNull"]))
            .thresholds(dashboard.ThresholdsConfig().mode(model.ThresholdsMode.ABSOLUTE).steps(steps))
            .with_target(prometheus.Dataquery().ref_id("A").expr(query).instant()))


def graph(title: str, query: str, unit: str, by: str) -> timeseries.Panel:
    legend = " ".join("{{" + label + "}}" for label in by.split(","))
    return (timeseries.Panel().title(title).datasource(SOURCE).unit(unit).span(8).height(8).axis_soft_min(0).fill_opacity(8)
            .legend(common.VizLegendOptions().show_legend(True).display_mode(LegendDisplayMode.LIST).placement(LegendPlacement.BOTTOM))
            .with_target(prometheus.Dataquery().ref_id("A").expr(query).legend_format(legend).range()))


def total(title: str, query: str, unit: str, by: str = "instance") -> timeseries.Panel:
    return graph(title, f"sum by ({by}) ({query})", unit, by)


def top(title: str, query: str, unit: str, by: str, combine: str = "sum") -> timeseries.Panel:
    return graph(f"{title} (top 20)", f"topk(20, {combine} by ({by}) ({query}))", unit, by)


def p99(title: str, histogram: str, labels: str) -> timeseries.Panel:
    return graph(f"{title}, p99", f"histogram_quantile(0.99, {rate(histogram + '_bucket', labels)})", "s", "instance")


def variable(label: str, title: str, selector: str) -> dashboard.QueryVariable:
    return (dashboard.QueryVariable(label).label(title).datasource(SOURCE).query(f"label_values({selector}, {label})")
            .refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED).sort(model.VariableSort.ALPHABETICAL_ASC))


def board(name: str, filters: list[tuple[str, str, str]], rows: dict[str, list[Any]], job: dashboard.QueryVariable | None = None) -> dashboard.Dashboard:
    result = (dashboard.Dashboard(f"Highwater / {name}").uid(f"highwater-{name.lower()}").tags(["highwater"])
              .refresh("30s").time("now-1h", "now").tooltip(model.DashboardCursorSync.CROSSHAIR)
              .link(dashboard.DashboardLink("Highwater").type(model.DashboardLinkType.DASHBOARDS).tags(["highwater"]).keep_time(True).include_vars(True))
              .with_variable(dashboard.DatasourceVariable("datasource").label("Data source").type("prometheus"))
              .with_variable(job or variable("job", "Cluster", "highwater_node_info")))
    for label, title, metric in filters:
        result.with_variable(variable(label, title, series(metric, JOB)).multi(True).include_all(True).all_value(ANY_NAME)
                             .current(model.VariableOption(text="All", value="$__all")))
    for row, (title, panels) in enumerate(rows.items(), 1):
        result.with_row(dashboard.Row(title).id(100 * row))
        for identifier, panel in enumerate(panels, 100 * row + 1):
            result.with_panel(panel.id(identifier))
    return result


def cluster() -> dashboard.Dashboard:
    all_topics = f'{NODES},topic=""'
    free = f"{series('highwater_log_dir_available_bytes', NODES)} / {series('highwater_log_dir_size_bytes', NODES)}"
    return board("Cluster", [("instance", "Node", "highwater_node_info")], {
        "Health": [
            number("Active brokers", f"max({series('kafka_brokers', JOB)})"),
            number("Nodes down", f"sum(1 - {series('up', JOB)})", colors=("green", "red")),
            number("Active controller", f"sum({series(CONTROLLER + 'activecontrollercount', JOB)})", colors=("red", "green")),
            number("Offline partitions", f"max({series(CONTROLLER + 'offlinepartitionscount', JOB)})", colors=("green", "red")),
            number("Under min ISR", f"sum({series(REPLICAS + 'underminisrpartitioncount', JOB)})", colors=("green", "red")),
            number("Under-replicated", f"sum({series(REPLICAS + 'underreplicatedpartitions', JOB)})", colors=("green", "orange"))],
        "Traffic": [
            total("Records in", rate(TRAFFIC + "messagesin_total", all_topics), "cps"),
            total("Bytes in", rate(TRAFFIC + "bytesin_total", all_topics), "Bps"),
            total("Bytes out", rate(TRAFFIC + "bytesout_total", all_topics), "Bps"),
            total("Requests", rate("highwater_request_duration_seconds_count", NODES), "reqps", "request"),
            total("Errors", rate("kafka_network_requestmetrics_errors_total", NODES), "cps", "request,error"),
            total("Connections", series("kafka_server_socket_server_metrics_connection_count", NODES), "short", "instance,listener")],
        "Latency": [
            p99("Produce", "highwater_request_duration_seconds", f'{NODES},request="Produce"'),
            p99("Fetch, including wait time", "highwater_request_duration_seconds", f'{NODES},request="FetchConsumer"'),
            p99("Fsync", "highwater_log_fsync_duration_seconds", NODES)],
        "Replication": [
            total("Leaders", series(REPLICAS + "leadercount", NODES), "short"),
            total("ISR shrinks", rate(REPLICAS + "isrshrinks_total", NODES), "cps"),
            total("Follower lag in records", series("kafka_server_replicafetchermanager_maxlag", NODES), "short")],
        "Resources": [
            total("Event loop load", rate("highwater_core_cpu_seconds_total", NODES), "percentunit", "instance,core"),
            total("Memory", series("process_resident_memory_bytes", NODES), "bytes"),
            total("Disk used", f"1 - {free}", "percentunit", "instance,path")]})


def topics() -> dashboard.Dashboard:
    retained = f"{series('kafka_topic_partition_current_offset', TOPICS)} - {series('kafka_topic_partition_oldest_offset', TOPICS)}"
    return board("Topics", [("topic", "Topic", "kafka_topic_partitions")], {
        "Overview": [
            number("Topics", f"count({series('kafka_topic_partitions', TOPICS)})").span(6),
            number("Partitions", f"sum({series('kafka_topic_partitions', TOPICS)})").span(6),
            number("Size of all replicas", f"sum({series('kafka_log_log_size', TOPICS)})", "bytes").span(6),
            number("Under-replicated", f"sum({series('kafka_cluster_partition_underreplicated', TOPICS)})", colors=("green", "orange")).span(6)],
        "Traffic": [
            top("Records in", rate(TRAFFIC + "messagesin_total", TOPICS), "cps", "topic"),
            top("Bytes in", rate(TRAFFIC + "bytesin_total", TOPICS), "Bps", "topic"),
            top("Bytes out", rate(TRAFFIC + "bytesout_total", TOPICS), "Bps", "topic"),
            top("Records in by partition", rate("kafka_log_log_logendoffset", TOPICS), "cps", "topic,partition", "max"),
            top("Failed writes", rate(TRAFFIC + "failedproducerequests_total", TOPICS), "cps", "topic"),
            top("Failed reads", rate(TRAFFIC + "failedfetchrequests_total", TOPICS), "cps", "topic")],
        "Storage": [
            top("Size of all replicas", series("kafka_log_log_size", TOPICS), "bytes", "topic"),
            top("Partition size", series("kafka_log_log_size", TOPICS), "bytes", "topic,partition", "max"),
            top("Retained offsets", retained, "short", "topic")]})


def consumers() -> dashboard.Dashboard:
    lag, seconds = series("kafka_consumergroup_lag", GROUPS), series("highwater_consumergroup_lag_seconds", GROUPS)
    members = series("kafka_consumergroup_members", f'{JOB},consumergroup=~"$consumergroup"')
    progress = f"clamp_min(deriv({series('kafka_consumergroup_current_offset', GROUPS)}[$__rate_interval]), 0)"  # a reset moves it back
    rebalancing = series("kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance", JOB)
    filters = [("consumergroup", "Group", "kafka_consumergroup_members"), ("topic", "Topic", "kafka_consumergroup_current_offset")]
    return board("Consumers", filters, {
        "Overview": [
            number("Groups", f"count({members})").span(6),
            number("Lag in records", f"sum({lag})").span(6),
            number("Longest lag", f"max({seconds})", "s").span(6),
            number("Unknown lags", f"sum({series('highwater_consumergroup_unknown_lags', JOB)})", colors=("green", "orange")).span(6)],
        "Lag": [
            top("Lag in records", lag, "short", "consumergroup,topic"),
            top("Lag in time", seconds, "s", "consumergroup,topic", "max"),
            top("Lag by partition", lag, "short", "consumergroup,topic,partition")],
        "Activity": [
            top("Committed records", progress, "cps", "consumergroup,topic"),
            top("Members", members, "short", "consumergroup"),
            total("Groups preparing a rebalance", rebalancing, "short")]})


def pipelines() -> dashboard.Dashboard:
    jobs = 'job=~"$service_job"'  # each service may have a job of its own

    def troubled(title: str, name: str, selection: str) -> stat.Panel:
        any_service = series("highwater_runtime_threads", jobs)
        return number(title, f"count(count by (job, {name}) ({selection})) or 0 * count({any_service})", colors=("green", "red"))

    def of(metric: str, *labels: str) -> str:
        return series("highwater_" + metric, ",".join([jobs, *labels]))

    failed = 'state="failed"'
    job = (variable("job", "Services", "highwater_runtime_threads").name("service_job").multi(True).include_all(True).all_value(ANY_NAME)
           .current(model.VariableOption(text="All", value="$__all")))
    return board("Pipelines", [], {
        "Needs attention": [
            troubled("Connectors paused as unauthorized", "connector", of("connect_connector_held") + " > 0"),
            troubled("Failed connectors", "connector", f"{of('connect_connector_state', failed)} or {of('connect_task_state', failed)}"),
            troubled("Paused mirrors", "mirror", of("mirror_state", 'state="paused"')),
            troubled("Queries paused as unauthorized", "query", of("sql_query_held") + " > 0"),
            troubled("Failed queries", "query", of("sql_query_failed") + " > 0"),
            troubled("Stalled queries", "query", of("sql_query_stalled_seconds") + " > 60")],
        "Connectors": [
            top("Records written", rate("highwater_connect_records_written_total", jobs), "cps", "connector"),
            top("Lag in records", of("connect_lag_records"), "short", "connector"),
            top("Retries", rate("highwater_connect_retries_total", jobs), "cps", "connector")],
        "Mirrors": [
            top("Bytes copied", rate("highwater_mirror_bytes_total", jobs), "Bps", "mirror"),
            top("Lag in records", of("mirror_lag_records"), "short", "mirror,topic"),
            top("Lag in time", of("mirror_lag_seconds"), "s", "mirror,topic", "max")],
        "Queries": [
            top("Records read", rate("highwater_sql_query_consumed_total", jobs), "cps", "query"),
            top("Lag in records", of("sql_query_lag"), "short", "query"),
            top("Age of results", of("sql_query_age_seconds"), "s", "query", "max"),
            top("Time without progress", of("sql_query_stalled_seconds"), "s", "query", "max")]}, job)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a file is out of date")
    check = parser.parse_args().check
    for create in (cluster, topics, consumers, pipelines):
        path = Path(__file__).parent / "dashboards" / f"{create.__name__}.json"
        text = JSONEncoder(sort_keys=True, indent=1).encode(create().build()) + "\n"
        if not check:
            path.write_text(text)
        elif not path.exists() or path.read_text() != text:
            sys.exit(f"{path} is out of date: run {sys.executable} {sys.argv[0]}")


if __name__ == "__main__":
    main()
