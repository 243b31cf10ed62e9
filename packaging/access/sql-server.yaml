# The user of the SQL servers, for `highwater apply`. The names follow ksql.service.id, which is default_.
# team.yaml adds the rights on a team's topics.
users:
  sql-server: {password: '${secret:sql-server}'}
acls:
  - {principal: 'User:sql-server', allow: [Create, Read, Write, Delete, DescribeConfigs], topic: _confluent-ksql-default_, pattern: prefixed}
  - {principal: 'User:sql-server', allow: [Read, Delete], group: _confluent-ksql-default_, pattern: prefixed}
  - {principal: 'User:sql-server', allow: [Write], transactional-id: _confluent-ksql-default_, pattern: prefixed}
  - {principal: 'User:sql-server', allow: [Create, Write], topic: default_ksql_processing_log}
  # To check that the owners of queries still have their rights.
  - {principal: 'User:sql-server', allow: [Describe], cluster: true}
