highwater_connector(datagen DEPS serde/avro services/connectors/file TEST_DEPS foundation/regex)
