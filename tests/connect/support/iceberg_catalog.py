"""A mock of an Iceberg catalog's table, and a sink that writes to it."""

import json

from tests.harness.connect.connector_fixture import PLAIN


def sink(url):
    return PLAIN | {"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "iceberg.catalog.type": "rest", "iceberg.catalog.uri": url,
                    "iceberg.tables": "a.b.t", "iceberg.control.commit.interval-ms": 10}


class Table:
    """A catalog with one table. `access` makes the further members of a response."""

    def __init__(self, location, access=dict):
        self.access, self.tokens, self.token_seconds, self.rows = access, 0, 3600, 0
        self.metadata = {"format-version": 2, "table-uuid": "u", "location": location, "last-sequence-number": 0, "last-column-id": 1, "snapshots": [],
                         "current-schema-id": 0, "default-spec-id": 0, "partition-specs": [{"spec-id": 0, "fields": []}],
                         "schemas": [{"schema-id": 0, "type": "struct", "fields": [{"id": 1, "name": "n", "type": "long", "required": False}]}]}

    def __call__(self, request):
        if request.path == "/v1/config":
            return 200, {"defaults": {"s3.path-style-access": "true", "prefix": "default"}, "overrides": {"prefix": "my/lake"}}
        if request.path == "/v1/oauth/tokens":
            self.tokens += 1
            return 200, {"access_token": f"hunter2-{self.tokens}", "expires_in": self.token_seconds}
        if request.path != "/v1/my/lake/namespaces/a\x1fb/tables/t":
            return 404, {"error": {"message": "no such table", "type": "NoSuchTableException"}}
        if request.method == "POST":
            added, _, properties = json.loads(request.body)["updates"]
            self.set_head(added["snapshot"], {"last-sequence-number": added["snapshot"]["sequence-number"], "properties": properties["updates"]})
        return 200, {"metadata": self.metadata, "metadata-location": self.metadata["location"]} | self.access()

    def set_head(self, snapshot, more=None):
        self.metadata |= {"snapshots": [snapshot], "current-snapshot-id": snapshot["snapshot-id"]} | (more or {})
        self.rows = int(snapshot["summary"]["total-records"])
