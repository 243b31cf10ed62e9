"""A console with all services, which has something to show on every page. Its cluster `production` is the same one, read-only."""

import json
import re
from pathlib import Path

from tests.console.interop.browser import BrowserTest
from tests.console.servers import IS_APACHE, Platform
from tests.harness.connect.connect_api import SINK, cluster_settings, create, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, idle_members

LONG = "fulfilment.warehouse-rotterdam.picking-orders"
STREAMS_GROUP = "order-totals-by-customer-and-region"
# For each path of routes.ts: the pages, and a text that shows that one is complete.
PAGES = {
    "/": [("/", "Connector archive has failed")],
    "/brokers/:id": [("/brokers/{broker}", "online")],
    "/clients": [("/clients", "Busiest partitions")],
    "/partitions": [("/partitions", LONG)],
    "/balance": [("/balance", "Nothing to move")],
    "/reassignments": [("/reassignments", "No reassignment")],
    "/topics": [("/topics", " B")],
    "/topics/:name": [(f"/topics/{LONG}", "order-1")],
    "/topics/:name/:tab": [(f"/topics/{LONG}/activity", "owned by ops"), (f"/topics/{LONG}/partitions", "1/1"), (f"/topics/{LONG}/consumers", "billing"),
                           (f"/topics/{LONG}/config", "retention.ms")],
    "/groups": [("/groups", LONG)],
    "/groups/:id": [("/groups/billing", LONG)],
    "/share-groups/:id": [("/share-groups/pickers", f"{LONG}-0")],
    "/streams-groups/:id": [(f"/streams-groups/{STREAMS_GROUP}", "counts-changelog")],
    "/schemas": [("/schemas", "Avro")],
    "/schemas/:subject": [("/schemas/parcels-value?version=2&compare=1", "carrier")],
    "/connectors": [("/connectors", "ops")],
    "/connectors/:name": [("/connectors/archive", "owned by ops")],
    "/connectors/:name/:tab": [("/connectors/archive/config", "topics"), ("/connectors/archive/offsets", "Committed offsets")],
    "/mirrors": [("/mirrors", "Mirroring")],
    "/mirrors/:name": [("/mirrors/standby", "shipments-0")],
    "/sql": [("/sql", "Results appear here")],
    "/sql/:tab": [("/sql/streams", "ORDERS"), ("/sql/tables", "TOTALS"), ("/sql/queries", "CTAS_TOTALS")],
    "/sql/sources/:name": [("/sql/sources/ORDERS", "CUSTOMER")],
    "/sql/queries/:id": [("/sql/queries/{query}", "Topology")],
    "/acls": [("/acls", "User:reporting")],
    "/access": [("/access?name=orders", "super.users has User:ANONYMOUS")],
    "/users": [("/users", "reporting")],
    "/quotas": [("/quotas", "1 MiB/s")],
}
# Apache's brokers report neither clients nor super users, and its worker has neither owners nor our mirrors. None leaves a page out.
ON_APACHE = {"/clients": "Not available on this cluster", f"/topics/{LONG}/activity": "archive", "/connectors": "archive",
             "/connectors/archive": "Last error of task 0", "/mirrors": "No mirrors", "/mirrors/standby": None,
             "/access?name=orders": "does not report its super.users"}
CHANGES = re.compile(r"^\s*(Add|Cancel|Change|Copy to|Create|Delete|Drop|Edit|Elect|Execute plan|Import|Move|New|Pause|Plan|Produce|Purge|Register|Reset|"
                     r"Restart|Save|Stop|Terminate)\b")


def settle(page):
    """Waits until a watched page has the responses to its requests."""
    until(PATIENCE, "the page's responses", lambda: page.evaluate("isSettled()"))


class AllPagesTest(BrowserTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        acls = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, idle_members.SETTINGS | acls))
        folder = Path(platform.folder)
        (folder / "users").write_text("ops: secret\n", encoding="utf-8")
        login = {"highwater.login.password.file": folder / "users"}
        cls.registry = registry = platform.start("registry")
        cls.worker = worker = platform.start("connect", cluster_settings("connect") | login | {"highwater.file.allowed.paths": folder},
                                             auth=("ops", "secret"))
        cls.sql = sql = platform.start("sql-server", {"ksql.streams.state.dir": folder / "state"})
        links = {"schema.registry.url": registry.url, "connect.url": worker.url, "connect.basic.auth.user.info": "ops:secret", "ksql.url": sql.url}
        same = {"bootstrap.servers": platform.bootstrap}
        further = {"production": same | links | {"highwater.console.read.only": "true"}, "guarded": same | login}
        cls.console = console = platform.start("console", links | {"highwater.console.name": "staging", "highwater.console.clusters": ",".join(further)} | {
            f"highwater.console.cluster.{name}.{key}": value for name, settings in further.items() for key, value in settings.items()})

        console.post("/api/topics", {"name": LONG, "partitions": 2})
        record = {"partition": 0, "key": "order-1", "value": "not JSON, and long enough to need more than one line on a phone"}
        until(PATIENCE, "a record", lambda: console.post(f"/api/topics/{LONG}/records", record).status == 200)
        console.put("/api/group/offsets?id=billing", {"offsets": [{"topic": LONG, "partition": 0, "offset": 0}]})
        console.put("/api/users", {"name": "reporting", "password": "secret", "mechanism": "SCRAM-SHA-512"})
        console.request("PATCH", "/api/quotas", {"entity": {"user": "reporting"}, "quotas": {"producer_byte_rate": 1 << 20}})
        console.post("/api/acls", {"acls": [{"principal": "User:reporting", "host": "*", "permission": "ALLOW", "operation": "READ",
                                             "resource": "TOPIC", "name": LONG, "pattern": "LITERAL"}]})
        speaker = group_client.Speaker(platform.node.port, f"{STREAMS_GROUP}-StreamThread-1-consumer")
        cls.addClassCleanup(speaker.close)
        idle_members.ShareMember(speaker, "pickers", "bXlTaGFyZU1lbWJlcjAwMQ", LONG)
        idle_members.StreamsMember(speaker, STREAMS_GROUP, "bXlTdHJlYW1zTWVtYmVyMQ", LONG)
        for fields in [], [{"name": "carrier", "type": "string", "default": ""}]:
            registry.post("/subjects/parcels-value/versions", {"schema": json.dumps({"type": "record", "name": "Parcel", "fields": fields})})
        create(worker, "archive", {"connector.class": SINK, "topics": LONG, "file": str(folder / "archive.txt"),
                                   "value.converter": "org.apache.kafka.connect.json.JsonConverter"})
        wait_for_states(worker, "archive", "RUNNING", "FAILED")
        if not IS_APACHE:
            source = cls.enterClassContext(Platform(BINARY))
            source.tool("topic", "create", "shipments", "--partitions", "1")
            create(worker, "standby", {"connector.class": "MirrorConnector", "source.cluster.bootstrap.servers": source.bootstrap, "topics": "shipments"})
        sql.post("/ksql", {"ksql": """
            CREATE STREAM orders (customer STRING KEY, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE totals AS SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer;
            INSERT INTO orders VALUES ('ana', 5);"""})
        names = {"broker": console.get("/api/health").json()["brokers"][0]["id"],
                 "query": sql.post("/ksql", {"ksql": "SHOW QUERIES;"}).json()[0]["queries"][0]["id"]}
        texts = dict(page for pages in PAGES.values() for page in pages) | (ON_APACHE if IS_APACHE else {})
        cls.pages = {path.format(**names): text for path, text in texts.items() if text}

    def watch(self):
        """Loads the console with requests.js."""
        self.page.add_init_script(path=Path(__file__).with_name("requests.js"))
        self.page.goto("/nowhere")
        self.sees("There is no such page")

    def visit(self, path):
        """After `watch`, without loading the console again."""
        self.page.evaluate("path => visit(path)", path)
