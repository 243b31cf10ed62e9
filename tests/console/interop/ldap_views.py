"""The console with users from Debian's slapd: a changed password, and the work of a user who has left."""

from tests.console.interop.browser import BrowserTest, expect
from tests.console.servers import highwater_only
from tests.harness.connect.connect_api import create
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok
from tests.harness.security.ldap_platform import Company, directory_entries
from tests.harness.waiting import PATIENCE, until


@highwater_only("its brokers have no LDAP login")
class LdapViews(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        entries = directory_entries(["ann", "bob", "tabs", "JSmith"], {"team": ["ann", "bob", "tabs"]})
        cls.company = company = cls.enterClassContext(Company(BINARY, entries, {"ldap.refresh.interval.ms": 1000}))
        company.give_team("team", "a.")
        cls.services = company.start_services({})
        cls.console = cls.services["console"]
        ok(cls.services["sql-server"].post("/ksql", {"ksql": "CREATE STREAM a_in (n INT) WITH (KAFKA_TOPIC='a.in', PARTITIONS=1, VALUE_FORMAT='JSON');"}))

    def log_in(self, name, password="secret", path="/topics"):
        self.page.goto(path)
        self.fill({"User": name, "Password": password}, self.main)
        self.click("Log in")

    def test_three_open_tabs_cause_one_failed_bind(self):
        self.log_in("tabs", path="/connectors")
        self.sees("No connectors")
        tabs = [self.page, self.page.context.new_page(), self.page.context.new_page()]
        tabs[1].goto("/sql")
        tabs[1].get_by_role("main").get_by_role("textbox").first.fill("SELECT * FROM a_in EMIT CHANGES;")
        with tabs[1].expect_response(lambda response: "/query" in response.url and response.status == 200):
            tabs[1].get_by_role("button", name="Run").click()
        tabs[2].goto("/topics/a.in")
        expect(tabs[2].get_by_role("heading", name="a.in")).to_be_visible()
        self.company.set_password("tabs", "new")
        for tab in (tabs[0], tabs[2]):
            expect(tab.get_by_role("button", name="Log in")).to_be_visible()
        until(PATIENCE, "the push query's end", lambda: "PUSH" not in self.services["sql-server"].post("/ksql", {"ksql": "SHOW QUERIES;"}).text)
        for tab in tabs:
            tab.reload()
            expect(tab.get_by_role("button", name="Log in")).to_be_visible()
        self.assertEqual(self.company.failed_binds("tabs"), 1)
        self.log_in("tabs", "new")
        self.sees("a.in")

    def test_the_login_page_tells_how_to_spell_the_name(self):
        self.log_in("jsmith")
        self.sees("log in as JSmith")

    def test_the_work_of_a_user_who_has_left_is_listed_and_taken_over(self):
        ann = ("ann", "secret")
        ok(self.services["sql-server"].as_user(ann).post("/ksql", {"ksql": "CREATE STREAM a_copy WITH (KAFKA_TOPIC='a.copy') AS SELECT * FROM a_in;"}))
        create(self.services["connect"].as_user(ann), "a.sink", {"connector.class": "FileStreamSink", "topics": "a.in", "file": f"{self.company.files}/a.sink/out"})
        self.addCleanup(self.services["connect"].delete, "/connectors/a.sink")
        self.company.remove_user("ann")
        self.log_in("bob")
        self.sees("a.in")
        for verb, path in (("connect", "/connectors?orphaned=true"), ("sql-server", "/highwater/owners?orphaned=true")):
            until(PATIENCE, "the departure", lambda verb=verb, path=path: ok(self.services[verb].get(path)))
        self.page.goto("/")
        for words in ("degraded", "Connector a.sink is held", "Query CSAS_A_COPY", "highwater connector hand-over a.sink"):
            self.sees(words)
        self.shot("overview-held")
        for name, path in (("connectors", "/connectors"), ("queries", "/sql/queries")):
            self.page.goto(f"{path}?q=has+left")
            expect(self.row("ann has left")).to_contain_text("Paused", ignore_case=True)
            self.shot(f"orphaned-{name}")
            self.rows.get_by_role("link").first.click()
            self.sees("User:ann has left")
            self.shot(f"orphaned-{name}-page")
            self.click("Hand over")
            self.fill({"New owner": "tabs"})
            self.click("Hand over", self.dialog)
            expect(self.dialog).to_contain_text("User:bob needs ALTER on the cluster")
            self.submit("Take over", {"New owner": ""})
            self.sees("owned by bob")
            expect(self.main.get_by_role("button", name="Pause", exact=True)).to_be_visible()
            self.click("Hand over")
            self.fill({"Owner type": "A group", "New owner": "team"})
            self.shot(f"hand-over-{name}")
            self.submit("Hand over")
            self.sees("owned by group team")
        self.page.goto("/topics/a.in/activity")
        expect(self.main.get_by_role("region", name="Read by").get_by_text("owned by group team")).to_have_count(2)
        self.shot("topic-activity-owners")
