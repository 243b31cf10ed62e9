highwater_room(services/connectors/jdbc DEPS services/connectors/postgres services/connectors/mysql foundation/regex)
highwater_parser_tests(services/connectors/jdbc)
