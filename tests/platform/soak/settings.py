"""The settings that make a day last a minute.

Whatever a stopped reader needs in order to continue lasts several days, so that it outlasts every fault. Caches are small, so that they are full
before the second half begins."""

DAY = 60_000
RETENTION = 5 * DAY
OFFSET_DAYS = 5

NODE = {
    "log.retention.ms": RETENTION,
    "log.roll.ms": DAY // 2,
    "log.retention.check.interval.ms": 5000,
    "log.initial.task.delay.ms": 5000,
    "log.segment.delete.delay.ms": 5000,
    "log.cleaner.backoff.ms": 5000,
    "log.cleaner.min.cleanable.ratio": 0.1,
    "log.cleaner.delete.retention.ms": RETENTION,
    "log.cleaner.dedupe.buffer.size": 8 << 20,
    "offsets.retention.minutes": OFFSET_DAYS * DAY // 60_000,
    "offsets.retention.check.interval.ms": 10_000,
    "producer.id.expiration.ms": 3 * DAY,
    "producer.id.expiration.check.interval.ms": 10_000,
    "transactional.id.expiration.ms": 3 * DAY,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 10_000,
    "share.coordinator.state.topic.prune.interval.ms": DAY // 2,
    "share.coordinator.cold.partition.snapshot.interval.ms": DAY // 2,
    "metadata.log.max.snapshot.interval.ms": DAY // 2,
    "metadata.log.segment.ms": DAY,
    "metadata.max.retention.ms": 2 * DAY,
    "internal.metadata.delete.delay.millis": 5000,
    "leader.imbalance.check.interval.seconds": 20,
    "highwater.scrub.interval.ms": DAY,
    "highwater.set.aside.retention.ms": DAY,
    "connections.max.reauth.ms": DAY,
    "connections.max.idle.ms": DAY,
    "delegation.token.expiry.time.ms": DAY,
    "delegation.token.max.lifetime.ms": 2 * DAY,
    "delegation.token.expiry.check.interval.ms": 10_000,
    "sasl.oauthbearer.jwks.endpoint.refresh.ms": DAY,
    "highwater.journal.bytes": 8 << 20,
    "highwater.tail.bytes": 2 << 20,
    "highwater.index.bytes": 1 << 20,
}
# Hundreds of partitions that roll twice a minute would cost more than all other work.
WIDE_TOPIC = {"segment.ms": 2 * DAY, "segment.jitter.ms": DAY}
TIERING = {
    "log.local.retention.ms": DAY,
    "remote.log.manager.task.interval.ms": 1000,  # every 120th round compares the store with the metadata
    "highwater.remote.upload.interval.ms": DAY // 2,
    "rsm.config.fetch.chunk.cache.size": 4 << 20,
    "rsm.config.fetch.indexes.cache.size": 1 << 20,
}
SERVICES = {
    "registry": {},
    "rest": {"consumer.instance.timeout.ms": DAY},
    "connect": {"offset.flush.interval.ms": 5000, "scheduled.rebalance.max.delay.ms": 10_000},
    "sql-server": {
        "ksql.streams.commit.interval.ms": 1000,
        "ksql.streams.state.cleanup.delay.ms": DAY,
        "ksql.streams.repartition.purge.interval.ms": DAY // 2,
        "ksql.streams.windowstore.changelog.additional.retention.ms": DAY,
        "ksql.streams.cache.max.bytes.buffering": 4 << 20,
        "ksql.streams.rocksdb.block.cache.bytes": 4 << 20,
        "ksql.streams.rocksdb.compaction.interval.ms": DAY,
    },
    "console": {"highwater.console.session.ms": DAY, "highwater.console.metrics.history.ms": 2 * DAY},
}
