#include "cli/kafka/console_producer/line_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

std::unexpected<Refusal> refused(std::string text) {
  return thrown("org.apache.kafka.common.KafkaException", std::move(text));
}

// Apache's tool takes any other value for false.
Outcome<bool> is_true(const Properties& properties, std::string_view key) {
  const auto found = properties.find(key);
  const std::string value = found == properties.end() ? "false" : lower_case(trimmed(found->second));
  if (value == "true" || value == "false") return value == "true";
  return refused(fmt::format("{} must be true or false, without quotes", key));
}

void take_text(const Properties& properties, std::string_view key, std::string& text) {
  if (const auto found = properties.find(key); found != properties.end()) text = found->second;
}

}  // namespace

Outcome<LineReader> LineReader::make(const Properties& properties) {
  LineReader reader;
  HW_ASSIGN(reader.with_key_, is_true(properties, "parse.key"));
  HW_ASSIGN(reader.with_headers_, is_true(properties, "parse.headers"));
  HW_ASSIGN(reader.ignores_errors_, is_true(properties, "ignore.error"));
  take_text(properties, "key.separator", reader.key_delimiter_);
  take_text(properties, "headers.delimiter", reader.headers_delimiter_);
  take_text(properties, "headers.separator", reader.headers_separator_);
  take_text(properties, "headers.key.separator", reader.header_key_separator_);
  if (const auto found = properties.find("null.marker"); found != properties.end()) reader.null_marker_ = found->second;

  struct Named {
    std::string_view name;
    const std::string* text;
  };
  const std::array<Named, 3> header_texts = {{{"headers.delimiter", &reader.headers_delimiter_},
                                              {"headers.separator", &reader.headers_separator_},
                                              {"headers.key.separator", &reader.header_key_separator_}}};
  for (std::size_t one = 0; one < header_texts.size(); ++one)
    for (std::size_t other = one + 1; other < header_texts.size(); ++other)
      if (*header_texts[one].text == *header_texts[other].text)
        return refused(fmt::format("{} and {} may not be equal", header_texts[one].name, header_texts[other].name));
  for (const Named& each :
       {Named{"key.separator", &reader.key_delimiter_}, header_texts[1], header_texts[0], header_texts[2]})
    if (*each.text == reader.null_marker_)
      return refused(fmt::format("null.marker and {} may not be equal", each.name));
  return reader;
}

bool LineReader::is_property(std::string_view key) {
  constexpr std::string_view keys[] = {
      "parse.key",         "parse.headers",     "ignore.error",          "key.separator",
      "headers.delimiter", "headers.separator", "headers.key.separator", "null.marker"};
  return std::ranges::count(keys, key) > 0;
}

std::optional<std::string> LineReader::or_null(std::string_view text) const {
  return null_marker_ && *null_marker_ == text ? std::nullopt : std::optional(std::string(text));
}

Outcome<std::optional<std::string_view>> LineReader::take(std::string_view& line, const std::string& delimiter,
                                                          std::string_view name) const {
  const std::size_t end = line.find(delimiter);
  if (end == std::string_view::npos) {
    if (ignores_errors_) return std::nullopt;
    return refused(fmt::format("No {} found on line number {}: '{}'", name, number_, line));
  }
  const std::string_view part = line.substr(0, end);
  line.remove_prefix(end + delimiter.size());
  return part;
}

Outcome<std::vector<client::MessageHeader>> LineReader::headers(std::string_view text) const {
  std::vector<client::MessageHeader> headers;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(headers_separator_), text.size());
    const std::string_view pair = text.substr(0, end);
    text.remove_prefix(std::min(end + headers_separator_.size(), text.size()));
    const std::size_t colon = pair.find(header_key_separator_);
    if (colon == std::string_view::npos) {
      if (!ignores_errors_)
        return refused(fmt::format("No header key separator found in pair '{}' on line number {}", pair, number_));
      headers.push_back({std::string(pair), std::nullopt});
      continue;
    }
    const std::string_view key = pair.substr(0, colon);
    if (null_marker_ && key == *null_marker_)
      return refused(fmt::format("Header keys should not be equal to the null marker '{}' as they can't be null", key));
    headers.push_back({std::string(key), or_null(pair.substr(colon + header_key_separator_.size()))});
  }
  return headers;
}

Outcome<client::Message> LineReader::read(std::string_view line) {
  ++number_;
  Outcome<std::optional<std::string_view>> header_text, key;
  if (with_headers_) header_text = take(line, headers_delimiter_, "headers delimiter");
  if (!header_text) return std::unexpected(header_text.error());
  if (with_key_) key = take(line, key_delimiter_, "key separator");
  if (!key) return std::unexpected(key.error());
  client::Message message;
  if (*key) message.key = or_null(**key);
  message.value = or_null(line);
  if (*header_text && or_null(**header_text)) {
    Outcome<std::vector<client::MessageHeader>> parsed = headers(**header_text);
    if (!parsed) return std::unexpected(parsed.error());
    message.headers = std::move(*parsed);
  }
  return message;
}

}  // namespace highwater::tools
