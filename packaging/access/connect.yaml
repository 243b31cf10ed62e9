# The user of the Connect workers, for `highwater apply`. The names follow group.id and the three *.storage.topic keys.
# team.yaml adds the rights on a team's topics. With exactly.once.source.support, add Write on the transactional ids with the prefix connect-cluster-.
users:
  connect: {password: '${secret:connect}'}
acls:
  - {principal: 'User:connect', allow: [Create, Read, Write, DescribeConfigs], topic: connect-, pattern: prefixed}
  - {principal: 'User:connect', allow: [Read], group: connect-cluster}
  # To check that the owners of connectors still have their rights.
  - {principal: 'User:connect', allow: [Describe], cluster: true}
