highwater_room(services/connectors/jdbc DEPS services/connectors/postgres)
highwater_parser_tests(services/connectors/jdbc)
