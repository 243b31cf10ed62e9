"""A condition that is evaluated over batches selects and reports the same rows as for single records."""

import unittest

from tests.harness.waiting import PATIENCE, until
from tests.sql.support.results import ResultsTest
from tests.sql.support.server import EARLIEST

START = 1_700_000_000_000


def row_of(number):
    if number % 101 == 0:
        return None if number % 2 else {"v": "unreadable"}
    return {"v": None if number % 7 == 0 else number % 50, "w": number, "note": "n" * (number % 5)}


class Batches(ResultsTest):
    def test_rows_with_nulls_errors_and_key_columns(self):
        self.start()
        self.ksql("CREATE STREAM s (k STRING KEY, v INT, w INT, note STRING) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);")
        self.write("s", 0, *((f"k{n % 3}", row_of(n), START + n) for n in range(1, 2000)))
        rows = {n: row["v"] for n in range(1, 2000) if (row := row_of(n)) and "w" in row}
        cases = {"100 / v < 10": [n for n, v in rows.items() if v and 100 // v < 10],
                 "k = 'k1' AND NOT (v > 5 OR ROWOFFSET < 500) OR w = 1999": [n for n, v in rows.items() if n % 3 == 1 and (v or 0) <= 5 and n > 500 or n == 1999]}
        for number, (condition, expected) in enumerate(cases.items()):
            for name, columns in ((f"whole{number}", "*"), (f"part{number}", "k, w")):
                self.create(f"CREATE STREAM {name} AS SELECT {columns} FROM s WHERE {condition};", EARLIEST)
                until(PATIENCE, f"the last row of {name}", lambda name=name: self.result(f"SELECT w FROM {name} WHERE w = 1999;"))
                self.assertEqual(self.result(f"SELECT k, w FROM {name};"), [[f"k{n % 3}", n] for n in expected], condition)


if __name__ == "__main__":
    unittest.main()
