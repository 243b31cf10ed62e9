highwater_room(services/connectors/mysql DEPS services/connect/api LIBRARIES PkgConfig::MARIADB PkgConfig::SSL
  TEST_DEPS services/connectors/mysql_binlog)
