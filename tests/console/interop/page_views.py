"""Opens every page of a console with all services, as a writable and as a read-only cluster."""

import json
import re
from pathlib import Path

from playwright.sync_api import expect

from tests.console.interop.browser import PHONE, BrowserTest
from tests.harness.connect.connect_api import SINK, cluster_settings, create, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, idle_members

LONG = "fulfilment.warehouse-rotterdam.picking-orders"
STREAMS_GROUP = "order-totals-by-customer-and-region"
# For each path of routes.ts: the pages, and a text that shows that one is complete.
PAGES = {
    "/": [("/", "task 0 of archive")],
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
CHANGES = re.compile(r"^\s*(Add|Cancel|Change|Copy to|Create|Delete|Drop|Edit|Elect|Execute plan|Import|Move|New|Pause|Plan|Produce|Purge|Register|Reset|"
                     r"Restart|Save|Stop|Terminate)\b")


class Pages(BrowserTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        acls = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, idle_members.SETTINGS | acls))
        folder = Path(platform.folder)
        (folder / "users").write_text("ops: secret\n", encoding="utf-8")
        login = {"highwater.login.password.file": folder / "users"}
        registry = platform.start("registry")
        worker = platform.start("connect", cluster_settings("connect") | login | {"highwater.file.allowed.paths": folder}, auth=("ops", "secret"))
        sql = platform.start("sql-server", {"ksql.streams.state.dir": folder / "state"})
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
        source = cls.enterClassContext(Platform(BINARY))
        source.tool("topic", "create", "shipments", "--partitions", "1")
        create(worker, "standby", {"connector.class": "MirrorConnector", "source.cluster.bootstrap.servers": source.bootstrap, "topics": "shipments"})
        sql.post("/ksql", {"ksql": """
            CREATE STREAM orders (customer STRING KEY, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE totals AS SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer;
            INSERT INTO orders VALUES ('ana', 5);"""})
        cls.names = {"broker": console.get("/api/health").json()["brokers"][0]["id"],
                     "query": sql.post("/ksql", {"ksql": "SHOW QUERIES;"}).json()[0]["queries"][0]["id"]}

    def visit_all(self, cluster: str) -> None:
        for path, text in (page for pages in PAGES.values() for page in pages):
            with self.subTest(path):
                self.page.goto(cluster + path.format(**self.names))
                self.sees(text)
                if cluster:
                    expect(self.main.locator(":not(th) > button", has_text=CHANGES)).to_have_count(0)
                    expect(self.page.locator(f"a[href^='/']:not([href^='{cluster}/'])")).to_have_count(0)
                else:
                    self.shot("pages/" + (re.sub(r"\W+", "-", path.replace(LONG, "name")).strip("-") or "overview"))

    def test_every_page_has_its_main_column_in_view(self) -> None:
        self.assertEqual(list(PAGES), re.findall(r'path: "(.*?)"', Path("console/src/routes.ts").read_text(encoding="utf-8")))
        self.visit_all("")

    def test_a_read_only_cluster_shows_every_page_and_offers_no_change(self) -> None:
        requests: list[str] = []
        self.page.on("request", lambda request: requests.append(request.url.removeprefix(self.console.url)))
        self.visit_all("/clusters/production")
        self.assertEqual({path for path in requests if path.startswith("/api/")}, {"/api/clusters"})
        self.follow("SQL")
        editor = self.main.get_by_role("textbox", name="SQL")
        editor.fill("SELECT * FROM orders;\nINSERT INTO orders VALUES ('bo', 1);")
        self.click("Run")
        expect(self.main.get_by_role("alert")).to_contain_text("read-only")
        expect(self.rows).to_have_text(["1ana5"])
        self.shot("read-only")

    def test_another_cluster_has_its_own_login_and_url(self) -> None:
        self.page.goto("/topics")
        self.page.get_by_label("Cluster", exact=True).select_option(label="guarded")
        self.sees("Log in to guarded")
        self.shot("cluster-login")
        self.fill({"User": "ops", "Password": "secret"}, self.main)
        self.click("Log in")
        self.follow("Topics")
        self.main.get_by_role("searchbox").fill("rotter")
        expect(self.page).to_have_url("/clusters/guarded/topics?q=rotter")
        self.page.reload()
        expect(self.rows).to_have_count(1)
        self.assertEqual([cookie["path"] for cookie in self.page.context.cookies()], ["/clusters/guarded/api"])
        self.page.goto("/clusters/gone/topics")
        self.sees("no such cluster")
        self.page.get_by_label("Cluster", exact=True).select_option(label="staging")
        expect(self.page).to_have_url("/")

    def test_the_overview_leads_to_a_failed_task(self) -> None:
        self.page.goto("/")
        self.sees("degraded")
        self.follow("task 0 of archive")
        self.sees("Last error of task 0")

    def test_an_internal_topic_is_hidden_and_offers_no_deletion(self) -> None:
        self.page.goto("/topics?q=connect-status")
        self.sees("No topic matches")
        self.fill({"Internal topics": True}, self.main)
        self.rows.get_by_role("link").click()
        self.sees("internal")
        expect(self.main.get_by_role("button", name=re.compile("Delete|Purge|Add partitions"))).to_have_count(0)

    def test_without_offsets_a_streams_group_lags_by_the_whole_log_and_a_share_group_is_unknown(self) -> None:
        self.page.goto(f"/streams-groups/{STREAMS_GROUP}")
        expect(self.main.locator(".stats dd").first).to_have_text("1")
        self.sees(f"no commit in {LONG}-0")
        self.page.goto("/share-groups/pickers")
        expect(self.main.locator(".stats dd").first).to_have_text("–")
        self.sees(f"The total leaves out {LONG}-0")

    def test_a_dead_letter_leads_to_its_record_and_its_group(self) -> None:
        tool = self.platform.tool
        tool("topic", "create", "dlq.pickers", "-p", "1", "-c", "errors.deadletterqueue.group.enable=true")
        tool("configs", "--alter", "--group", "packers", "--add-config", "errors.deadletterqueue.topic.name=dlq.pickers,share.auto.offset.reset=earliest")
        tool("console-share-consumer", "--topic", LONG, "--group", "packers", "--reject", "--max-messages", "1")
        until(PATIENCE, "the dead letter", lambda: tool("get-offsets", "--topic", "dlq.pickers").endswith(":1\n"))
        self.page.goto("/share-groups/packers")
        self.follow("dlq.pickers")
        self.sees("dead-letter topic for share groups: packers")
        self.rows.get_by_text("dead letter").click()
        dialog = self.page.get_by_role("dialog")
        expect(dialog).to_contain_text("after 1 delivery attempt")
        self.shot("dead-letter")
        dialog.get_by_role("link", name=f"{LONG}-0, offset 0").click()
        expect(dialog).to_contain_text("not JSON")

    def test_a_phone_has_a_menu(self) -> None:
        self.page.set_viewport_size(PHONE)
        self.page.goto("/")
        self.click("Menu")
        self.shot("menu")
        self.follow("Quotas")
        self.sees("1 MiB/s")
        expect(self.page.get_by_role("navigation", name="Views")).to_be_hidden()
