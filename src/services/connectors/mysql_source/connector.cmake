highwater_connector(mysql_source DEPS services/connectors/capture services/connectors/mysql services/connectors/mysql_binlog
  services/connectors/mysql_schema services/connectors/mysql_types)
highwater_parser_tests(services/connectors/mysql_source)
highwater_fuzz(services/connectors/mysql_source)
