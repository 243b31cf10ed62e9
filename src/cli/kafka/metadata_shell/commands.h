// The commands of the shell. They print to stdout, what is wrong too, and always succeed: so do Apache's.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/kafka/metadata_shell/image_tree.h"

namespace highwater::tools {

class Commands {
 public:
  enum class Mode : std::uint8_t { one_command, shell };  // some commands are the shell's alone

  Commands(TreeEntry root, Mode mode) : root_(std::move(root)), mode_(mode) {}

  // False when the shell ends.
  bool run(std::span<const std::string> words);
  // The line as it was typed, for `history`.
  void remember(std::string line) { history_.push_back(std::move(line)); }
  // In columns when the width of the screen is known.
  void fit_to(std::optional<std::size_t> screen_width) { screen_width_ = screen_width; }

 private:
  void list(const std::vector<std::string>& paths) const;
  void print_names(const std::string& title, const std::vector<std::string>& names) const;
  void cat(const std::string& path) const;
  void tree(const std::string& path) const;
  void find(const std::string& path) const;
  void change_folder(const std::string& path);
  void tell_history(std::size_t most) const;

  TreeEntry root_;
  Mode mode_;
  std::string here_ = "/";
  std::vector<std::string> history_;
  std::optional<std::size_t> screen_width_;
};

// The words of a line: blanks part them, except in quotes and behind a backslash. Kafka: jline's DefaultParser.
std::vector<std::string> split_line(std::string_view line);

// Names in columns as wide as the screen allows.
std::string columns_text(const std::vector<std::string>& names, std::optional<std::size_t> screen_width);

}  // namespace highwater::tools
