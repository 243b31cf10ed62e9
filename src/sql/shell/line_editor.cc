#include "sql/shell/line_editor.h"

#include <fcntl.h>
#include <histedit.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <clocale>
#include <csignal>
#include <cstdio>
#include <vector>

#include "common/foundation/base/utf8.h"
#include "sql/syntax/expression.h"

namespace highwater::sql {
namespace {

constexpr int history_entries = 1000;
constexpr std::size_t max_listed_words = 200;

bool is_word_character(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '`'; }

void end_standard_input() {
  const int saved_errno = errno;
  if (const int empty = open("/dev/null", O_RDONLY | O_CLOEXEC); empty > STDIN_FILENO) {
    dup2(empty, STDIN_FILENO);
    close(empty);
  }
  errno = saved_errno;
}

}  // namespace

std::atomic<bool>& catch_interrupts() {
  static std::atomic<bool> interrupted;  // a signal handler can reach only static data
  struct sigaction action = {};
  action.sa_handler = [](int) {
    interrupted = true;
    end_standard_input();
  };
  sigaction(SIGINT, &action, nullptr);
  return interrupted;
}

LineEditor::LineEditor(std::string history_path, Words words)
    : history_path_(std::move(history_path)),
      words_(std::move(words)),
      terminal_(fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)),
      history_(history_init()) {
  if (std::setlocale(LC_CTYPE, "") == nullptr || MB_CUR_MAX == 1) std::setlocale(LC_CTYPE, "C.UTF-8");
  HistEvent event{};
  ::history(history_, &event, H_SETSIZE, history_entries);
  ::history(history_, &event, H_SETUNIQUE, 1);
  if (!history_path_.empty()) ::history(history_, &event, H_LOAD, history_path_.c_str());
  editor_ = el_init("highwater", stdin, stdout, stderr);
  el_set(editor_, EL_CLIENTDATA, this);
  el_set(editor_, EL_EDITOR, "emacs");
  el_set(editor_, EL_SIGNAL, 1);
  el_set(editor_, EL_HIST, ::history, history_);
  el_set(editor_, EL_PROMPT, +[](EditLine* editor) { return of(editor).prompt_.data(); });
  el_set(
      editor_, EL_ADDFN, "complete", "Complete a word", +[](EditLine* editor, int) { return of(editor).complete(); });
  el_set(editor_, EL_BIND, "^I", "complete", nullptr);
  el_set(editor_, EL_BIND, "^R", "em-inc-search-prev", nullptr);
  el_set(editor_, EL_BIND, "^W", "ed-delete-prev-word", nullptr);
  el_source(editor_, nullptr);
}

LineEditor::~LineEditor() {
  dup2(terminal_, STDIN_FILENO);
  close(terminal_);
  el_end(editor_);
  history_end(history_);
}

LineEditor& LineEditor::of(EditLine* editor) {
  void* self = nullptr;
  el_get(editor, EL_CLIENTDATA, &self);
  return *static_cast<LineEditor*>(self);
}

std::optional<std::string> LineEditor::read(std::string prompt, const std::atomic<bool>& interrupted) {
  // In this order, a signal either is seen here or ends the input of el_gets.
  dup2(terminal_, STDIN_FILENO);
  if (interrupted) return std::nullopt;
  prompt_ = std::move(prompt);
  int count = 0;
  const char* line = el_gets(editor_, &count);
  if (line == nullptr || count <= 0 || interrupted) return std::nullopt;
  return line;
}

void LineEditor::remember(const std::string& entry) {
  HistEvent event{};
  ::history(history_, &event, H_ENTER, entry.c_str());
  if (history_path_.empty()) return;
  const mode_t mask = umask(0077);
  ::history(history_, &event, H_SAVE, history_path_.c_str());
  umask(mask);
}

unsigned char LineEditor::complete() {
  const LineInfo* line = el_line(editor_);
  const char* start = line->cursor;
  while (start > line->buffer && is_word_character(start[-1])) --start;
  const std::string typed(start, line->cursor);
  if (typed.empty()) return el_insertstr(editor_, " ") == 0 ? CC_REFRESH : CC_ERROR;  // as in pasted text
  std::vector<std::string> matches;
  for (const std::string& word : words_({line->buffer, start}))
    if (upper_case(word).starts_with(upper_case(typed)) && printable(word) == word) matches.push_back(word);
  if (matches.empty()) return CC_ERROR;
  std::string common = matches.front();
  for (const std::string& word : matches) common.erase(std::ranges::mismatch(common, word).in1, common.end());
  if (matches.size() == 1 || common.size() > typed.size()) {
    el_deletestr(editor_, static_cast<int>(typed.size()));
    return el_insertstr(editor_, (matches.size() == 1 ? common + " " : common).c_str()) == 0 ? CC_REFRESH : CC_ERROR;
  }
  matches.resize(std::min(matches.size(), max_listed_words));
  std::fputs("\n", stdout);
  for (const std::string& word : matches) std::printf("%s  ", word.c_str());
  std::fputs("\n", stdout);
  return CC_REDISPLAY;
}

}  // namespace highwater::sql
