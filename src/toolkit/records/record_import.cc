#include "toolkit/records/record_import.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <span>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "common/foundation/json/line.h"
#include "serde/plain/iso_time.h"
#include "toolkit/framework/csv.h"
#include "toolkit/framework/words.h"
#include "toolkit/records/record_export.h"
#include "toolkit/records/record_text.h"

namespace highwater::decoding {
namespace {

using Kind = ImportedField::Kind;
using OptionalImport = std::optional<ImportedField>;
using Names = std::span<const std::string_view>;

constexpr Json::ParseOptions line_limits{.max_values = 200'000};
constexpr auto csv_columns =
    std::to_array<std::string_view>({"key", "value", "headers", "timestamp", "partition", "offset", "topic", "exact"});
constexpr auto record_members = std::to_array<std::string_view>(
    {"key", "value", "headers", "timestamp", "partition", "offset", "topic", "key_encoding", "value_encoding"});
constexpr auto field_members = std::to_array<std::string_view>(
    {"format", "text", "bytes", "schema_id", "problem", "truncated", "base64", "text_crc32c", "unescaped"});
constexpr auto field_formats = std::to_array<std::string_view>(
    {"text", "hex", "integer", "double", "msgpack", "protobuf", "internal", "schema", "AVRO", "PROTOBUF", "JSON"});
constexpr auto header_members =
    std::to_array<std::string_view>({"key", "value", "key_base64", "key_encoding", "value_encoding"});

std::string quoted_excerpt(std::string_view text) { return '\'' + printable(text.substr(0, 40)) + '\''; }

std::unexpected<Failure> at_line(std::size_t line, std::string_view cause) {
  return failure(fmt::format("Line {}: {}.", line, cause));
}

const Json::Member* unknown_member(const Json& object, Names known) {
  for (const Json::Member& member : object.members())
    if (std::ranges::find(known, member.key) == known.end()) return &member;
  return nullptr;
}

Result<std::string> from_base64(const Json& text) {
  auto bytes = text.is_string() ? crypto::decode_base64(text.text()) : std::nullopt;
  if (!bytes) return failure(quoted_excerpt(text.text()) + " is not base64");
  return std::move(*bytes);
}

Result<void> check_unedited(const Json& exact, std::string_view text, std::string_view name) {
  if (!exact.contains("text_crc32c") || exact["text_crc32c"].text() == text_checksum(text)) return {};
  return failure(
      fmt::format("the {} was edited, but the file also still contains its original bytes. To import the text, delete "
                  "\"base64\" (in CSV, the column \"exact\")",
                  name));
}

Result<ImportedField> read_formatted_field(const Json& field, std::string_view name) {
  const std::string& format = field["format"].text();
  const std::string& text = field["text"].text();
  if (field["truncated"].as_bool() == true) return failure(fmt::format("the {} is a truncated preview", name));
  if (field.contains("base64")) {
    HW_TRY(check_unedited(field, text, name));
    HW_ASSIGN(std::string bytes, from_base64(field["base64"]));
    const bool has_schema = format == "AVRO" || format == "PROTOBUF" || format == "JSON";
    return ImportedField{Kind::bytes, std::move(bytes), false, has_schema ? text_checksum(text) : ""};
  }
  if (format == "schema" || format == "AVRO" || format == "PROTOBUF" || format == "JSON")
    return ImportedField{Kind::needs_schema, text};
  if ((format == "integer" || format == "double") && field["bytes"].as_int().value_or(8) != 8)
    return failure(fmt::format("the {} is a {}-byte number, but only 8-byte numbers can be imported; write it as hex",
                               name, field["bytes"].text()));
  auto bytes = encode_plain(format, text);
  if (!bytes) return failure(fmt::format("invalid {}: {}", name, bytes.error().text));
  return ImportedField{Kind::bytes, std::move(*bytes)};
}

ImportedField read_plain_field(const Json& field) {
  return {Kind::text, field.is_string() ? field.text() : field.dump(), !field.is_string()};
}

Result<OptionalImport> read_field(const Json& field, std::string_view name) {
  if (field.is_null()) return std::nullopt;
  if (field["format"].is_string() && field["text"].is_string() && unknown_member(field, field_members) == nullptr)
    return read_formatted_field(field, name);
  // A field of an export that has been damaged must not pass for a JSON value.
  if (std::ranges::find(field_formats, field["format"].text()) != field_formats.end() &&
      (field.contains("text") || field.contains("bytes")))
    return failure(
        fmt::format("the {} has \"format\", so it is read as an exported field, which must have a string \"text\" and "
                    "no unknown members. To import it as JSON, write it as a string",
                    name));
  return read_plain_field(field);
}

// The key or the value of a record or a header. `highwater consume` marks binary data with NAME_encoding.
Result<OptionalImport> read_member(const Json& object, const std::string& name) {
  const Json& encoding = object[name + "_encoding"];
  // A value that `consume` has decoded may have any members. Only its lines name a topic, and only an export has sizes.
  const bool is_decoded = object[name].is_object() && object.contains("topic") && object.contains("offset") &&
                          !object[name].contains("bytes");
  if (encoding.is_null()) return is_decoded ? read_plain_field(object[name]) : read_field(object[name], name);
  if (encoding.text() != "base64") return failure(fmt::format(R"("{}_encoding" must be "base64")", name));
  HW_ASSIGN(std::string bytes, from_base64(object[name]));
  return ImportedField{Kind::bytes, std::move(bytes)};
}

Result<void> add_header(ImportedRecord& record, std::string key, Result<OptionalImport> value) {
  HW_ASSIGN(OptionalImport field, std::move(value));
  if (field && field->kind == Kind::needs_schema) return failure("a header cannot have a schema");
  record.headers.emplace_back(std::move(key), field ? std::optional(std::move(field->content)) : std::nullopt);
  return {};
}

// An object, or a list of [key, value] or of {"key": ..., "value": ...}.
Result<void> read_headers(const Json& headers, ImportedRecord& record) {
  const auto malformed = [] { return failure(R"(the headers must be a list of {"key": ..., "value": ...})"); };
  if (!headers.is_null() && !headers.is_array() && !headers.is_object()) return malformed();
  for (const Json::Member& member : headers.members())
    HW_TRY(add_header(record, member.key, read_field(member.value, "header")));
  for (const Json& entry : headers.items()) {
    const bool is_pair = entry.is_array() && entry.size() == 2;
    const Json& key = is_pair ? entry.at(0) : entry["key"];
    if (!key.is_string() || unknown_member(entry, header_members) != nullptr) return malformed();
    const Json& base64 = entry["key_encoding"].text() == "base64" ? key : entry["key_base64"];
    HW_ASSIGN(std::string bytes, base64.is_null() ? key.text() : from_base64(base64));
    HW_TRY(add_header(record, std::move(bytes),
                      is_pair ? read_field(entry.at(1), "header") : read_member(entry, "value")));
  }
  return {};
}

Result<void> read_place(std::string_view partition, std::string_view timestamp, ImportedRecord& record) {
  // Data frames write a column with gaps as floating-point numbers.
  for (std::string_view* number : {&partition, &timestamp})
    if (number->size() > 2 && number->ends_with(".0")) number->remove_suffix(2);
  if (!partition.empty()) {
    record.partition = whole_number<std::int32_t>(partition);
    if (record.partition < 0) return failure("the partition must be a whole number, not " + quoted_excerpt(partition));
  }
  if (timestamp.empty() || timestamp == "-1") return {};
  record.timestamp = whole_number<std::int64_t>(timestamp);
  constexpr std::size_t date_bytes = 10;
  if (timestamp.find_first_of("Zz+-", date_bytes) != std::string_view::npos)
    record.timestamp = serde::parse_iso_time(serde::Type::timestamp, timestamp);
  if (record.timestamp >= 0) return {};
  return failure(
      "the timestamp must be milliseconds since 1970 with all digits, or a time with an offset such as "
      "2024-03-01T12:00:00Z, not " +
      quoted_excerpt(timestamp));
}

Result<void> check_text(std::string_view text) {
  if (is_utf8(text)) return {};
  return failure(fmt::format("the text {}", not_utf8_predicate));
}

Result<ImportedRecord*> add_record(std::vector<ImportedRecord>& records, std::size_t line) {
  if (records.size() == import_records_max)
    return at_line(line, fmt::format("a file may have at most {} records", import_records_max));
  return &records.emplace_back(ImportedRecord{.line = line});
}

Result<ImportedRecord> read_value(std::string_view line) {
  HW_TRY(check_text(line));
  return ImportedRecord{.value = ImportedField{Kind::text, std::string(line)}};
}

Result<std::vector<ImportedRecord>> read_lines(std::string_view text, ImportFormat format) {
  constexpr std::string_view other_format =
      "If each line is a record value, import the file as lines (\"One value per line\")";
  std::vector<ImportedRecord> records;
  const char line_end = text.contains('\n') ? '\n' : '\r';
  for (std::size_t number = 1; !text.empty(); ++number) {
    std::string_view line = text.substr(0, text.find(line_end));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    while (line.ends_with('\r')) line.remove_suffix(1);
    if (line.find_first_not_of(" \t") == std::string_view::npos) continue;
    HW_ASSIGN(ImportedRecord* const record, add_record(records, number));
    auto read = format == ImportFormat::jsonl ? read_json_record(line, other_format) : read_value(line);
    if (!read) return at_line(number, read.error().text);
    *record = std::move(*read);
    record->line = number;
  }
  return records;
}

class CsvColumns {
 public:
  static Result<CsvColumns> read(const tools::CsvRow& header) {
    CsvColumns columns;
    columns.header_ = header.fields;
    for (std::size_t i = 0; i < header.fields.size(); ++i) {
      const std::string name = column_name(header.fields[i]);
      if (!name.empty() && std::ranges::find(csv_columns, name) == csv_columns.end())
        return failure(fmt::format("the column {} is not one of {}. The first row must name the columns",
                                   quoted_excerpt(header.fields[i]), fmt::join(csv_columns, ", ")));
      if (!name.empty() && !columns.indexes_.emplace(name, i).second)
        return failure(fmt::format("there are two columns '{}'", name));
    }
    if (!columns.indexes_.contains("value")) return failure("the column 'value' is missing");
    return columns;
  }

  static std::string column_name(std::string_view cell) { return lower_case(std::string(trimmed(cell))); }

  Result<void> read_record(const tools::CsvRow& row, ImportedRecord& record) const {
    if (row.fields == header_ && header_.size() > 1) return failure("the row of column names is repeated");
    for (std::size_t i = 0; i < row.fields.size(); ++i) {
      HW_TRY(check_text(row.fields[i]));
      if (!row.fields[i].empty() && (i >= header_.size() || header_[i].empty()))
        return failure(
            fmt::format("cell {} has no column name. A cell that contains the separator needs quotes", i + 1));
    }
    record.has_offset = indexes_.contains("offset");
    HW_TRY(read_place(trimmed(cell(row, "partition")), trimmed(cell(row, "timestamp")), record));
    HW_ASSIGN(const Json exact, json_cell(row, "exact"));
    if (!exact.is_null() && !exact.is_object())
      return failure(
          "the column 'exact', in which an export describes the original bytes, must be empty or a JSON object");
    HW_ASSIGN(record.key, read_cell(row, "key", exact["key"]));
    HW_ASSIGN(record.value, read_cell(row, "value", exact["value"]));
    // A footer or a row that is cut off must not delete a key.
    if (!record.value && !indexes_.contains("exact"))
      return failure(
          "the row has no value. To confirm that empty values are tombstones, add a column named 'exact', which may be "
          "empty");
    HW_TRY(check_unedited(exact["headers"], cell(row, "headers"), "cell 'headers'"));
    HW_ASSIGN(const Json headers, exact.contains("headers") ? exact["headers"]["list"] : json_cell(row, "headers"));
    return read_headers(headers, record);
  }

 private:
  std::string_view cell(const tools::CsvRow& row, std::string_view name) const {
    const auto found = indexes_.find(name);
    if (found == indexes_.end() || found->second >= row.fields.size()) return {};
    return row.fields[found->second];
  }

  Result<Json> json_cell(const tools::CsvRow& row, std::string_view name) const {
    if (cell(row, name).empty()) return Json();
    auto json = parse_json_line(cell(row, name), line_limits);
    if (!json) return failure(fmt::format("in the cell '{}', {}", name, json.error().text));
    return json;
  }

  Result<OptionalImport> read_cell(const tools::CsvRow& row, std::string_view name, const Json& exact) const {
    const std::string_view text = cell(row, name);
    if (!exact.is_null()) {
      HW_TRY(check_unedited(exact, text, name));
      HW_ASSIGN(std::string bytes, from_base64(exact["base64"]));
      // CSV has no format, but only a schema turns the registry's magic byte into JSON.
      const bool has_schema = bytes.starts_with('\0') && text.find_first_of("{[\"") == 0;
      return ImportedField{Kind::bytes, std::move(bytes), false, has_schema ? text_checksum(text) : ""};
    }
    if (text.empty()) return std::nullopt;
    // Without offsets, the file is no export, and has the column only to confirm its tombstones.
    if (indexes_.contains("exact") && indexes_.contains("offset")) return ImportedField{Kind::bytes, std::string(text)};
    const bool is_hex = text.starts_with("0x") && encode_plain("hex", text.substr(2));
    const bool is_escaped = text.starts_with('\'') && csv_cell(text.substr(1)) == csv_cell(text);
    if (indexes_.contains("offset") && (is_hex || is_escaped))
      return failure(
          fmt::format("without the column 'exact', in which an export describes the original bytes, the {} {} may be "
                      "literal text or an encoded form of other bytes. Export again, or, to import it as text, delete "
                      "the column 'offset', which marks the file as an export",
                      name, quoted_excerpt(text)));
    return ImportedField{Kind::text, std::string(text)};
  }

  std::vector<std::string> header_;
  std::map<std::string, std::size_t, std::less<>> indexes_;
};

bool names_a_column(const tools::CsvRow& row) {
  return std::ranges::any_of(row.fields, [](const std::string& cell) {
    return std::ranges::find(csv_columns, CsvColumns::column_name(cell)) != csv_columns.end();
  });
}

Result<std::vector<ImportedRecord>> read_csv(std::string_view file) {
  auto rows = tools::parse_csv(file, "The file", names_a_column, file.size());
  if (!rows) return failure(rows.error().text + '.');
  std::vector<ImportedRecord> records;
  if (rows->empty()) return records;
  // Rows of one cell above the column names are a title.
  auto header = std::ranges::find_if(*rows, [](const tools::CsvRow& row) {
    return row.fields.size() > 1 || CsvColumns::column_name(row.fields[0]) == "value";
  });
  if (header == rows->end()) header = rows->begin();
  const auto columns = CsvColumns::read(*header);
  if (!columns) return at_line(header->line, columns.error().text);
  for (tools::CsvRow& row : std::span(header + 1, rows->end())) {
    HW_ASSIGN(ImportedRecord* const record, add_record(records, row.line));
    if (const auto done = columns->read_record(row, *record); !done) return at_line(row.line, done.error().text);
    row = {};
  }
  return records;
}

}  // namespace

Result<ImportedRecord> read_json_record(std::string_view line, std::string_view other_format) {
  HW_TRY(check_text(line));
  const auto json = parse_json_line(line, line_limits);
  if (!json) return failure(json.error().text + ". Each line must be one JSON object");
  if (!json->is_object()) return failure(fmt::format("expected one JSON object per line. {}", other_format));
  if (const Json::Member* member = unknown_member(*json, record_members))
    return failure(
        fmt::format("the field {} is not allowed in a record. {}", quoted_excerpt(member->key), other_format));
  if (!json->contains("value"))
    return failure(fmt::format("\"value\" is missing; null is a tombstone. {}", other_format));
  const auto scalar = [&](std::string_view name) {
    const Json& member = (*json)[name];
    return member.is_array() || member.is_object() ? member.dump() : member.text();
  };
  ImportedRecord record{.has_offset = json->contains("offset")};
  HW_TRY(read_place(scalar("partition"), scalar("timestamp"), record));
  HW_ASSIGN(record.key, read_member(*json, "key"));
  HW_ASSIGN(record.value, read_member(*json, "value"));
  HW_TRY(read_headers((*json)["headers"], record));
  return record;
}

bool has_time_in_seconds(const ImportedRecord& record) {
  return !record.has_offset && record.timestamp >= 100'000'000 && record.timestamp < 100'000'000'000;
}

std::size_t import_memory_bytes(std::string_view file, ImportFormat format) {
  const auto count = [&](std::string_view marks) {
    return static_cast<std::size_t>(std::ranges::count_if(file, [&](char c) { return marks.contains(c); }));
  };
  const std::size_t lines = 1 + std::max(count("\n"), count("\r"));
  const std::size_t common = (5 * file.size()) + (2 * sizeof(ImportedRecord) * std::min(lines, import_records_max));
  if (format == ImportFormat::lines) return common;
  // Each separator may begin a cell or a header.
  return common + (format == ImportFormat::csv ? 128 * lines : 0) + (32 * count(",;\t|"));
}

Result<std::vector<ImportedRecord>> read_records(std::string_view file, ImportFormat format) {
  for (const std::string_view signature : {"PK\x03\x04", "\x1f\x8b", "\xd0\xcf\x11\xe0", "Obj\x01"})
    if (file.starts_with(signature))
      return failure("The file is not text. Unpack it, or save it as CSV or JSON Lines.");
  if (format == ImportFormat::csv) return read_csv(file);
  const auto saved = decode_saved_text(file);
  if (!saved) return failure(fmt::format("The file cannot be read: {}.", saved.error().text));
  return read_lines(saved->text, format);
}

}  // namespace highwater::decoding
