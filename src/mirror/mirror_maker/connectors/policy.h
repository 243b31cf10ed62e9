// The names of copies and of MirrorMaker's own topics: Apache's DefaultReplicationPolicy and
// IdentityReplicationPolicy. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/config.h"

namespace highwater::connect::mirror_maker {

inline constexpr std::string_view heartbeats_topic = "heartbeats";

class ReplicationPolicy {
 public:
  // Adds the aliases of the clusters and replication.policy.*.
  static void add_keys(std::vector<ConfigKey>& keys);
  static void check(Config& config);
  explicit ReplicationPolicy(const Config& config);

  const std::string& source() const { return source_; }
  const std::string& target() const { return target_; }
  // Also if the source's alias and the separator are empty, which was the way to keep names before Kafka 3.0.
  bool keeps_names() const { return keeps_names_; }

  std::string copy_of(std::string_view topic) const;
  // Heartbeats, or a copy of them.
  bool is_heartbeats(std::string_view topic) const;
  // False for internal topics, and for those that have come from the target.
  bool may_copy(std::string_view topic) const;

  std::string checkpoints_topic() const;
  // `alias` is that of the cluster that does not hold it.
  std::string offset_syncs_topic(std::string_view alias) const;

 private:
  bool has_prefixes(std::string_view topic) const { return !keeps_names_ || topic.ends_with(heartbeats_topic); }
  // Removes the first alias from the name of a copy.
  std::optional<std::string_view> take_alias(std::string_view& topic) const;

  std::string source_, target_;
  std::string separator_, internal_separator_;
  bool keeps_names_ = false;
};

}  // namespace highwater::connect::mirror_maker
