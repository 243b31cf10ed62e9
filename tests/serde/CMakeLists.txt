highwater_blackboxes(NEEDS serde:highwater_client serde:highwater_serde)
highwater_test_program(avro_comparison TOOL SOURCES interop/avro_comparison.cc DEPS serde/avro)
highwater_test_program(parquet_write TOOL SOURCES interop/parquet_write.cc DEPS serde/parquet)
