#include "sql/execution/source_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "serde/datetime/date_pattern.h"
#include "sql/catalog/catalog.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

Value header_value(const streams::Header& header) { return header.value ? Value::bytes(*header.value) : Value(); }

class ColumnReader {
 public:
  ColumnReader(const Columns& keys, const Columns& decoded, const Column& column) : header_key_(column.header_key) {
    for (const auto& [part, columns] : {std::pair{Part::value, &decoded}, {Part::key, &keys}}) {
      part_ = part;
      index_ = static_cast<std::size_t>(std::ranges::find(*columns, column.name, &Column::name) - columns->begin());
      if (index_ < columns->size()) return;
    }
    part_ = column.role == ColumnRole::headers ? Part::headers : Part::header;
    if (column.name == "ROWTIME") part_ = Part::timestamp;
    if (column.name == "ROWPARTITION") part_ = Part::partition;
    if (column.name == "ROWOFFSET") part_ = Part::offset;
    if (column.name == "WINDOWSTART") part_ = Part::window_start;
    if (column.name == "WINDOWEND") part_ = Part::window_end;
  }

  Value read(const streams::Event& event) const {
    switch (part_) {
      case Part::key:
        return event.key != nullptr ? row_at(event.key)[index_] : Value();
      case Part::value:
        return event.value != nullptr ? row_at(event.value)[index_] : Value();
      case Part::timestamp:
        return Value::int64(event.timestamp);
      case Part::partition:
        return event.origin != nullptr ? Value::int32(event.origin->partition) : Value();
      case Part::offset:
        return event.origin != nullptr ? Value::int64(event.origin->offset) : Value();
      case Part::window_start:
        return event.key != nullptr ? Value::int64(event.window.start) : Value();
      case Part::window_end:
        return event.key != nullptr ? Value::int64(event.window.end) : Value();
      case Part::header:
        return last_header(event);
      case Part::headers:
        return all_headers(event);
    }
    return {};
  }

 private:
  enum class Part : std::uint8_t {
    key,
    value,
    timestamp,
    partition,
    offset,
    window_start,
    window_end,
    header,
    headers
  };

  Value last_header(const streams::Event& event) const {
    for (std::size_t i = event.headers.size(); i-- > 0;) {
      if (event.headers[i].key == header_key_) return header_value(event.headers[i]);
    }
    return {};
  }

  static Value all_headers(const streams::Event& event) {
    Row entries;
    for (const streams::Header& header : event.headers)
      entries.push_back(Value::structure({Value::string(header.key), header_value(header)}));
    return Value::array(std::move(entries));
  }

  Part part_ = Part::value;
  std::size_t index_ = 0;
  std::string header_key_;
};

}  // namespace

Columns decoded_columns(const Source& source, const Columns& wanted) {
  std::set<std::string_view> names = {source.timestamp_column};
  for (const Column& column : wanted) names.insert(column.name);
  Columns decoded = source.columns_of(RecordPart::value);
  std::erase_if(decoded, [&](const Column& column) { return !names.contains(column.name); });
  return decoded;
}

streams::Mapper row_reader(const Source& source, const Columns& decoded, const Columns& wanted) {
  const Columns keys = source.columns_of(RecordPart::key);
  std::vector<ColumnReader> readers;
  for (const Column& column : wanted) readers.emplace_back(keys, decoded, column);
  return [readers, row = Row(wanted.size())](const streams::Event& event) mutable -> const void* {
    for (std::size_t i = 0; i < readers.size(); ++i) row[i] = readers[i].read(event);
    return &row;
  };
}

SqlResult<streams::TimestampExtractor> timestamp_extractor(const Source& source, const Columns& decoded) {
  const bool formatted = !source.timestamp_format.empty();
  if (source.timestamp_column.empty()) {
    if (formatted) return invalid("TIMESTAMP_FORMAT needs the property TIMESTAMP.");
    return streams::TimestampExtractor();
  }
  const std::string subject = "The TIMESTAMP column " + quote_identifier(source.timestamp_column);
  const Column* column = source.find(source.timestamp_column);
  if (column == nullptr)
    return invalid(subject + " does not exist." + suggest_column(source.timestamp_column, source.columns));
  if (formatted ? !column->type.is(TypeKind::string)
                : !column->type.is(TypeKind::bigint) && !column->type.is(TypeKind::timestamp)) {
    return invalid(subject + " must be a BIGINT or TIMESTAMP without a TIMESTAMP_FORMAT, or a STRING with one.");
  }
  const auto pattern = datetime::DatePattern::compile(source.timestamp_format);
  if (formatted && !pattern) return invalid("TIMESTAMP_FORMAT is invalid: " + pattern.error().text);
  const ColumnReader reader(source.columns_of(RecordPart::key), decoded, *column);
  return [subject, formatted, pattern, reader, is_fine = column->type.has_microseconds(),
          kind = source.kind](const streams::Event& event) -> streams::Result<std::int64_t> {
    Value time = reader.read(event);
    if (time.is_null()) {
      if (event.value == nullptr && kind == SourceKind::table) return event.timestamp;  // a deletion has no columns
      return bad_record(subject + " is NULL.");
    }
    if (formatted) {
      const auto parsed = pattern->parse(time.as_string());
      if (!parsed) return bad_record(subject + " does not match its TIMESTAMP_FORMAT.");
      time = Value::int64(*parsed);
    }
    if (time.as_int() < 0) return bad_record(subject + " is before 1970.");
    return is_fine ? time_of(time).milliseconds : time.as_int();
  };
}

}  // namespace highwater::sql
