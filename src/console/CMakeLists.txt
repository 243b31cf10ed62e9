highwater_component(console USES common client serde toolkit service connect sql)

# The web pages in console/ are bundled by esbuild from Debian's packages and compiled into the service.
file(GLOB_RECURSE console_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/console/src/*)
set(console_assets ${CMAKE_BINARY_DIR}/generated/console/embedded_assets.cc)
add_custom_command(OUTPUT ${console_assets}
  COMMAND python3 ${CMAKE_SOURCE_DIR}/console/bundle.py ${ESBUILD} ${console_assets}
  DEPENDS ${console_sources} ${CMAKE_SOURCE_DIR}/console/bundle.py
  COMMENT "Bundling the console")

highwater_compile_together(console console*)

highwater_module(console/oidc ADMIN PARSER DEPS common/foundation/crypto common/foundation/json common/http common/machines/sasl)
highwater_module(console/records
  DEPS common/foundation/crypto common/foundation/json serde/avro serde/json_schema serde/plain serde/protobuf serde/registry sql/expression
    sql/functions sql/syntax sql/types toolkit/records)
highwater_module(console ADMIN
  DEPS toolkit/activity toolkit/queries toolkit/records toolkit/service_client toolkit/usage toolkit/usage/admin client/internal common/auth/client common/foundation/crypto common/foundation/json common/foundation/wire common/http
    common/http/client common/http/server common/io/linux common/machines/sasl common/protocol/api connect/api console/oidc console/records serde/registry service/host sql/syntax
  GENERATED ${console_assets}
  COLD_FILES browse group_lags history import_route lag_history produce query_relay record_.* topic_reader topic_rules traffic.*)

highwater_subcommand(service console console)
