// Reads lines from a terminal with libedit: editing, history and completion with Tab.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

struct editline;
struct history;

namespace highwater::sql {

// Installs the handler of SIGINT and returns the flag that it sets. The handler also replaces standard input by
// /dev/null, because a read that begins just after the signal would otherwise block as if none had arrived.
std::atomic<bool>& catch_interrupts();

class LineEditor {
 public:
  // Returns what can be completed after the given beginning of a line.
  using Words = std::function<std::set<std::string>(std::string_view)>;

  // An empty `history_path` keeps no file.
  LineEditor(std::string history_path, Words words);
  LineEditor(const LineEditor&) = delete;
  LineEditor& operator=(const LineEditor&) = delete;
  ~LineEditor();

  // With its line break. Returns nothing at the end of the input, or if `interrupted` is set before or during the call.
  std::optional<std::string> read(std::string prompt, const std::atomic<bool>& interrupted);
  void remember(const std::string& entry);

 private:
  static LineEditor& of(::editline* editor);
  unsigned char complete();

  std::string history_path_;
  Words words_;
  std::string prompt_;
  int terminal_;  // a copy of standard input, to restore it after SIGINT
  ::editline* editor_;
  struct ::history* history_;
};

}  // namespace highwater::sql
