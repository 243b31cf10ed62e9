// The names of a remote segment's objects, as Aiven's plug-in has them (docs/dev/formats/tiered-storage.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::engine {

// What locates a segment in the store.
struct RemoteSegmentKey {
  std::string topic;
  TopicPartition partition;
  Offset start_offset = 0;
  Uuid id;
  std::string custom_metadata;  // of the segment's record; empty if it has none

  bool operator==(const RemoteSegmentKey&) const = default;
};

// In the order of their upload.
enum class SegmentObject : std::uint8_t { log, indexes, manifest };

// In their order in the `indexes` object.
enum class RemoteIndex : std::uint8_t { offset, time, producer_snapshot, leader_epochs, transaction };

// "<topic>-<topic id>/<partition>/"
std::string partition_folder(std::string_view topic, const TopicPartition& partition);
// The key without prefix and suffix.
std::string main_path(const RemoteSegmentKey& segment);
std::string_view object_suffix(SegmentObject object);
// `key` has no prefix. Nothing unless it is exactly the key of a segment's object.
std::optional<RemoteSegmentKey> parse_object_key(std::string_view key);

struct CustomMetadata {
  std::optional<std::int64_t> remote_size;
  std::optional<std::string> object_prefix;
  std::optional<std::string> object_key;  // replaces main_path()

  bool operator==(const CustomMetadata&) const = default;
};

// Empty if no field is set.
std::string encode_custom_metadata(const CustomMetadata& fields);
// Skips unknown fields. Nothing if the bytes are malformed.
std::optional<CustomMetadata> decode_custom_metadata(std::string_view bytes);

}  // namespace highwater::engine
