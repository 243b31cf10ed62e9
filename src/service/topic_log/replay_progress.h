// How far a TopicLog has replayed its topic, and whether that is still the same topic. No I/O.
#pragma once

#include <highwater/client.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace highwater::services {

// The functions that return a bool return false if the topic was replaced or truncated.
class ReplayProgress {
 public:
  bool has_topic() const { return !positions_.empty(); }
  std::int32_t partition_count() const { return static_cast<std::int32_t>(positions_.size()); }
  kafka::Position position(std::int32_t partition) const;
  bool has_reached(const kafka::Offsets& ends) const;
  // Once true, it stays so.
  bool is_loaded() const { return is_loaded_; }

  // The cluster has described the topic.
  [[nodiscard]] bool on_topic(const std::string& id, std::int32_t partitions);
  // The ends of the partitions; none if there is no topic. The first replay is complete at the first ones.
  void on_ends(const kafka::Offsets& ends);
  // Everything below the offset has been replayed.
  [[nodiscard]] bool advance(std::int32_t partition, std::int64_t offset);

 private:
  std::string topic_id_;                 // never changes once it is known
  std::vector<std::int64_t> positions_;  // by partition; they only grow. 0: nothing is read yet
  std::optional<kafka::Offsets> first_ends_;
  bool is_loaded_ = false;
};

}  // namespace highwater::services
