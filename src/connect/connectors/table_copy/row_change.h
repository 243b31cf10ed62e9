// What a record does to a row of a table, and why a table may refuse that. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "connect/connectors/origins/origin.h"
#include "serde/cdc/placeholder.h"

namespace highwater::connect::table_copy {

struct Refusal {
  enum class Cause : std::uint8_t {
    value,        // no column would take it
    narrow,       // a wider column or fewer constraints would
    conflict,     // with other rows, in a unique index or a foreign key
    table,        // it fails whatever the record's values are
    missing_row,  // from which the change would take its missing values
  };

  std::optional<std::size_t> index;  // no earlier change is at fault, and with 0 that one is; may be unknown
  std::string reason;
  Cause cause = Cause::value;
  std::string column;           // whose definition is at fault, if Target::widen() might help
  bool is_foreign_key = false;  // of a conflict
  bool is_deferred = false;     // that key was checked at the commit
  bool has_remedy = false;      // in `reason`, so no other advice is added
  bool is_discarded = false;    // a setting of the connector skips such records, whatever errors.tolerance says
};

struct RowChange {
  // For a table whose key ignores differences, such as case.
  enum class Spelling : std::uint8_t { any, same, takes_over };

  const Record* record = nullptr;  // it outlives the change
  cdc::Event event;
  std::optional<std::size_t> row_field;  // where an envelope with a schema has event.row
  std::vector<std::size_t> missing;      // ascending members of event.row that keep their stored values
  origins::Origin origin;
  // Target::plan() sets the next four.
  std::string table;
  bool is_captured = false;  // the row was in a database, so a table like that one would take it
  Spelling spelling = Spelling::any;
  const void* statement = nullptr;     // for the target's own use
  std::optional<std::uint64_t> entry;  // its number in WaitingChanges

  bool truncates() const { return event.operation == cdc::Operation::truncate; }
  bool removes() const { return event.operation != cdc::Operation::upsert; }
};

// Of a change that waits.
struct Place {
  kafka::Partition partition;
  std::int64_t offset = 0;
  std::string origin;

  // Whether a truncate event of `truncated` removes its row. `boundary` has the end of each partition at that event.
  bool precedes(const Record& truncate, const origins::Origin& truncated,
                std::span<const std::int64_t> boundary) const {
    const auto index = static_cast<std::size_t>(partition.index);
    return origins::may_delete(truncated, origin) && partition.topic == truncate.origin->topic &&
           index < boundary.size() && offset < boundary[index];
  }
};

// How the product that a sink replaces reads its records.
struct RecordFormat {
  enum class Envelopes : std::uint8_t { are_rows, by_name, by_name_or_members };

  Envelopes envelopes = Envelopes::are_rows;
  std::string operation_field;  // of a row without an envelope; may be empty
  std::string placeholder;      // of an unchanged TOAST value; may be empty
};

// Takes envelopes, rows and tombstones.
Result<cdc::Event, Refusal> read_event(const Record& record, const RecordFormat& format);
// The letter of the change event that the record is or was made of, in any format. Zero unless the record tells it.
char operation_of(const Record& record);
// Whether it is a change event or the row of one.
bool is_change_event(const Record& record);
// Whether it is the change of a row in a table without a key.
bool is_row_without_key(const Record& record);
// Of a row that ExtractNewRecordState has rewritten from a delete: the index of __deleted. The source's columns precede
// it, and may have fillers instead of their values.
std::optional<std::size_t> delete_mark_of(const TypedValue& row);

class ChangeReader {
 public:
  explicit ChangeReader(RecordFormat format) : format_(std::move(format)) {}
  Result<RowChange, Refusal> read(const Record& record);

 private:
  RecordFormat format_;
  std::unordered_map<Schema, cdc::Placeholders, serde::SchemaHash> placeholders_;  // by the row's schema
};

// The record of `change`, with the missing values that an earlier change of its row has. Both rows are structs.
Record completed_record(const RowChange& change, const RowChange& earlier);

}  // namespace highwater::connect::table_copy
