#include "connect/connectors/web/http/requests.h"

#include <highwater/serde/codec.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/url.h"
#include "connect/api/value_text.h"

namespace highwater::connect::http_sink {
namespace {

std::string key_text(const Record& record) {
  std::string key;
  if (!record.key.value.is_null()) append_java_text(key, record.key.value, record.key.schema);
  return key;
}

Result<std::string> replace_in(std::string_view text, const Replacement& replacement, const Record& record) {
  const auto literal = [](std::string_view part) { return replace_all(replace_all(part, "\\", "\\\\"), "$", "\\$"); };
  const std::string with_topic = replace_all(replacement.text, "${topic}", literal(record.topic));
  return replacement.pattern.replace_all(text, replace_all(with_topic, "${key}", literal(key_text(record))));
}

}  // namespace

Result<std::string> expand_url(std::string_view pattern, const Record& record) {
  std::string url = replace_all(pattern, "${topic}", http::escape(record.topic));
  if (!url.contains("${key}")) return url;
  const std::string key = key_text(record);
  // Servers resolve dot segments even when they are encoded.
  if (key.empty() || key == "." || key == "..")
    return failure("the URL needs a key, and the record key must not be null, empty, '.' or '..'");
  return replace_all(url, "${key}", http::escape(key));
}

Result<http::Headers> parse_headers(std::string_view text, std::string_view separator) {
  http::Headers headers;
  while (!trim(text).empty()) {
    const std::string_view entry = separator.empty() ? text : text.substr(0, text.find(separator));
    text.remove_prefix(std::min(text.size(), entry.size() + separator.size()));
    const std::size_t colon = entry.find(':');
    if (colon == std::string_view::npos) return failure("each header must have the form name:value");
    headers.push_back({std::string(trim(entry.substr(0, colon))), std::string(trim(entry.substr(colon + 1)))});
    if (!http::is_valid_header(headers.back())) return failure("a header has a character that HTTP forbids");
  }
  return headers;
}

Result<StatusSet> parse_statuses(std::string_view text) {
  StatusSet statuses;
  for (const std::string_view range : http::split_list(text)) {
    const std::size_t dash = range.find('-');
    const auto first = whole_number<std::size_t>(range.substr(0, dash));
    auto last = dash == std::string_view::npos ? first : whole_number<std::size_t>(range.substr(dash + 1));
    if (range.ends_with('-')) last = statuses.size() - 1;
    if (!first || !last || *first < 400 || *last < *first || *last >= statuses.size())
      return failure("expected statuses from 400 to 599, as in 408,429,500-504 or 400-");
    for (std::size_t status = *first; status <= *last; ++status) statuses.set(status);
  }
  return statuses;
}

Result<std::vector<Replacement>> parse_replacements(const Config& config) {
  std::vector<Replacement> replacements;
  if (config.text("regex.patterns").empty()) return replacements;
  const auto patterns = split_at(config.text("regex.patterns"), config.text("regex.separator"));
  const auto texts = split_at(config.text("regex.replacements"), config.text("regex.separator"));
  if (patterns.size() != texts.size()) return failure("regex.replacements must have one replacement for each pattern");
  for (std::size_t i = 0; i < patterns.size(); ++i) {
    HW_ASSIGN(Regex pattern, Regex::compile(patterns[i]));
    replacements.push_back({std::move(pattern), std::string(texts[i])});
  }
  return replacements;
}

Result<std::string> request_body(std::span<const Record> records, const Config& config,
                                 std::span<const Replacement> replacements) {
  const bool is_json = config.text("request.body.format") == "json";
  const bool is_array = is_json && config.flag("batch.json.as.array");
  std::string body = is_array ? "[" : config.text("batch.prefix");
  for (const Record& record : records) {
    if (&record != records.data()) body += is_array ? "," : config.text("batch.separator");
    const std::size_t start = body.size();
    if (is_json) {
      serde::append_json(body, record.value.value, record.value.schema);
    } else {
      append_java_text(body, record.value.value, record.value.schema);
    }
    for (const Replacement& replacement : replacements) {
      HW_ASSIGN(const std::string text, replace_in(std::string_view(body).substr(start), replacement, record));
      body.replace(start, std::string::npos, text);
    }
  }
  return body + (is_array ? "]" : config.text("batch.suffix"));
}

}  // namespace highwater::connect::http_sink
