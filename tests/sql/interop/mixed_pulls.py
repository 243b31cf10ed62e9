"""A server of an earlier release and a current one share the partitions of two tables. Both must answer pull queries with joins as SQLite
does, also after the upgrade of the first."""

import argparse
import json
import sqlite3
import sys
import tempfile
from pathlib import Path

from tests.harness.paths import BINARY
from tests.harness.services import Platform, services_program
from tests.harness.waiting import PATIENCE, until
from tests.sql.oracle.deployment import BROKER

QUERIES = [
    "SELECT a.k, b.k AS x, c.k AS y FROM t a, t b, t c WHERE a.k = c.k AND b.k = c.k + 10 AND b.v > 3 AND c.v < 5",
    "SELECT a.k, b.v FROM t a, t b, u c WHERE a.k = c.k AND b.k = c.v",
    "SELECT a.k, b.v FROM t a CROSS JOIN t b JOIN u c ON a.k = c.k AND b.k = c.v AND b.v > 2 AND a.v < 6",
    "SELECT a.k, b.v FROM t a, u b WHERE (a.k = b.k AND a.v = 1) OR (a.k = b.k AND b.v = 2)",
    "SELECT k FROM t WHERE v IN (SELECT k FROM t WHERE v > 2) AND k NOT IN (SELECT v FROM u WHERE k < 5)",
    "WITH w AS (SELECT v, COUNT(*) AS n FROM t GROUP BY v) SELECT a.v, b.n FROM w a JOIN w b ON a.v = b.n",
]
# In the written order, it would take hours.
STAR = "SELECT COUNT(*) FROM t a, t b, t c, t d, t e, t f, t g, u WHERE " + " AND ".join(f"{name}.k = u.k" for name in "abcdefg")


def count_wrong(name, server, database, queries=QUERIES) -> int:
    wrong = 0
    for query in queries:
        response = server.post("/query-stream", {"sql": query + ";"})
        if response.status != 200 or sorted(map(json.loads, response.text.splitlines()[1:])) != sorted(map(list, database.execute(query))):
            print(f"The {name} server gives {'wrong rows' if response.status == 200 else response.status} for {query}", flush=True)
            wrong += 1
    return wrong


def await_shared_tables(servers) -> None:
    def has_tasks(server):
        queries = server.post("/ksql", {"ksql": "SHOW QUERIES EXTENDED;"}).json()[0]["queryDescriptions"]
        return len(queries) == 2 and all(0 < len(query["tasksMetadata"]) < 4 and len(query["ksqlHostQueryStatus"]) == 2 for query in queries)

    def has_rows(server):
        return all(len(server.post("/query-stream", {"sql": f"SELECT k FROM {name};"}).text.splitlines()) == 41 for name in "tu")

    until(PATIENCE, "tasks on both servers", lambda: all(has_tasks(server) and has_rows(server) for server in servers))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the folder with the earlier release's highwater and highwater-services")
    parser.add_argument("--binary", default=BINARY)
    options = parser.parse_args()
    database = sqlite3.connect(":memory:")
    with tempfile.TemporaryDirectory() as folder, Platform(options.binary, BROKER) as platform:
        servers = []
        for binary in options.old / "highwater", options.binary:
            platform.binary = str(binary)
            servers.append(platform.start("sql-server", {"ksql.streams.state.dir": f"{folder}/{len(servers)}", "highwater.sql.pull.timeout.ms": 3000,
                                                         "ksql.streams.consumer.heartbeat.interval.ms": 200}))
        old, new = servers
        for name in "tu":
            database.execute(f"CREATE TABLE {name} (k, v)")
            database.executemany(f"INSERT INTO {name} VALUES (?, ?)", [(k, k % 7) for k in range(40)])
            columns = f"(k INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=4);"
            inserts = "".join(f"INSERT INTO {name}_in VALUES ({k}, {k % 7});" for k in range(40))
            response = old.post("/ksql", {"ksql": f"CREATE TABLE {name}_in {columns} {inserts} CREATE SOURCE TABLE {name} {columns}"})
            assert response.status == 200, response
        await_shared_tables(servers)
        wrong = count_wrong("old", old, database) + count_wrong("new", new, database)
        assert old.stop() == 0, old.output
        old.command[0] = services_program(options.binary, "sql-server")
        old.start().wait_ready()
        await_shared_tables(servers)
        wrong += count_wrong("upgraded", old, database, [*QUERIES, STAR])
    print(f"{'FAIL' if wrong else 'PASS'}: {wrong} of {3 * len(QUERIES) + 1} answers differ from SQLite")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
