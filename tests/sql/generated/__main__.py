"""Compares generated queries with PostgreSQL, and prints each difference and the refusals. HIGHWATER names the program."""

import argparse
import dataclasses
import random
import sys
import unittest

from .columns import FAMILIES
from .run import COLLATIONS, GeneratedQueries, Options


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m tests.sql.generated", description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000))
    parser.add_argument("--queries", type=int, default=1000)
    parser.add_argument("--views", type=int, help="run only so many of the queries as views too")
    parser.add_argument("--sqlsmith", type=int, default=0, metavar="COUNT", help="also send the SELECTs among so many statements of Debian's sqlsmith")
    parser.add_argument("--families", nargs="+", choices=FAMILIES, default=FAMILIES, metavar="FAMILY", help=f"of types; by default all: {' '.join(FAMILIES)}")
    parser.add_argument("--rounds", type=int, default=Options.rounds, help="of changes under each view")
    parser.add_argument("--partitions", type=int, default=Options.partitions)
    parser.add_argument("--zone", default=Options.zone, help="of both sessions")
    parser.add_argument("--collation", choices=COLLATIONS, default=Options.collation, help="of the database")
    parser.add_argument("--patience", type=float, default=10, help="seconds after which a view's wrong answer counts")
    parser.add_argument("--shrinks", type=int, default=20, help="how many differences are shrunk")
    parser.add_argument("--ignores", nargs="+", default=[], choices=["scale", "names", "types", "warning"],
                        help="the zeros at the end of a numeric, or a kind of difference")
    given = parser.parse_args()
    options = Options(**{it.name: getattr(given, it.name) for it in dataclasses.fields(Options)})

    class LongRun(GeneratedQueries):
        def test_answers_equal_those_of_postgresql(self) -> None:
            print(options, flush=True)
            self.capture(options)
            self.run_generated()
            if given.sqlsmith:
                self.run_sqlsmith(given.sqlsmith)
            print(self.report)
            self.assertEqual(len(self.report.differences), 0)

    return int(not unittest.TextTestRunner().run(unittest.defaultTestLoader.loadTestsFromTestCase(LongRun)).wasSuccessful())


if __name__ == "__main__":
    sys.exit(main())
