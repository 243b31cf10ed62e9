#include "serde/json_schema/patterns.h"

#include <fmt/core.h>
#include <re2/re2.h>

#include <cstdint>
#include <utility>

#include "serde/json_schema/backtracking.h"
#include "serde/json_schema/pattern_syntax.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::json_schema {
namespace {

constexpr std::size_t max_pattern_bytes = 100'000;
// In instructions of RE2. A pattern that is too large to compile counts as max_pattern_bytes.
constexpr std::size_t max_pattern_cost = 5'000'000;

bool is_malformed(const re2::RE2& expression) {
  using enum re2::RE2::ErrorCode;
  const auto code = expression.error_code();
  return code == ErrorMissingBracket || code == ErrorMissingParen || code == ErrorUnexpectedParen ||
         code == ErrorTrailingBackslash || code == ErrorRepeatArgument;
}

}  // namespace

Pattern::Pattern(std::string_view source) {
  re2::RE2::Options options(re2::RE2::Quiet);
  options.set_never_capture(true);
  options.set_max_mem(2 << 20);
  std::string portable = portable_pattern(source);
  expression_ = std::make_unique<re2::RE2>(portable, options);
  if (expression_->ok() || is_malformed(*expression_)) return;
  auto compiled = BacktrackingPattern::compile(std::move(portable));
  if (compiled) {
    backtracking_ = std::move(*compiled);
  } else {
    problem_ = std::move(compiled.error().text);
  }
}

Pattern::~Pattern() = default;

Result<bool> Pattern::search(std::string_view text, std::int64_t& steps) const {
  steps -= static_cast<std::int64_t>(1 + text.size() / 256);
  if (expression_->ok()) return re2::RE2::PartialMatch({text.data(), text.size()}, *expression_);
  if (!backtracking_) return schema_error("the schema has a pattern that is not supported: " + problem_);
  const auto found = backtracking_->search(text, steps);
  if (!found) return schema_error("a pattern of the schema needs too much backtracking to check this record");
  return *found;
}

Result<const Pattern*> Patterns::add(std::string_view source) {
  if (const Pattern* known = find(source)) return known;
  if (source.size() > max_pattern_bytes || cost_ > max_pattern_cost)
    return schema_error("the schema's regular expression patterns are too large");
  const Pattern& pattern = patterns_.try_emplace(std::string(source), source).first->second;
  const re2::RE2& expression = *pattern.expression_;
  if (is_malformed(expression))
    return schema_error("not a regular expression (" + expression.error().substr(0, 200) + ")");
  cost_ += 50 + source.size() + (expression.ok() ? static_cast<std::size_t>(expression.ProgramSize()) : 0);
  if (expression.error_code() == re2::RE2::ErrorPatternTooLarge) cost_ += max_pattern_bytes;
  if (pattern.backtracking_) cost_ += pattern.backtracking_->compiled_bytes() / 8;
  return &pattern;
}

const Pattern* Patterns::find(std::string_view source) const {
  const auto found = patterns_.find(source);
  return found == patterns_.end() ? nullptr : &found->second;
}

}  // namespace highwater::serde::json_schema
