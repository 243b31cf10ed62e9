highwater_component(apply USES common client serde toolkit registry connect)

highwater_compile_together(apply apply*)

highwater_module(apply/file ADMIN PARSER DEPS common/foundation/crypto common/foundation/json common/protocol/api LIBRARIES PkgConfig::YAML)
highwater_module(apply/cluster ADMIN
  DEPS apply/file toolkit/framework toolkit/queries toolkit/service_client toolkit/usage toolkit/usage/admin toolkit/usage/map client/internal common/foundation/regex common/http
    common/machines/balance common/machines/metadata common/protocol/api connect/api registry/compatibility)
highwater_module(apply ADMIN DEPS apply/cluster apply/file toolkit/command toolkit/framework toolkit/service_client common/http)

highwater_subcommand(command apply apply)
highwater_subcommand(command export apply)
