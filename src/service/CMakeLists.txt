highwater_component(service USES common client serde)

highwater_module(service/host COLD
  DEPS client/internal common/auth/bearer common/auth/client common/auth/providers common/foundation/crypto common/foundation/json
    common/foundation/metrics common/http common/http/client common/http/server common/io common/io/linux common/io/linux/identity common/io/tls
    common/link common/machines/access common/machines/sasl common/protocol/api common/protocol/messages
  LIBRARIES crypt PkgConfig::CRYPTO)
highwater_module(service/main ADMIN
  DEPS common/auth/providers common/http common/io/linux common/io/tls common/program common/program/daemon common/program/launcher
    common/foundation/json service/host)
highwater_module(service/registry_access DEPS serde/registry service/host)
highwater_module(service/topic_log DEPS client/library common/io/linux common/machines/supervisor common/protocol/api)
