"""highwater.cache.skips.versions combines the updates of a commit."""

import unittest

from tests.sql.support.results import ResultsTest
from tests.sql.support.server import EARLIEST, stream

START = 1_700_000_000_000
RECORDS = 2000
QUERIES = ["SELECT k, COUNT(*) AS n FROM s GROUP BY k", "SELECT k, COUNT(DISTINCT v) AS n FROM s GROUP BY k",
           "SELECT k, v AS n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY v DESC) AS r FROM s) x WHERE r = 1"]


class Skipping(ResultsTest):
    def count_updates(self, name):
        response, _ = self.follow(f"SELECT n FROM {name} EMIT CHANGES;", EARLIEST)
        with response:
            count = 1
            while self.next_row(response) != [RECORDS]:
                count += 1
        return count

    def test_the_setting_of_the_server_and_of_a_query(self):
        self.start({"ksql.streams.highwater.cache.skips.versions": "true"})
        self.ksql(stream("s", 1))
        self.write("s", 0, *(("a", {"v": n}, START + n) for n in range(1, RECORDS + 1)))
        for number, select in enumerate(QUERIES):
            self.create(f"CREATE TABLE few{number} AS {select};", EARLIEST)
            self.create(f"CREATE TABLE all{number} AS {select};", EARLIEST | {"highwater.cache.skips.versions": "false"})
        for number, select in enumerate(QUERIES):
            self.assertLess(self.count_updates(f"few{number}"), RECORDS / 2, select)
            self.assertEqual(self.count_updates(f"all{number}"), RECORDS, select)


if __name__ == "__main__":
    unittest.main()
