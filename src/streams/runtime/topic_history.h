// What an instance has seen of its topics, kept in its state directory (docs/dev/formats/streams.md): their ids, and
// the positions that it has committed. It shows what has changed while the instance was stopped. Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "streams/runtime/positions.h"
#include "streams/runtime/topic_layout.h"

namespace highwater::streams {

class TopicHistory {
 public:
  // A missing or damaged file is an empty history.
  explicit TopicHistory(const std::string& directory);
  static void remove_file(const std::string& directory);

  // Once, before any other call. Fails if an internal topic was replaced, unless the application was reset.
  Result<void> adopt(kafka::Admin& admin, const kafka::Runtime& runtime, const Plan& plan, const Settings& settings,
                     const TopicLayout& layout);
  // Returns a warning for each sink that has changed.
  std::vector<std::string> note_topics(const Plan& plan, const TopicLayout& layout);
  void note_commit(const Positions& positions);
  // The records that it may have written to a replaced internal topic must not pass for those of a reset application.
  void note_loss();

  // Whether the partition was created after adopt(), or after the run before it.
  bool is_new(const kafka::Partition& partition, const std::string& topic_id) const;
  std::optional<kafka::Position> position(const kafka::Partition& partition) const;

  // Does not sync: a power cut may leave an earlier version, or none.
  Result<void> save();

 private:
  using Topics = std::map<std::string, ClusterTopic>;

  bool decode(std::string_view bytes);

  std::string path_;
  mutable std::mutex mutex_;
  Topics at_start_;
  Topics topics_;
  Positions positions_;
  bool has_seen_loss_ = false;
  std::string saved_;  // the file's content
};

}  // namespace highwater::streams
