# A test of machines/log replaces operator new, which would affect the others of its program.
highwater_component(broker USES common TEST_GROUPS broker/machines broker/machines/log broker/engine broker/recovery)

highwater_compile_together(broker_machines_cluster broker/machines/auto_balance broker/machines/controller broker/machines/raft)
highwater_compile_together(broker_machines_coordinators broker/machines/coordination broker/machines/group broker/machines/share
  broker/machines/share_state broker/machines/txn)
highwater_compile_together(broker_machines_partitions broker/machines/disk broker/machines/liveness broker/machines/log
  broker/machines/quota broker/machines/recovery broker/machines/replica broker/machines/restore broker/machines/schema
  broker/machines/tiering)
highwater_compile_together(broker_engine_files broker/engine/log/journal broker/engine/remote/storage broker/engine/routing)
highwater_compile_together(broker_engine_quorum broker/engine/quorum broker/engine/quorum/auto_balance broker/engine/quorum/controller
  broker/engine/quorum/liveness broker/engine/quorum/membership broker/engine/quorum/raft)
highwater_compile_together(broker_engine_replicas broker/engine/cleaner broker/engine/replication/partition
  broker/engine/replication/replica_manager)
highwater_compile_together(broker_engine_readers broker/engine/coordination broker/engine/remote/copies broker/engine/remote/reads
  broker/engine/replication/fetcher broker/engine/share)
highwater_compile_together(broker_engine_maintenance broker/engine/remote/catalog broker/recovery/bucket
  broker/engine/remote/tiering broker/engine/replication/in_sync broker/recovery/repair)
highwater_compile_together(broker_server broker/server/*)
highwater_compile_together(broker_recovery_commands broker/recovery/backup broker/recovery/offline)
highwater_compile_together(broker_node_commands broker/node/format broker/node/init broker/node/process
  broker/node/scripts)

highwater_module(broker/machines/liveness NO_EXCEPTIONS PARSER DEPS common/foundation/wire)
highwater_module(broker/machines/quota NO_EXCEPTIONS DEPS common/machines/metadata)
highwater_module(broker/machines/controller NO_EXCEPTIONS
  DEPS broker/machines/liveness broker/machines/quota common/foundation/crypto common/machines/access common/machines/configs
    common/machines/metadata common/protocol/api common/protocol/messages
  LIBRARIES PkgConfig::ABSL
  TEST_DEPS common/foundation/wire)
highwater_module(broker/machines/auto_balance NO_EXCEPTIONS
  DEPS broker/machines/controller common/machines/balance common/machines/configs common/machines/metadata common/protocol/messages)
highwater_module(broker/machines/coordination NO_EXCEPTIONS DEPS common/foundation/wire common/machines/metadata)
highwater_module(broker/machines/share_state NO_EXCEPTIONS
  DEPS broker/machines/coordination common/protocol/api common/protocol/messages
  TEST_DEPS common/machines/metadata)
highwater_module(broker/machines/group NO_EXCEPTIONS
  DEPS broker/machines/coordination broker/machines/share_state common/foundation/wire common/machines/configs common/machines/metadata
    common/protocol/api common/protocol/messages
  LIBRARIES PkgConfig::ABSL PkgConfig::XXHASH PkgConfig::RE2)
highwater_module(broker/machines/log NO_EXCEPTIONS
  DEPS common/foundation/compress common/foundation/crypto common/protocol/api common/protocol/records
  LIBRARIES PkgConfig::ABSL PkgConfig::XXHASH)
highwater_module(broker/machines/disk NO_EXCEPTIONS)
highwater_module(broker/machines/raft NO_EXCEPTIONS DEPS common/protocol/api common/protocol/messages)
highwater_module(broker/machines/recovery NO_EXCEPTIONS DEPS common/protocol/records)
highwater_module(broker/machines/replica NO_EXCEPTIONS LIBRARIES PkgConfig::ABSL)
highwater_module(broker/machines/schema NO_EXCEPTIONS PARSER
  DEPS common/foundation/json common/machines/configs common/protocol/records
  LIBRARIES PkgConfig::ABSL)
highwater_module(broker/machines/share NO_EXCEPTIONS
  DEPS broker/machines/share_state common/machines/configs common/machines/metadata common/protocol/api common/protocol/records)
highwater_module(broker/machines/tiering NO_EXCEPTIONS
  DEPS broker/machines/log common/foundation/wire common/protocol/messages common/protocol/records
  LIBRARIES PkgConfig::ABSL)
highwater_module(broker/machines/restore NO_EXCEPTIONS DEPS broker/machines/log broker/machines/tiering
  TEST_DEPS broker/machines/recovery)
highwater_module(broker/machines/txn NO_EXCEPTIONS
  DEPS broker/machines/coordination common/machines/configs common/protocol/api common/protocol/messages
  TEST_DEPS common/machines/metadata)
highwater_module(broker/auth COLD
  DEPS common/auth/settings common/foundation/crypto common/io common/io/linux common/io/linux/identity common/io/linux/ldap common/io/tls
    common/machines/access common/machines/metadata common/machines/sasl common/protocol/api)
highwater_module(broker/engine/log/journal NO_EXCEPTIONS
  DEPS common/foundation/crypto common/io common/protocol/records
  TEST_DEPS common/io/sim)
highwater_module(broker/engine/log/storage NO_EXCEPTIONS
  FOLDERS commit compaction disk files opening reading retention segments transactions
  DEPS broker/engine/log/journal broker/machines/disk broker/machines/log broker/machines/recovery broker/machines/replica
    broker/machines/tiering common/foundation/compress common/foundation/crypto common/foundation/metrics common/io common/machines/configs
    common/protocol/api common/protocol/records
  TEST_DEPS common/io/sim)
highwater_module(broker/engine/routing NO_EXCEPTIONS DEPS common/io)
highwater_module(broker/engine/quorum/metadata_log NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/routing broker/machines/controller broker/machines/log broker/machines/raft
    common/foundation/crypto common/foundation/wire common/io common/machines/metadata common/protocol/messages common/protocol/records
  TEST_DEPS common/io/linux)
highwater_module(broker/engine/quorum/raft COLD NO_EXCEPTIONS
  DEPS broker/engine/quorum/metadata_log broker/machines/controller broker/machines/raft common/foundation/metrics common/io common/link
    common/machines/metadata common/protocol/api common/protocol/messages)
highwater_module(broker/engine/quorum/controller COLD NO_EXCEPTIONS
  DEPS broker/engine/quorum/metadata_log broker/engine/quorum/raft broker/engine/routing broker/machines/controller
    common/foundation/metrics common/io common/link common/machines/configs common/machines/metadata common/protocol/api
    common/protocol/messages
  TEST_DEPS common/io/sim)
highwater_module(broker/engine/quorum/membership COLD NO_EXCEPTIONS
  DEPS broker/engine/quorum/controller broker/engine/quorum/metadata_log broker/engine/quorum/raft broker/engine/routing
    common/foundation/wire common/io common/link common/machines/access common/machines/metadata common/protocol/api
    common/protocol/messages)
highwater_module(broker/engine/log/dirs COLD NO_EXCEPTIONS
  DEPS broker/engine/log/journal broker/engine/log/storage broker/engine/routing broker/machines/log broker/machines/recovery
    common/foundation/crypto common/io common/protocol/records
  TEST_DEPS broker/engine/test_node)
highwater_module(broker/engine/replication/partition NO_EXCEPTIONS
  DEPS broker/engine/log/dirs broker/engine/log/storage broker/machines/liveness broker/machines/log broker/machines/recovery
    broker/machines/replica broker/machines/schema common/io common/machines/configs common/machines/metadata common/protocol/api
    common/foundation/compress common/protocol/records
  LIBRARIES PkgConfig::ABSL
  TEST_DEPS broker/engine/test_node)
highwater_module(broker/engine/cleaner NO_EXCEPTIONS
  DEPS broker/engine/log/dirs broker/engine/log/storage broker/engine/replication/partition broker/engine/routing
    broker/machines/log broker/machines/replica common/io
  TEST_DEPS broker/engine/test_node common/protocol/records)
highwater_module(broker/recovery/integrity NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/replication/partition broker/machines/log common/io common/protocol/records
  TEST_DEPS common/io/sim)
highwater_module(broker/engine/replication/replica_manager NO_EXCEPTIONS
  DEPS broker/engine/cleaner broker/engine/log/dirs broker/recovery/integrity broker/engine/log/journal broker/engine/log/storage
    broker/engine/replication/partition broker/engine/routing broker/machines/log broker/machines/quota broker/machines/recovery
    broker/machines/replica common/io common/machines/configs common/machines/metadata common/protocol/api common/protocol/records
  LIBRARIES PkgConfig::ABSL
  TEST_DEPS broker/engine/test_node common/io/linux common/io/sim)
highwater_module(broker/engine/coordination NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/quorum/membership broker/engine/quorum/metadata_log broker/engine/replication/partition
    broker/engine/replication/replica_manager broker/engine/routing broker/machines/coordination broker/machines/group
    broker/machines/share_state broker/machines/txn common/io common/link common/machines/metadata common/protocol/api
    common/protocol/messages common/protocol/records
  TEST_DEPS broker/engine/test_node common/io/sim)
highwater_module(broker/engine/quorum/liveness COLD NO_EXCEPTIONS
  DEPS broker/engine/quorum/controller broker/engine/quorum/metadata_log broker/engine/quorum/raft broker/machines/liveness
    broker/machines/replica common/foundation/wire common/io common/link common/machines/metadata common/protocol/messages)
highwater_module(broker/engine/quorum COLD NO_EXCEPTIONS
  DEPS broker/engine/quorum/controller broker/engine/quorum/liveness broker/engine/quorum/membership broker/engine/quorum/metadata_log
    broker/engine/quorum/raft broker/machines/controller broker/machines/raft common/foundation/metrics common/io common/machines/metadata
  TEST_DEPS broker/engine/routing common/foundation/wire common/io/linux common/io/sim common/protocol/api common/protocol/messages
    common/protocol/records)
highwater_module(broker/engine/quorum/auto_balance COLD NO_EXCEPTIONS
  DEPS broker/engine/quorum/controller broker/engine/quorum/metadata_log broker/machines/auto_balance common/io common/link
    common/protocol/messages)
highwater_module(broker/engine/remote/storage NO_EXCEPTIONS PARSER
  DEPS common/foundation/compress common/foundation/crypto common/foundation/json common/foundation/wire common/io common/machines/configs
    common/protocol/api common/protocol/records
  LIBRARIES PkgConfig::CRYPTO PkgConfig::ZSTD
  TEST_DEPS common/io/sim)
highwater_module(broker/recovery/bucket COLD NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/remote/storage broker/machines/log broker/machines/restore broker/machines/tiering common/io
    common/machines/configs common/protocol/records)
highwater_module(broker/engine/remote/catalog COLD NO_EXCEPTIONS
  DEPS broker/engine/coordination broker/recovery/integrity broker/engine/remote/storage broker/engine/replication/partition
    common/foundation/crypto common/io common/machines/configs common/machines/metadata common/protocol/api)
highwater_module(broker/engine/remote/reads NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/remote/storage broker/engine/replication/partition broker/machines/log broker/machines/quota
    broker/machines/tiering common/protocol/records
  TEST_DEPS broker/engine/test_node common/io/sim)
highwater_module(broker/engine/remote/copies NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/remote/reads broker/engine/remote/storage broker/engine/replication/partition
    broker/engine/replication/replica_manager broker/engine/routing broker/machines/log broker/machines/tiering common/io
    common/machines/configs common/machines/metadata common/protocol/records
  TEST_DEPS broker/recovery/integrity broker/recovery/repair broker/engine/test_node common/io/sim)
highwater_module(broker/engine/remote/tiering COLD NO_EXCEPTIONS
  DEPS broker/engine/coordination broker/recovery/integrity broker/engine/log/storage broker/engine/quorum/membership
    broker/engine/quorum/metadata_log broker/recovery/bucket broker/engine/remote/storage
    broker/engine/replication/partition broker/engine/replication/replica_manager broker/engine/routing
    broker/machines/controller broker/machines/log broker/machines/quota broker/machines/restore broker/machines/tiering common/io
    broker/machines/recovery common/link common/machines/configs
    common/machines/metadata common/protocol/api common/protocol/messages common/protocol/records)
highwater_module(broker/engine/replication/fetcher NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/quorum/metadata_log broker/engine/replication/partition
    broker/engine/replication/replica_manager broker/engine/routing broker/machines/log broker/machines/replica common/foundation/crypto
    common/io common/link common/machines/configs common/machines/metadata common/protocol/api common/protocol/messages
    common/protocol/records
  LIBRARIES PkgConfig::ABSL
  TEST_DEPS broker/engine/remote/copies broker/engine/test_node common/foundation/wire common/io/sim)
highwater_module(broker/engine/replication/in_sync COLD NO_EXCEPTIONS
  DEPS broker/engine/quorum/membership broker/engine/replication/replica_manager common/io common/protocol/api common/protocol/messages)
highwater_module(broker/recovery/repair COLD NO_EXCEPTIONS
  DEPS broker/engine/log/dirs broker/recovery/integrity broker/engine/log/storage broker/engine/quorum/membership
    broker/engine/replication/partition broker/engine/replication/replica_manager broker/machines/log broker/machines/replica common/io
    common/link common/machines/metadata common/protocol/api common/protocol/messages
  TEST_DEPS broker/engine/test_node common/io/sim common/protocol/records)
highwater_module(broker/engine/share NO_EXCEPTIONS
  DEPS broker/engine/coordination broker/engine/quorum/membership broker/engine/replication/partition
    broker/engine/replication/replica_manager broker/engine/routing broker/machines/log broker/machines/share broker/machines/share_state
    common/foundation/metrics common/io common/link common/machines/metadata common/protocol/api common/protocol/messages
  TEST_DEPS broker/engine/remote/reads broker/engine/test_node)
highwater_module(broker/engine/test_node FOR_TESTS
  DEPS broker/engine/cleaner broker/engine/log/dirs broker/engine/log/journal broker/engine/log/storage
    broker/engine/replication/replica_manager broker/engine/routing common/io common/io/sim common/protocol/records
  LIBRARIES doctest_main)
highwater_module(broker/server/network NO_EXCEPTIONS PARSER
  DEPS broker/auth broker/engine/log/storage broker/engine/quorum/metadata_log broker/engine/replication/partition broker/engine/routing
    broker/machines/controller broker/machines/quota common/foundation/metrics common/foundation/wire common/io common/io/tls
    common/machines/access common/machines/metadata common/machines/sasl common/protocol/api common/protocol/messages
    broker/machines/liveness common/foundation/json common/protocol/activity
  LIBRARIES PkgConfig::ABSL
  TEST_DEPS common/io/sim)
highwater_module(broker/server/handlers COLD NO_EXCEPTIONS
  DEPS broker/auth broker/engine/coordination broker/engine/log/storage broker/engine/quorum/controller broker/engine/quorum/membership
    broker/engine/quorum/metadata_log broker/engine/quorum/raft broker/engine/replication/partition
    broker/engine/replication/replica_manager broker/engine/share broker/machines/controller broker/machines/group
    broker/machines/liveness broker/machines/replica broker/machines/share broker/machines/share_state broker/machines/txn
    broker/server/network common/foundation/compress common/protocol/activity
    common/foundation/crypto common/foundation/regex common/foundation/wire common/io common/machines/access common/machines/configs
    common/machines/metadata common/protocol/api common/protocol/messages common/protocol/records
  LIBRARIES PkgConfig::ABSL PkgConfig::RE2
  HOT_FILES "(0[0-38]|12|2[2-8]|56|68|7[689])_.*" fetch_sessions cluster_view negative_sizes share_call share_state_handlers wanted_topic
  TEST_DEPS broker/engine/cleaner broker/engine/log/dirs broker/engine/routing broker/engine/test_node common/io/sim)
highwater_module(broker/node COLD NO_EXCEPTIONS
  DEPS broker/auth broker/engine/coordination broker/engine/cleaner broker/engine/log/dirs broker/engine/log/journal
    broker/engine/log/storage broker/engine/quorum broker/engine/quorum/auto_balance broker/engine/quorum/controller
    broker/engine/quorum/liveness broker/engine/quorum/membership broker/engine/quorum/metadata_log broker/engine/quorum/raft
    broker/engine/remote/catalog broker/engine/remote/copies broker/engine/remote/reads broker/engine/remote/storage
    broker/engine/remote/tiering broker/engine/replication/fetcher broker/engine/replication/in_sync broker/engine/replication/partition
    broker/recovery/repair broker/engine/replication/replica_manager broker/engine/routing broker/engine/share
    broker/machines/group broker/machines/liveness broker/machines/quota broker/machines/recovery
    broker/machines/replica broker/machines/schema broker/machines/txn
    broker/server/handlers broker/server/network common/auth/bearer common/auth/client common/auth/providers common/foundation/crypto
    common/http common/http/client common/io common/io/linux/identity common/io/tls common/link common/machines/access
    common/machines/configs common/machines/metadata common/machines/sasl common/protocol/api common/protocol/messages
  TEST_DEPS broker/node/config)
highwater_module(broker/node/config COLD PARSER DEPS common/auth/providers common/machines/configs common/machines/metadata common/machines/sasl
  common/program)
highwater_module(broker/node/format ADMIN
  DEPS broker/engine/quorum/metadata_log broker/engine/quorum/raft broker/machines/raft broker/node common/link common/protocol/api
    common/protocol/messages
    broker/node/config common/foundation/crypto common/io common/io/linux common/machines/configs common/machines/metadata)
highwater_module(broker/recovery/offline ADMIN
  DEPS broker/engine/log/dirs broker/engine/log/journal broker/engine/log/storage broker/engine/quorum/metadata_log
    broker/engine/remote/storage broker/machines/restore broker/machines/tiering broker/node broker/node/config broker/recovery/bucket
    broker/recovery/integrity common/io common/io/linux common/machines/configs common/protocol/api)
highwater_module(broker/recovery/backup COLD
  DEPS broker/recovery/bucket
    broker/engine/log/dirs broker/engine/log/journal broker/engine/log/storage broker/engine/quorum/metadata_log broker/machines/log
    broker/recovery/integrity broker/machines/recovery common/machines/metadata
    broker/machines/restore broker/machines/txn broker/node broker/node/config broker/recovery/offline common/foundation/crypto
    common/io common/io/linux common/machines/configs
    common/protocol/api common/protocol/records
  ADMIN_FILES .*_command commands node_directories restoring_user root_files
  TEST_DEPS common/io/sim)
highwater_module(broker/node/init ADMIN
  DEPS broker/engine/log/journal broker/engine/quorum/metadata_log broker/node broker/node/config common/auth/providers
    common/auth/settings common/io common/io/linux common/machines/configs common/machines/metadata common/machines/sasl)
highwater_module(broker/node/monitoring
  DEPS broker/engine/coordination broker/engine/cleaner broker/engine/log/journal broker/engine/quorum broker/engine/quorum/metadata_log
    broker/engine/remote/reads broker/engine/remote/tiering broker/engine/replication/fetcher broker/engine/replication/partition
    broker/recovery/repair broker/engine/share broker/machines/group broker/node broker/server/handlers broker/server/network common/foundation/metrics
    common/http common/http/server common/io common/io/linux common/link common/machines/configs common/machines/metadata
    common/protocol/api common/protocol/messages
  LIBRARIES PkgConfig::CRYPTO
  DEFINITIONS HIGHWATER_VERSION="${PROJECT_VERSION}")
highwater_module(broker/node/process ADMIN
  DEPS broker/engine/log/dirs broker/engine/quorum/metadata_log broker/engine/remote/storage broker/machines/raft broker/machines/recovery
    broker/node broker/node/config
    broker/node/format broker/node/monitoring broker/server/network common/foundation/crypto common/io common/io/linux
    common/io/linux/identity common/io/tls common/machines/configs common/machines/metadata common/object_store common/program common/program/daemon
    common/foundation/json common/program/launcher
  LIBRARIES Threads::Threads
  DEFINITIONS HIGHWATER_VERSION="${PROJECT_VERSION}")
highwater_module(broker/node/scripts ADMIN
  DEPS broker/node broker/node/config broker/node/process common/auth/providers common/machines/configs
  DEFINITIONS HIGHWATER_VERSION="${PROJECT_VERSION}")
