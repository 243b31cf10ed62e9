"""The section of table.py on the loads of one broker."""

from collections.abc import Iterator

from bench.broker.loads.catalog import NODE
from bench.broker.loads.section import measure_loads
from bench.broker.loads.testbed import Layout
from bench.broker.table_run import Run

TITLE = "Loads on one node"
SHARES = ()


def measure(run: Run) -> Iterator[str]:
    yield "One broker, a controller and the clients share the disk and the CPUs."
    yield from measure_loads(run, Layout(brokers=1, has_tls=True), NODE)
