"""The SQL server's CPU seconds for views in which one record changes many rows: python3 -m bench.sql.changes."""

import argparse
import json
import random
import time
from collections import Counter
from collections.abc import Iterable

from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import until

TIMEOUT = 900


class Views:
    def __init__(self, platform: Platform) -> None:
        self.platform = platform
        self.server = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state"})

    def run(self, text: str) -> None:
        response = self.server.post("/ksql", {"ksql": text, "streamsProperties": {"auto.offset.reset": "earliest"}})
        assert response.status == 200, response

    def stream(self, name: str) -> None:
        self.run(f"CREATE STREAM {name} (k INT, v BIGINT) WITH (kafka_topic='{name}', value_format='JSON', partitions=1);")

    def write(self, topic: str, rows: Iterable[tuple[int, int]]) -> None:
        self.platform.tool("produce", topic, input="".join(f'{{"k":{k},"v":{v}}}\n' for k, v in rows))

    def wait(self, query: str, expected: list[list[int]]) -> float:
        """Returns the server's CPU seconds so far."""
        def is_there() -> bool:
            time.sleep(0.5)
            lines = self.server.post("/query-stream", {"sql": query}).text.splitlines()[1:]
            return sorted(map(json.loads, lines), key=str) == sorted(expected, key=str)

        until(TIMEOUT, query, is_there)
        return cpu_seconds(self.server.process.pid)

    def groups(self, case: str) -> float:
        """2,500 records for 500 sums, which are ranked or joined to their total."""
        chance, sums = random.Random(1), Counter({0: 1})
        rows = [(chance.randrange(500), chance.randrange(1000)) for _ in range(2500)]
        for key, value in rows:
            sums[key] += value
        self.stream(f"{case}_input")
        select = "SELECT k, RANK() OVER (ORDER BY SUM(v) DESC) AS n FROM rank_input GROUP BY k"
        expected = [[key, 1 + sum(other > own for other in sums.values())] for key, own in sums.items()]
        if case == "total":
            select = ("SELECT k, s * t AS n FROM (SELECT k, 1 AS one, SUM(v) AS s FROM total_input GROUP BY k) a"
                      " JOIN (SELECT 1 AS one, SUM(v) AS t FROM total_input) b ON a.one = b.one")
            expected = [[key, own * sums.total()] for key, own in sums.items()]
        self.run(f"CREATE MATERIALIZED VIEW {case}_view AS {select};")
        self.write(f"{case}_input", [(0, 1)])
        before = self.wait(f"SELECT k, n FROM {case}_view;", [[0, 1]])
        self.write(f"{case}_input", rows)
        return self.wait(f"SELECT k, n FROM {case}_view;", expected) - before

    def rate(self, orders: int) -> float:
        """One update of the exchange rate that all orders are joined to."""
        self.stream("orders")
        self.run("CREATE TABLE rates (k INT PRIMARY KEY, rate INT) WITH (kafka_topic='rates', format='JSON', partitions=1);"
                 "INSERT INTO rates VALUES (1, 1);"
                 "CREATE MATERIALIZED VIEW worth AS SELECT SUM(v * rate) AS n FROM orders o JOIN rates r ON o.k = r.k;")
        self.write("orders", ((1, amount) for amount in range(orders)))
        before = self.wait("SELECT n FROM worth;", [[sum(range(orders))]])
        self.run("INSERT INTO rates VALUES (1, 2);")
        return self.wait("SELECT n FROM worth;", [[2 * sum(range(orders))]]) - before


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--cases", nargs="+", choices=["rank", "total", "rate"], default=["rank", "total", "rate"])
    parser.add_argument("--orders", type=int, default=1_500_000)
    options = parser.parse_args()
    with Platform(options.binary) as platform:
        views = Views(platform)
        for case in options.cases:
            print(f"{case}: {views.rate(options.orders) if case == 'rate' else views.groups(case):.2f} CPU seconds", flush=True)
        assert "ERROR" not in views.server.output, views.server.output


if __name__ == "__main__":
    main()
