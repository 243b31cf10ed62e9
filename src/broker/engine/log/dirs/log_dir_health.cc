#include "broker/engine/log/dirs/log_dir_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace highwater::engine {

LogDirHealth::LogDirHealth(const std::vector<LogDirs::Directory>& directories, Logger logger)
    : directories_(directories),
      logger_(std::move(logger)),
      failed_(directories.size()),
      unclean_(directories.size()),
      cordoned_(directories.size()) {}

std::size_t LogDirHealth::choose(const TopicPartition& partition, const Uuid& assigned, const std::vector<bool>& full,
                                 std::optional<std::size_t> preferred) const {
  for (std::size_t i = 0; i < directories_.size(); ++i)
    if (directories_[i].id == assigned) return i;
  std::vector<std::size_t> online;
  for (std::size_t i = 0; i < directories_.size(); ++i)
    if (!failed_[i]) online.push_back(i);
  if (online.empty()) return 0;
  const auto is_cordoned = [this](std::size_t number) -> bool { return cordoned_[number]; };
  if (!std::ranges::all_of(online, is_cordoned)) std::erase_if(online, is_cordoned);
  const auto is_full = [&full](std::size_t number) -> bool { return number < full.size() && full[number]; };
  if (!std::ranges::all_of(online, is_full)) std::erase_if(online, is_full);
  if (preferred.has_value() && std::ranges::find(online, *preferred) != online.end()) return *preferred;
  return online[Cores::spread(partition, online.size())];
}

bool LogDirHealth::fail(std::size_t number) {
  if (failed_[number]) return false;
  failed_[number] = true;
  unclean_[number] = true;
  return true;
}

void LogDirHealth::note_offline(std::size_t number, std::string reason) {
  unclean_[number] = true;
  offline_.push_back({number, std::move(reason)});
}

void LogDirHealth::note_failure(const char* doing, const std::string& path, io::IoError error) {
  logger_.error("{} {} failed: {}", doing, path, io::io_error_text(error));
  if (error == io::IoError::no_space || error == io::IoError::too_many_files) return;
  const std::string_view root = std::string_view(path).substr(0, path.rfind('/'));
  const auto directory = std::ranges::find(directories_, root, &LogDirs::Directory::path);
  if (directory == directories_.end()) return;
  note_offline(static_cast<std::size_t>(directory - directories_.begin()),
               fmt::format("{} {} failed: {}", doing, path, io::io_error_text(error)));
}

std::vector<OfflineLog> LogDirHealth::take_offline() { return std::exchange(offline_, {}); }

}  // namespace highwater::engine
