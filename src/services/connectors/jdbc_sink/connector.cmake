highwater_connector(jdbc_sink DEPS services/connectors/jdbc)
highwater_parser_tests(services/connectors/jdbc_sink)
highwater_fuzz(services/connectors/jdbc_sink)
