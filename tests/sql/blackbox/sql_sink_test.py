"""A JDBC sink copies a view. Where it cannot, its error has a remedy that works."""

import re
import unittest

from tests.harness.connect import connect_api
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.blackbox.sql_server_test import SqlTest, eventually


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class Sink(SqlTest):
    def test_a_view_in_json_with_a_null_group_is_copied_after_the_remedies(self):
        database = self.enterContext(Postgres())
        registry = self.platform.start("registry")
        worker = self.platform.start("connect", connect_api.cluster_settings("copies"))
        self.start({"ksql.schema.registry.url": registry.url})

        def failure_of_copy(view, options, converter, setting, value):
            self.ksql(f"CREATE MATERIALIZED VIEW {view} {options} AS SELECT region, COUNT(*) AS n FROM shops GROUP BY region;")
            config = database.sink() | {"topics": view, "pk.mode": "record_key", "auto.create": "true"}
            for part in ("key", "value"):
                config |= {f"{part}.converter": converter, f"{part}.converter.{setting}": value}
            connect_api.create(worker, view, config)
            return connect_api.wait_for_task(worker, view, lambda task: task["state"] == "FAILED")["trace"]

        self.ksql("CREATE TABLE shops (id INT PRIMARY KEY, region STRING) WITH (kafka_topic='shops', format='JSON', partitions=1);"
                  "INSERT INTO shops VALUES (1, 'north'); INSERT INTO shops VALUES (2, NULL);")
        options = re.search(r"WITH \(.*?\)", failure_of_copy("PLAIN", "", connect_api.JSON, "schemas.enable", "false"))[0]
        failure = failure_of_copy("TYPED", options, "io.confluent.connect.avro.AvroConverter", "schema.registry.url", registry.url)
        self.assertIn("UNIQUE NULLS NOT DISTINCT", failure)
        database.run('ALTER TABLE "TYPED" DROP CONSTRAINT "TYPED_pkey", ALTER "REGION" DROP NOT NULL, ADD UNIQUE NULLS NOT DISTINCT ("REGION")')
        worker.post(connect_api.path_of("TYPED", "tasks", "0", "restart"))
        for change, rows in (("INSERT INTO shops VALUES (3, NULL);", "north|1\n|2"), ("DELETE FROM shops WHERE id IN (2, 3);", "north|1")):
            self.ksql(change)
            eventually(rows, lambda rows=rows: database.run('SELECT * FROM "TYPED" ORDER BY 1') == rows)


if __name__ == "__main__":
    unittest.main()
