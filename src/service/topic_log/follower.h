// Replays the topic of a TopicLog and follows it, as a supervised task of the runtime. Thread-safe.
#pragma once

#include <highwater/runtime.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>

#include "common/machines/supervisor/supervisor.h"
#include "service/topic_log/replay_progress.h"
#include "service/topic_log/topic_log.h"

namespace highwater::services {

class LogFollower {
 public:
  using Clock = std::chrono::steady_clock;

  // `options` has a runtime, and outlives the follower.
  static kafka::Result<std::unique_ptr<LogFollower>> open(const TopicLogOptions& options, Logger log);

  void start();
  // Wakes waiting calls, and makes all later ones fail.
  void close();
  // After close(). on_record is not called after this returns.
  void join();

  // These do not block.
  kafka::Result<void> is_open() const;
  kafka::Result<void> ready() const;
  kafka::Result<void> health() const;
  bool exists() const;
  std::int64_t position(std::int32_t partition) const;
  std::unexpected<kafka::Error> fail_as_replaced();

  kafka::Admin& admin() { return admin_; }
  // Returns whether the topic exists. Asks the cluster only until it is found.
  kafka::Result<bool> discover();
  // Fails the log if the topic is no longer the one that was replayed.
  kafka::Result<void> verify_topic();
  // The high watermarks; none without a topic.
  kafka::Result<kafka::Offsets> end_offsets();
  kafka::Result<void> wait_for(const kafka::Offsets& ends, Clock::time_point deadline);
  // Returns false if the log has ended.
  bool pause(kafka::Milliseconds time);

 private:
  LogFollower(const TopicLogOptions& options, Logger log, kafka::Admin admin, kafka::Consumer end_reader);

  kafka::Milliseconds step();
  // Tells the task and the waiting callers that there is something to do.
  void signal();
  // The next six need stepping_.
  bool may_read() const;
  void read();
  // Does nothing if there is no topic yet.
  kafka::Result<void> open_reader();
  // Returns whether there may be more to read.
  kafka::Result<bool> consume();
  kafka::Result<void> on_topic_event(const kafka::TopicEvent& event);
  void on_error(const kafka::Error& error);
  kafka::Result<void> advance(std::int32_t partition, std::int64_t offset);
  kafka::Result<void> adopt(const kafka::TopicFacts& topic);
  std::string topic_id() const;
  kafka::Partitions partitions() const;
  // Needs the mutex.
  std::unexpected<kafka::Error> unavailable(std::string_view what) const;
  std::unexpected<kafka::Error> fail(const std::string& reason);

  const TopicLogOptions& options_;
  Logger log_;
  kafka::Admin admin_;
  kafka::Consumer end_reader_;  // read_uncommitted, so that it sees the high watermark

  std::mutex stepping_;  // held by the task, or by a caller that reads in its place; guards the next three
  supervisor::Supervisor supervisor_;
  std::optional<kafka::Consumer> reader_;  // the supervised job
  kafka::Partitions assigned_;

  mutable std::mutex mutex_;  // guards the next six
  std::condition_variable changed_;
  ReplayProgress progress_;
  std::optional<kafka::Error> ended_;       // final
  std::optional<kafka::Error> last_error_;  // until the reader works again
  bool is_deleted_ = false;
  std::uint64_t signals_ = 0;

  std::atomic<bool> is_started_ = false;
  kafka::Task task_;  // last: it uses all of the above
};

}  // namespace highwater::services
