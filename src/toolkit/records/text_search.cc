#include "toolkit/records/text_search.h"

#include <algorithm>

#include "toolkit/records/json_escapes.h"

namespace highwater::decoding {
namespace {

// A string may hold JSON in turn, such as the payload of an outbox table.
constexpr int escape_levels_max = 4;

void assign_lower_case(std::string& out, std::string_view text) {
  out.assign(text);
  for (char& c : out) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}

}  // namespace

TextSearch::TextSearch(std::string_view text) { assign_lower_case(text_, text); }

bool TextSearch::matches(const kafka::Received& record, RecordDecoder& decoder) {
  if (empty()) return true;
  for (const auto part : {serde::RecordPart::value, serde::RecordPart::key})
    if (is_in(bytes_of(record, part).value_or("")) || is_in_decoded(decoder.decode(record, part))) return true;
  return std::ranges::any_of(record.headers, [this](const kafka::Header& header) {
    return is_in(header.key) || is_in(header.value.value_or("")) || is_in_decoded(header.value.transform(text_or_hex));
  });
}

bool TextSearch::is_in(std::string_view bytes) {
  assign_lower_case(lowered_, bytes);
  return lowered_.contains(text_);
}

bool TextSearch::is_in_decoded(const OptionalField& field) {
  if (!field) return false;
  if (field->format != "text" && is_in(field->text)) return true;
  auto unescaped = unescape_json(field->text, Escapes::all);
  for (int level = 1; unescaped; ++level) {
    if (is_in(*unescaped)) return true;
    unescaped = level < escape_levels_max ? unescape_json(*unescaped, Escapes::all) : std::nullopt;
  }
  return false;
}

}  // namespace highwater::decoding
