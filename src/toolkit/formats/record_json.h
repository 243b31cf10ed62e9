// Records of Kafka's own logs as JSON, in the words of the converters that Apache's classes bring along.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/bytes.h"
#include "common/protocol/records/control_records.h"
#include "common/protocol/records/record.h"
#include "toolkit/formats/shapes.h"

namespace highwater::tools {

// Bytes in which another message lies, with its version before it. They are told as that message, and as base64 when
// they are none.
struct Embedded {
  std::string_view field;
  const MessageShape* shape;
};

// Null when there is none of that name.
const MessageShape* find_shape(std::string_view name);

// Or why the bytes are no such message.
std::expected<std::string, std::string> message_json(ByteView bytes, std::int16_t version, const MessageShape& shape,
                                                     std::span<const Embedded> embedded = {});

// What kafka-dump-log prints for key and value. Where a record is none that Kafka knows, a sentence says so.
struct RecordText {
  std::optional<std::string> key;
  std::optional<std::string> value;
};

// A record of the metadata log.
RecordText metadata_text(const records::Record& record);

// Who writes a log of coordinators: __consumer_offsets, __transaction_state, __share_group_state. Each counts its types
// from 0.
enum class CoordinatorLog : std::uint8_t { groups, transactions, shares };
RecordText coordinator_text(CoordinatorLog log, const records::Record& record);

// The records that one of Kafka's CoordinatorRecordMessageFormatter classes prints.
struct CoordinatorRecords {
  CoordinatorLog log = CoordinatorLog::groups;
  std::int16_t first_type = 0;
  std::int16_t last_type = INT16_MAX;
};
// {"key":...,"value":...}; empty for a record of another type or without a key. The error says why it is unreadable.
std::expected<std::string, std::string> coordinator_json(const CoordinatorRecords& wanted,
                                                         const records::Record& record);

// " LeaderChange: {...}" of the control records that controllers write; empty for those of transactions.
std::string control_text(records::ControlType type, const records::Record& record);

}  // namespace highwater::tools
