"""The section of table.py on three replicas on the machine's own disk: ordinary producers flat out and at a fixed rate."""

from collections.abc import Iterator

from bench.broker.producers import CLIENT_NAMES
from bench.broker.table_clusters import CLUSTERS, Case, client_names, measure_turns
from bench.broker.table_run import APACHE, APACHE_FEWER_THREADS, APACHE_FLUSHING, Run, head, row
from bench.broker.windows import cell, disturbed_sentence, fixed_rate_cell

TITLE = "Three replicas"
SHARES = (CLUSTERS,)


def measure(run: Run) -> Iterator[str]:
    systems, rate = run.available(run.highwater, *run.earlier, APACHE, APACHE_FEWER_THREADS, APACHE_FLUSHING), run.options.records_per_second
    cases = [Case(count, dict.fromkeys(client_names(run), rate)) for count in ((10,) if run.smoke else (1, 100))]
    found = measure_turns(run, systems, cases)
    rows = [(name, case.partitions) for case in cases for name in case.rates]

    yield "Three brokers and the client share the disk and the CPUs. One producer sends keyed records of 1 KiB, with `acks=all` and otherwise its defaults."
    yield f"{run.runs_sentence(systems)} The highest rate, in MB/s:"
    yield head("client, partitions", *(one.title for one in systems))
    for name, count in rows:
        yield row(f"{CLIENT_NAMES[name]}, {count}", *(cell(found[one.title, count, f"{name} flood"], "mb_per_s") for one in systems))

    systems = [one for one in systems if one not in run.earlier]
    yield f"\nAt {rate:,} records per second: the brokers' CPU time per record in µs / p50 / p99 in ms, until a consumer has the record."
    yield head("client, partitions", *(one.title for one in systems))
    for name, count in rows:
        yield row(f"{CLIENT_NAMES[name]}, {count}",
                  *(fixed_rate_cell(found[one.title, count, f"{name} steady"], "cpu_us", "p50_ms", "p99_ms") for one in systems))
    yield disturbed_sentence([window for windows in found.values() for window in windows])
