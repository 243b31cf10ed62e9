#include "connect/connectors/datagen/text_pattern.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/results.h"
#include "connect/api/scanning.h"

namespace highwater::connect::datagen {
namespace {

using Ranges = TextPattern::Ranges;
using Term = TextPattern::Term;

constexpr int max_group_depth = 50;

Ranges printable_except(const Ranges& excluded) {
  Ranges rest;
  for (std::uint32_t point = ' '; point <= '~'; ++point) {
    const auto covers = [&](const auto& range) { return point >= range.first && point <= range.second; };
    if (std::ranges::none_of(excluded, covers)) rest.emplace_back(point, point);
  }
  return rest;
}

class RegexParser {
 public:
  explicit RegexParser(std::string_view regex) : rest_(regex) {}

  // Reads to the end of a group, or at depth 0 to the end of the text.
  Result<Term> read_group(int depth) {
    if (depth > max_group_depth) return failure(fmt::format("more than {} levels of groups", max_group_depth));
    Term group;
    group.alternatives.emplace_back();
    while (!rest_.empty() && !rest_.starts_with(')')) {
      if (accept("|")) {
        group.alternatives.emplace_back();
      } else if (!accept("^") && !accept("$")) {
        HW_ASSIGN(Term term, read_atom(depth));
        HW_TRY(read_repetition(term));
        group.alternatives.back().push_back(std::move(term));
      }
    }
    if (accept(")") != (depth > 0)) return failure("unbalanced parentheses");
    return group;
  }

 private:
  bool accept(std::string_view text) { return skip_prefix(rest_, text); }

  Result<Term> read_atom(int depth) {
    if (accept("(?:") || accept("(")) return read_group(depth + 1);
    if (std::string_view("*+?").contains(rest_[0]))
      return failure(fmt::format("a {} that repeats nothing; lookarounds and flags are not supported", rest_[0]));
    if (accept(".")) return Term{.ranges = printable_except({})};
    HW_ASSIGN(Ranges ranges, accept("[") ? read_class() : read_character());
    return Term{.ranges = std::move(ranges)};
  }

  Result<Ranges> read_character() {
    const bool is_escaped = accept("\\");
    const auto point = first_code_point(rest_);
    if (!point) return failure("an unfinished class or escape");
    rest_.remove_prefix(point->bytes);
    if (!is_escaped || point->value > '~' || std::isalnum(static_cast<int>(point->value)) == 0)
      return Ranges{{point->value, point->value}};
    const char letter = static_cast<char>(point->value);
    if (letter == 't') return Ranges{{'\t', '\t'}};
    if (letter == 'n') return Ranges{{'\n', '\n'}};
    Ranges ranges;
    if (letter == 'd' || letter == 'D') ranges = {{'0', '9'}};
    if (letter == 'w' || letter == 'W') ranges = {{'0', '9'}, {'A', 'Z'}, {'_', '_'}, {'a', 'z'}};
    if (letter == 's' || letter == 'S') ranges = {{' ', ' '}};
    if (ranges.empty()) return failure(fmt::format("the escape \\{}, which is not supported", letter));
    return letter < 'a' ? printable_except(ranges) : ranges;
  }

  Result<Ranges> read_class() {
    const bool is_negated = accept("^");
    Ranges ranges;
    do {
      HW_ASSIGN(Ranges first, read_character());
      if (first.size() == 1 && first[0].first == first[0].second && !rest_.starts_with("-]") && accept("-")) {
        HW_ASSIGN(const Ranges last, read_character());
        first[0].second = last[0].first;
        if (first[0].second < first[0].first) return failure("a range that ends before its start");
        if (first[0].first < 0xD800 && first[0].second > 0xDFFF) {  // UTF-8 has no surrogates
          first.emplace_back(0xE000, last[0].first);
          first[0].second = 0xD7FF;
        }
      }
      ranges.insert(ranges.end(), first.begin(), first.end());
    } while (!accept("]"));
    if (is_negated) ranges = printable_except(ranges);
    if (ranges.empty()) return failure("a class without a printable character");
    return ranges;
  }

  Result<void> read_repetition(Term& term) {
    if (rest_.empty() || !std::string_view("?*+{").contains(rest_[0])) return {};
    const char sign = rest_[0];
    rest_.remove_prefix(1);
    term.min = sign == '+' ? 1 : 0;
    term.max = sign == '?' ? 1 : SIZE_MAX;
    if (sign == '{') {
      const std::string_view bounds = rest_.substr(0, rest_.find('}'));
      rest_.remove_prefix(bounds.size());
      const auto min = whole_number<std::size_t>(bounds.substr(0, bounds.find(',')));
      const bool is_open = bounds.ends_with(',');
      const auto max = is_open ? min : whole_number<std::size_t>(bounds.substr(bounds.find(',') + 1));
      if (!accept("}") || !min || !max || *min > *max || *max > TextPattern::max_repetitions)
        return failure(fmt::format("a repetition that is not of the form {{MIN,MAX}} with counts of at most {}",
                                   TextPattern::max_repetitions));
      term.min = *min;
      if (!is_open) term.max = *max;
    }
    accept("?");  // a reluctant repetition matches the same strings
    return {};
  }

  std::string_view rest_;
};

std::uint32_t pick_character(const Ranges& ranges, Random& random) {
  std::uint64_t count = 0;
  for (const auto& [first, last] : ranges) count += last - first + 1;
  std::uint64_t index = random.below(count);
  for (const auto& [first, last] : ranges) {
    if (index <= last - first) return first + static_cast<std::uint32_t>(index);
    index -= last - first + 1;
  }
  return ranges[0].first;
}

bool append_term(const Term& term, Random& random, std::size_t extra, std::size_t& work_left, std::string& out) {
  if (work_left == 0) return false;
  --work_left;
  const std::size_t spread = term.max == SIZE_MAX ? extra : term.max - term.min;
  for (std::size_t count = term.min + random.below(spread + 1); count > 0; --count) {
    const std::size_t work = std::max<std::size_t>(1, term.ranges.size() / 16);
    if (work_left < work) return false;
    work_left -= work;
    if (term.alternatives.empty()) {
      append_utf8(out, pick_character(term.ranges, random));
      continue;
    }
    for (const Term& part : term.alternatives[random.below(term.alternatives.size())]) {
      if (!append_term(part, random, extra, work_left, out)) return false;
    }
  }
  return true;
}

}  // namespace

Result<TextPattern> TextPattern::compile(std::string_view regex) {
  HW_ASSIGN(auto root, or_failure(RegexParser(regex).read_group(0), "the regex has "));
  TextPattern pattern;
  pattern.root_ = std::move(root);
  return pattern;
}

bool TextPattern::generate(Random& random, std::size_t extra, std::size_t& work_left, std::string& out) const {
  return append_term(root_, random, extra, work_left, out);
}

}  // namespace highwater::connect::datagen
