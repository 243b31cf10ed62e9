// The URLs, headers and bodies of the HTTP sink.
#pragma once

#include <bitset>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "common/http/message.h"
#include "connect/api/config.h"
#include "connect/api/record.h"

namespace highwater::connect::http_sink {

// Replaces ${topic} and ${key} with their percent-encoded values.
Result<std::string> expand_url(std::string_view pattern, const Record& record);
// "name:value" entries between separators.
Result<http::Headers> parse_headers(std::string_view text, std::string_view separator);

using StatusSet = std::bitset<600>;
// Such as "408,429,500-504" or "400-".
Result<StatusSet> parse_statuses(std::string_view text);

struct Replacement {
  Regex pattern;
  std::string text;
};
// From regex.patterns, regex.replacements and regex.separator.
Result<std::vector<Replacement>> parse_replacements(const Config& config);

// Fails if a replacement fails for one of the records.
Result<std::string> request_body(std::span<const Record> records, const Config& config,
                                 std::span<const Replacement> replacements);

}  // namespace highwater::connect::http_sink
