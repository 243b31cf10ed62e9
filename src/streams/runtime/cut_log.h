// Runs the CutMachine of one server on the topic that all servers share (docs/dev/decisions/0046-cuts.md). The topic
// holds no state: a server that starts, or has lost its place, writes a reset, after which all tasks join again.
// Thread-safe.
#pragma once

#include <highwater/runtime.h>

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "streams/cuts/cut_leases.h"
#include "streams/cuts/cut_machine.h"

namespace highwater::streams {

struct NeededStops;

// See CutOptions::only_marks.
enum class CutRole : std::uint8_t { none, follows, marks };

class CutLog {
 public:
  struct Options {
    kafka::Runtime runtime;
    kafka::Config client;
    kafka::NewTopic topic;  // the log adds its own settings
    std::function<void(const std::string&)> warn;
  };

  // It contacts the cluster when the first worker listens.
  explicit CutLog(Options options);
  ~CutLog();
  void stop();

  // -- For the server --

  // The applications that follow or mark cuts, and the source topics whose writer may state where transactions end.
  // Such a topic has only stated ends, and none before the first statement.
  void set_members(std::map<std::string, CutRole> applications, std::set<std::string> stated_topics);
  // Those of the stated topics whose writer states nothing. They end at their last stable offsets, as all others do.
  void set_unstated(std::set<std::string> topics);
  // A whole statement of one writer, also with topics that nothing reads.
  void state(const Ends& ends);
  CutRole role_of(const std::string& application) const;
  bool is_member(const std::string& application) const { return role_of(application) != CutRole::none; }

  // -- For readers --

  // Calls `look` with the machine, which it must not keep.
  template <class Look>
  auto read(const Look& look) const {
    const MutexLock lock(mutex_);
    return look(machine_);
  }
  // Waits until `is_met` returns true for the machine. Returns false after the limit.
  bool wait(const std::function<bool(const CutMachine&)>& is_met, kafka::Milliseconds limit) const;
  // For an application that marks cuts: the cut of the next await_cut() has all that it has committed so far.
  void stir(const std::string& application);
  // Waits for a cut that has all statements so far, and these last stable offsets of sources. Topics with stated
  // ends are left out of `ends`.
  std::optional<CutNumber> await_cut(const Ends& ends, kafka::Milliseconds limit);
  // The stores of all servers keep their snapshots of these cuts while the result lives, up to max_lease_ms.
  std::shared_ptr<void> lease(LeasedCuts cuts);
  // Why no cut can be made now.
  std::optional<kafka::Error> trouble() const;

  // -- For workers --

  // `wake` is called when the machine has news for the application, for as long as the result lives.
  std::shared_ptr<void> listen(const std::string& application, std::function<void()> wake);
  // Sources have reached these last stable offsets.
  void observe(const Ends& ends);
  // A source has lost records, so that it ends before its cuts.
  void forget(const std::string& topic);
  // Returns the sequence of the report. It is lost if the machine's epoch is no longer that of the report.
  std::int64_t send(CutReport report);
  bool has_applied(std::int64_t sequence) const;
  NeededStops needed_stops(const ResultId& result) const;

 private:
  using Wake = std::function<void()>;
  struct Connection;

  kafka::Milliseconds step();
  kafka::Result<void> connect();
  kafka::Result<void> receive();
  kafka::Milliseconds propose() HW_REQUIRES(mutex_);
  kafka::Milliseconds announce_leases() HW_REQUIRES(mutex_);
  kafka::Result<void> transmit();
  void apply(const CutReport& report, std::int64_t offset, std::set<std::string>& changed) HW_REQUIRES(mutex_);
  Ends unsent_statements() const HW_REQUIRES(mutex_);
  void queue_advance() HW_REQUIRES(mutex_);
  void set_trouble(std::optional<kafka::Error> trouble) HW_REQUIRES(mutex_);
  std::int64_t queue(CutReport report) HW_REQUIRES(mutex_);
  bool is_stated(const std::string& topic) const HW_REQUIRES(mutex_);
  void wake(const std::set<std::string>& applications) HW_REQUIRES(mutex_);
  void wake_all() HW_REQUIRES(mutex_);

  const Options options_;
  const std::int64_t sender_;
  // These two are only for the task.
  std::unique_ptr<Connection> connection_;
  std::int64_t retry_at_ = 0;

  mutable Mutex mutex_;
  mutable std::condition_variable changed_;
  CutMachine machine_ HW_GUARDED_BY(mutex_);
  CutLeases leases_ HW_GUARDED_BY(mutex_);
  std::map<std::string, CutRole> members_ HW_GUARDED_BY(mutex_);
  std::set<std::string> stated_topics_ HW_GUARDED_BY(mutex_);
  std::set<std::string> unstated_topics_ HW_GUARDED_BY(mutex_);
  Ends stated_ HW_GUARDED_BY(mutex_);    // the latest statements
  Ends observed_ HW_GUARDED_BY(mutex_);  // until they are sent, which those of stated topics are not
  bool has_new_ends_ HW_GUARDED_BY(mutex_) = false;
  std::int64_t advance_sequence_ HW_GUARDED_BY(mutex_) = 0;  // of the last advance
  std::int64_t advanced_at_ HW_GUARDED_BY(mutex_) = 0;
  CutNumber advanced_to_ HW_GUARDED_BY(mutex_) = 0;  // by any server
  std::vector<CutReport> outbox_ HW_GUARDED_BY(mutex_);
  std::int64_t sequence_ HW_GUARDED_BY(mutex_) = 0;
  std::int64_t applied_sequence_ HW_GUARDED_BY(mutex_) = 0;  // at most sequence_
  std::multimap<std::string, std::weak_ptr<Wake>> listeners_ HW_GUARDED_BY(mutex_);
  std::optional<kafka::Error> trouble_ HW_GUARDED_BY(mutex_);
  std::optional<kafka::Error> failure_ HW_GUARDED_BY(mutex_);  // ends the connection
  kafka::Task task_;
};

}  // namespace highwater::streams
