// Keeps in the store what a restore needs beside the segments (engine/remote/storage/saved_state.h), for the partitions
// and groups that one core leads. With an upload interval, it also closes their active segments in time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/engine/remote/storage/saved_state.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/time.h"
#include "common/io/object_store.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class CoordinationHost;
class HostedPartitions;
class RemoteGuard;
struct HostedPartition;

class CatalogWriter {
 public:
  struct Deps {
    io::Reactor& reactor;
    const metadata::ImageHandle& image;
    HostedPartitions& partitions;
    CoordinationHost& coordination;
    io::ObjectStore& store;
    Logger logger;
  };
  CatalogWriter(Deps deps, const configs::TieringSettings& settings, std::string cluster_id);

 private:
  // What this core has written while it leads.
  struct Written {
    std::uint32_t checksum = 0;  // of the content and the leader epoch
    Instant until;               // then it is written again
    std::uint32_t object_checksum = 0;
    Instant checked_until;  // then it is read back
  };

  // Of an object that the store has refused to replace.
  struct Versions {
    std::int64_t newest_ms = 0;
    Instant next_removal;  // of older ones
  };
  struct Content {
    std::string key;
    std::uint32_t checksum = 0;
    std::function<std::string(std::int64_t saved_ms)> encode;
  };

  RemoteGuard& guard() const;
  io::Task<io::ObjectResult<Written>> write(TopicPartition id, const Content& content);
  io::Task<io::ObjectResult<Written>> write_as(std::string key, const Content& content, std::int64_t saved_ms);
  io::Task<void> keep_partitions();
  std::optional<SavedPartition> describe(const HostedPartition& hosted) const;
  io::Task<void> save_partition(TopicPartition id);
  io::Task<void> remove_partitions();
  io::Task<void> keep_rolling();
  io::Task<void> keep_groups();
  io::Task<void> save_groups(TopicPartition offsets);
  Written written_now(std::uint32_t checksum, std::string_view object) const;
  Instant next_check(const Written& written) const;
  io::Task<void> check_object(TopicPartition id, std::string key, std::optional<Written>& written);
  bool is_current(const std::optional<Written>& written, std::uint32_t checksum) const;
  // Tells the guard, and logs a failure at most once a minute.
  bool has_succeeded(const TopicPartition& id, const io::ObjectResult<>& done, std::string_view what);

  Deps deps_;
  const std::string prefix_;
  const std::string cluster_id_;
  const Duration task_interval_;
  const Duration roll_interval_;
  const bool saves_groups_;
  // All tiered replicas, also followers: a topic may be deleted while it has no leader.
  std::map<TopicPartition, std::optional<Written>> partitions_;
  std::map<TopicPartition, std::optional<Written>> groups_;
  std::map<TopicPartition, Versions> versions_;  // of both; an entry is erased only by the task that writes its object
  Instant next_removal_;                         // of a topic's objects, after the store has found one too young
  Instant next_warning_;
  bool has_failed_ = false;  // in this round of keep_partitions(), which then writes no more
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
