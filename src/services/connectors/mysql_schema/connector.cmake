highwater_room(services/connectors/mysql_schema DEPS foundation/json serde/data)
highwater_parser_tests(services/connectors/mysql_schema)
highwater_fuzz(services/connectors/mysql_schema)
