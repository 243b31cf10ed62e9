highwater_connector(jdbc_source DEPS services/connectors/jdbc services/connectors/postgres_source foundation/regex
                    foundation/crypto)
highwater_parser_tests(services/connectors/jdbc_source)
