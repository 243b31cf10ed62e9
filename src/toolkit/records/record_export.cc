#include "toolkit/records/record_export.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::decoding {
namespace {

bool needs_apostrophe(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  const bool is_formula = first != std::string_view::npos && std::string_view("=+-@").contains(text[first]) &&
                          !(text.size() < 32 && whole_number<std::int64_t>(text));
  return is_formula || text.starts_with('\t') || text.starts_with('\r');
}

void add_exact_bytes(Json& object, std::string_view bytes, std::string_view text) {
  object.add("base64", crypto::encode_base64(bytes));
  object.add("text_crc32c", text_checksum(text));
}

// A key that is not UTF-8 has lost bytes in `list`.
void add_exact_header_keys(Json& list, const kafka::Received& record) {
  for (std::size_t i = 0; i < record.headers.size(); ++i)
    if (!is_utf8(record.headers[i].key))
      list.items()[i].add("key_base64", crypto::encode_base64(record.headers[i].key));
}

std::string field_cell(const OptionalField& field, std::optional<std::string_view> bytes, std::string_view name,
                       Json& exact) {
  if (!field || !bytes) return "";
  std::string text = field->format == "hex" ? "0x" + field->text : field->text;
  if (needs_apostrophe(text)) text.insert(0, 1, '\'');
  // An empty cell is null, and readers may drop the blanks around a cell.
  const bool has_outer_blank =
      text.starts_with(' ') || (!text.empty() && std::string_view(" \t\r\n").contains(text.back()));
  if (text != *bytes || text.empty() || has_outer_blank) add_exact_bytes(exact.add(name, Json::object()), *bytes, text);
  return csv_cell(text);
}

std::string headers_cell(const kafka::Received& record, const RecordText& text, Json& exact) {
  if (text.headers.empty()) return "";
  Json pairs = Json::array();
  bool is_exact = true;
  for (const auto& [name, field] : text.headers) {
    pairs.push(Json::array({name, field ? Json(field->text) : Json()}));
    if (!is_utf8(name) || (field && field->format != "text")) is_exact = false;
  }
  const std::string cell = pairs.dump();
  if (!is_exact) {
    Json list = RecordText{.headers = text.headers}.to_exported_json()["headers"];
    add_exact_header_keys(list, record);
    exact.add("headers", Json::object({{"list", list}, {"text_crc32c", text_checksum(cell)}}));
  }
  return csv_cell(cell);
}

}  // namespace

std::string text_checksum(std::string_view text) { return fmt::format("{:08x}", crypto::crc32c(as_bytes(text))); }

std::string csv_cell(std::string_view text) {
  std::string cell = needs_apostrophe(text) ? "\"'" : "\"";
  for (const char c : text) cell.append(c == '"' ? 2 : 1, c);
  return cell + '"';
}

std::string export_json_line(const kafka::Received& record, const RecordText& text) {
  Json json = text.to_exported_json();
  const auto complete = [&](std::string_view name, const OptionalField& field, std::optional<std::string_view> bytes) {
    if (field && bytes && field->format != "text" && field->format != "hex")
      add_exact_bytes(*json.find(name), *bytes, field->text);
  };
  complete("key", text.key, record.key);
  complete("value", text.value, record.value);
  add_exact_header_keys(*json.find("headers"), record);
  return json.dump() + '\n';
}

std::string export_csv_line(const kafka::Received& record, const RecordText& text) {
  Json exact = Json::object();
  const std::string key = field_cell(text.key, record.key, "key", exact);
  const std::string value = field_cell(text.value, record.value, "value", exact);
  const std::string headers = headers_cell(record, text, exact);
  return fmt::format("{},{},{},{},{},{},{}\r\n", record.partition, record.offset, record.timestamp, key, value, headers,
                     exact.size() == 0 ? "" : csv_cell(exact.dump()));
}

}  // namespace highwater::decoding
