"""Prometheus scrapes three nodes under load: dashboard queries, metric names, exact totals, and the alerts for a killed node."""

import argparse
import json
import os
import re
import tempfile
import time
from pathlib import Path
from urllib.parse import quote

from tests.harness.monitoring import PACKAGING, MonitoredCluster, get
from tests.harness.servers import Server, free_port
from tests.harness.waiting import PATIENCE, until

PORT = free_port()
RULES = PACKAGING / "monitoring/alerts.yml"
NOT_IN_APACHE = "zookeeper|tier"
RECORDS = 200


def query(expression):
    status, body = get(PORT, "/api/v1/query?query=" + quote(expression))
    assert status == 200, f"{expression}: {body}"
    return [(each["metric"], float(each["value"][1])) for each in json.loads(body)["data"]["result"] if each["value"][1] != "NaN"]


def start_prometheus(folder, cluster):
    targets = [{"targets": [f"127.0.0.1:{port}" for port in cluster.http.values()]}]
    Path(folder, "alerts.yml").write_text(re.sub(r"for: (\d+)m", r"for: \1s", RULES.read_text()))  # alerts_test.yml has the real delays
    Path(folder, "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "2s", "evaluation_interval": "1s"}, "rule_files": ["alerts.yml"],
        "scrape_configs": [{"job_name": "highwater", "static_configs": targets},
                           {"job_name": "confluent", "static_configs": targets, "params": {"dialect": ["confluent"]}}]}))
    return Server(["prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/tsdb",
                   f"--web.listen-address=127.0.0.1:{PORT}"], PORT, f"{folder}/prometheus.log")


def check_totals(cluster, seconds):
    written, size, end = 0, 0, time.monotonic() + seconds
    while time.monotonic() < end:
        size += cluster.transfer(RECORDS)
        written += RECORDS
        cluster.commit('<b>"billing"\n\\', written // 2)
    traffic = "kafka_server_brokertopicmetrics_"
    for name, value in {traffic + "messagesin_total": 3 * written, traffic + "bytesin_total": size, traffic + "bytesout_total": size,
                        "kafka_consumergroup_lag": 3 * written // 2}.items():
        until(PATIENCE, f"{name} = {value}", lambda: query(f'sum({name}{{job="highwater",topic="orders"}}) == {value}'))
        print(f"{name} = {value}, as sent")


def check_dashboards():
    queries = []
    values = {"$job": "highwater", "$__rate_interval": "2m"}
    for path in (PACKAGING / "monitoring/dashboards").glob("*.json"):
        board = json.loads(path.read_text())
        queries += [target["expr"] for panel in board["panels"] for target in panel.get("targets", [])]
        queries += [re.sub(r"label_values\((.*), (\w+)\)", r"count by (\2) (\1)", each["query"])
                    for each in board["templating"]["list"] if each["type"] == "query"]
        values |= {"$" + each["name"]: each["allValue"] for each in board["templating"]["list"] if each.get("allValue")}
    empty = [each for each in queries if not query(re.sub(r"\$\w+", lambda m: values[m[0]], each))]
    assert queries and not empty, empty
    print(f"all {len(queries)} dashboard queries return data")


def check_names():
    present = set(json.loads(get(PORT, "/api/v1/label/__name__/values")[1])["data"])
    in_rules = set(re.findall(r"\b(?:kafka|highwater|process)_\w+", RULES.read_text()))
    in_rules.remove("highwater_log_dir_time_until_full_seconds")  # absent unless the free space falls
    certificates = {"highwater_certificate_expiry_timestamp_seconds", "highwater_http_certificate_expiry_timestamp_seconds"}
    assert in_rules - present == certificates, in_rules - present  # these nodes have no TLS
    if "HIGHWATER_METRIC_NAMES" not in os.environ:
        return print("names of other dashboards: NOT RUN, set HIGHWATER_METRIC_NAMES")
    names = {line.split("\t")[0] for line in Path(os.environ["HIGHWATER_METRIC_NAMES"]).read_text().splitlines()[1:]}
    names = {name for name in names if not re.search(NOT_IN_APACHE, name)}
    print(f"{len(names & present)} of {len(names)} names; absent:", *sorted(names - present), sep="\n  ")
    assert len(names & present) >= 0.9 * len(names)


def check_alerts(cluster):
    def firing():
        # The excluded ones depend on the test machine.
        found = query('ALERTS{job="highwater",alertstate="firing",alertname!~".*(SlowFsync|DiskAlmostFull|DiskFillingUp)"}')
        return {(labels["alertname"], labels.get("instance")) for labels, _ in found}

    until(PATIENCE, "no alert", lambda: not firing())
    cluster.kill(2)
    expected = {("HighwaterNodeDown", f"127.0.0.1:{cluster.http[2]}"), ("HighwaterUnderReplicated", None)}
    until(PATIENCE, f"exactly {expected}", lambda: firing() == expected)
    cluster.start([2])
    until(PATIENCE, "the alerts resolving", lambda: not firing())
    print("a killed node fires HighwaterNodeDown and HighwaterUnderReplicated; its restart resolves them")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--seconds", type=int, default=30, help="of load")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, MonitoredCluster(folder, arguments.binary) as cluster:
        cluster.create_orders()
        prometheus = start_prometheus(folder, cluster)
        try:
            until(PATIENCE, "the first scrapes", lambda: get(PORT, "/-/ready")[0] == 200 and query("sum(up) == 6"))
            check_totals(cluster, arguments.seconds)
            check_dashboards()
            check_names()
            check_alerts(cluster)
        finally:
            prometheus.kill()


main()
