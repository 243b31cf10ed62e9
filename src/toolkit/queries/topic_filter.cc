#include "toolkit/queries/topic_filter.h"

#include <fmt/format.h>

#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {

Outcome<TopicFilter> TopicFilter::make(std::string_view expression) {
  std::string cleaned;
  for (const char c : trimmed(expression))
    if (c != ' ') cleaned += c == ',' ? '|' : c;
  const std::size_t begin = std::min(cleaned.find_first_not_of("\"'"), cleaned.size());
  cleaned = cleaned.substr(begin, cleaned.find_last_not_of("\"'") + 1 - begin);
  Result<Regex> regex = Regex::compile(cleaned);
  if (regex) return TopicFilter(std::move(*regex));
  write_log(Weight::warning, fmt::format("Invalid pattern: {}", regex.error().text), "highwater");
  return thrown("java.lang.RuntimeException", fmt::format("{} is an invalid regex.", cleaned));
}

Outcome<bool> TopicFilter::takes(std::string_view topic) const {
  const Result<bool> matches = regex_.matches(topic);
  if (!matches) return thrown("java.lang.RuntimeException", matches.error().text);
  return *matches;
}

}  // namespace highwater::tools
