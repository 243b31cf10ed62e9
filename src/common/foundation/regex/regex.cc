#include "common/foundation/regex/regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <array>
#include <cstdint>

#include "common/foundation/base/check.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/regex/java_syntax.h"

namespace highwater {

namespace {

constexpr std::uint32_t match_steps_max = 1'000'000;
constexpr std::uint32_t match_heap_kib_max = 16 * 1024;
constexpr std::size_t jit_pattern_bytes_max = 4096;

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

PCRE2_SPTR code_units(std::string_view text) { return reinterpret_cast<PCRE2_SPTR>(text.empty() ? "" : text.data()); }

std::string pcre2_error_text(int code) {
  std::array<char, 256> text{};
  pcre2_get_error_message(code, reinterpret_cast<PCRE2_UCHAR*>(text.data()), text.size());
  return text.data();
}

bool starts_with_digit(std::string_view text) { return !text.empty() && text[0] >= '0' && text[0] <= '9'; }

}  // namespace

struct Regex::Compiled {
  std::string pattern;
  Owned<pcre2_code> code{nullptr, pcre2_code_free};
  // With PCRE2_MATCH_INVALID_UTF, every match validates the rest of the subject. This copy is for valid subjects.
  Owned<pcre2_code> unchecked_code{nullptr, pcre2_code_free};
  Owned<pcre2_match_context> limits{pcre2_match_context_create(nullptr), pcre2_match_context_free};
  std::uint32_t group_count = 0;

  Result<std::optional<RegexMatch>> match(std::string_view subject, std::size_t from, std::uint32_t options) const {
    const Owned<pcre2_match_data> data(pcre2_match_data_create(group_count + 1, nullptr), pcre2_match_data_free);
    const pcre2_code* program = (options & PCRE2_NO_UTF_CHECK) != 0 ? unchecked_code.get() : code.get();
    const auto run = [&](std::uint32_t flags) {
      return pcre2_match(program, code_units(subject), subject.size(), from, flags, data.get(), limits.get());
    };
    int status = run(options);
    if (status == PCRE2_ERROR_JIT_STACKLIMIT) status = run(options | PCRE2_NO_JIT);
    if (status == PCRE2_ERROR_NOMATCH) return std::optional<RegexMatch>();
    if (status < 0) {
      return failure("The pattern '" + printable(pattern) + "' cannot be matched: " + pcre2_error_text(status) +
                     ". Avoid nested repetitions such as (a+)+");
    }
    const PCRE2_SIZE* bounds = pcre2_get_ovector_pointer(data.get());
    RegexMatch found;
    found.groups.resize(group_count + 1);
    for (std::size_t group = 0; group < static_cast<std::size_t>(status); ++group) {
      const std::size_t begin = bounds[2 * group];
      if (begin != PCRE2_UNSET) found.groups[group] = subject.substr(begin, bounds[(2 * group) + 1] - begin);
    }
    return std::optional(std::move(found));
  }

  // Consumes what follows a `$`. As in Java, digits are taken for as long as they name a group.
  Result<std::size_t> group_reference(std::string_view& rest) const {
    if (rest.starts_with('{') && rest.contains('}')) {
      const std::string name(rest.substr(1, rest.find('}') - 1));
      rest.remove_prefix(name.size() + 2);
      const int named = pcre2_substring_number_from_name(code.get(), code_units(name));
      if (named < 0) return failure("The pattern has no group named '" + printable(name) + "'");
      return static_cast<std::size_t>(named);
    }
    if (!starts_with_digit(rest))
      return failure("A $ in a replacement needs a group number or name after it; write \\$ for a literal dollar sign");
    std::size_t group = 0;
    const auto with_next_digit = [&] { return (group * 10) + static_cast<std::size_t>(rest[0] - '0'); };
    if (with_next_digit() > group_count) return failure(std::string("The pattern has no group ") + rest[0]);
    for (; starts_with_digit(rest) && with_next_digit() <= group_count; rest.remove_prefix(1))
      group = with_next_digit();
    return group;
  }

  Result<std::string> expand(std::string_view rest, const RegexMatch& found) const {
    std::string out;
    while (!rest.empty() && out.size() <= replaced_bytes_max) {
      const char next = rest[0];
      rest.remove_prefix(1);
      if (next == '$') {
        const auto group = group_reference(rest);
        if (!group) return std::unexpected(group.error());
        out += found.groups[*group].value_or("");
      } else if (next == '\\') {
        if (rest.empty()) return failure("The replacement ends with a backslash");
        out += rest[0];
        rest.remove_prefix(1);
      } else {
        out += next;
      }
    }
    return out;
  }
};

Result<Regex> Regex::compile(std::string_view pattern) {
  if (pattern.size() > pattern_bytes_max) return failure("regular expression is too large");
  const auto translated = java_pattern_to_pcre2(pattern);
  if (!translated) return std::unexpected(translated.error());
  // In Java a carriage return ends a line too.
  const std::string source = "(*ANYCRLF)" + *translated;
  int error = 0;
  PCRE2_SIZE error_offset = 0;
  auto compiled = std::make_shared<Compiled>();
  compiled->code.reset(pcre2_compile(code_units(source), source.size(),
                                     PCRE2_UTF | PCRE2_MATCH_INVALID_UTF | PCRE2_NEVER_BACKSLASH_C, &error,
                                     &error_offset, nullptr));
  if (compiled->code == nullptr) return failure(pcre2_error_text(error));
  compiled->unchecked_code.reset(pcre2_compile(code_units(source), source.size(), PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C,
                                               &error, &error_offset, nullptr));
  if (compiled->unchecked_code == nullptr) return failure(pcre2_error_text(error));
  HW_CHECK(compiled->limits != nullptr);
  pcre2_set_match_limit(compiled->limits.get(), match_steps_max);
  pcre2_set_heap_limit(compiled->limits.get(), match_heap_kib_max);
  pcre2_pattern_info(compiled->code.get(), PCRE2_INFO_CAPTURECOUNT, &compiled->group_count);
  compiled->pattern = pattern;
  return Regex(std::move(compiled));
}

Result<Regex> Regex::compile_with_jit(std::string_view pattern) {
  auto regex = compile(pattern);
  // After a failure, the interpreter does the matching.
  if (regex && pattern.size() <= jit_pattern_bytes_max)
    pcre2_jit_compile(regex->compiled_->unchecked_code.get(), PCRE2_JIT_COMPLETE);
  return regex;
}

const std::string& Regex::pattern() const { return compiled_->pattern; }

std::size_t Regex::group_count() const { return compiled_->group_count; }

Result<bool> Regex::matches(std::string_view subject) const {
  const auto found = full_match(subject);
  if (!found) return std::unexpected(found.error());
  return found->has_value();
}

Result<std::optional<RegexMatch>> Regex::full_match(std::string_view subject) const {
  // PCRE2 would anchor at the ends of a valid fragment.
  if (!is_utf8(subject)) return std::optional<RegexMatch>();
  return compiled_->match(subject, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED);
}

Result<std::optional<RegexMatch>> Regex::search(std::string_view subject, std::size_t from) const {
  if (from > subject.size()) return std::optional<RegexMatch>();
  return compiled_->match(subject, from, 0);
}

Regex::Scanner::Scanner(const Regex& regex, std::string_view subject)
    : regex_(regex), subject_(subject), is_valid_(is_utf8(subject)) {}

Result<std::optional<RegexMatch>> Regex::Scanner::next() {
  if (from_ > subject_.size()) return std::optional<RegexMatch>();
  auto found = regex_.compiled_->match(subject_, from_, is_valid_ ? PCRE2_NO_UTF_CHECK : 0);
  if (!found || !found->has_value()) return found;
  const std::string_view whole = *(*found)->groups[0];
  from_ = static_cast<std::size_t>(whole.data() - subject_.data()) + whole.size();
  if (whole.empty()) from_ += first_code_point(subject_.substr(from_)).value_or(CodePoint{.bytes = 1}).bytes;
  return found;
}

Result<std::string> Regex::replace_first(std::string_view subject, std::string_view replacement) const {
  return replace(subject, replacement, 1);
}

Result<std::string> Regex::replace_all(std::string_view subject, std::string_view replacement) const {
  return replace(subject, replacement, subject.size() + 1);
}

Result<std::string> Regex::replace(std::string_view subject, std::string_view replacement, std::size_t count) const {
  std::string out;
  std::size_t copied = 0;
  for (Scanner scanner(*this, subject); count > 0; --count) {
    const auto found = scanner.next();
    if (!found) return std::unexpected(found.error());
    if (!found->has_value()) break;
    const auto expanded = compiled_->expand(replacement, **found);
    if (!expanded) return expanded;
    const std::string_view whole = *(*found)->groups[0];
    const auto begin = static_cast<std::size_t>(whole.data() - subject.data());
    out.append(subject.substr(copied, begin - copied)).append(*expanded);
    copied = begin + whole.size();
    if (out.size() > replaced_bytes_max) return failure("The replaced text exceeds 64 MiB");
  }
  return out.append(subject.substr(copied));
}

}  // namespace highwater
