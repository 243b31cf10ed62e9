highwater_component(sql USES common client serde toolkit streams service EXPORTS sql/expression sql/functions sql/syntax sql/types)

highwater_compile_together(sql_values sql/expression sql/functions sql/types)
highwater_compile_together(sql_queries sql/catalog sql/engine sql/execution sql/formats sql/migration sql/plan sql/pull)
highwater_compile_together(sql_service sql/runtime sql/server sql/shell sql/testing)

highwater_module(sql/syntax COLD)
highwater_module(sql/types DEPS common/foundation/crypto common/foundation/json serde/data serde/datetime sql/syntax LIBRARIES PkgConfig::ICU)
highwater_module(sql/functions
  DEPS common/foundation/crypto common/foundation/json common/foundation/regex common/http serde/datetime serde/plain sql/types
  LIBRARIES PkgConfig::XXHASH)
highwater_module(sql/expression DEPS serde/datetime sql/functions sql/syntax sql/types)
highwater_module(sql/catalog COLD DEPS common/foundation/json sql/expression sql/syntax sql/types)
highwater_module(sql/formats DEPS common/foundation/json serde/avro serde/cdc serde/datetime serde/plain serde/registry sql/catalog sql/types streams/operators)
highwater_module(sql/plan COLD DEPS sql/catalog sql/expression sql/functions sql/syntax sql/types)
highwater_module(sql/execution
  DEPS client/internal common/foundation/crypto common/foundation/json serde/cdc serde/datetime sql/catalog sql/expression sql/formats
    sql/plan sql/syntax sql/types streams/operators streams/state
  LIBRARIES PkgConfig::XXHASH)
highwater_module(sql/engine COLD DEPS common/foundation/crypto serde/cdc sql/catalog sql/execution sql/expression sql/formats sql/plan
  sql/syntax sql/types)
highwater_module(sql/migration COLD DEPS common/foundation/json sql/engine sql/execution sql/plan sql/syntax)
highwater_module(sql/pull
  DEPS serde/datetime sql/catalog sql/execution sql/expression sql/formats sql/plan sql/syntax sql/types streams/operators)
highwater_module(sql/pgwire COLD PARSER
  DEPS common/foundation/json serde/datetime sql/catalog sql/expression sql/functions sql/syntax sql/types
  HOT_FILES call connection copy encode message prepared results)
highwater_module(sql/pgwire/catalog COLD PARSER
  DEPS common/foundation/json sql/catalog sql/functions sql/pgwire sql/pull sql/syntax sql/types)
highwater_module(sql/runtime
  DEPS client/internal common/foundation/crypto common/foundation/regex common/http common/io/linux common/machines/supervisor
    common/protocol/api serde/cdc serde/datetime service/host service/topic_log sql/catalog sql/engine sql/execution sql/formats sql/migration sql/plan sql/pull sql/syntax sql/types
    streams/cuts streams/driver streams/operators streams/runtime streams/state
  COLD_FILES answer_watch capture_.* catch_up cluster command_.* cut_use earlier_tables persistent_queries processing_guarantee query_faults query_properties query_supervisor replacements row_writes server_group
    rows_topic settings source_routes spill_file staged_rows table_follower)
highwater_module(sql/server COLD
  DEPS toolkit/usage/admin toolkit/usage/map
    common/foundation/crypto common/foundation/json common/foundation/metrics common/http common/http/server common/io/linux common/protocol/api
    serde/cdc serde/datetime service/host service/registry_access sql/catalog sql/engine sql/formats sql/functions sql/plan sql/pull sql/runtime sql/syntax sql/types
    common/io sql/execution sql/pgwire sql/pgwire/catalog sql/shell streams/cuts streams/operators streams/runtime streams/state
  DEFINITIONS HIGHWATER_VERSION="${PROJECT_VERSION}"
  HOT_FILES conditions inserts object_splitter open_queries postgres_.* prepared_queries print queries read_cut result_writer
    streamed_results upstream
  ADMIN_FILES assertions connectors .*database_sources? definition_.* descriptions headless listings owner_routes queries_file scan_text source_.* topic_uses)
highwater_module(sql/testing ADMIN
  DEPS common/foundation/crypto common/foundation/json serde/datetime sql/catalog sql/engine sql/execution sql/formats sql/plan sql/syntax
    streams/driver
  LIBRARIES PkgConfig::RE2
  TEST_DEPS sql/expression sql/functions sql/migration sql/types)
highwater_module(sql/shell ADMIN
  DEPS toolkit/service_client common/foundation/json common/http common/io/linux serde/datetime sql/syntax sql/testing
  LIBRARIES PkgConfig::EDIT
  COLD_FILES result_printer table_text)

highwater_subcommand(service sql-server sql/server)
highwater_subcommand(command sql sql/shell)
