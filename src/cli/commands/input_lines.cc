#include "cli/commands/input_lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "cli/commands/key_separator.h"
#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

Outcome<LineFormat::Kind> read_input_kind(const Arguments& arguments) {
  const std::optional<std::string> name = arguments.text("--input");
  if (!name) return LineFormat::Kind::unspecified;
  if (name == "text") return LineFormat::Kind::text;
  if (name == "json") return LineFormat::Kind::json;
  if (name == "bytes") return LineFormat::Kind::bytes;
  return terse(fmt::format("--input must be text, json or bytes, not '{}'.", shown(*name)));
}

bool is_whole_record(std::string_view line) {
  if (!line.starts_with('{') || !line.contains(R"("offset")")) return false;
  const auto json = highwater::Json::parse(line);
  return json && std::ranges::all_of(std::array{"partition", "offset", "timestamp", "key", "value", "headers"},
                                     [&](const char* name) { return json->contains(name); });
}

}  // namespace

Outcome<LineFormat> read_line_format(const Arguments& arguments) {
  HW_ASSIGN(const LineFormat::Kind kind, read_input_kind(arguments));
  LineFormat format{kind, arguments.text("--keys").transform(unescape_separator), arguments.has("--tombstones")};
  if (kind == LineFormat::Kind::json && (format.separator || format.has_tombstones))
    return terse(
        "--input json takes keys and nulls from each line, and cannot be combined with --keys and --tombstones");
  if (format.separator == "") return terse("--keys/-k is empty: it takes the text between key and value, such as ':'");
  if (format.has_tombstones && !format.separator) return terse("--tombstones needs --keys: a tombstone deletes a key");
  const bool is_plain_on_purpose = kind == LineFormat::Kind::text || kind == LineFormat::Kind::bytes;
  format.checks_schema = !arguments.has("--schema") && (!is_plain_on_purpose || arguments.has("--registry"));
  for (const std::string& header : arguments.values("--header")) {
    const auto pair = split_setting(header);
    if (!pair) return terse(fmt::format("A header must be NAME=VALUE, not '{}'.", shown(header)));
    format.headers.push_back({pair->first, pair->second});
  }
  for (const std::string& member : arguments.values("--ignore")) {
    if (member == "schema") {
      if (arguments.has("--schema") || arguments.has("--registry"))
        return terse("--ignore schema cannot be combined with --schema and --registry");
      format.checks_schema = false;
      continue;
    }
    if (member != "partition" && member != "timestamp")
      return terse(fmt::format("--ignore must be schema, partition or timestamp, not '{}'. For several, repeat it.",
                               shown(member)));
    if (kind != LineFormat::Kind::json) return terse(fmt::format("--ignore {} needs --input json", member));
    (member == "partition" ? format.keeps_partitions : format.keeps_timestamps) = false;
  }
  return format;
}

Outcome<std::optional<InputRecord>> InputLines::read(std::string line) {
  if (++number_ == 1 && format_.kind == LineFormat::Kind::unspecified && is_whole_record(line))
    return terse(
        "The input looks like the output of `consume --json`. To copy the records, add --input json; to write each "
        "whole line as a value, --input text.");
  if (codec_ != nullptr && line.find_first_not_of(" \t") == std::string::npos) return std::nullopt;
  if (format_.separator && line.empty()) return std::nullopt;
  if (format_.separator && !line.contains(*format_.separator))
    return terse(
        fmt::format("Line {} has no '{}' after its key. Records without a key need --input json, or no --keys.",
                    number_, shown(*format_.separator)));
  Outcome<InputRecord> record = format_.kind == LineFormat::Kind::json ? read_json(line) : read_text(std::move(line));
  if (!record) return terse(fmt::format("Line {}{}", number_, record.error().text));
  record->message.headers.insert(record->message.headers.end(), format_.headers.begin(), format_.headers.end());
  return std::move(*record);
}

Outcome<InputRecord> InputLines::read_text(std::string line) {
  InputRecord record;
  client::Message& message = record.message;
  const std::size_t end = format_.separator ? line.find(*format_.separator) : std::string::npos;
  if (end == std::string::npos) {
    message.value = std::move(line);
  } else {
    message.key = line.substr(0, end);
    message.value = line.substr(end + format_.separator->size());
    if (format_.has_tombstones && message.value->empty()) message.value.reset();
  }
  if (codec_ != nullptr) HW_TRY(codec_->encode(message));
  return record;
}

Outcome<InputRecord> InputLines::read_json(const std::string& line) {
  HW_ASSIGN(InputRecord record, codec_->read_json(line));
  if (!format_.keeps_partitions) record.partition.reset();
  if (!format_.keeps_timestamps) record.timestamp.reset();
  return record;
}

}  // namespace highwater::tools
