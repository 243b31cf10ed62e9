// Regular expressions with the syntax of java.util.regex, on PCRE2. Matching backtracks, so its steps and memory are
// limited, and exceeding a limit is an error rather than a mismatch. For patterns written by the user or the operator;
// patterns that clients send to a broker use RE2, which runs in linear time.
//
// Unlike in Java, each alternative of a look-behind needs a fixed length, and (?i) also folds letters beyond ASCII.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater {

struct RegexMatch {
  // Views into the subject. Group 0 is the whole match; a group that did not participate has no value.
  std::vector<std::optional<std::string_view>> groups;
};

// Immutable, cheap to copy, and safe to use from several threads. Text is UTF-8; invalid bytes match nothing.
class Regex {
 public:
  static constexpr std::size_t pattern_bytes_max = 1 << 20;
  static constexpr std::size_t replaced_bytes_max = 64 << 20;

  // Repeated Matcher.find(). Unlike a loop over search(), it validates the subject only once.
  class Scanner {
   public:
    Scanner(const Regex& regex, std::string_view subject);
    Result<std::optional<RegexMatch>> next();

   private:
    const Regex& regex_;
    std::string_view subject_;
    bool is_valid_;
    std::size_t from_ = 0;
  };

  // The failure gives the cause, without repeating the pattern.
  static Result<Regex> compile(std::string_view pattern);
  // For a pattern that is applied to many subjects: also generates machine code, if the system allows that. It has the
  // same matches, but may complete one for which the interpreter needs too many steps.
  static Result<Regex> compile_with_jit(std::string_view pattern);

  const std::string& pattern() const;
  // Without group 0.
  std::size_t group_count() const;

  // Matcher.matches(): the whole subject must match.
  Result<bool> matches(std::string_view subject) const;
  Result<std::optional<RegexMatch>> full_match(std::string_view subject) const;
  // Matcher.find(): the first match at or after the byte offset `from`.
  Result<std::optional<RegexMatch>> search(std::string_view subject, std::size_t from = 0) const;

  // In `replacement`, $1 and ${name} refer to groups, and a backslash quotes the next character. A reference to a
  // group that the pattern lacks is a failure.
  Result<std::string> replace_first(std::string_view subject, std::string_view replacement) const;
  Result<std::string> replace_all(std::string_view subject, std::string_view replacement) const;

 private:
  struct Compiled;
  explicit Regex(std::shared_ptr<const Compiled> compiled) : compiled_(std::move(compiled)) {}

  Result<std::string> replace(std::string_view subject, std::string_view replacement, std::size_t count) const;

  std::shared_ptr<const Compiled> compiled_;
};

}  // namespace highwater
