highwater_room(services/connectors/mysql_binlog DEPS foundation/base foundation/crypto foundation/json
  LIBRARIES PkgConfig::ISAL PkgConfig::ZLIB PkgConfig::ZSTD)
highwater_parser_tests(services/connectors/mysql_binlog)
highwater_fuzz(services/connectors/mysql_binlog)
