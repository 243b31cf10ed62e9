#include "connect/runtime/transforms/json_path.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/config.h"

namespace highwater::connect {
namespace {

using Condition = JsonPath::Condition;
using Match = JsonPath::Match;

constexpr std::size_t max_path_bytes = 10'000;
constexpr int max_levels = 32;

class PathParser {
 public:
  explicit PathParser(std::string_view text) : size_(text.size()), rest_(text) {}

  Result<JsonPath> path() {
    JsonPath parsed;
    HW_TRY(expect("$"));
    HW_ASSIGN(parsed.steps, steps());
    if (accept("[?") || accept(".[?")) {
      HW_TRY(expect("("));
      HW_ASSIGN(parsed.filter, joined("||", 0));
      HW_TRY(expect(")"));
      HW_TRY(expect("]"));
    }
    if (!trim(rest_).empty()) return expected("the end");
    return parsed;
  }

 private:
  bool accept(std::string_view token) {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  std::unexpected<Failure> expected(std::string_view what) const {
    return failure(fmt::format("expected {} at character {}; wildcards, slices and functions are not supported", what,
                               size_ - rest_.size() + 1));
  }
  Result<void> expect(std::string_view token) { return accept(token) ? Result<void>() : expected(token); }

  std::string_view word(std::string_view ends) {
    const std::string_view text = rest_.substr(0, rest_.find_first_of(ends));
    rest_.remove_prefix(text.size());
    return text;
  }

  // After the opening quote or slash.
  Result<std::string> quoted(char quote) {
    std::string text;
    for (; !rest_.empty() && rest_.front() != quote; rest_.remove_prefix(1)) {
      if (rest_.front() == '\\' && rest_.size() > 1) {
        if (quote != '/' && !std::string_view("\\'\"").contains(rest_[1])) return expected("a quote or \\ after \\");
        if (quote == '/') text += '\\';
        rest_.remove_prefix(1);
      }
      text += rest_.front();
    }
    HW_TRY(expect({&quote, 1}));
    return text;
  }

  Result<JsonPath::Steps> steps() {
    JsonPath::Steps parsed;
    while (!rest_.starts_with("[?") && !rest_.starts_with(".[?")) {
      if (!rest_.starts_with(".[") && accept(".")) {
        const std::string_view name = word(".[]()*=!<>&|, ");
        if (name.empty()) return expected("a name");
        parsed.emplace_back(std::string(name));
      } else if (accept("[") || accept(".[")) {
        HW_ASSIGN(const Value index, literal());
        const bool is_index = index.type() == Type::int64 && index.as_int() >= 0;
        if (!is_index && index.type() != Type::string) return expected("a name or an index");
        if (is_index) parsed.emplace_back(static_cast<std::size_t>(index.as_int()));
        if (!is_index) parsed.emplace_back(std::string(index.as_string()));
        HW_TRY(expect("]"));
      } else {
        break;
      }
    }
    return parsed;
  }

  Result<Value> literal() {
    for (const char quote : {'\'', '"'}) {
      if (!accept({&quote, 1})) continue;
      HW_ASSIGN(const std::string content, quoted(quote));
      return Value::string(content);
    }
    const std::string_view text = word("]),&| ");
    if (text == "null") return Value();
    if (text == "true" || text == "false") return Value::boolean(text == "true");
    if (const auto number = whole_number<std::int64_t>(text)) return Value::int64(*number);
    if (const auto number = whole_number<double>(text)) return Value::float64(*number);
    return expected("a string, a number, true, false or null");
  }

  // `symbol` is || or &&, which binds more tightly.
  Result<Condition> joined(std::string_view symbol, int level) {
    Condition all{.symbol = std::string(symbol)};
    do {
      HW_ASSIGN(Condition operand, symbol == "||" ? joined("&&", level) : single(level));
      all.operands.push_back(std::move(operand));
    } while (accept(symbol));
    return all;
  }

  Result<Condition> single(int level) {
    if (level == max_levels) return expected("fewer levels");
    if (accept("!")) {
      HW_ASSIGN(Condition operand, single(level + 1));
      return Condition{.symbol = "!", .operands = {std::move(operand)}};
    }
    if (!accept("(")) return comparison();
    HW_ASSIGN(Condition inner, joined("||", level + 1));
    HW_TRY(expect(")"));
    return inner;
  }

  Result<Condition> comparison() {
    static constexpr std::array symbols{"==", "!=", "<=", ">=", "<", ">", "=~", "in", "nin"};
    Condition parsed;
    HW_TRY(expect("@"));
    HW_ASSIGN(parsed.field, steps());
    const auto* symbol = std::ranges::find_if(symbols, [this](const char* known) { return accept(known); });
    if (symbol == symbols.end()) return parsed;
    parsed.symbol = *symbol;
    if (parsed.symbol == "=~") {
      HW_TRY(expect("/"));
      HW_ASSIGN(const std::string pattern, quoted('/'));
      HW_ASSIGN(parsed.pattern, Regex::compile((accept("i") ? "(?i)" : "") + pattern));
      return parsed;
    }
    const bool is_list = parsed.symbol.ends_with("in");
    if (is_list) HW_TRY(expect("["));
    do {
      HW_ASSIGN(Value value, literal());
      parsed.literals.push_back(std::move(value));
    } while (is_list && accept(","));
    if (is_list) HW_TRY(expect("]"));
    return parsed;
  }

  std::size_t size_;
  std::string_view rest_;
};

TypedValue child_of(const TypedValue& parent, const JsonPath::Steps::value_type& step) {
  const auto& [schema, value] = parent;
  if (const auto* index = std::get_if<std::size_t>(&step)) {
    if (value.type() != Type::array || *index >= value.size()) return {};
    return {schema ? schema.element() : Schema(), value[*index]};
  }
  const std::string_view name = *std::get_if<std::string>(&step);
  if (const Value* entry = value.type() == Type::map ? value.find(name) : nullptr)
    return {schema ? schema.value() : Schema(), *entry};
  const auto index = value.type() == Type::structure ? schema.field_index(name) : std::nullopt;
  return index ? TypedValue{schema.fields()[*index].schema, value[*index]} : TypedValue();
}

TypedValue follow(TypedValue current, const JsonPath::Steps& steps) {
  for (const auto& step : steps) current = child_of(current, step);
  return current;
}

Result<std::partial_ordering> order_of(const Value& value, const Value& literal) {
  if (value.is_null() || literal.is_null())
    return value == literal ? std::partial_ordering::equivalent : std::partial_ordering::unordered;
  if (is_integer(value.type()) && is_integer(literal.type())) return value.as_int() <=> literal.as_int();
  if (value.type() == Type::float32 && is_number(literal.type()))
    return static_cast<float>(value.as_double()) <=> static_cast<float>(literal.as_double());
  if (is_number(value.type()) && is_number(literal.type())) return value.as_double() <=> literal.as_double();
  if (value.type() == literal.type()) return value <=> literal;
  return failure(fmt::format("a field of type {} is compared with a value of type {}", type_name(value.type()),
                             type_name(literal.type())));
}

Result<bool> compare(const Condition& condition, const Value& value) {
  const std::string& symbol = condition.symbol;
  if (symbol.empty()) return true;
  if (condition.pattern) {
    if (value.type() != Type::string) return failure("the field before =~ is not a string");
    return condition.pattern->matches(value.as_string());
  }
  const bool negates = symbol == "!=" || symbol == "nin";
  const bool takes_equal = symbol != "<" && symbol != ">";
  for (const Value& literal : condition.literals) {
    HW_ASSIGN(const std::partial_ordering order, order_of(value, literal));
    if ((std::is_eq(order) && takes_equal) || (std::is_lt(order) && symbol.starts_with('<')) ||
        (std::is_gt(order) && symbol.starts_with('>')))
      return !negates;
  }
  return negates;
}

Result<Match> evaluate(const Condition& condition, const TypedValue& current) {
  if (condition.operands.empty()) {
    const Value value = follow(current, condition.field).value;
    if (value.is_null() && std::ranges::none_of(condition.literals, &Value::is_null)) return Match::missing;
    HW_ASSIGN(const bool holds, compare(condition, value));
    return holds ? Match::yes : Match::no;
  }
  const Match decisive = condition.symbol == "||" ? Match::yes : Match::no;
  Match result = decisive == Match::yes ? Match::no : Match::yes;
  for (const Condition& operand : condition.operands) {
    HW_ASSIGN(const Match match, evaluate(operand, current));
    if (match == Match::missing) {
      result = match;
    } else if (condition.symbol == "!") {
      return match == Match::yes ? Match::no : Match::yes;
    } else if (match == decisive) {
      return match;
    }
  }
  return result;
}

}  // namespace

Result<JsonPath> JsonPath::parse(std::string_view text) {
  if (text.size() > max_path_bytes) return failure(fmt::format("it is longer than {} bytes", max_path_bytes));
  return PathParser(text).path();
}

TypedValue JsonPath::select(const TypedValue& root) const { return follow(root, steps); }

Result<Match> JsonPath::test(const TypedValue& root) const {
  const TypedValue selected = select(root);
  if (selected.value.is_null()) return Match::missing;
  if (!filter) return Match::yes;
  if (selected.value.type() != Type::array) return evaluate(*filter, selected);
  Match result = Match::no;
  for (std::size_t i = 0; i < selected.value.size() && result != Match::yes; ++i) {
    HW_ASSIGN(const Match match, evaluate(*filter, child_of(selected, i)));
    if (match != Match::no) result = match;
  }
  return result;
}

}  // namespace highwater::connect
