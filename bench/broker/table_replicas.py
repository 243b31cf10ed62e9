"""The section of table.py on three replicas on the machine's own disk."""

from collections.abc import Iterator

from bench.broker.loads.catalog import REPLICAS
from bench.broker.loads.section import measure_loads
from bench.broker.loads.testbed import Layout
from bench.broker.table_run import Run

TITLE = "Three replicas"
SHARES = ()


def measure(run: Run) -> Iterator[str]:
    yield "Three brokers, a controller and the clients share the disk and the CPUs."
    yield from measure_loads(run, Layout(brokers=3), REPLICAS)
