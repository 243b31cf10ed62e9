"""A join that release 1.1.0 created must commit no unfinished work, which that release would drop after a rollback. A new join does."""

import argparse
import tempfile
from pathlib import Path

from tests.harness.paths import BINARY
from tests.harness.services import Platform, services_program
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.keyed_records import Record
from tests.sql.oracle.deployment import BROKER
from tests.sql.oracle.topics import Topics

ORDERS = 20_000
TABLE = "CREATE TABLE {0} (k STRING PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='{0}', VALUE_FORMAT='DELIMITED', PARTITIONS=1);"
VIEW = "CREATE MATERIALIZED VIEW {} AS SELECT SUM(r.v) AS total FROM orders o JOIN rates r ON CAST(o.v AS STRING) = r.k;"


def has_queue(topics: Topics, view: str) -> bool:
    names = [name for name in topics.partition_counts() if view in name and "-join-" in name and name.endswith("-changelog")]
    assert names
    ends = topics.ends(dict.fromkeys(names, 1), is_committed=True)
    return any(record.key.startswith(b"e\xfd") for name in names for record in topics.read(name, 0, ends[name, 0]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the folder with that release's highwater and highwater-services")
    parser.add_argument("--binary", default=BINARY)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, Platform(options.binary, BROKER) as platform:
        platform.binary = str(options.old / "highwater")
        server = platform.start("sql-server", {"ksql.streams.state.dir": folder})
        topics = Topics(platform.node.port)

        def run(text):
            response = server.post("/ksql", {"ksql": text})
            assert response.status == 200, response

        def totals():
            return [server.post("/query-stream", {"sql": f"SELECT total FROM {view};"}).text.splitlines()[1:] for view in ("older", "newer")]

        run(TABLE.format("orders") + TABLE.format("rates") + VIEW.format("older"))
        assert server.stop() == 0, server.output
        server.command[0] = services_program(options.binary, "sql-server")
        server.start().wait_ready()
        run(VIEW.format("newer"))
        topics.append("orders", 0, [Record(b"%d" % number, b"7", 1) for number in range(ORDERS)])
        for rate in 1, 2:
            run(f"INSERT INTO rates VALUES ('7', {rate});")
            until(PATIENCE, "the totals", lambda rate=rate: totals() == [[f"[{rate * ORDERS}]"]] * 2)
        assert server.stop() == 0, server.output
        assert has_queue(topics, "NEWER")
        assert not has_queue(topics, "OLDER")
    print("PASS")


if __name__ == "__main__":
    main()
