// Handles the I/O failures of one log (rule W11).
//
//   no space   the partial write is cut off, and everything above the written end is rolled back, also in the
//              Admission and the journal. The listener is told, and the log takes appends again once it is ready
//   any doubt  the log is fenced for the life of the process: no append, and no read at or above the durable end
#pragma once

#include <cstdint>
#include <string>

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

class LogCommitter;
class LogTruncation;
class RetiredSegments;

class LogFailures {
 public:
  struct Deps {
    LogState& state;
    LogCommitter& committer;
    LogTruncation& truncation;
    RetiredSegments& retired;
    StoreListener& listener;
  };
  explicit LogFailures(Deps deps)
      : state_(deps.state),
        committer_(deps.committer),
        truncation_(deps.truncation),
        retired_(deps.retired),
        listener_(deps.listener) {}

  void fence(std::string reason);
  io::Task<void> on_write_failed(io::IoError error);

 private:
  void report_no_space(io::IoError error);
  io::Task<void> roll_back();

  LogState& state_;
  LogCommitter& committer_;
  LogTruncation& truncation_;
  RetiredSegments& retired_;
  StoreListener& listener_;
  Instant no_space_reported_at_;           // a full disk fails every append, so the reports are limited
  std::uint64_t unreported_failures_ = 0;  // since then
};

}  // namespace highwater::engine
