// For unit tests: metadata with a dead-letter topic, and the content of dead letters.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/foundation/base/slice.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::share {

// Starts with share.version=2 and the group "group", whose dead-letter topic "dlq.jobs" does not exist.
struct DeadLetterMetadata {
  DeadLetterMetadata() {
    set_share_version(2);
    set_for_group("errors.deadletterqueue.topic.name", "dlq.jobs");
  }

  void set_share_version(std::int16_t level) {
    messages::FeatureLevelRecord record;
    record.name = "share.version";
    record.feature_level = level;
    apply({record, 0});
  }
  void set(metadata::ResourceType type, const std::string& name, const std::string& key, const std::string& value) {
    messages::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(type);
    record.resource_name = name;
    record.name = key;
    record.value = wire::Text(value);
    apply({record, 0});
  }
  void set_for_group(const std::string& key, const std::string& value) {
    set(metadata::ResourceType::group, "group", key, value);
  }
  void set_for_topic(const std::string& key, const std::string& value) {
    set(metadata::ResourceType::topic, "dlq.jobs", key, value);
  }
  // Broker i leads partition i.
  void create_topic(std::int32_t partitions) {
    messages::TopicRecord topic;
    topic.name = "dlq.jobs";
    topic.topic_id = Uuid::from_halves(77, 77);
    apply({topic, 0});
    for (std::int32_t index = 0; index < partitions; ++index) {
      messages::PartitionRecord partition;
      partition.topic_id = topic.topic_id;
      partition.partition_id = index;
      partition.replicas = partition.isr = {index};
      partition.leader = index;
      apply({partition, 0});
    }
    set_for_topic("errors.deadletterqueue.group.enable", "true");
  }
  void apply(const metadata::MetadataRecord& record) {
    metadata::MetadataDelta delta(image);
    HW_CHECK(delta.apply(record).has_value());
    image = delta.finish({.offset = image->offset() + 1, .epoch = 1});
  }

  metadata::ImageHandle image = std::make_shared<const metadata::MetadataImage>();
};

struct DeadLetterContent {
  std::int64_t timestamp = 0;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::map<std::string, std::string> headers;
};

inline std::vector<DeadLetterContent> read_dead_letters(const Slice& batch) {
  const auto text = [](const records::Nullable& field) {
    return field.present ? std::optional(std::string(as_text(field.bytes))) : std::nullopt;
  };
  std::vector<DeadLetterContent> letters;
  records::RecordReader reader{records::BatchView(batch.view())};
  for (auto next = reader.next(); next.has_value() && next->has_value(); next = reader.next()) {
    const records::Record& record = **next;
    letters.push_back({record.timestamp, text(record.key), text(record.value), {}});
    records::HeaderReader headers(record);
    while (const auto header = headers.next())
      letters.back().headers.emplace(as_text(header->key), as_text(header->value.bytes));
  }
  return letters;
}

}  // namespace highwater::share
