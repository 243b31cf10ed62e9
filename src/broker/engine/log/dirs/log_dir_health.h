// One core's view of the log directories: which have failed, which cannot be marked clean at shutdown, and the failures
// still to be reported to core 0.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/log_dirs.h"
#include "common/io/errors.h"

namespace highwater::engine {

struct OfflineLog {
  std::size_t directory = 0;
  std::string reason;
};

class LogDirHealth {
 public:
  // `directories` must outlive this object.
  LogDirHealth(const std::vector<LogDirs::Directory>& directories, Logger logger);

  std::size_t count() const { return directories_.size(); }
  const LogDirs::Directory& directory(std::size_t number) const { return directories_[number]; }

  // Returns the directory for a new log: the assigned one if this node has it, else an online one, which is
  // cordoned only if all are, and among the `full` ones only if all that remain are. Of these it takes the
  // `preferred` one.
  std::size_t choose(const TopicPartition& partition, const Uuid& assigned, const std::vector<bool>& full = {},
                     std::optional<std::size_t> preferred = std::nullopt) const;
  void set_cordoned(std::vector<bool> cordoned) { cordoned_ = std::move(cordoned); }

  // Returns false if the directory had already failed.
  bool fail(std::size_t number);
  bool has_failed(std::size_t number) const { return failed_[number]; }
  // The directory was absent at startup. Until end_start(), any log that is not found may be in it.
  void mark_missing(std::size_t number) {
    if (fail(number)) missing_ = number;
  }
  void end_start() { missing_.reset(); }
  // Returns one of the missing directories, if any.
  std::optional<std::size_t> missing() const { return missing_; }
  void note_unclean(std::size_t number) { unclean_[number] = true; }
  // Whether all logs in the directory were, or can still be, closed cleanly.
  bool is_clean(std::size_t number) const { return !unclean_[number]; }

  // Records that a log went offline. The caller of take_offline() decides whether the directory fails.
  void note_offline(std::size_t number, std::string reason);
  // Logs an I/O error and calls note_offline(), unless disk space or file descriptors merely ran out.
  void note_failure(const char* doing, const std::string& path, io::IoError error);
  std::vector<OfflineLog> take_offline();

 private:
  const std::vector<LogDirs::Directory>& directories_;
  Logger logger_;
  std::vector<bool> failed_;
  std::vector<bool> unclean_;
  std::vector<bool> cordoned_;
  std::optional<std::size_t> missing_;
  std::vector<OfflineLog> offline_;
};

}  // namespace highwater::engine
