highwater_component(rest USES common client serde toolkit service)

highwater_module(rest/splitter PARSER)
highwater_module(rest
  DEPS client/internal common/auth/client common/foundation/crypto common/foundation/json common/http common/http/server common/io/linux
    common/protocol/api rest/splitter serde/registry service/host service/registry_access toolkit/usage/admin toolkit/usage/map
  LIBRARIES PkgConfig::ABSL_TIME
  ADMIN_FILES service v2_metadata v3_acls v3_clusters v3_configs v3_groups v3_partitions v3_topics)

highwater_subcommand(service rest rest)
