highwater_component(connect USES common client serde toolkit service
  EXPORTS connect/api connect/connectors/web/client connect/runtime/cluster connect/runtime/config)

highwater_compile_together(connect_runtime connect/runtime/cluster connect/runtime/config connect/runtime/converters
  connect/runtime/storage connect/runtime/tasks connect/runtime/transforms)
highwater_compile_together(connect_commands connect/cli connect/internal_topics connect/migration/*)
highwater_compile_together(connect_databases connect/connectors/jdbc/database connect/connectors/mysql/catalog
  connect/connectors/mysql/client connect/connectors/origins connect/connectors/postgres/catalog connect/connectors/postgres/client)
highwater_compile_together(connect_iceberg connect/connectors/iceberg/*)
highwater_compile_together(connect_jdbc connect/connectors/jdbc/*)
highwater_compile_together(connect_mysql connect/connectors/mysql/*)
highwater_compile_together(connect_postgres connect/connectors/capture connect/connectors/postgres/source)
highwater_compile_together(connect_files connect/connectors/datagen connect/connectors/files/* connect/connectors/web/*)
highwater_compile_together(connect_verify connect/verify*)

highwater_module(connect/api PARSER
  DEPS common/auth/providers common/foundation/crypto common/foundation/json common/foundation/metrics common/http serde/cdc serde/datetime
    serde/plain)
highwater_module(connect/runtime/converters PARSER DEPS common/foundation/json common/http connect/api serde/plain serde/protobuf serde/registry)
highwater_module(connect/runtime/transforms
  DEPS common/foundation/json common/foundation/regex common/http connect/api serde/cdc serde/datetime serde/plain)
highwater_module(connect/runtime/config COLD
  DEPS toolkit/usage/map client/internal common/auth/bearer common/auth/providers common/foundation/json common/foundation/regex
    common/http connect/api connect/runtime/converters connect/runtime/transforms serde/cdc service/host service/topic_log
  TEST_LIBRARIES all_connectors)
highwater_module(connect/runtime/storage PARSER DEPS common/foundation/json common/io/linux connect/api service/topic_log)
highwater_module(connect/runtime/tasks
  DEPS client/internal common/foundation/regex common/http common/io/linux common/machines/supervisor common/protocol/api connect/api
    connect/runtime/config connect/runtime/converters connect/runtime/storage connect/runtime/transforms serde/cdc serde/plain
    service/host)
highwater_module(connect/runtime/cluster COLD
  DEPS common/foundation/metrics common/http common/protocol/api connect/api connect/runtime/config connect/runtime/storage
    connect/runtime/tasks serde/cdc
  DEFINITIONS HIGHWATER_VERSION="${PROJECT_VERSION}")
highwater_module(connect/connectors/capture
  DEPS client/internal client/library common/foundation/crypto common/foundation/json common/foundation/regex common/http connect/api serde/cdc serde/plain
  TEST_DEPS connect/connectors/table_copy
  COLD_FILES options signal_topic signals stated_ids stored_filters validation)
highwater_module(connect/connectors/origins DEPS common/foundation/crypto common/http connect/api serde/cdc)
highwater_module(connect/connectors/table_copy DEPS common/http connect/api connect/connectors/origins serde/cdc)
highwater_module(connect/connectors/iceberg/table PARSER
  DEPS common/foundation/crypto common/foundation/json common/http connect/api serde/avro serde/cdc serde/datetime serde/parquet serde/plain
  COLD_FILES evolution manifest_list metadata name_mapping)
highwater_module(connect/connectors/iceberg/scan PARSER
  DEPS common/foundation/json connect/api connect/connectors/iceberg/table serde/parquet_reader
  LIBRARIES PkgConfig::XXHASH
  TEST_DEPS serde/avro serde/parquet)
highwater_module(connect/connectors/postgres/client DEPS common/foundation/json connect/api serde/datetime LIBRARIES PkgConfig::PQ)
highwater_module(connect/connectors/postgres/catalog COLD DEPS common/foundation/json connect/connectors/postgres/client)
highwater_module(connect/connectors/web/client DEPS common/http common/http/client connect/api)
highwater_module(connect/connectors/iceberg/sink CONNECTORS iceberg
  DEPS common/foundation/compress common/foundation/crypto common/foundation/json common/foundation/regex common/http common/io/linux
    common/object_store connect/api connect/connectors/iceberg/scan connect/connectors/iceberg/table connect/connectors/origins
    connect/connectors/table_copy connect/connectors/web/client serde/cdc serde/parquet
  COLD_FILES append cloud_options connector history options request_signer rest_.* row_remover schema_changes storage)
highwater_module(connect/connectors/mysql/client
  DEPS common/http common/io/tls connect/api
  LIBRARIES PkgConfig::MARIADB PkgConfig::SSL
  TEST_DEPS connect/connectors/mysql/binlog)
highwater_module(connect/connectors/mysql/catalog COLD DEPS connect/api connect/connectors/mysql/client)
highwater_module(connect/connectors/jdbc/database PARSER
  DEPS common/foundation/regex common/http connect/api connect/connectors/mysql/client connect/connectors/postgres/client)
highwater_module(connect/connectors/jdbc/sink PARSER CONNECTORS jdbc_sink
  DEPS common/foundation/crypto common/http common/io/linux connect/api connect/connectors/jdbc/database connect/connectors/mysql/catalog
    connect/connectors/mysql/client connect/connectors/origins connect/connectors/postgres/catalog connect/connectors/postgres/client serde/cdc
    connect/connectors/table_copy serde/datetime serde/plain
  TEST_DEPS common/foundation/regex
  COLD_FILES connector evolution options row_remover side_tables .*_sql)
highwater_module(connect/connectors/jdbc/source PARSER CONNECTORS jdbc_source
  DEPS common/foundation/crypto common/foundation/json common/foundation/regex common/http connect/api connect/connectors/jdbc/database
    connect/connectors/mysql/catalog connect/connectors/mysql/client connect/connectors/postgres/catalog connect/connectors/postgres/client serde/datetime
  COLD_FILES .*_catalog connector options)
highwater_module(connect/connectors/mysql/binlog PARSER
  DEPS common/foundation/crypto common/foundation/json connect/api
  LIBRARIES PkgConfig::ISAL PkgConfig::ZLIB PkgConfig::ZSTD)
highwater_module(connect/connectors/mysql/schema COLD PARSER DEPS common/foundation/json serde/cdc serde/data)
highwater_module(connect/connectors/mysql/types PARSER
  DEPS connect/api connect/connectors/capture connect/connectors/mysql/binlog connect/connectors/mysql/schema serde/datetime)
highwater_module(connect/connectors/mysql/source PARSER CONNECTORS mysql_source
  DEPS client/internal common/foundation/crypto common/foundation/json common/http connect/api connect/connectors/capture connect/connectors/mysql/binlog
    connect/connectors/mysql/catalog connect/connectors/mysql/client connect/connectors/mysql/schema connect/connectors/mysql/types serde/cdc
  COLD_FILES added_tables chunk_query connector definition.* history.* obstacles old_offsets options schema_changes server
  ADMIN_FILES setup)
highwater_module(connect/connectors/postgres/source PARSER CONNECTORS postgres_source
  DEPS common/foundation/crypto common/foundation/json common/http common/io/linux connect/api connect/connectors/capture
    connect/connectors/postgres/catalog connect/connectors/postgres/client serde/cdc serde/datetime
  COLD_FILES catalog catalog_poll column_history connector descriptions handover history obstacles options publication table_watch
  ADMIN_FILES setup)
highwater_module(connect/verify/comparison DEPS common/foundation/crypto common/foundation/json common/http connect/api serde/datetime)
highwater_module(connect/verify/repair COLD DEPS connect/verify/comparison)
highwater_module(connect/verify COLD
  DEPS client/internal common/foundation/json common/http common/io/linux connect/api connect/connectors/capture connect/connectors/iceberg/scan
    connect/connectors/iceberg/sink connect/connectors/jdbc/database connect/connectors/jdbc/sink connect/connectors/jdbc/source
    connect/connectors/mysql/catalog connect/connectors/mysql/client connect/connectors/mysql/source connect/connectors/postgres/catalog
    connect/connectors/postgres/client connect/connectors/postgres/source connect/connectors/table_copy connect/connectors/web/elasticsearch
    connect/runtime/cluster connect/runtime/config connect/runtime/tasks connect/verify/comparison connect/verify/repair serde/cdc
  HOT_FILES .*database elasticsearch_target iceberg_target probe record_keys survey table_route)
highwater_module(connect/migration/plan ADMIN DEPS common/foundation/json common/http connect/api)
highwater_module(connect/migration/command ADMIN
  DEPS toolkit/framework toolkit/service_client common/http common/io/linux common/program connect/api connect/migration/plan)
highwater_module(connect/runtime/rest ADMIN
  DEPS toolkit/usage/map common/foundation/json common/foundation/regex common/http common/http/server common/program
    common/protocol/api connect/api connect/connectors/capture connect/connectors/mysql/source connect/connectors/postgres/source
    connect/migration/plan connect/runtime/cluster connect/runtime/config
    connect/runtime/storage connect/runtime/tasks connect/verify service/host)
highwater_module(connect/connectors/files/local CONNECTORS file DEPS common/io/linux connect/api)
highwater_module(connect/connectors/datagen CONNECTORS datagen
  DEPS common/foundation/json common/http connect/api connect/connectors/files/local serde/avro
  TEST_DEPS common/foundation/regex)
highwater_module(connect/connectors/files/writer
  DEPS common/foundation/compress common/foundation/json common/http connect/api serde/avro serde/datetime serde/parquet serde/plain)
highwater_module(connect/connectors/files/hdfs CONNECTORS hdfs
  DEPS common/foundation/crypto common/http connect/api connect/connectors/files/writer connect/connectors/web/client)
highwater_module(connect/connectors/files/s3 CONNECTORS s3
  DEPS common/foundation/crypto common/http common/object_store connect/api connect/connectors/files/writer connect/connectors/web/client)
highwater_module(connect/connectors/web/elasticsearch CONNECTORS elasticsearch
  DEPS common/foundation/crypto common/foundation/json common/http connect/api connect/connectors/origins connect/connectors/table_copy
    connect/connectors/web/client serde/cdc serde/datetime serde/plain)
highwater_module(connect/connectors/web/http CONNECTORS http
  DEPS common/foundation/regex common/http connect/api connect/connectors/web/client)
highwater_module(connect/cli ADMIN DEPS toolkit/command toolkit/comparison toolkit/service_client common/http common/io/linux common/program
  connect/api connect/migration/command serde/datetime)
highwater_module(connect/internal_topics ADMIN
  DEPS toolkit/framework common/auth/providers common/protocol/api connect/runtime/config service/host)

# For the tests that validate the configurations of real connectors.
add_library(all_connectors STATIC)
highwater_connector_table(all_connectors connect)
set_target_properties(all_connectors PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)

highwater_subcommand(service connect connect/runtime/rest)
highwater_subcommand(command connector connect/cli)
highwater_subcommand(command connect-internal-topics connect/internal_topics)
