#include "common/program/daemon/recent_log.h"

namespace highwater::program {

void RecentLog::add_warning(std::string_view line) {
  warnings_.push_back({dropped_bytes_ + lines_.size(), std::string(line)});
  warning_bytes_ += line.size();
  for (; warning_bytes_ > kept_bytes_; warnings_.pop_front()) warning_bytes_ -= warnings_.front().line.size();
  add(line);
}

void RecentLog::add(std::string_view line) {
  lines_ += line;
  if (lines_.size() <= 2 * kept_bytes_) return;
  const std::size_t dropped = lines_.find('\n', lines_.size() - kept_bytes_) + 1;
  lines_.erase(0, dropped);
  dropped_bytes_ += dropped;
}

std::string RecentLog::text() const {
  std::string text;
  for (const Warning& warning : warnings_)
    if (warning.position < dropped_bytes_) text += warning.line;
  if (!text.empty()) text += "# Before this line, only warnings and errors were kept.\n";
  return text + lines_;
}

}  // namespace highwater::program
