# A team, for `highwater apply`: replace TEAM with its name. It owns the topics, subjects, groups, transactional ids and connectors that begin with `TEAM.`.
users:
  TEAM: {password: '${secret:TEAM}'}
acls:
  - {principal: 'User:TEAM', allow: [All], topic: TEAM., pattern: prefixed}
  - {principal: 'User:TEAM', allow: [All], group: TEAM., pattern: prefixed}
  - {principal: 'User:TEAM', allow: [All], transactional-id: TEAM., pattern: prefixed}
  # These groups stand for its connectors.
  - {principal: 'User:TEAM', allow: [All], group: connect-TEAM., pattern: prefixed}
  # To run statements, if the servers have highwater.sql.command.permission=DESCRIBE.
  - {principal: 'User:TEAM', allow: [Describe], topic: _confluent-ksql-default__command_topic}
  # Its connectors and queries run as the services' users.
  - {principal: 'User:connect', allow: [Create, Read, Write], topic: TEAM., pattern: prefixed}
  - {principal: 'User:connect', allow: [Read], group: connect-TEAM., pattern: prefixed}
  - {principal: 'User:sql-server', allow: [Read, Write, DescribeConfigs], topic: TEAM., pattern: prefixed}
