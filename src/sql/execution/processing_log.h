// Errors in single records, which a query reports and survives. Entries have the layout of ksqlDB's processing log.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/json/json.h"
#include "sql/catalog/source.h"
#include "sql/formats/row.h"

namespace highwater::sql {

// The views are valid during the call of the ProcessingLog.
struct ProcessingError {
  enum class Kind : std::uint8_t { deserialization, processing, production, serialization };  // MESSAGE->TYPE
  // The error of a row that can change counts until the row is retracted. That repeats the entry, which is not logged.
  enum class Span : std::uint8_t { lasting, begins, ends };

  Kind kind = Kind::processing;
  std::string_view text;
  std::string_view target;  // "key" or "value"
  std::string_view topic;
  std::optional<std::string_view> record;  // reset it unless ksql.logging.processing.rows.include is set
  bool is_of_value = false;                // the record goes on, with NULL for an expression or a column
  bool is_fatal = false;                   // the query fails, and skips nothing
  Span span = Span::lasting;
  // The rest is only for the query's faults (faults.h).
  std::span<const Value> row = {};  // for which an expression has failed
  std::string_view place = {};      // input_place() of a failed value's record, with which `text` ends
  std::int64_t copies = 1;          // of the row
  // Not 0 in the steps that compute all their rows again when Plan::revision changes: that revision, plus 1.
  std::uint64_t revision = 0;

  Json to_json(std::string_view query_id, std::int64_t time_ms) const;
};

// Called on the processing threads.
using ProcessingLog = std::function<void(const ProcessingError&)>;

// Names a record at the end of a text.
std::string input_place(std::string_view topic, std::int64_t partition, std::int64_t offset);

// Gives its entries that span. An operator must evaluate a row that it retracts exactly as it did when that was added.
ProcessingLog with_span(ProcessingLog log, ProcessingError::Span span);
// For the rows that an operator adds and may retract later.
inline ProcessingLog for_added_rows(const ProcessingLog& log) { return with_span(log, ProcessingError::Span::begins); }
inline ProcessingLog for_retracted_rows(const ProcessingLog& log) {
  return with_span(log, ProcessingError::Span::ends);
}

// The statement after which the source's errors no longer fail a read.
std::string skip_statement(const Source& source);

// The CREATE STREAM statement for a topic of such entries.
std::string processing_log_statement(std::string_view stream, std::string_view topic);

}  // namespace highwater::sql
