// One core's access to `__remote_log_metadata`: creates it, writes to it, and keeps reading those of its partitions
// that the core needs. There is one long poll per leader. Kafka: TopicBasedRemoteLogMetadataManager.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/remote/tiering/metadata_client.h"
#include "broker/engine/remote/tiering/partition_stats.h"
#include "broker/machines/tiering/metadata_partition.h"
#include "common/foundation/base/log.h"
#include "common/machines/configs/tiering_settings.h"

namespace highwater::engine {

class RemoteMetadataTopic {
 public:
  struct Deps {
    io::Reactor& reactor;
    const metadata::ImageHandle& image;
    ControllerChannel& controller;
    TieringCounters& counters;
    Logger logger;
    std::function<void()> on_restart;                      // records were lost, and partitions must be loaded again
    std::function<void(const TopicPartition&)> on_shrunk;  // a finished segment has left its index
  };
  RemoteMetadataTopic(Deps deps, configs::RemoteMetadataTopicSettings settings, RemoteMetadataClient::Options options);

  // Call when the topic has changed in the image.
  void on_topic_change();
  // Null unless the topic exists with the configured number of partitions. With another number, segments would be
  // looked for in the wrong partitions.
  const metadata::TopicImage* usable_topic() const;

  // Of the partition of the topic that has the records of `partition`.
  NodeId leader_node(const TopicPartition& partition) const { return leader_of(index_of(partition)).node; }
  RemoteMetadataClient& client() { return client_; }
  EndOffsetClient& offsets() { return client_.offsets(); }

  // A partition is tracked until each call has been undone.
  void track(const TopicPartition& partition);
  void untrack(const TopicPartition& partition);
  // These partitions of the topic are read even if nothing is tracked in them.
  void watch(std::set<std::int32_t> partitions);
  const std::set<std::int32_t>& watched() const { return watched_; }

  // The references stay valid.
  tiering::MetadataPartition& state_at(std::int32_t index) { return readers_[index].state; }
  tiering::MetadataPartition& state_of(const TopicPartition& partition) { return state_at(index_of(partition)); }
  const tiering::SegmentIndex* find_index(const TopicPartition& partition) const;

  // Both are for a partition that stays tracked, and retry for some seconds. load() succeeds when the index has all
  // records that were committed before the call. write() succeeds when it has these; they may be written twice.
  // With `only_topic`, it fails instead of writing to a topic that has replaced the one with this id.
  io::Task<Result<void>> load(TopicPartition partition);
  io::Task<Result<void>> write(tiering::NamedPartition partition, std::vector<tiering::SegmentChange> changes,
                               std::optional<Uuid> only_topic = std::nullopt);

 private:
  using Cursor = tiering::MetadataPartition::Cursor;
  using Waiter = io::Promise<Result<void>>;
  struct Leader {
    Uuid topic;
    NodeId node = no_node;
    Epoch epoch = no_epoch;
    bool operator==(const Leader&) const = default;
  };
  struct Reader {
    tiering::MetadataPartition state;
    Leader leader;  // from which the waiters got their offsets
    std::multimap<Offset, Waiter> tail_waiters;
    std::vector<Waiter> replay_waiters;
    Offset log_start = 0;       // the indexes rely on no record below it
    Offset reported_start = 0;  // the last that a warning has named
    std::int32_t failures = 0;  // in a row
    Instant rests_until;
  };

  std::int32_t index_of(const TopicPartition& partition) const;
  Result<Leader> find_leader(std::int32_t index);
  bool is_leader(std::int32_t index, const Leader& leader) const { return leader_of(index) == leader; }
  // `node` is no_node if there is none, or the topic is not usable.
  Leader leader_of(std::int32_t index) const;
  io::Task<void> create_topic();
  io::Task<Result<void>> try_load(TopicPartition partition);
  io::Task<Result<void>> try_write(RemoteMetadataClient::Append append);
  io::Task<Result<void>> reach(std::int32_t index, Leader asked, Offset end);
  io::Task<bool> back_off(std::int32_t failures);

  // metadata_topic_read.cc
  bool wants(std::int32_t index, Cursor cursor);
  void start_reading(std::int32_t index);
  io::Task<void> read_from(NodeId leader, Cursor cursor);
  io::Task<void> take(Leader asked, RemoteMetadataClient::Position position, Cursor cursor,
                      RemoteMetadataClient::Fetched fetched);
  void apply(std::int32_t index, Cursor cursor, ByteView batches);
  void restart(std::int32_t index, std::string_view why);
  void read_again(std::int32_t index, Offset log_start);
  void fail_read(std::int32_t index, const std::string& why);
  static void fail_waiters(Reader& reader, const std::string& why);

  Deps deps_;
  configs::RemoteMetadataTopicSettings settings_;
  RemoteMetadataClient client_;
  Uuid topic_id_;                           // that the readers' positions belong to
  std::map<std::int32_t, Reader> readers_;  // never erased
  std::multiset<TopicPartition> tracked_;
  std::set<std::int32_t> watched_;
  std::set<std::pair<NodeId, Cursor>> loops_;  // those of read_from() that run
  bool is_creating_ = false;
  Instant next_creation_;
  std::string creation_problem_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
