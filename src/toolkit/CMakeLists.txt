highwater_component(toolkit USES common client serde)

highwater_compile_together(toolkit_base toolkit/framework toolkit/queries)
highwater_compile_together(toolkit_decoding toolkit/decoders toolkit/records)
highwater_compile_together(toolkit_output toolkit/command toolkit/comparison toolkit/formats)
highwater_compile_together(toolkit_service_calls toolkit/activity toolkit/service_client toolkit/usage toolkit/usage/admin)

highwater_module(toolkit/framework COLD NO_EXCEPTIONS PARSER
  DEPS client/admin client/cluster client/library common/auth/providers common/io common/io/linux common/link common/protocol/api)
highwater_module(toolkit/formats NO_EXCEPTIONS
  DEPS toolkit/framework common/foundation/crypto common/foundation/wire common/machines/configs common/protocol/api common/protocol/messages
    common/protocol/records
  GENERATED ${SCHEMA_SHAPE_SOURCES})
highwater_module(toolkit/decoders PARSER DEPS common/foundation/json serde/plain serde/protobuf)
highwater_module(toolkit/records PARSER
  DEPS common/foundation/crypto common/foundation/json common/protocol/api serde/avro serde/plain serde/protobuf serde/registry toolkit/decoders toolkit/formats
    toolkit/framework)
highwater_module(toolkit/queries COLD NO_EXCEPTIONS DEPS toolkit/framework client/admin common/foundation/regex LIBRARIES PkgConfig::RE2)
highwater_module(toolkit/service_client ADMIN
  DEPS toolkit/framework client/admin client/health common/auth/bearer common/foundation/crypto common/foundation/json common/http
    common/http/client common/machines/sasl)
highwater_module(toolkit/usage/map COLD PARSER DEPS common/foundation/json common/protocol/api)
highwater_module(toolkit/usage ADMIN
  DEPS toolkit/framework toolkit/service_client toolkit/usage/map client/admin client/health common/foundation/json common/foundation/regex common/http
    common/http/client common/protocol/api common/protocol/messages)
highwater_module(toolkit/usage/admin ADMIN DEPS toolkit/usage client/internal)
highwater_module(toolkit/command NO_EXCEPTIONS
  DEPS client/health common/foundation/json common/io toolkit/framework toolkit/queries ADMIN_FILES remedy target)
highwater_module(toolkit/comparison ADMIN NO_EXCEPTIONS DEPS common/protocol/records toolkit/command toolkit/framework)
highwater_module(toolkit/activity ADMIN DEPS client/admin client/health client/lag common/foundation/json common/protocol/activity common/protocol/api)
