// What the options of Kafka's tools mean in the short commands. An option that a command declares, or abbreviates, is
// never looked up here.
#pragma once

#include <string_view>

namespace highwater::tools {

// An option that a short command accepts under Kafka's name.
struct OptionAlias {
  std::string_view commands;  // comma-separated, such as "topic create,consume"; "topic" stands for all of its commands
  std::string_view name;
  std::string_view ours = {};      // an option or a positional argument; empty if the command does that anyway
  std::string_view value = {};     // of `ours`, if Kafka's option takes none
  std::string_view excludes = {};  // comma-separated options of ours that contradict it
  // Kafka's tool only previews without --execute, and ours acts without --dry-run. So one of them must be given.
  bool needs_decision = false;
};

// `command` is as in "highwater topic create". Null if it does not accept the option.
const OptionAlias* find_option_alias(std::string_view command, std::string_view name);
// What to use instead of an option that it does not accept, such as "use --keys SEPARATOR". Empty if nothing is known.
std::string_view equivalent_of(std::string_view command, std::string_view name);

}  // namespace highwater::tools
