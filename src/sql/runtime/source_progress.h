// Finds out for a push query how complete its sources are, as a persistent query does (docs/clients/streams.md), and
// keeps what it waits for. Not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/runtime/cluster.h"
#include "streams/runtime/progress_tracker.h"

namespace highwater::sql {

class SourceProgress {
 public:
  using WritersPtr = std::shared_ptr<const streams::Writers>;
  struct Options {
    ClientsPtr user;
    ClientsPtr server;                           // the user need not have a right to describe the groups of queries
    std::function<WritersPtr()> writers;         // returns the same pointer until they may have changed
    std::optional<kafka::Milliseconds> timeout;  // of a wait whose cause makes no progress
  };
  enum class Cause : std::uint8_t { unread_records, writer, open_window };

  explicit SourceProgress(Options options) : options_(std::move(options)), writers_(options_.writers()) {}

  // Returns whether they have changed.
  bool update_writers();
  bool has_writers(const std::string& topic) const;

  std::int64_t begin_epoch() { return ++epoch_; }
  // Waits for the brokers.
  void observe(const kafka::Partitions& partitions);
  std::optional<streams::Frontier> frontier(const kafka::Partition& partition) const;

  // Fails after the timeout.
  SqlResult<void> wait_for(const kafka::Partition& partition, Cause cause);
  void end_wait() {
    if (wait_) wait_.reset();
  }
  const std::optional<streams::Wait>& wait() const { return wait_; }
  // Until a waiting query should look again.
  kafka::Milliseconds until_due() const { return wait_ ? io::time_until(due_) : kafka::Task::until_woken; }
  void postpone();

 private:
  const std::optional<streams::ProgressTracker>& tracker_of(const std::string& topic) const {
    return has_writers(topic) ? results_ : foreign_;
  }

  Options options_;
  WritersPtr writers_;
  kafka::Partitions partitions_;                     // of the two trackers
  std::optional<streams::ProgressTracker> results_;  // for the topics that queries write
  std::optional<streams::ProgressTracker> foreign_;
  std::int64_t epoch_ = 0;
  Instant due_ = io::read_monotonic();
  std::optional<streams::Wait> wait_;
  std::int64_t stalled_at_ms_ = 0;  // when the text of wait_ last changed
};

}  // namespace highwater::sql
