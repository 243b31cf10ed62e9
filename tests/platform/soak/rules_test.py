"""The soak's rules: what is level, what a fault explains, and which processes live long."""

import contextlib
import io
import itertools
import os
import random
import time
import unittest
from xml.etree import ElementTree

from tests.platform.soak import level, plots, schedule
from tests.platform.soak.findings import Findings, Period

BEGIN, END = 1800, 3600
KINDS = {"node": ["node-1", "node-2", "node-3"], "connect": ["connect-1", "connect-2"], "console": ["console-1"]}


def judge(value, begin=0, end=END):
    return level.judge([(second, value(second)) for second in range(begin, end + 1, 5)], BEGIN, END, floor=2)


class Level(unittest.TestCase):
    def test_noise_teeth_peaks_and_warming_up_are_level(self):
        chance = random.Random(1)
        for value in (lambda t: 100 + chance.uniform(-20, 20), lambda t: 100 + t % 200 / 2, lambda t: 1000 if t > 3500 else 100,
                      lambda t: min(t, BEGIN), lambda t: 200 - t / 36):
            self.assertTrue(judge(value).is_level)

    def test_a_leak_grows_also_below_teeth_and_in_stairs(self):
        for value in lambda t: 100 + t / 60, lambda t: 100 + t / 30 + t % 200 / 2, lambda t: 100 + t // 300 * 6:
            self.assertFalse(judge(value).is_level)

    def test_a_rise_within_a_tenth_or_the_floor_is_level(self):
        self.assertTrue(judge(lambda t: 100 + t / 200).is_level)
        self.assertTrue(judge(lambda t: t / 1000).is_level)
        self.assertFalse(judge(lambda t: t / 400).is_level)

    def test_only_a_large_single_step_grows(self):
        for step in 2300, 2900:
            self.assertTrue(judge(lambda t: 130 if t > step else 100).is_level)
            self.assertFalse(judge(lambda t: 150 if t > step else 100).is_level)

    def test_a_short_life_is_not_judged(self):
        self.assertIsNone(judge(lambda t: t, begin=2000))
        self.assertIsNone(judge(lambda t: t, end=3400))

    def test_a_plot_has_a_line_for_each_life(self):
        drawn = plots.draw("a & b", {"one": [[(0, 1), (5, 2)], [(9, 1)]], "two": [[(0, 0)]]}, [7], 5, 10, {"two"})
        self.assertEqual(len(ElementTree.fromstring(drawn).findall(".//{*}polyline")), 3)


class Explanations(unittest.TestCase):
    def test_a_fault_explains_an_error_of_its_time_but_never_a_crash(self):
        findings = Findings(os.devnull)
        findings.faults.append(Period("kill", 1000, 1020))
        with contextlib.redirect_stdout(io.StringIO()):
            for second, text in ((990, "ERROR early"), (1010, "ERROR during"), (1010, "FATAL crashed"), (1040, "ERROR late"), (1040, "WARN slow"),
                                 (1010, "WARN PostgreSQL: FATAL:  57P03: the database system is shutting down")):
                findings.read_line("node", "node-1", time.strftime(f"[%Y-%m-%d %H:%M:%S,000] {text}", time.localtime(second)))
        self.assertEqual([line.split()[-1] for line in findings.summary(explained=False)], ["early", "late"])
        self.assertEqual([line.split()[-1] for line in findings.summary(explained=True)], ["during"])
        self.assertEqual([line.split()[-1] for line in findings.failures], ["crashed"])


class Schedule(unittest.TestCase):
    def steps(self, seed, is_late):
        return list(itertools.islice(schedule.steps(seed, KINDS, is_late), 200))

    def test_the_seed_decides(self):
        self.assertEqual(self.steps(1, False), self.steps(1, False))
        self.assertNotEqual(self.steps(1, False), self.steps(2, False))

    def test_the_early_period_leaves_time_to_warm_up(self):
        self.assertEqual([schedule.early_seconds(60 * minutes) / 60 for minutes in (5, 20, 40, 60)], [2, 2, 12, 22])

    def test_the_late_period_spares_a_member_of_each_kind(self):
        for seed in range(20):
            steps = self.steps(seed, is_late=True)
            ended = {step.member for step in steps if step.action in ("kill", "restart")}
            self.assertEqual([len(ended & set(names)) for names in KINDS.values()], [1, 1, 0])
            self.assertNotIn("rolling restart", [step.action for step in steps])


if __name__ == "__main__":
    unittest.main()
