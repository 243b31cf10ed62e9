highwater_room(services/connectors/mysql DEPS services/connect/api io/tls LIBRARIES PkgConfig::MARIADB PkgConfig::SSL
  TEST_DEPS services/connectors/mysql_binlog)
