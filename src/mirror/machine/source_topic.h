// The ways in which a source topic removes records on purpose.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::mirror {

struct Compaction {
  std::int64_t tombstone_ms = 0;   // delete.retention.ms
  bool has_retention = false;      // cleanup.policy includes delete
  std::int64_t retention_ms = -1;  // -1: no limit
  bool has_size_limit = false;

  bool operator==(const Compaction&) const = default;
};
// Nothing unless the topic is compacted. `setting` returns the value of a key, or an empty text.
std::optional<Compaction> compaction_of(const std::function<std::string(const std::string& key)>& setting);

// Kafka Streams deletes the records of its repartition topics once it has committed them. It names those topics
// APPLICATION-NAME-SUFFIX, and its group APPLICATION.
bool is_repartition_topic(std::string_view topic);
bool is_purged_by(std::string_view topic, std::string_view group);
// The groups for which that is true, since an application's name may have hyphens too.
std::vector<std::string> purging_groups(std::string_view topic);

}  // namespace highwater::mirror
