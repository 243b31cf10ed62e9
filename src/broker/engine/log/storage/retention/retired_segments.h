// Segments that have left their log, and the removal of their files. Each object stays until nobody reads it.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

class RetiredSegments {
 public:
  explicit RetiredSegments(const LogState& state) : state_(state) {}

  bool empty() const { return segments_.empty(); }
  // The segment has left the list. Adds its files to `paths`.
  void add(std::unique_ptr<Segment> segment, std::vector<std::string>& paths);
  void add_renamed(std::unique_ptr<Segment> segment) { segments_.push_back(std::move(segment)); }
  void release_unused();

  // Failures are only logged.
  io::Task<void> remove_files(std::vector<std::string> paths);
  // After file.delete.delay.ms. Ends when all segments are released.
  io::Task<void> remove_later(std::vector<std::string> paths);

 private:
  io::Task<void> remove_logs(std::vector<std::string> paths);
  io::Task<void> remove_log(std::string path);
  void note_removal(const std::string& path, const io::IoStatus& removed);

  const LogState& state_;
  std::vector<std::unique_ptr<Segment>> segments_;
};

std::string name_of_deleted(const std::string& path);

}  // namespace highwater::engine
