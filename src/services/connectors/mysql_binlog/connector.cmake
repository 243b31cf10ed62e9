highwater_room(services/connectors/mysql_binlog DEPS foundation/base LIBRARIES PkgConfig::ZSTD PkgConfig::ZLIB)
