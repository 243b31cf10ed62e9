#include "client/consumer/topic_event.h"

#include <fmt/format.h>

#include <utility>

#include "client/consumer/event_texts.h"

namespace highwater::client {

std::string describe(const TopicEvent& event) {
  const std::string& topic = event.partition.topic;
  const std::string partition = event.partition.text();
  const Offset offset = event.position.offset;
  const std::string was_at = offset == no_offset ? "" : fmt::format(" while {} was at offset {}", partition, offset);
  const std::string next = event.has_next() ? fmt::format("; the next offset is {}", event.next.offset) : "";
  switch (event.kind) {
    case TopicEvent::Kind::deleted:
      return fmt::format("Topic '{}' was deleted{}", topic, was_at);
    case TopicEvent::Kind::recreated:
      return fmt::format("Topic '{}' was deleted and created again with id {}{}{}", topic,
                         event.next.topic_id.to_text(), was_at,
                         event.has_next() ? next : "; the new topic has no such partition");
    case TopicEvent::Kind::partitions_added:
      return fmt::format("Topic '{}' has grown from {} to {} partitions", topic, event.partition.index,
                         event.partition_count);
    case TopicEvent::Kind::offset_missing:
      return fmt::format("The group has no committed offset for {}{}", partition, next);
    case TopicEvent::Kind::records_removed:
      return fmt::format("Records of {} from offset {} on {}{}", partition, offset, removed_before_read, next);
    case TopicEvent::Kind::log_truncated:
      return fmt::format("The log of {} was truncated before offset {}{}", partition, offset, next);
  }
  std::unreachable();
}

}  // namespace highwater::client
