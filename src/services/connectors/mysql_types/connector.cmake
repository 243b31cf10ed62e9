highwater_room(services/connectors/mysql_types
  DEPS services/connectors/capture services/connectors/mysql_binlog services/connectors/mysql_schema services/datetime)
highwater_parser_tests(services/connectors/mysql_types)
highwater_fuzz(services/connectors/mysql_types)
