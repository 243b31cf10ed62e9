highwater_room(services/connectors/iceberg_table DEPS services/connect/api serde/avro serde/parquet)
highwater_parser_tests(services/connectors/iceberg_table)
highwater_fuzz(services/connectors/iceberg_table)
