// Reads ranges of offsets from the partitions of one topic. It joins no group and commits nothing.
#pragma once

#include <highwater/client.h>
#include <highwater/runtime.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace highwater::console {

struct OffsetRange {
  std::int64_t first = 0;
  std::int64_t end = 0;  // exclusive

  bool empty() const { return first >= end; }
};
using OffsetRanges = std::map<std::int32_t, OffsetRange>;  // by partition

std::int64_t offset_count(const OffsetRanges& ranges);

// For a topic that has been deleted while somebody looks at its records.
kafka::Error topic_is_gone(std::string_view topic, kafka::TopicEvent::Kind change);
bool is_topic_gone(const kafka::Error& error);

class TopicReader {
 public:
  // Returns false to stop reading the record's partition.
  using OnRecord = std::function<bool(const kafka::Received&)>;
  // When retention, a deletion or a truncation removes records that have yet to be read.
  enum class OnRemoval : std::uint8_t { skip, fail };

  // Reading fails with topic_is_gone() once the topic no longer has this id.
  static kafka::Result<TopicReader> open(kafka::Config config, const kafka::Runtime& runtime,
                                         const kafka::TopicFacts& topic, OnRemoval on_removal);

  // Advances the `first` of each range as it is read. Returns when all are empty or stopped, or when `should_stop`,
  // which is called after every poll and at least once a second, says so. Fails at a record with a connector's secrets.
  kafka::Result<void> read(OffsetRanges& ranges, const OnRecord& on_record, const std::function<bool()>& should_stop);
  // Lowers the ends to the last stable offsets, for isolation.level=read_committed.
  kafka::Result<void> limit_to_stable(OffsetRanges& ranges);
  const std::string& topic_id() const { return topic_id_; }
  std::optional<kafka::Error> trouble() const { return consumer_.trouble(); }

 private:
  TopicReader(kafka::Consumer consumer, const kafka::TopicFacts& topic)
      : consumer_(std::move(consumer)), topic_(topic.name), topic_id_(topic.id) {}

  kafka::Partitions unread(const OffsetRanges& ranges) const;

  kafka::Consumer consumer_;
  std::string topic_;
  std::string topic_id_;
};

}  // namespace highwater::console
