highwater_connector(jdbc_source DEPS services/connectors/jdbc foundation/regex
                    foundation/crypto)
highwater_parser_tests(services/connectors/jdbc_source)
highwater_fuzz(services/connectors/jdbc_source)
