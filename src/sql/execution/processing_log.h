// Errors in single records, which a query reports and survives. Entries have the layout of ksqlDB's processing log.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/json/json.h"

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

  Json to_json(std::string_view query_id, std::int64_t time_ms) const;
};

// Called on the processing threads.
using ProcessingLog = std::function<void(const ProcessingError&)>;

// Gives its entries that span. An operator must evaluate a row that it retracts exactly as it did when that was added.
ProcessingLog with_span(ProcessingLog log, ProcessingError::Span span);

// The CREATE STREAM statement for a topic of such entries.
std::string processing_log_statement(std::string_view stream, std::string_view topic);

}  // namespace highwater::sql
