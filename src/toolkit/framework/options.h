// Options of a command line as jopt-simple reads them, which most of Apache's tools use: `--name value`, `--name=value`
// and one dash as well as two; no abbreviations. What is no option is kept and rarely looked at.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "toolkit/framework/refusal.h"

namespace highwater::tools {

// `several` takes the words up to the next option; only argparse4j has it.
enum class Takes : std::uint8_t {
  nothing,
  text,
  short_integer,
  integer,
  long_integer,
  number,
  text_or_nothing,
  several
};

struct OptionRule {
  std::string_view name;
  Takes takes = Takes::nothing;
  std::string_view value;    // what the value is, for people
  std::string_view meaning;  // one sentence for people
};

// The rules are looked into as long as the options live: tools keep them in constants.
using OptionRules = std::span<const OptionRule>;

// Every tool has these two.
inline constexpr OptionRule help_option{.name = "help", .meaning = "Print this help."};
inline constexpr OptionRule version_option{.name = "version", .meaning = "Print the supported Kafka version."};

class Options {
 public:
  // Refuses options that the rules do not have, and values that are missing.
  static Outcome<Options> read(OptionRules rules, std::span<const std::string> arguments);

  OptionRules rules() const { return rules_; }
  bool given_none() const { return given_none_; }
  bool has(std::string_view name) const;
  std::size_t count(std::initializer_list<std::string_view> names) const;
  // The values in their order; an option that stood alone has none.
  std::vector<std::string> values(std::string_view name) const;
  // What was given of these options, in the order of the command line.
  std::vector<std::pair<std::string_view, std::optional<std::string>>> in_order(
      std::initializer_list<std::string_view> names) const;
  // Refuses an option that came twice with different values left to choose from.
  Outcome<std::optional<std::string>> text(std::string_view name) const;
  Outcome<std::optional<std::int32_t>> integer(std::string_view name) const;
  Outcome<std::optional<std::int64_t>> long_integer(std::string_view name) const;
  const std::vector<std::string>& others() const { return others_; }

 private:
  struct Given {
    const OptionRule* rule;
    std::optional<std::string> value;
  };

  OptionRules rules_;
  std::vector<Given> given_;
  std::vector<std::string> others_;
  bool given_none_ = false;
};

// The options in two columns, in the order of their names.
std::string options_text(OptionRules rules);

// Rules that hold between options; their refusals are told above the options.
Outcome<void> need(const Options& options, std::initializer_list<std::string_view> names);
// With `used` none of `names` may stand.
Outcome<void> exclude(const Options& options, std::string_view used, std::initializer_list<std::string_view> names);
Outcome<void> need_one_of(const Options& options, std::initializer_list<std::string_view> names);

}  // namespace highwater::tools
