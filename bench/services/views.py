"""Reading and filling views, as bench.sql.reads and bench.sql.captured_views measure them. Those have further loads and options."""

import contextlib
import functools
from collections.abc import Callable, Mapping, Sequence

from bench.services.table import Case
from bench.sql import captured_views, reads
from tests.harness.cpu_time import cpu_seconds
from tests.harness.waiting import until
from tests.sql.cuts.deployment import LIMIT_SECONDS, Layout
from tests.sql.cuts.readers import postgres_session

READ_SECONDS, WARM_UP_SECONDS = 1, 2
ROWS_PER_VIEW = 5000  # gives 2 and 20 views at the default sizes


def read_cases(stack: contextlib.ExitStack, binary: str, rows: int) -> list[Case]:
    lab, size = reads.Lab(stack, Layout(binary, servers=1, partitions=1), rows), f"{rows:,} rows"
    lab.measure(reads.READS["lookup"], WARM_UP_SECONDS)  # the first reads after a fill can be far slower
    milliseconds = functools.cache(lambda read: lab.measure(read, READ_SECONDS))

    def case(name: str, read: str) -> Case:
        return Case(f"view: {name}", size, lambda: milliseconds(read)[0] / 1000, "PostgreSQL", lambda: milliseconds(read)[1] / 1000, is_slow=True)

    def restart() -> float:
        server, text = lab.deployment.servers[0], reads.READS["lookup"].replace(":id", str(rows))
        server.stop()
        server.start().wait_ready()
        lab.ask, expected = postgres_session(stack, lab.deployment.ports[0]), lab.database.run(text)
        until(LIMIT_SECONDS, "an answer after the restart", lambda: lab.answers(text, expected))
        return cpu_seconds(server.process.pid)

    return [*(case(name, read) for name, read in reads.READS.items()), Case("the SQL server's start with two views", size, restart, is_slow=True)]


def fill_cases(stack: contextlib.ExitStack, binary: str, rows: int) -> list[Case]:
    lab = captured_views.Lab(stack, Layout(binary, servers=1, partitions=1), rows)

    def filling(tables: Sequence[str], views: Mapping[str, str]) -> tuple[Callable[[], float], str, Callable[[], float]]:
        def work() -> float:
            seconds = lab.own_seconds(lambda: lab.fill_with_tables(tables, views))
            lab.drop(tables)
            return seconds

        # A view's topic outlives it, so a second fill would not start from nothing.
        return functools.cache(work), "PostgreSQL", lambda: lab.peer_seconds(tables, views)

    count = max(1, rows // ROWS_PER_VIEW)
    return [Case("fill a join view", f"{rows:,} rows", *filling(["packages", "maintainers"], captured_views.JOIN), is_slow=True),
            Case(f"fill views with sums of {captured_views.COPIES['small']:,} rows", f"{count} views",
                 *filling(["small"], captured_views.sums("small", range(count))), is_slow=True)]
