highwater_component(registry USES common client serde toolkit service EXPORTS registry/compatibility)

highwater_compile_together(registry_service registry/compatibility registry/operations registry/server registry/state)

highwater_module(registry/compatibility COLD DEPS common/foundation/json serde/avro serde/json_schema serde/protobuf serde/registry)
highwater_module(registry/state DEPS common/foundation/crypto common/foundation/json serde/registry LIBRARIES PkgConfig::CRYPTO)
highwater_module(registry/operations COLD PARSER
  DEPS common/foundation/crypto registry/compatibility registry/state serde/avro serde/json_schema serde/protobuf serde/registry)
highwater_module(registry/server
  DEPS toolkit/usage/map common/foundation/crypto common/foundation/metrics common/http/server common/io/linux common/protocol/api
    registry/operations registry/state service/host service/topic_log
  DEFINITIONS HIGHWATER_VERSION="${PROJECT_VERSION}")
highwater_module(registry/cli ADMIN DEPS toolkit/framework toolkit/service_client common/foundation/json common/http)

highwater_subcommand(service registry registry/server)
highwater_subcommand(command schema registry/cli)
