#include "cli/kafka/metadata_shell/commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "cli/kafka/metadata_shell/paths.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

constexpr std::array cat_arguments = {
    ArgumentRule{"targets", "", Takes::several, Need::required, "The files to print."}};
constexpr std::array tree_arguments = {
    ArgumentRule{"targets", "", Takes::several, Need::required, "The directories to print."}};
constexpr std::array list_arguments = {
    ArgumentRule{"targets", "", Takes::several, Need::none, "The paths to list (default: the current directory)."}};
constexpr std::array find_arguments = {
    ArgumentRule{"paths", "", Takes::several, Need::none, "The paths to start from (default: the current directory)."}};
constexpr std::array cd_arguments = {
    ArgumentRule{"target", "", Takes::text, Need::none, "The directory to change to (default: the root)."}};
constexpr std::array history_arguments = {
    ArgumentRule{"numEntriesToShow", "", Takes::integer, Need::none, "The number of history entries to print."}};
constexpr std::array man_arguments = {ArgumentRule{"cmd", "", Takes::text, Need::required, "The command to explain."}};

// Those that need no shell come first.
constexpr std::array subcommands = {
    CommandRule{"cat", "Print the contents of metadata files.", cat_arguments},
    CommandRule{"find", "Print every path below a directory.", find_arguments},
    CommandRule{"ls", "List the contents of a directory.", list_arguments},
    CommandRule{"tree", "Print a directory tree with the contents of its files.", tree_arguments},
    CommandRule{"cd", "Change the current directory.", cd_arguments},
    CommandRule{"exit", "Leave the shell.", {}},
    CommandRule{"help", "List the commands.", {}},
    CommandRule{"history", "Print the command history.", history_arguments},
    CommandRule{"man", "Explain a command.", man_arguments},
    CommandRule{"pwd", "Print the current directory.", {}},
};
constexpr std::size_t commands_without_shell = 4;

ProgramRule program_rule(Commands::Mode mode) {
  const std::span<const CommandRule> all = subcommands;
  return {"", "", {}, mode == Commands::Mode::shell ? all : all.first(commands_without_shell)};
}

constexpr std::size_t column_gap = 2;
constexpr std::size_t narrowest_column = 4;

void tell_help() {
  say("Commands for browsing the metadata:\n\n");
  std::vector<CommandRule> sorted(subcommands.begin(), subcommands.end());
  std::ranges::sort(sorted, {}, &CommandRule::name);
  for (const CommandRule& each : sorted) say("  {:<9}{}\n", each.name, each.meaning);
  say("\nPaths may contain *, ? and {{a,b}}.\n");
}

void tell_manual(const std::string& name) {
  const auto* const found = std::ranges::find(subcommands, name, &CommandRule::name);
  if (found == subcommands.end()) {
    say("man: unknown command {}. Type help to get a list of commands.\n", name);
    return;
  }
  say("{}: {}\n\nusage: {}", name, found->meaning, name);
  for (const ArgumentRule& each : found->arguments) {
    const std::string shape = fmt::format("{}{}", each.name, each.takes == Takes::several ? " ..." : "");
    say(" {}", each.need == Need::required ? shape : '[' + shape + ']');
  }
  say("\n");
  for (const ArgumentRule& each : found->arguments) say("  {}: {}\n", each.name, each.meaning);
}

void print_tree(const TreeEntry& entry, std::size_t depth) {
  if (!entry.is_folder()) {
    say("{:{}}{}\n", "", 2 * depth, shown(entry.text));
    return;
  }
  for (const std::string& name : entry.sorted_names()) {
    say("{:{}}{}:\n", "", 2 * depth, shown(name));
    if (const auto inside = entry.find(name)) print_tree(*inside, depth + 1);
  }
}

void print_paths(const TreeEntry& entry, const std::string& path) {
  say("{}\n", shown(path));
  if (!entry.is_folder()) return;
  for (const std::string& name : entry.sorted_names())
    if (const auto inside = entry.find(name)) print_paths(*inside, path == "/" ? path + name : path + '/' + name);
}

std::vector<std::string> or_here(std::vector<std::string> paths) {
  std::erase(paths, "");
  return paths.empty() ? std::vector<std::string>{"."} : paths;
}

}  // namespace

bool Commands::run(std::span<const std::string> words) {
  while (!words.empty() && words.back().empty()) words = words.first(words.size() - 1);
  if (words.empty()) return true;
  const auto arguments = Arguments::read(program_rule(mode_), words);
  if (!arguments) {
    say("{}\n", arguments.error().text);
    return true;
  }
  const std::string_view name = arguments->command();
  const std::vector<std::string> targets = arguments->values("targets");
  if (name == "exit") return false;
  if (name == "ls") list(or_here(targets));
  if (name == "cat") std::ranges::for_each(targets, [this](const std::string& path) { cat(path); });
  if (name == "tree") std::ranges::for_each(targets, [this](const std::string& path) { tree(path); });
  if (name == "find")
    std::ranges::for_each(or_here(arguments->values("paths")), [this](const std::string& path) { find(path); });
  if (name == "cd") change_folder(arguments->text("target").value_or("/"));
  if (name == "pwd") say("{}\n", shown(here_));
  if (name == "help") tell_help();
  if (name == "man") tell_manual(*arguments->text("cmd"));
  if (name == "history")
    tell_history(static_cast<std::size_t>(std::max(arguments->integer("numEntriesToShow").value_or(INT32_MAX), 0)));
  return true;
}

void Commands::list(const std::vector<std::string>& paths) const {
  std::vector<std::string> files;
  std::vector<FoundEntry> folders;
  for (const std::string& path : paths) {
    std::vector<FoundEntry> found = find_entries(root_, path, here_);
    if (found.empty()) say("ls: {}: no such file or directory.\n", path);
    for (FoundEntry& each : found) {
      if (each.entry.is_folder()) {
        folders.push_back(std::move(each));
      } else {
        files.push_back(each.name());
      }
    }
  }
  print_names({}, files);
  const bool is_titled = !files.empty() || folders.size() > 1;
  bool is_first = files.empty();
  for (const FoundEntry& folder : folders) {
    const std::string title = is_titled ? fmt::format("{}{}:\n", is_first ? "" : "\n", shown(folder.name())) : "";
    is_first = false;
    print_names(title, folder.entry.sorted_names());
  }
}

void Commands::print_names(const std::string& title, const std::vector<std::string>& names) const {
  if (names.empty()) return;
  std::vector<std::string> clean;
  for (const std::string& name : names) clean.push_back(shown(name));
  say("{}{}", title, columns_text(clean, screen_width_));
}

void Commands::cat(const std::string& path) const {
  const std::vector<FoundEntry> found = find_entries(root_, path, here_);
  if (found.empty()) say("cat: {}: No such file or directory.\n", path);
  for (const FoundEntry& each : found) {
    if (each.entry.is_folder()) {
      say("cat: {}: Is a directory\n", path);
    } else {
      print_tree(each.entry, 0);
    }
  }
}

void Commands::tree(const std::string& path) const {
  const std::vector<FoundEntry> found = find_entries(root_, path, here_);
  if (found.empty()) say("tree: {}: No such file or directory.\n", path);
  for (const FoundEntry& each : found) print_tree(each.entry, 0);
}

void Commands::find(const std::string& path) const {
  const std::vector<FoundEntry> found = find_entries(root_, path, here_);
  if (found.empty()) say("find: {}: no such file or directory.\n", path);
  for (const FoundEntry& each : found) print_paths(each.entry, path);
}

void Commands::change_folder(const std::string& path) {
  const std::vector<FoundEntry> found = find_entries(root_, path, here_);
  if (found.empty()) say("cd: {}: no such directory.\n", path);
  for (const FoundEntry& each : found) {
    if (each.entry.is_folder()) {
      here_ = each.text();
    } else {
      say("cd: {}: not a directory.\n", path);
    }
  }
}

void Commands::tell_history(std::size_t most) const {
  for (std::size_t line = history_.size() - std::min(most, history_.size()); line < history_.size(); ++line)
    say("{: 5d}  {}\n", static_cast<std::int64_t>(line), history_[line]);
}

std::vector<std::string> split_line(std::string_view line) {
  std::vector<std::string> words;
  std::optional<std::string> word;
  char quote = 0;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (c == '\\' && at + 1 < line.size()) {
      word = word.value_or("") + line[++at];
    } else if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
      word = word.value_or("");
    } else if (c == quote && quote != 0) {
      quote = 0;
    } else if (quote == 0 && (c == ' ' || c == '\t')) {
      if (word) words.push_back(std::move(*std::exchange(word, std::nullopt)));
    } else {
      word = word.value_or("") + c;
    }
  }
  if (word) words.push_back(std::move(*word));
  return words;
}

std::string columns_text(const std::vector<std::string>& names, std::optional<std::size_t> screen_width) {
  const std::size_t most = screen_width ? std::max<std::size_t>(*screen_width / narrowest_column, 1) : 1;
  std::size_t lines = names.size();
  std::vector<std::size_t> widths = {0};
  for (std::size_t columns = most; columns > 1; --columns) {
    const std::size_t each = (names.size() + columns - 1) / columns;
    std::vector<std::size_t> tried(columns);
    std::size_t total = 0;
    for (std::size_t index = 0; index < names.size(); ++index)
      tried[index / each] = std::max(tried[index / each], names[index].size() + column_gap);
    for (const std::size_t width : tried) total += width;
    if (tried.back() == 0 || total > *screen_width) continue;
    widths = std::move(tried);
    lines = each;
    break;
  }
  std::string text;
  for (std::size_t line = 0; line < lines; ++line) {
    for (std::size_t column = 0, index = line; index < names.size(); ++column, index += lines)
      text += column + 1 < widths.size() ? fmt::format("{:<{}}", names[index], widths[column]) : names[index];
    text += '\n';
  }
  return text;
}

}  // namespace highwater::tools
