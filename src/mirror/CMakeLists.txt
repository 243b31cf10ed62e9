highwater_component(mirror USES common client serde toolkit service connect)

highwater_compile_together(mirror_copy mirror/clusters mirror/connector mirror/copier mirror/inventory mirror/machine
  mirror/mirror_maker/connectors)
highwater_compile_together(mirror_commands mirror/cli mirror/mirror_maker/command)

highwater_module(mirror/clusters COLD DEPS client/internal common/auth/providers common/foundation/regex common/http
  common/io/linux common/protocol/api connect/api)
highwater_module(mirror/inventory COLD DEPS common/foundation/crypto common/foundation/json common/protocol/api mirror/clusters)
highwater_module(mirror/cli ADMIN
  DEPS toolkit/command toolkit/comparison toolkit/framework toolkit/queries toolkit/service_client client/internal common/auth/bearer common/http common/io/linux
    common/io/tls common/link common/machines/sasl common/program common/protocol/api common/protocol/messages common/protocol/records connect/api
    mirror/clusters mirror/inventory mirror/machine serde/datetime
  COLD_FILES partition_comparison partition_reader)
highwater_module(mirror/machine DEPS client/internal common/foundation/json TEST_DEPS mirror/inventory)
highwater_module(mirror/copier DEPS client/internal common/link common/protocol/messages common/protocol/records mirror/machine)
highwater_module(mirror/connector COLD CONNECTORS offset_mirror
  DEPS client/internal common/auth/bearer common/http common/io/linux common/protocol/api common/protocol/messages
    connect/api connect/connectors/web/client common/protocol/records mirror/clusters mirror/copier mirror/inventory mirror/machine service/host)
highwater_module(mirror/mirror_maker/command ADMIN
  DEPS common/auth/providers common/foundation/regex common/http connect/api connect/runtime/cluster connect/runtime/config service/host
    service/main)
highwater_module(mirror/mirror_maker/connectors PARSER CONNECTORS mirror_maker
  DEPS client/internal common/foundation/crypto common/foundation/wire common/http common/io/linux common/protocol/api connect/api
    mirror/clusters mirror/copier mirror/machine)

highwater_subcommand(command mirror mirror/cli)
highwater_subcommand(command mirror-maker mirror/mirror_maker/command)
highwater_subcommand(command connect-mirror-maker mirror/mirror_maker/command)  # with Apache's exit statuses
