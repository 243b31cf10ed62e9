// The records of MirrorMaker's topics and its source offsets; see docs/dev/formats/mirror-maker.md. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connect/api/connector.h"

namespace highwater::connect::mirror_maker {

struct KeyAndValue {
  std::string key, value;
};

// The record at `upstream` on the source was written at `downstream` on the target.
struct OffsetPair {
  std::int64_t upstream = 0;
  std::int64_t downstream = 0;

  bool operator==(const OffsetPair&) const = default;
};

struct OffsetSync {
  kafka::Partition partition;  // of the source
  OffsetPair offsets;
};

struct Checkpoint {
  std::string group;
  kafka::Partition partition;  // of the target
  OffsetPair offsets;
  std::string metadata;
};

KeyAndValue encode_heartbeat(std::string_view source, std::string_view target, std::int64_t time_ms);
KeyAndValue encode_sync(const OffsetSync& sync);
KeyAndValue encode_checkpoint(const Checkpoint& checkpoint);
// Nothing for a malformed record.
std::optional<OffsetSync> decode_sync(std::string_view key, std::string_view value);
std::optional<Checkpoint> decode_checkpoint(std::string_view key, std::string_view value);
// For a connector's pipeline.
Record to_record(std::string topic, const KeyAndValue& bytes, std::int64_t time_ms);

// How far a source partition was copied. Apache's MirrorMaker stores and reads only `next`.
struct CopyPosition {
  struct LastRecord {
    std::int64_t offset = 0;
    std::uint32_t checksum = 0;

    static LastRecord of(const kafka::Received& record);
    bool operator==(const LastRecord&) const = default;
  };

  std::optional<std::int64_t> next;
  std::string topic_id, copy_id;  // empty if unknown
  // Below `next`. Between the two are only transaction markers and aborted records.
  std::optional<LastRecord> last_record;
  // Of a compacted topic: when its copy began, or last held all that had been written.
  std::optional<std::int64_t> complete_ms;
  bool needs_audit = false;     // the source may have removed tombstones that were not copied
  std::int64_t audit_from = 0;  // a user has accepted that for the copy's records below this offset

  static CopyPosition from_json(const Json& offset);
  Json to_json() const;
  bool operator==(const CopyPosition&) const = default;
};

Json source_partition(std::string_view alias, const kafka::Partition& partition);
Result<void> check_source_offset(const SourceOffset& offset);

}  // namespace highwater::connect::mirror_maker
