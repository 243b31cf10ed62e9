highwater_room(services/connectors/mysql_binlog DEPS foundation/base foundation/crypto foundation/json
  LIBRARIES PkgConfig::ISAL PkgConfig::ZLIB PkgConfig::ZSTD)
