"""The section of table.py on replication between distant brokers."""

from collections.abc import Iterator

from bench.broker.loads.catalog import LINKS
from bench.broker.loads.section import measure_loads
from bench.broker.loads.testbed import Layout
from bench.broker.table_run import Run

TITLE = "Distant replicas"
SHARES = ()


def measure(run: Run) -> Iterator[str]:
    yield "One partition has three replicas. A relay adds a round trip of 30 ms between brokers, without TCP's window limits."
    yield from measure_loads(run, Layout(brokers=3, round_trip=0.03), LINKS)
