highwater_room(node/monitoring DEPS foundation/metrics http/server node LIBRARIES PkgConfig::CRYPTO)
target_compile_definitions(node_monitoring PRIVATE HIGHWATER_VERSION="${PROJECT_VERSION}")
