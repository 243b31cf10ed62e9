"""The trials that the black box runs at a small size, and the interop programs in full. Each returns its faults."""

import itertools
import time
from collections.abc import Callable, Iterable, Sequence

from tests.harness.cpu_time import cpu_seconds
from tests.sql.cuts.bank import QUERIES, TABLES, VIEWS, Bank, whole
from tests.sql.cuts.databases import Database
from tests.sql.cuts.deployment import LIMIT_SECONDS, Deployment
from tests.sql.cuts.history import History
from tests.sql.cuts.readers import Readers, running

Faults = list[tuple[str, str]]
Say = Callable[[str], object]
KILLS = ("worker", "server", "server-briefly", "broker")


def check_topics(deployment: Deployment, readers: Readers, views: Iterable[str], say: Say) -> Faults:
    faults, counts = [], {}
    for view in views:
        found: Faults = []

        def has_ended(view: str = view, found: Faults = found) -> bool:
            changes = list(deployment.changes(view))
            counts[view] = len(changes)
            table, found[:] = readers.history.replay(whole(view), changes)
            return table == readers.history.latest[whole(view)]

        readers.await_true(f"the last state in the topic of {view}", lambda has_ended=has_ended: has_ended() or time.sleep(0.2))
        faults += found
    say("records in the topics: " + ", ".join(f"{view} {count}" for view, count in counts.items()))
    return faults


def watch_processes(deployment: Deployment) -> Callable[[], None]:
    def check() -> None:
        for name, process in deployment.processes().items():
            assert process.process.poll() is None, f"{name} has ended with status {process.process.returncode}:\n{process.output[-3000:]}"

    return check


def kill(deployment: Deployment, readers: Readers, kind: str, turn: int) -> str:
    """A broker or a `server` stays down until the others have gone on without it."""
    outage = ""
    if kind == "broker":
        node = deployment.cluster.brokers()[turn % deployment.layout.nodes]
        node.kill()
        if deployment.layout.nodes > 1:
            outage = f"{readers.await_progress('without a broker'):.1f} s without it, and "
        node.start()
    elif kind == "worker":
        deployment.worker.kill()
        deployment.worker.start().wait_ready()
    else:
        number = turn % len(deployment.servers)
        victim = deployment.servers.pop(number)
        victim.kill()
        if kind == "server" and deployment.servers:
            others = [reader for reader in readers.all if reader not in readers.by_server[number]]
            outage = f"{readers.await_progress('without a server', others):.1f} s without it, and "
        deployment.servers.insert(number, victim.start().wait_ready())
    return f"kill -9 of a {kind}: all views were current after {outage}{readers.await_progress(f'after the restart of a {kind}'):.1f} s after its restart"


def read_through_kills(deployment: Deployment, bank: Bank, reads: int, kills: Sequence[str], rates: tuple[float, float], say: Say) -> Faults:
    """`rates` are the transactions and the reads of a second. Writes begin before the snapshot, and reads while the views fill."""
    readers = Readers(deployment, bank.history, QUERIES)
    writers = [bank.write_bank, bank.write_ledger]
    turns = {kind: itertools.count() for kind in KILLS}
    with running(writers, len(writers) / rates[0]):
        deployment.capture(bank.database, TABLES)
        deployment.create_views(VIEWS)
    with readers.reading(rates[1]):
        with running(writers, len(writers) / rates[0]) as check:
            readers.checks += [check, watch_processes(deployment)]
            readers.await_true("the first answers", lambda: all(len(reader.last) + len(reader.faults) >= len(QUERIES) for reader in readers.all))
            for number, kind in enumerate([*kills, None], 1):
                share = reads * number // (len(kills) + 1)
                readers.await_true(f"{share} answers", lambda share=share: readers.answers() >= share, LIMIT_SECONDS + reads / 20)
                say(f"{readers.answers()} answers, {len(readers.faults())} faults, {bank.history.newest} commits. CPU seconds: "
                    + ", ".join(f"{name} {cpu_seconds(it.process.pid):.0f}" for name, it in deployment.processes().items()) + f", test {time.process_time():.0f}")
                if kind:
                    say(kill(deployment, readers, kind, next(turns[kind])))
        bank.check_history()
        readers.await_newest("at the end")
    say("\n".join(readers.summary()))
    return readers.faults() + check_topics(deployment, readers, VIEWS, say)


ITEM_VIEWS = {"buckets": "SELECT bucket, COUNT(*) AS n, SUM(amount) AS total FROM items GROUP BY bucket",
              "stock": "SELECT SUM(n) AS n, SUM(total) AS total FROM buckets",
              "amounts": "SELECT id, amount FROM items"}


def read_during_large_transaction(deployment: Deployment, database: Database, rows: int, rate: float, say: Say) -> Faults:
    """Then pauses the view `amounts`, which has a row for each of the table's."""
    history = History()
    sums = [whole("buckets"), whole("stock")]
    queries = [*sums, f"SELECT * FROM amounts WHERE id IN (0, 1, 2, 3, {rows // 2}, {rows})"]
    database.run("CREATE TABLE items (id int PRIMARY KEY, bucket int, amount int);"
                 + ";".join(f"CREATE VIEW {name} AS {select}" for name, select in ITEM_VIEWS.items()))
    change = "UPDATE items SET amount = amount + 1 WHERE id = 0"
    history.commit(database.run, "INSERT INTO items VALUES (0, 0, 0)", queries)
    deployment.capture(database, ["items"])
    ids = deployment.create_views(ITEM_VIEWS)
    readers, others = Readers(deployment, history, queries), Readers(deployment, history, sums)
    readers.checks.append(watch_processes(deployment))
    with readers.reading(rate):
        readers.await_newest("before the transaction")
        history.commit(database.run, f"{change}; INSERT INTO items SELECT seq, seq % 16, seq % 1000 FROM {database.series(rows)}; {change}", queries)
        seconds = readers.await_newest("with the transaction", seconds=LIMIT_SECONDS + rows / 2000)
    say("\n".join([f"{rows} rows became visible {seconds:.1f} s after their commit", *readers.summary()]))

    deployment.execute(f"PAUSE {ids['amounts']};")
    with others.reading(rate):
        delays = []
        for _ in range(3):
            history.commit(database.run, change, queries)
            delays.append(others.await_newest("beside a paused view"))
    say(f"beside a paused view, commits became visible within {max(delays):.1f} s")
    faults = [("a read fails beside a paused view", cause) for reader in others.all for cause in reader.failures]
    deployment.execute(f"RESUME {ids['amounts']};")
    with readers.reading(rate):
        readers.await_newest("after the pause")
    return faults + readers.faults() + others.faults() + check_topics(deployment, readers, ["buckets", "stock"], say)
