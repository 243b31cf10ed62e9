"""Two published ksqlDB clients, `ksqldb` and `ksql-python-ng`, against the SQL server over HTTP/1.1 and HTTP/2."""

import argparse
import asyncio
import json

from ksql import KSQLAPI
from ksql.errors import KSQLError
from ksqldb import KSQLdbClient

from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

EARLIEST = {"ksql.streams.auto.offset.reset": "earliest"}


async def follow(client):
    rows = client.query_async("SELECT who, amount FROM orders EMIT CHANGES;", timeout=PATIENCE)
    header = await anext(rows)
    assert header["columnNames"] == ["WHO", "AMOUNT"], header
    client.inserts_stream("orders", [{"who": "c", "amount": 7}])
    assert await anext(rows) == ["c", 7]
    assert client.close_query(header["queryId"])
    assert [row async for row in rows] == []


def check_ksqldb(url):
    client = KSQLdbClient(url)
    client.ksql("CREATE STREAM orders (who STRING KEY, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);"
                "CREATE TABLE totals AS SELECT who, SUM(amount) AS total FROM orders GROUP BY who;")
    assert any(entry["name"] == "ksql.service.id" for entry in client.get_properties())
    acks = client.inserts_stream("orders", [{"who": "a", "amount": 1}, {"who": "b", "amount": 2}, {"who": "a", "amount": 3}])
    assert sorted((ack["seq"], ack["status"]) for ack in acks) == [(0, "ok"), (1, "ok"), (2, "ok")], acks
    until(PATIENCE, "the total", lambda: client.query_sync("SELECT * FROM totals WHERE who = 'a';", timeout=PATIENCE)[1:] == [["a", 4]])
    asyncio.run(follow(client))
    print("PASS: ksqldb")


def check_ksql_python_ng(url):
    client = KSQLAPI(url, timeout=PATIENCE)
    assert client.get_ksql_version()
    assert [table["name"] for table in client.ksql("show tables")[0]["tables"]] == ["TOTALS"]
    assert client.create_stream("visits", ["page varchar", "seconds bigint"], "orders", "JSON")
    assert client.inserts_stream("orders", [{"who": "d", "amount": 9}]) == [{"status": "ok", "seq": 0}]
    query = "SELECT who FROM orders WHERE amount > 5 EMIT CHANGES LIMIT 2"
    items = json.loads("".join(client.query(query, stream_properties=EARLIEST)))
    assert sorted(item["row"]["columns"] for item in items[1:-1]) == [["c"], ["d"]], items
    lines = "".join(client.query(query, stream_properties=EARLIEST, use_http2=True)).splitlines()
    assert sorted(map(json.loads, lines[1:])) == [["c"], ["d"]], lines
    try:
        client.ksql("DESCRIBE order")
    except KSQLError as error:
        assert "ORDERS" in error.msg, error.msg
    else:
        raise AssertionError("no error")
    print("PASS: ksql-python-ng")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    with Platform(parser.parse_args().binary) as platform:
        server = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state"})
        check_ksqldb(server.url)
        check_ksql_python_ng(server.url)


if __name__ == "__main__":
    main()
