// `highwater-clock` in the metadata directory: the node's ClockRecord (docs/formats/log-directory.md). Without a valid
// file the clock is believed.
#pragma once

#include <cstdint>
#include <string>

#include "broker/machines/recovery/clock_record.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::node {

class ClockFile {
 public:
  // Reads it, and blocks for that.
  explicit ClockFile(const std::string& directory);

  // For LinuxOptions::doubted_ms.
  std::int64_t doubted_ms() const { return doubted_ms_; }
  void warn_if_doubted(const Logger& log) const;

  // Both only while the node has locked the directory. A failed write can only make a later start doubt its clock.
  io::Task<void> save(io::Reactor& reactor);
  // Saves it again and again; destroy its frame to end it.
  io::Task<void> keep(io::Reactor& reactor);

 private:
  std::string path_;
  recovery::ClockRecord record_;
  Instant recorded_at_;
  std::int64_t doubted_ms_ = 0;
};

}  // namespace highwater::node
