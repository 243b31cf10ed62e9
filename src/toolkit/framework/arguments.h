// Command lines with commands, as `kafka-cluster cluster-id --bootstrap-server b`. They are read as argparse4j reads
// them:
// `--name value`, `--name=value`, `-n value`, and the beginning of a name where only one option has it.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "toolkit/framework/options.h"

namespace highwater::tools {

enum class Need : std::uint8_t {
  none,
  required,
  one_of,          // of all arguments that say so, exactly one
  at_most_one_of,  // of all arguments that say so
};

struct ArgumentRule {
  std::string_view name;    // with its dashes; without any it is positional
  std::string_view letter;  // "-b"; may be empty
  Takes takes = Takes::text;
  Need need = Need::none;
  std::string_view meaning;
};

struct CommandRule {
  std::string_view name;
  std::string_view meaning;
  std::span<const ArgumentRule> arguments;
};

struct ProgramRule {
  std::string_view name;
  std::string_view meaning;
  std::span<const ArgumentRule> arguments;  // before the command
  std::span<const CommandRule> commands;    // may be none
};

// Why there are no arguments: help was asked for, or something is wrong.
struct Misread {
  bool help = false;
  std::string text;          // of the help, or what is wrong
  std::string plain;         // what is wrong, for people, where `text` has Java's words
  std::string usage;         // one line for each part of the command line
  std::string command = {};  // the one that was being read, if any
};

class Arguments {
 public:
  static std::expected<Arguments, Misread> read(const ProgramRule& program, std::span<const std::string> words);

  std::string_view command() const { return command_; }
  bool has(std::string_view name) const { return given_.contains(name); }
  // The last one that was given.
  std::optional<std::string> text(std::string_view name) const;
  std::vector<std::string> values(std::string_view name) const;
  // They were checked to be numbers that fit.
  std::optional<std::int32_t> integer(std::string_view name) const;
  std::optional<std::int64_t> long_integer(std::string_view name) const;
  std::optional<double> number(std::string_view name) const;

 private:
  friend class ArgumentReader;

  std::string_view command_;
  std::map<std::string_view, std::vector<std::string>> given_;
};

// Prints the usage and what is wrong, as `name: error: text`, and returns the status of a failure; or the help and
// `status_of_help`, which is not the same for all of Apache's tools.
int tell_misread(const ProgramRule& program, const Misread& misread, int status_of_help);
// What is wrong, in one line for people, with the help that lists the options.
std::string misread_sentence(const ProgramRule& program, const Misread& misread);

}  // namespace highwater::tools
