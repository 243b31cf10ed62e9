// Gives the change events that Debezium's format cannot keep in a compacted topic a form that lasts there. A suffix
// after a key makes it unique for the broker, and leaves its value for a deserializer. See
// docs/dev/formats/connectors.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "connect/runtime/tasks/pipeline.h"

namespace highwater::connect {

// It serves one event at a time. A record that it returns is valid until the next call of the same function.
class CompactedRecords {
 public:
  // Before each event.
  void reset(const Pipeline& pipeline) {
    part_ = Part::only;
    has_protobuf_keys_ = pipeline.has_protobuf_keys();
  }

  // Gives a transformed truncate event a key of zeros, as the transforms change the table's keys. It keeps its null key
  // if that fails, or if the table has none.
  static void add_key(Record& truncate, const Schema& key, Pipeline& pipeline);
  // For that event, and for a record without a key.
  kafka::Record with_unique_key(kafka::Record record);

  // The event ends a re-read, and a later event of its row would remove that mark. So it has three parts: the event, a
  // tombstone with the mark and a unique key, and the event again for the consumers that apply that tombstone.
  void begin_end_mark(std::int32_t partitions);
  kafka::Record part_of(kafka::Record event);
  // After that part was sent. False after the last one.
  bool next_part();

 private:
  enum class Part : std::uint8_t { only, before_mark, mark, after_mark };

  std::string_view unique_key(std::string_view key);

  Part part_ = Part::only;
  bool has_protobuf_keys_ = false;
  std::int32_t partitions_ = 0;
  std::int64_t last_number_ = 0;  // in a key
  std::string key_;
  std::vector<kafka::Header> headers_;
};

}  // namespace highwater::connect
