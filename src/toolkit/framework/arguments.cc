#include "toolkit/framework/arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/kafka_options.h"

namespace highwater::tools {
namespace {

using Rules = std::span<const ArgumentRule>;

bool is_positional(const ArgumentRule& rule) { return !rule.name.starts_with('-'); }

constexpr ArgumentRule implied_profile_rule{
    "--profile", "", Takes::text, Need::none,
    "The profile to use, or 'none' (default: HIGHWATER_PROFILE, or the current profile)."};
constexpr ArgumentRule implied_json_rule{"--json", "", Takes::nothing, Need::none, "The same as --output json."};

// The options that Highwater's own commands have without declaring them. They cannot be abbreviated, so they never make
// the abbreviation of another option ambiguous.
std::vector<const ArgumentRule*> implied_rules(const ProgramRule& program, Rules rules) {
  std::vector<const ArgumentRule*> implied;
  if (!program.name.starts_with("highwater ")) return implied;
  const bool declares_json = std::ranges::count(rules, implied_json_rule.name, &ArgumentRule::name) > 0;
  for (const ArgumentRule& rule : rules) {
    if (rule.name == "--command-config") implied.push_back(&implied_profile_rule);
    if (rule.name == "--output" && rule.meaning.contains("json") && !declares_json)
      implied.push_back(&implied_json_rule);
  }
  return implied;
}

// The first line of a program's or command's meaning describes it. Each further line is an example.
std::string_view summary_in(std::string_view meaning) { return meaning.substr(0, meaning.find('\n')); }

std::string examples_in(std::string_view meaning) {
  std::string text;
  while (meaning.contains('\n')) {
    meaning.remove_prefix(meaning.find('\n') + 1);
    text += fmt::format("Example: {}\n", summary_in(meaning));
  }
  return text;
}

// "--id/-i"
std::string names(const ArgumentRule& rule) {
  return rule.letter.empty() ? std::string(rule.name) : fmt::format("{}/{}", rule.name, rule.letter);
}

std::string value_name(const ArgumentRule& rule) {
  std::string name;
  for (const char c : rule.name.substr(std::min(rule.name.find_first_not_of('-'), rule.name.size())))
    name += c == '-' ? '_' : (c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c);
  return name;
}

std::string shape(const ArgumentRule& rule) {
  std::string text(rule.name);
  if (rule.takes != Takes::nothing && !is_positional(rule)) text += ' ' + value_name(rule);
  return rule.need == Need::required || is_positional(rule) ? text : '[' + text + ']';
}

std::string usage_of(const ProgramRule& program, const CommandRule* command) {
  std::string usage = fmt::format("usage: {} [-h]", program.name);
  for (const ArgumentRule& rule : program.arguments) usage += "\n  " + shape(rule);
  if (command != nullptr) {
    usage += fmt::format("\n  {}", command->name);
    for (const ArgumentRule& rule : command->arguments) usage += "\n    " + shape(rule);
  } else if (!program.commands.empty()) {
    std::vector<std::string_view> all;
    for (const CommandRule& each : program.commands) all.push_back(each.name);
    usage += fmt::format("\n  {{{}}} ...", fmt::join(all, ","));
  }
  return usage + '\n';
}

void add_rows(std::string& text, Rules rules) {
  for (const ArgumentRule& rule : rules) text += fmt::format("  {}\n      {}\n", names(rule), rule.meaning);
}

std::string help_of(const ProgramRule& program, const CommandRule* command) {
  const std::string_view meaning = command == nullptr ? program.meaning : command->meaning;
  std::string text = fmt::format("{}\n{}\n\n", usage_of(program, command), summary_in(meaning));
  std::string examples = examples_in(meaning);
  if (command == nullptr) {
    for (const CommandRule& each : program.commands)
      text += fmt::format("  {}\n      {}\n", each.name, summary_in(each.meaning));
    for (const CommandRule& each : program.commands.first(std::min<std::size_t>(program.commands.size(), 2)))
      examples += examples_in(each.meaning);
  }
  text += "  --help/-h\n      Print this help.\n";
  const Rules rules = command == nullptr ? program.arguments : command->arguments;
  add_rows(text, rules);
  for (const ArgumentRule* rule : implied_rules(program, rules)) add_rows(text, {rule, 1});
  return examples.empty() ? text : text + '\n' + examples;
}

// What Java says of a text that is not of the type.
std::optional<std::string> refuse_value(const ArgumentRule& rule, const std::string& value) {
  const auto refused = [&value](std::string_view type) {
    return fmt::format("could not convert '{}' to {} (For input string: \"{}\")", value, type, value);
  };
  if (rule.takes == Takes::short_integer && !whole_number<std::int16_t>(value)) {
    // Java says that a short is out of range only when the number fits into an int.
    if (!whole_number<std::int32_t>(value)) return refused("Short");
    return fmt::format("could not convert '{0}' to Short (Value out of range. Value:\"{0}\" Radix:10)", value);
  }
  if (rule.takes == Takes::integer && !whole_number<std::int32_t>(value)) return refused("Integer");
  if (rule.takes == Takes::long_integer && !whole_number<std::int64_t>(value)) return refused("Long");
  if (rule.takes == Takes::number && !whole_number<double>(value)) return refused("Double");
  return std::nullopt;
}

std::string no_number(const ArgumentRule& rule, std::string_view value) {
  // Digits alone are always a number, so this one was refused for its size.
  const bool is_large = !value.empty() && value.find_first_not_of("0123456789") == std::string_view::npos;
  return is_large ? fmt::format("{} is too large for {}", value, names(rule))
                  : fmt::format("{} takes a number, not '{}'", names(rule), value);
}

}  // namespace

// One walk over the words: the program's own arguments, then those of the command.
class ArgumentReader {
 public:
  ArgumentReader(const ProgramRule& program, std::span<const std::string> words) : program_(&program), words_(words) {}

  std::expected<Arguments, Misread> read() {
    std::optional<Misread> wrong = take(program_->arguments);
    if (!wrong && command_ != nullptr) wrong = take(command_->arguments);
    if (!wrong) wrong = check_aliases();
    if (!wrong && command_ != nullptr) wrong = check(command_->arguments);
    const CommandRule* command = std::exchange(command_, nullptr);
    if (!wrong && command == nullptr && !program_->commands.empty()) wrong = misread("too few arguments");
    if (!wrong) wrong = check(program_->arguments);
    if (wrong) return std::unexpected(std::move(*wrong));
    return std::move(arguments_);
  }

 private:
  Misread misread(std::string text, std::string plain = {}) const {
    return {.text = std::move(text),
            .plain = std::move(plain),
            .usage = usage_of(*program_, command_),
            .command = std::string(command_ == nullptr ? "" : command_->name)};
  }

  std::string full_command() const { return fmt::format("{} {}", program_->name, arguments_.command_); }

  std::optional<Misread> take(Rules rules) {
    std::size_t positional = 0;
    while (at_ < words_.size()) {
      const std::string_view word = words_[at_++];
      if (word == "-h" || word == "--help")
        return Misread{.help = true, .text = help_of(*program_, command_), .plain = {}, .usage = {}};
      if (word.starts_with('-') && word.size() > 1) {
        if (auto wrong = take_option(rules, word)) return wrong;
        continue;
      }
      if (command_ == nullptr && !program_->commands.empty()) return choose_command(word);
      while (positional < rules.size() && !takes_word(rules[positional])) ++positional;
      if (positional == rules.size())
        return misread(fmt::format("unrecognized arguments: '{}'", hide_secrets("", word)),
                       fmt::format("unexpected argument '{}'", hide_secrets("", word)));
      if (auto refused = refuse_value(rules[positional], std::string(word)))
        return misread(fmt::format("argument {}: {}", rules[positional].name, *refused),
                       no_number(rules[positional], word));
      arguments_.given_[rules[positional].name].emplace_back(word);
    }
    return std::nullopt;
  }

  bool takes_word(const ArgumentRule& rule) const {
    return is_positional(rule) && (rule.takes == Takes::several || !arguments_.has(rule.name));
  }

  std::optional<Misread> choose_command(std::string_view word) {
    std::vector<std::string_view> all;
    for (const CommandRule& each : program_->commands) {
      all.push_back(each.name);
      if (each.name == word) command_ = &each;
    }
    if (command_ == nullptr)
      return misread(fmt::format("invalid choice: '{}' (choose from '{}')", word, fmt::join(all, "', '")),
                     fmt::format("unknown command '{}'; the commands are {}", word, fmt::join(all, ", ")));
    arguments_.command_ = command_->name;
    return std::nullopt;
  }

  std::optional<Misread> take_option(Rules rules, std::string_view word) {
    const std::string_view name = word.substr(0, word.find('='));
    const ArgumentRule* rule = nullptr;
    std::size_t beginnings = 0;
    for (const ArgumentRule& each : rules) {
      if (each.name == name || each.letter == name) {
        rule = &each;
        beginnings = 1;
        break;
      }
      if (name.starts_with("--") && each.name.starts_with(name)) {
        rule = &each;
        ++beginnings;
      }
    }
    for (const ArgumentRule* implied : implied_rules(*program_, rules)) {
      if (implied->name != name) continue;
      rule = implied;
      beginnings = 1;
    }
    if (beginnings != 1) return take_alias(rules, word);
    if (rule == &implied_json_rule) arguments_.given_["--output"].emplace_back("json");
    return take_values(rules, *rule, word);
  }

  std::optional<Misread> take_alias(Rules rules, std::string_view word) {
    const std::string_view name = word.substr(0, word.find('='));
    const OptionAlias* const alias = find_option_alias(full_command(), name);
    if (alias == nullptr) return unrecognized(rules, name);
    aliases_.push_back(alias);
    if ((alias->ours.empty() || !alias->value.empty()) && name != word)
      return misread(fmt::format("{} takes no value", name));
    if (alias->ours.empty()) return std::nullopt;
    const auto rule = std::ranges::find(rules, alias->ours, &ArgumentRule::name);
    if (rule == rules.end()) return unrecognized(rules, name);
    if (rule->takes != Takes::several && rule->takes != Takes::nothing && arguments_.has(rule->name))
      return misread(fmt::format("{} stands for {}, which is already given", name, rule->name));
    return take_values(rules, *rule, alias->value.empty() ? std::string(word) : fmt::format("={}", alias->value));
  }

  std::optional<Misread> check_aliases() const {
    const bool is_decided =
        arguments_.has("--dry-run") || std::ranges::count(aliases_, "--execute", &OptionAlias::name) > 0;
    for (const OptionAlias* alias : aliases_) {
      for (const std::string& excluded : list_items(alias->excludes))
        if (arguments_.has(excluded)) return misread(fmt::format("{} contradicts {}", alias->name, excluded));
      if (alias->needs_decision && !is_decided)
        return misread(fmt::format("{} needs --execute or --dry-run", alias->name));
    }
    return std::nullopt;
  }

  // `word` is the option as it was typed, perhaps with its value.
  std::optional<Misread> take_values(Rules rules, const ArgumentRule& rule, std::string_view word) {
    const std::size_t equals = word.find('=');
    std::vector<std::string>& values = arguments_.given_[rule.name];
    if (rule.takes == Takes::nothing) return check_alone(rules, rule);
    std::string value;
    if (equals != std::string_view::npos) {
      value = word.substr(equals + 1);
    } else if (at_ < words_.size() &&
               (!words_[at_].starts_with('-') || words_[at_] == "-" || whole_number<double>(words_[at_]))) {
      value = words_[at_++];
    } else {
      return misread(fmt::format("argument {}: expected one argument", names(rule)),
                     fmt::format("{} needs a value", names(rule)));
    }
    if (auto refused = refuse_value(rule, value))
      return misread(fmt::format("argument {}: {}", names(rule), *refused), no_number(rule, value));
    values.push_back(std::move(value));
    while (rule.takes == Takes::several && at_ < words_.size() && !words_[at_].starts_with('-'))
      values.push_back(words_[at_++]);
    return check_alone(rules, rule);
  }

  std::optional<Misread> check_alone(Rules rules, const ArgumentRule& rule) const {
    if (rule.need != Need::one_of && rule.need != Need::at_most_one_of) return std::nullopt;
    for (const ArgumentRule& other : rules)
      if (other.need == rule.need && other.name != rule.name && arguments_.has(other.name))
        return misread(fmt::format("argument {}: not allowed with argument {}", names(rule), names(other)));
    return std::nullopt;
  }

  Misread unrecognized(Rules rules, std::string_view word) const {
    NearestWord nearest(word);
    for (const ArgumentRule& rule : rules) nearest.offer(rule.name);
    for (const ArgumentRule* rule : implied_rules(*program_, rules)) nearest.offer(rule->name);
    const std::string hint =
        nearest.found().empty() ? std::string() : fmt::format("\nDid you mean:\n\t{}", nearest.found());
    std::string advice(equivalent_of(full_command(), word));
    if (advice.empty()) advice = other_commands_with(word);
    if (advice.empty() && !nearest.found().empty()) advice = fmt::format("did you mean {}?", nearest.found());
    return misread(fmt::format("unrecognized arguments: '{}'{}", word, hint),
                   fmt::format("there is no option {}{}{}", word, advice.empty() ? "" : "; ", advice));
  }

  std::string other_commands_with(std::string_view option) const {
    std::vector<std::string_view> others;
    for (const CommandRule& each : program_->commands)
      if (command_ != nullptr && std::ranges::count(each.arguments, option, &ArgumentRule::name) > 0)
        others.push_back(each.name);
    return others.empty() ? "" : fmt::format("it belongs to {} {}", program_->name, fmt::join(others, ", "));
  }

  std::optional<Misread> check(Rules rules) const {
    std::vector<std::string> one_of;
    bool one_given = false;
    for (const ArgumentRule& rule : rules) {
      if (rule.need == Need::required && !arguments_.has(rule.name))
        return is_positional(rule) ? misread("too few arguments", fmt::format("missing argument: {}", rule.name))
                                   : misread(fmt::format("argument {} is required", names(rule)));
      if (rule.need == Need::one_of) one_of.push_back(names(rule));
      one_given = one_given || (rule.need == Need::one_of && arguments_.has(rule.name));
    }
    if (one_of.empty() || one_given) return std::nullopt;
    return misread(fmt::format("one of the arguments {} is required", fmt::join(one_of, " ")));
  }

  const ProgramRule* program_;
  std::span<const std::string> words_;
  std::size_t at_ = 0;
  const CommandRule* command_ = nullptr;
  Arguments arguments_;
  std::vector<const OptionAlias*> aliases_;  // those that were given
};

std::expected<Arguments, Misread> Arguments::read(const ProgramRule& program, std::span<const std::string> words) {
  return ArgumentReader(program, words).read();
}

std::vector<std::string> Arguments::values(std::string_view name) const {
  const auto found = given_.find(name);
  return found == given_.end() ? std::vector<std::string>{} : found->second;
}

std::optional<std::string> Arguments::text(std::string_view name) const {
  const auto found = given_.find(name);
  if (found == given_.end() || found->second.empty()) return std::nullopt;
  return found->second.back();
}

std::optional<std::int32_t> Arguments::integer(std::string_view name) const {
  return text(name).and_then([](const std::string& value) { return whole_number<std::int32_t>(value); });
}

std::optional<std::int64_t> Arguments::long_integer(std::string_view name) const {
  return text(name).and_then([](const std::string& value) { return whole_number<std::int64_t>(value); });
}

std::optional<double> Arguments::number(std::string_view name) const {
  return text(name).and_then([](const std::string& value) { return whole_number<double>(value); });
}

int tell_misread(const ProgramRule& program, const Misread& misread, int status_of_help) {
  if (misread.help) {
    write_out(misread.text);
    return status_of_help;
  }
  complain("{}{}: error: {}\n", misread.usage.empty() ? usage_of(program, nullptr) : misread.usage, program.name,
           misread.text);
  return failed;
}

std::string misread_sentence(const ProgramRule& program, const Misread& misread) {
  return fmt::format("{0}: {1} (see {0}{2}{3} --help)", program.name,
                     misread.plain.empty() ? misread.text : misread.plain, misread.command.empty() ? "" : " ",
                     misread.command);
}

}  // namespace highwater::tools
