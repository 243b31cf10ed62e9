// Writes the manifest of one log directory. Concurrent appends share a sync. Owned by LogDirs, on core 0.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class ManifestWriter {
 public:
  ManifestWriter(io::Reactor& reactor, std::string root);

  // Ready when the lines are durable, or have failed. They are written whether or not anybody waits.
  io::Future<io::IoStatus> append(const std::string& lines);
  // Appends wait from now on until release(), so that they follow the text of a replace().
  void hold() { is_held_ = true; }
  io::Task<io::IoStatus> replace(std::string text);
  void release();
  // All later appends fail.
  void set_offline() { is_offline_ = true; }

 private:
  void resume();
  io::Task<void> write_queued();
  io::Task<void> drop_outdated_lines();

  io::Reactor& reactor_;
  std::string root_;
  std::string queued_;
  std::vector<io::Promise<io::IoStatus>> waiters_;  // for `queued_`
  bool is_writing_ = false;
  bool is_held_ = false;
  bool is_offline_ = false;
  bool is_name_durable_ = true;     // a replacement may fail after its rename
  std::size_t replaced_bytes_ = 0;  // of the last replacement; 0 before the first
  std::size_t appended_bytes_ = 0;  // since then
  io::TaskGroup tasks_;             // last, so that tasks are destroyed first
};

}  // namespace highwater::engine
