highwater_room(services/connectors/storage DEPS services/connect/api serde/avro serde/parquet foundation/compress foundation/crypto)
