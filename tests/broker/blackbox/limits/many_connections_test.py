"""Many connections that do nothing: what each costs, what all of them cost, and that nobody else notices.

20,000 of them where the system allows as many descriptors per process, else as many as it does. They come from several
loopback addresses, because one has too few ports."""

import resource
import time
import unittest

from tests.broker.support.raw_connections import API_VERSIONS, ask, connect
from tests.broker.support.resource_usage import check_idle, rss_mib
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.cpu_time import loop_seconds_until_readable

CONNECTIONS = 20_000
SPARE_DESCRIPTORS = 500  # of the node, for what is not a client, and of this process
KIB_EACH = 16
CPU_PERCENT = 1.0
FIRST_ANSWER_MS = 10
BACKLOG = 25  # half of what may wait to be accepted: beyond that the kernel drops SYNs, and a second is lost


def possible_connections():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    wanted = CONNECTIONS + SPARE_DESCRIPTORS
    if hard < wanted:
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, wanted))
            hard = wanted
        except (ValueError, OSError):
            pass
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    if hard - SPARE_DESCRIPTORS < CONNECTIONS * 3 // 4:
        print(f"NOT RUN: {CONNECTIONS} connections, because ulimit -n is {hard}")
    return min(CONNECTIONS, hard - SPARE_DESCRIPTORS)


class ManyConnections(NodeTest):
    def setUp(self):
        super().setUp()
        self.count = possible_connections()
        self.clients = []
        self.addCleanup(lambda: [client.close() for client in self.clients])
        self.node = self.dev()

    def open_all(self):
        for number in range(self.count):
            client = connect(self.node.port, f"127.0.0.{2 + number % 8}")
            client.sendall(API_VERSIONS)
            self.clients.append(client)
            if len(self.clients) % BACKLOG == 0:
                self.hear(self.clients[-BACKLOG:])
        self.hear(self.clients[-(self.count % BACKLOG):] if self.count % BACKLOG else [])

    def hear(self, clients):
        for client in clients:
            self.assertTrue(client.recv(4096))

    def first_answer_ms(self):
        with connect(self.node.port) as client:
            client.sendall(API_VERSIONS)
            waited = loop_seconds_until_readable(self.node.process.pid, client)
            self.hear([client])
        return waited * 1000

    def test_idle_connections_cost_little_and_disturb_nobody(self):
        pid = self.node.process.pid
        with connect(self.node.port) as client:
            ask(client)
        before = rss_mib(pid)
        begun = time.monotonic()
        self.open_all()
        opened = time.monotonic() - begun
        # Requests are accounted up to 5 s later, or when `top` asks. That is no cost of being idle.
        self.assertEqual(run("top", "--once", "-b", f"127.0.0.1:{self.node.port}").returncode, 0)
        percent = check_idle(self, pid, CPU_PERCENT)
        each = (rss_mib(pid) - before) * 1024 / self.count
        answers = sorted(self.first_answer_ms() for _ in range(9))
        print(f"\n{self.count} idle connections, opened in {opened:.1f} s: {each:.2f} KiB each, {percent:.2f} % of a core; "
              f"first answer to a new client {answers[len(answers) // 2]:.2f} ms, slowest of {len(answers)} {answers[-1]:.2f} ms")
        self.assertLess(each, KIB_EACH)
        self.assertLess(answers[len(answers) // 2], FIRST_ANSWER_MS)
        self.assertTrue(all(ask(client) for client in self.clients[:: self.count // 100]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
