"""The former constructor of clusters with several controllers. New tests use clusters.Cluster."""

from clusters import Cluster
from node import BOTH


class Quorum(Cluster):
    def __init__(self, folder, binary, apache, kinds, roles=None, dynamic=False, settings=None, guests=()):
        super().__init__(folder, binary, apache, kinds, settings, roles=roles or BOTH, dynamic=dynamic, guests=guests)
        self.members = self.nodes
        self.format()

    def __enter__(self):
        return self

    environment = None

    def start(self, numbers=None):
        for node in self.nodes.values():
            node.environment = self.environment
        super().start(numbers)
