#include "broker/machines/group/topic_patterns.h"

#include <re2/re2.h>

#include <memory>
#include <string_view>

namespace highwater::group {

namespace {

// What a compiled pattern may take; it bounds the time to compile it, too.
constexpr std::int64_t pattern_memory_max = 1 << 20;

RE2::Options options() {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(pattern_memory_max);
  return options;
}

// The words of RE2/J, which Kafka hands on to clients.
std::string_view reason(RE2::ErrorCode code) {
  switch (code) {
    case RE2::ErrorBadEscape:
      return "invalid escape sequence";
    case RE2::ErrorBadCharClass:
    case RE2::ErrorBadCharRange:
      return "invalid character class range";
    case RE2::ErrorMissingBracket:
      return "missing closing ]";
    case RE2::ErrorMissingParen:
      return "missing closing )";
    case RE2::ErrorUnexpectedParen:
      return "unexpected )";
    case RE2::ErrorTrailingBackslash:
      return "trailing backslash at end of expression";
    case RE2::ErrorRepeatArgument:
      return "missing argument to repetition operator";
    case RE2::ErrorRepeatSize:
      return "invalid repeat count";
    case RE2::ErrorRepeatOp:
      return "invalid nested repetition operator";
    case RE2::ErrorBadPerlOp:
      return "invalid or unsupported Perl syntax";
    case RE2::ErrorBadUTF8:
      return "invalid UTF-8";
    case RE2::ErrorBadNamedCapture:
      return "invalid named capture";
    case RE2::ErrorPatternTooLarge:
      return "expression too large";
    case RE2::NoError:
    case RE2::ErrorInternal:
      break;
  }
  return "internal error";
}

}  // namespace

std::string problem_of_pattern(const std::string& pattern) {
  if (pattern.size() > pattern_bytes_max) return "expression too large";
  const RE2 compiled(pattern, options());
  return compiled.ok() ? std::string() : std::string(reason(compiled.error_code()));
}

PatternResult resolve(const PatternJob& job) {
  PatternResult result{job.group, job.image->offset(), {}};
  for (const std::string& pattern : job.patterns) {
    std::set<std::string>& topics = result.topics[pattern];
    const RE2 compiled(pattern, options());
    if (!compiled.ok()) continue;  // written by a node that understood it
    for (const auto& [name, unused] : job.image->topic_names()) {
      if (!RE2::FullMatch(name, compiled)) continue;
      if (!job.is_visible || job.is_visible(*job.image, name)) topics.insert(topics.end(), name);
    }
  }
  return result;
}

}  // namespace highwater::group
