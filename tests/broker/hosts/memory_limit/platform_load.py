"""Three nodes of 256 MiB, and a registry, a Connect worker and a SQL server of 512 MiB each, with default settings. They carry the package index
through capture, 200 views and eight sinks. Beside that run 200,000 short-lived producers, 500 consumers of 1,000 partitions, 5,000 abandoned groups
and Prometheus, which must be on the PATH. Each process is killed once, gets a backlog, and starts again. The factor scales the index too."""

import asyncio
import signal
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path

from tests.broker.hosts.memory_limit.busy_services import limited, service_peak_mib
from tests.broker.hosts.memory_limit.crowd import Crowd
from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.options import Options
from tests.broker.hosts.memory_limit.platform_crowd import EVENT_PARTITIONS, EVENTS, WIDE, WIDE_PARTITIONS, Requests, WideConsumers
from tests.broker.hosts.memory_limit.platform_pipeline import Pipeline, worker_settings
from tests.broker.hosts.memory_limit.watch import Watch
from tests.harness.databases.postgres import Postgres
from tests.harness.prometheus import Prometheus, job
from tests.harness.servers import free_port
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until

SCRAPE_SECONDS = 60
PRODUCER_THREADS = 4
# Prometheus reads each scrape whole, but would need gigabytes to store the series of all groups.
KEPT_SERIES = [{"source_labels": ["__name__"], "regex": "highwater_memory_.*", "action": "keep"}]


class BackloggedCluster(LimitedCluster):
    """Calls `while_down` after it has ended a node."""

    while_down: Callable[[], None]

    def end(self, number: int, how: int = signal.SIGTERM) -> None:
        super().end(number, how)
        self.while_down()


class Run:
    def __init__(self, options: Options, stack: ExitStack) -> None:
        self.options, self.stack, self.began = options, stack, time.monotonic()
        self.pool = stack.enter_context(ThreadPoolExecutor(PRODUCER_THREADS + 2))
        self.background: list[Future[None]] = []
        self.cluster = BackloggedCluster(options, 3, 256, {"min.insync.replicas": None})
        self.metrics_ports = [free_port() for _ in self.cluster.nodes]
        for node, port in zip(self.cluster.nodes.values(), self.metrics_ports):
            node.add_settings({"highwater.http.listeners": f"http://127.0.0.1:{port}"})
        self.watch = stack.enter_context(Watch(stack.enter_context(self.cluster)))
        self.platform = stack.enter_context(Platform(options.binary, bootstrap=",".join(node.bootstrap for node in self.cluster.brokers())))
        self.services: dict[str, Service] = {}
        self.peaks: dict[str, int] = {}  # of the services before their kill

    def report(self, step: str) -> None:
        self.check()
        peaks = "".join(f", {verb} {self.peak_of(verb)}" for verb in self.services)
        print(f"     platform, {time.monotonic() - self.began:.0f} s: {step}; highest MiB: nodes {self.watch.peak_mib}{peaks}", flush=True)

    def peak_of(self, verb: str) -> int:
        return max(self.peaks.get(verb, 0), service_peak_mib(self.services[verb]))

    def check(self) -> None:
        self.watch.check()
        for verb, service in self.services.items():
            assert service.process.poll() is None, f"{verb} ended with status {service.process.returncode}"
        for work in self.background:
            if work.done():
                work.result()

    def wait(self, what: str, holds: Callable[[], object]) -> None:
        def look() -> object:
            self.check()
            return holds() or self.watch.ending.wait(2)  # each look costs CPU time that the platform lacks

        until(5 * PATIENCE, what, look)

    def start_service(self, verb: str, settings: dict[str, str]) -> Service:
        service: Service = self.platform.start(verb, settings)
        service.stop()
        self.stack.enter_context(limited(self.options, service, []))
        self.services[verb] = service
        return service

    def start_pipeline(self) -> Pipeline:
        folder, database = self.platform.folder, self.stack.enter_context(Postgres())
        registry = self.start_service("registry", {})
        worker = self.start_service("connect", worker_settings(folder, registry))
        server = self.start_service("sql-server", {"ksql.streams.state.dir": f"{folder}/state", "ksql.schema.registry.url": registry.url,
                                                   "highwater.sql.postgres.listener": "127.0.0.1:0"})
        pipeline = Pipeline(self.options, folder, database, registry, worker, server)
        pipeline.fill()
        pipeline.start_connectors()
        return pipeline

    def start_prometheus(self) -> Prometheus:
        folder = Path(self.options.folder, "prometheus")
        folder.mkdir()
        ports = [*self.metrics_ports, *(service.port for service in self.services.values())]
        jobs = [job("highwater", ports, scrape_timeout=f"{SCRAPE_SECONDS}s", metric_relabel_configs=KEPT_SERIES)]
        prometheus = Prometheus(folder, jobs, SCRAPE_SECONDS)
        self.stack.callback(prometheus.kill)
        return prometheus

    def abandon_groups(self) -> None:
        with closing(Requests(self.watch)) as requests:
            for group in self.options.clients(5000):
                requests.abandon_group(f"abandoned-{group}")

    def run_producers(self, count: int) -> None:
        def write() -> None:
            with closing(Requests(self.watch)) as requests:
                for _ in self.options.clients(count // PRODUCER_THREADS // EVENT_PARTITIONS):
                    requests.write_once_each(EVENTS, EVENT_PARTITIONS)

        for work in [self.pool.submit(write) for _ in range(PRODUCER_THREADS)]:
            work.result()

    @contextmanager
    def killed(self, verb: str) -> Iterator[None]:
        self.peaks[verb] = self.peak_of(verb)
        service = self.services.pop(verb)
        service.kill()
        yield
        self.services[verb] = service.start().wait_ready()
        self.report(f"{verb} was killed and has started")

    def kill_each_process(self, pipeline: Pipeline) -> None:
        with self.killed("sql-server"):
            with self.killed("connect"):
                pipeline.insert_up_to(90)
            with self.killed("registry"):
                pipeline.insert_up_to(100)
            self.wait("the capture of the whole index", pipeline.is_captured)

        def write_backlog() -> None:
            pipeline.change_rows()
            self.run_producers(20_000)

        self.cluster.while_down = write_backlog
        for number in self.cluster.nodes:
            self.watch.restart(number, signal.SIGKILL)
            self.report(f"node {number} was killed and leads again")

    def read_back(self) -> int:
        """Returns the number of short-lived producers."""

        async def read() -> None:
            crowd = Crowd(self.watch)
            await crowd.supervise(crowd.read_back())
            for client in crowd.clients:
                client.close()

        asyncio.run(read())
        offsets = [self.watch.ledger.offsets((EVENTS, index)) for index in range(EVENT_PARTITIONS)]
        assert all(each == list(range(len(each))) for each in offsets), "a retry has written a record twice"
        return sum(map(len, offsets))


def platform(options: Options) -> str:
    with ExitStack() as stack:
        run = Run(options, stack)
        run.watch.create_topic(EVENTS, run.cluster.spread(EVENT_PARTITIONS))
        run.watch.create_topic(WIDE, run.cluster.spread(WIDE_PARTITIONS))
        pipeline, prometheus = run.start_pipeline(), run.start_prometheus()
        consumers = WideConsumers(run.watch, len(options.clients(500)))
        run.background += [run.pool.submit(lambda: asyncio.run(consumers.run())), run.pool.submit(run.abandon_groups)]
        run.run_producers(140_000)
        run.report("the connectors and the crowd run")
        pipeline.start_views()
        run.report(f"{len(pipeline.views)} views exist")
        run.kill_each_process(pipeline)
        with closing(Requests(run.watch)) as requests:
            requests.write_once_each(WIDE, WIDE_PARTITIONS)
        for view in pipeline.views:
            run.wait(f"view {view} being right", partial(pipeline.is_view_right, view))
        run.report("all views are right")
        for sink in pipeline.sinks():
            run.wait(f"sink {sink} being right", partial(pipeline.is_sink_right, sink))
        run.wait("the end of the consumers and groups", lambda: all(work.done() for work in run.background))
        run.report("all sinks are right")
        run.wait("a scrape of each process", lambda: prometheus.query("sum(up) == 6"))
        [(_, samples)] = prometheus.query("max(max_over_time(scrape_samples_scraped[1h]))")
        producers = run.read_back()
        services = ", ".join(f"{verb} {run.peak_of(verb)} MiB" for verb in run.services)
        return f"{services}, nodes {run.watch.figures()}; {producers} producers, scrapes of up to {samples:.0f} samples"
