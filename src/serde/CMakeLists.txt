highwater_component(serde USES common PUBLIC_HEADERS serde)

highwater_compile_together(serde_formats serde/avro serde/json_schema)
highwater_compile_together(serde_columns serde/parquet*)

highwater_module(serde/data PARSER)
highwater_module(serde/plain PARSER DEPS common/foundation/crypto common/foundation/json serde/data LIBRARIES ${SIMDJSON})
highwater_module(serde/avro PARSER
  DEPS common/foundation/crypto common/foundation/json serde/plain
  LIBRARIES PkgConfig::ZLIB PkgConfig::SNAPPY PkgConfig::ZSTD PkgConfig::XXHASH)
highwater_module(serde/datetime LIBRARIES PkgConfig::ABSL_TIME)
highwater_module(serde/cdc PARSER DEPS common/foundation/crypto common/foundation/json serde/data serde/datetime serde/plain)
highwater_module(serde/json_schema PARSER DEPS common/foundation/json serde/plain LIBRARIES PkgConfig::RE2 PkgConfig::PCRE2)
highwater_module(serde/parquet
  DEPS common/foundation/compress serde/plain
  LIBRARIES PkgConfig::ZLIB PkgConfig::SNAPPY PkgConfig::ZSTD PkgConfig::XXHASH
  DEFINITIONS HIGHWATER_VERSION="${PROJECT_VERSION}")
highwater_module(serde/parquet_reader PARSER
  DEPS common/foundation/compress serde/data
  LIBRARIES PkgConfig::ZLIB PkgConfig::SNAPPY PkgConfig::ZSTD PkgConfig::LZ4
  TEST_DEPS serde/parquet)
highwater_module(serde/protobuf PARSER DEPS common/foundation/crypto serde/plain LIBRARIES PkgConfig::PROTOBUF
  COLD_FILES builtin_files edited_json features from_model linker option_text printer resolved_tree source_text syntax)
highwater_module(serde/registry
  DEPS common/auth/bearer common/foundation/crypto common/foundation/json common/http common/http/client serde/avro serde/json_schema
    serde/plain serde/protobuf)

# A library of its own, so that programs that use only the client need no Protobuf.
highwater_shared_library(serde exports.map)
target_link_libraries(highwater_serde INTERFACE highwater_client PRIVATE serde_registry)
set_property(TARGET highwater_serde PROPERTY LINK_LIBRARY_OVERRIDE "WHOLE_ARCHIVE,serde_registry,serde_plain,serde_data")
install(TARGETS highwater_serde EXPORT HighwaterSerde LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT serde)
install(EXPORT HighwaterSerde NAMESPACE Highwater:: DESTINATION ${highwater_package_folder} COMPONENT serde)
