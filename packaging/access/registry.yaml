# The user of the Schema Registry, for `highwater apply`. The names follow kafkastore.topic.
users:
  registry: {password: '${secret:registry}'}
acls:
  - {principal: 'User:registry', allow: [Create, Read, Write, DescribeConfigs], topic: _schemas}
  - {principal: 'User:registry', allow: [Write], transactional-id: schema-registry-_schemas}
