"""`make bench-services` has a case for each listing command and each route of the registry and the REST proxy, and each does its work."""

import contextlib
import unittest

from bench.services import commands, registry, rest
from bench.services.table import Case, measure
from tests.harness.paths import BINARY


class Cases(unittest.TestCase):
    def test_each_part_is_complete_and_works(self):
        for part in (commands, registry, rest):
            with self.subTest(part.__name__), contextlib.ExitStack() as stack:
                for case in part.cases(stack, BINARY, 10):
                    case.work()

    def test_the_help_names_the_commands_that_list(self):
        self.assertLessEqual({"topic list", "transactions list", "topics --list", "log-dirs --describe"}, set(commands.listing_commands(BINARY)))

    def test_a_row_misses_if_it_grows_too_fast_or_exceeds_its_limit(self):
        def misses(small, large):
            return measure(*(Case("work", "input", lambda seconds=seconds: seconds, max_seconds=1) for seconds in (small, large)), 1, False).misses()

        self.assertEqual(misses(0.01, 0.11), [])
        self.assertEqual(misses(0.01, 0.13), ["work: grows 13.0 times, and the limit is 12"])
        self.assertEqual(misses(0.5, 2), ["work: 2.00 s for input, and the limit is 1 s"])


if __name__ == "__main__":
    unittest.main()
