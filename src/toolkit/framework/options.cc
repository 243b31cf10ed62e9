#include "toolkit/framework/options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"

namespace highwater::tools {
namespace {

const OptionRule* find(OptionRules rules, std::string_view name) {
  const auto found = std::ranges::find(rules, name, &OptionRule::name);
  return found == rules.end() ? nullptr : &*found;
}

bool looks_like_option(std::string_view word) { return word.starts_with('-') && word != "-" && word != "--"; }

std::unexpected<Refusal> unrecognized(std::string_view name) {
  return thrown("joptsimple.UnrecognizedOptionException", fmt::format("{} is not a recognized option", name));
}

// The number as Java reads one: a sign may stand before it.
template <class Number>
Outcome<std::optional<Number>> number_of(const Outcome<std::optional<std::string>>& text, std::string_view name) {
  if (!text) return std::unexpected(text.error());
  if (!*text) return std::nullopt;
  std::string_view digits = **text;
  if (digits.starts_with('+') && !digits.starts_with("+-")) digits.remove_prefix(1);
  const std::optional<Number> value = whole_number<Number>(digits);
  if (value) return value;
  const Refusal cause{.type = "java.lang.NumberFormatException",
                      .text = fmt::format("For input string: \"{}\"", **text)};
  return thrown("joptsimple.OptionArgumentConversionException",
                fmt::format("Cannot parse argument '{}' of option {}", **text, name),
                wrapped("joptsimple.internal.ReflectionException", cause));
}

}  // namespace

Outcome<Options> Options::read(OptionRules rules, std::span<const std::string> arguments) {
  Options options;
  options.rules_ = rules;
  options.given_none_ = arguments.empty();
  bool only_others = false;
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    const std::string_view word = arguments[at];
    if (only_others || !looks_like_option(word)) {
      if (!only_others && word == "--") {
        only_others = true;
      } else {
        options.others_.emplace_back(word);
      }
      continue;
    }
    const bool is_long = word.starts_with("--");
    const std::string_view bare = word.substr(is_long ? 2 : 1);
    const std::size_t equals = bare.find('=');
    const std::string_view name = bare.substr(0, equals);
    const OptionRule* rule = find(rules, name);
    // One dash begins a row of short options, and no tool has any: the first letter is told.
    if (rule == nullptr) return unrecognized(is_long ? name : name.substr(0, 1));
    Given given{.rule = rule, .value = {}};
    if (equals != std::string_view::npos && equals + 1 < bare.size()) given.value = bare.substr(equals + 1);
    if (rule->takes == Takes::nothing) given.value.reset();
    if (rule->takes != Takes::nothing && !given.value) {
      const bool more = at + 1 < arguments.size();
      if (rule->takes == Takes::text_or_nothing) {
        const bool is_value =
            more && (!looks_like_option(arguments[at + 1]) || whole_number<std::int64_t>(arguments[at + 1]));
        if (is_value) given.value = arguments[++at];
      } else if (more) {
        given.value = arguments[++at];
      } else {
        return thrown("joptsimple.OptionMissingRequiredArgumentException",
                      fmt::format("Option {} requires an argument", name));
      }
    }
    options.given_.push_back(std::move(given));
  }
  return options;
}

bool Options::has(std::string_view name) const {
  return std::ranges::any_of(given_, [name](const Given& given) { return given.rule->name == name; });
}

std::size_t Options::count(std::initializer_list<std::string_view> names) const {
  return static_cast<std::size_t>(std::ranges::count_if(names, [this](std::string_view name) { return has(name); }));
}

std::vector<std::string> Options::values(std::string_view name) const {
  std::vector<std::string> values;
  for (const Given& given : given_)
    if (given.rule->name == name && given.value) values.push_back(*given.value);
  return values;
}

std::vector<std::pair<std::string_view, std::optional<std::string>>> Options::in_order(
    std::initializer_list<std::string_view> names) const {
  std::vector<std::pair<std::string_view, std::optional<std::string>>> found;
  for (const Given& given : given_)
    if (std::ranges::find(names, given.rule->name) != names.end()) found.emplace_back(given.rule->name, given.value);
  return found;
}

Outcome<std::optional<std::string>> Options::text(std::string_view name) const {
  std::vector<std::string> all = values(name);
  if (all.empty()) return std::nullopt;
  if (all.size() == 1) return std::move(all.front());
  return thrown("joptsimple.MultipleArgumentsForOptionException",
                fmt::format("Found multiple arguments for option {}, but you asked for only one", name));
}

Outcome<std::optional<std::int32_t>> Options::integer(std::string_view name) const {
  return number_of<std::int32_t>(text(name), name);
}

Outcome<std::optional<std::int64_t>> Options::long_integer(std::string_view name) const {
  return number_of<std::int64_t>(text(name), name);
}

Outcome<void> need(const Options& options, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names)
    if (!options.has(name)) return misused(fmt::format("Missing required argument \"[{}]\"", name));
  return {};
}

Outcome<void> exclude(const Options& options, std::string_view used, std::initializer_list<std::string_view> names) {
  if (!options.has(used)) return {};
  for (const std::string_view name : names)
    if (options.has(name))
      return misused(fmt::format("Option \"[{}]\" can't be used with option \"[{}]\"", used, name));
  return {};
}

Outcome<void> need_one_of(const Options& options, std::initializer_list<std::string_view> names) {
  if (options.count(names) == 1) return {};
  return misused(fmt::format("Exactly one of the following arguments is required: [{}]", fmt::join(names, "], [")));
}

}  // namespace highwater::tools
