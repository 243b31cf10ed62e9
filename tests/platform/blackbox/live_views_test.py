"""docs/guide/live-views.md runs as written. A `text` block has lines that the block before it must print."""

import re
import unittest

from tests.harness.cases.page_runner import PageTest
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.harness.paths import DOCS

PAGE = (DOCS / "guide/live-views.md").read_text(encoding="utf-8")
END_OF_STEP = "end-of-step\n"


def panel_query():
    """With the macros as Grafana expands them."""
    (query,) = re.findall(r"(?m)^SELECT \$__.*", PAGE)
    query = re.sub(r"\$__timeGroupAlias\((\w+), '1h'\)", r"floor(extract(epoch from \1)/3600)*3600 AS time", query)
    return re.sub(r"\$__timeFilter\((\w+)\)", r"\1 BETWEEN '2020-01-01T00:00:00.5Z' AND '2200-01-01T00:00:00Z'", query)


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class LiveViews(PageTest):
    def test_the_page_leads_from_an_empty_database_to_a_chart_and_leaves_nothing(self):
        database = self.enterContext(Postgres())
        database.run("CREATE DATABASE shop")
        steps = re.findall(r"(?ms)^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", PAGE)
        steps.insert(-1, (f'psql -At $views -c "{panel_query()}" | cut -d"|" -f2-\n', "Oslo|50.50"))
        script = f'psql() {{ {PROGRAMS}/psql -X -v ON_ERROR_STOP=1 "$@" 2>&1; }}\n' + "".join(f"{commands}echo {END_OF_STEP}" for commands, _ in steps)
        output = self.run_with_services(script.replace("postgres:secret@localhost:5432", f"{USER}:{PASSWORD}@127.0.0.1:{database.port}"))
        for (commands, expected), printed in zip(steps, output.split(END_OF_STEP)[:-1], strict=True):
            self.assertLessEqual(set(expected.splitlines()), set(map(str.strip, printed.splitlines())), commands + printed)
        self.assertNotIn("WARNING", output)
        self.assertNotIn(PASSWORD, output + self.node.output)
        self.assertEqual(database.run("SELECT slot_name FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication", database="shop"), "")


if __name__ == "__main__":
    unittest.main()
