#include "common/foundation/regex/java_syntax.h"

#include <algorithm>
#include <array>
#include <utility>

namespace highwater {

namespace {

constexpr int class_depth_max = 32;

using Alias = std::pair<std::string_view, std::string_view>;
constexpr auto posix_classes = std::to_array<Alias>({{"Lower", "lower"},
                                                     {"Upper", "upper"},
                                                     {"ASCII", "ascii"},
                                                     {"Alpha", "alpha"},
                                                     {"Digit", "digit"},
                                                     {"Alnum", "alnum"},
                                                     {"Punct", "punct"},
                                                     {"Graph", "graph"},
                                                     {"Print", "print"},
                                                     {"Blank", "blank"},
                                                     {"Cntrl", "cntrl"},
                                                     {"XDigit", "xdigit"},
                                                     {"Space", "space"}});
constexpr auto unicode_properties = std::to_array<Alias>({{"javaLowerCase", "Lowercase"},
                                                          {"javaUpperCase", "Uppercase"},
                                                          {"javaLetter", "L"},
                                                          {"javaDigit", "Nd"},
                                                          {"IsLetter", "L"},
                                                          {"IsDigit", "Nd"},
                                                          {"IsPunctuation", "P"}});

class Translator {
 public:
  explicit Translator(std::string_view pattern) : rest_(pattern) {}

  Result<std::string> translate() {
    std::string out;
    while (!rest_.empty()) {
      if (consume("[")) {
        const auto set = character_class(1);
        if (!set) return set;
        out += *set;
      } else if (consume("\\")) {
        const std::string escaped = escape();
        out += escaped.starts_with('[') ? "[" + escaped + "]" : escaped;
      } else if (consume("(?")) {
        out += "(?" + flags();
      } else if (rest_.starts_with("(*")) {  // PCRE2 would read a control verb
        return failure("quantifier does not follow a repeatable item");
      } else {
        out += take(1);
      }
    }
    // Java's (?U) selects Unicode classes, which PCRE2 has only for a whole pattern.
    return unicode_classes_ ? "(*UCP)" + out : out;
  }

 private:
  bool consume(std::string_view prefix) {
    if (!rest_.starts_with(prefix)) return false;
    rest_.remove_prefix(prefix.size());
    return true;
  }

  std::string take(std::size_t bytes) {
    std::string taken(rest_.substr(0, bytes));
    rest_.remove_prefix(taken.size());
    return taken;
  }

  std::string take_until(std::string_view end) {
    std::string taken = take(rest_.find(end));
    consume(end);
    return taken;
  }

  std::string flags() {
    std::string letters = take(rest_.find_first_not_of("idmsuxU-"));
    if (letters.find('U') < letters.find('-')) unicode_classes_ = true;
    std::erase_if(letters, [](char letter) { return letter == 'u' || letter == 'U'; });
    return letters;
  }

  // Follows a backslash. Returns the form that is valid inside a character class.
  std::string escape() {
    if (consume("Q")) return "\\Q" + take_until("\\E") + "\\E";
    if (consume("u")) return "\\x{" + take(4) + "}";
    if (consume("0")) {
      const std::size_t digits = !rest_.empty() && rest_.front() <= '3' ? 3 : 2;
      return "\\o{" + take(std::min(digits, rest_.find_first_not_of("01234567"))) + "}";
    }
    const bool negated = consume("P{");
    if (!negated && !consume("p{")) return "\\" + take(rest_.starts_with('c') ? 2 : 1);
    std::string name = take_until("}");
    for (const auto& [java, posix] : posix_classes) {
      if (name == java) return (negated ? "[:^" : "[:") + std::string(posix) + ":]";
    }
    for (const auto& [java, unicode] : unicode_properties) {
      if (name == java) name = unicode;
    }
    return (negated ? "\\P{" : "\\p{") + name.substr(name.starts_with("Is") ? 2 : 0) + "}";
  }

  // Follows "[". A union becomes an alternation, and an intersection a look-ahead.
  Result<std::string> character_class(int depth) {
    if (depth > class_depth_max) return failure("character classes are nested too deeply");
    const bool negated = consume("^");
    std::string members = consume("]") ? "\\]" : "";
    std::string nested;
    std::string conditions;
    const auto operand = [&] {
      if (!members.empty()) nested += "|[" + std::exchange(members, {}) + "]";
      return nested.empty() ? "(?s:.)" : "(?>" + std::exchange(nested, {}).substr(1) + ")";
    };
    while (!consume("]")) {
      if (rest_.empty()) return failure("missing terminating ] for character class");
      if (consume("[")) {
        const auto inner = character_class(depth + 1);
        if (!inner) return inner;
        nested += "|" + *inner;
      } else if (consume("&&")) {
        conditions += "(?=" + operand() + ")";
      } else if (consume("\\")) {
        const bool is_set = rest_.substr(0, 1).find_first_of("dDsSwWhHvVpP") == 0;
        members += escape();
        if (is_set && consume("-")) members += "\\-";  // [\w-.] has no range
      } else {
        if (std::string_view("^:.=").contains(rest_.front())) members += '\\';
        members += take(1);
      }
    }
    if (nested.empty() && conditions.empty()) return (negated ? "[^" : "[") + members + "]";
    const std::string set = conditions + operand();
    return negated ? "(?:(?!" + set + ")(?s:.))" : "(?:" + set + ")";
  }

  std::string_view rest_;
  bool unicode_classes_ = false;
};

}  // namespace

Result<std::string> java_pattern_to_pcre2(std::string_view pattern) { return Translator(pattern).translate(); }

}  // namespace highwater
