"""`make test ONLY=NAME` finds its tests, and builds nothing that they do not need."""

import unittest

from build_support.testing.selection import Test, select, stages


def test(name, component, label, *needs):
    return Test(name, component, frozenset([label]), frozenset(needs))


TESTS = [
    test("broker_engine_log_storage", "broker", "unit", "broker_engine_test"),
    test("broker_engine_log_storage_recovery_fuzz", "broker", "unit", "broker_engine_test"),
    test("broker_node", "broker", "unit", "broker_test"),
    test("blackbox_kcat", "broker", "blackbox", "highwater"),
    test("blackbox_node_keys", "broker", "blackbox", "highwater"),
    test("blackbox_common_mistakes", "broker", "blackbox", "highwater"),
    test("common_machines_sasl", "common", "unit", "common_test"),
    test("connect_connectors_mysql_client", "connect", "unit", "connect_test"),
    test("connect_connectors_mysql_source", "connect", "unit", "connect_test"),
    test("blackbox_connect", "connect", "blackbox", "highwater", "highwater-services", "services_for_connect"),
    test("blackbox_mysql_ddl", "connect", "blackbox", "highwater", "highwater-services", "services_for_connect", "mysql_catalog"),
    test("sql_pull", "sql", "unit", "sql_test"),
    test("blackbox_sql_pull", "sql", "blackbox", "sql_test"),
    test("blackbox_tour", "platform", "blackbox", "highwater", "highwater-services"),
    test("tidy", "build_support", "guard"),
]


def names(tests):
    return [test.name for test in tests]


def targets(name):
    return [stage.targets for stage in stages(select(TESTS, name))]


class Names(unittest.TestCase):
    def test_a_component_is_all_its_tests(self):
        for name in ("connect", "src/connect/", "tests/connect"):
            self.assertEqual(select(TESTS, name), [test for test in TESTS if test.component == "connect"])

    def test_a_module_or_a_black_box_is_one_test(self):
        for name, found in (("src/broker/engine/log/storage/", "broker_engine_log_storage"), ("kcat", "blackbox_kcat"),
                            ("blackbox_connect", "blackbox_connect"), ("node_keys", "blackbox_node_keys")):
            self.assertEqual(names(select(TESTS, name)), [found])

    def test_a_name_that_a_module_and_a_black_box_share_is_both(self):
        self.assertEqual(names(select(TESTS, "sql_pull")), ["sql_pull", "blackbox_sql_pull"])
        self.assertEqual(names(select(TESTS, "sql/pull")), ["sql_pull"])

    def test_a_folder_is_the_unit_tests_below_it(self):
        self.assertEqual(names(select(TESTS, "connect/connectors/mysql")), ["connect_connectors_mysql_client", "connect_connectors_mysql_source"])

    def test_an_unknown_name_selects_nothing(self):
        for name in ("kca", "blackbox", "/", "conn"):
            self.assertEqual(select(TESTS, name), [], name)


class Stages(unittest.TestCase):
    def test_a_component_builds_only_what_it_needs(self):
        self.assertEqual(targets("common"), [["common_test"]])
        self.assertEqual(targets("broker"), [["highwater"], ["broker_engine_test", "broker_test"]])
        self.assertEqual(targets("connect"), [["highwater"], ["services_for_connect"], ["mysql_catalog"], ["connect_test"]])
        self.assertEqual(targets("platform"), [["highwater"], ["highwater-services"]])
        self.assertEqual(targets("tidy"), [[]])

    def test_the_whole_run_tests_the_real_services_program(self):
        self.assertEqual(stages(TESTS)[1].targets, ["highwater-services"])
        self.assertNotIn("services_for_connect", [target for stage in stages(TESTS) for target in stage.targets])

    def test_each_test_runs_once_and_as_early_as_it_can(self):
        first, second, third, last = (names(stage.tests) for stage in stages(TESTS))
        self.assertEqual(first, ["blackbox_kcat", "blackbox_node_keys", "blackbox_common_mistakes", "tidy"])
        self.assertEqual(second, ["blackbox_connect", "blackbox_tour"])
        self.assertEqual(third, ["blackbox_mysql_ddl", "sql_pull", "blackbox_sql_pull"])
        self.assertCountEqual(first + second + third + last, names(TESTS))


if __name__ == "__main__":
    unittest.main()
