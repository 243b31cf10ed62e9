// Writes the state of this worker's sources of change events to the topics that SQL has created for it
// (serde/cdc/capture_status.h). It repeats each state, so that readers notice a lost worker. Thread-safe.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/runtime/cluster/local_jobs.h"
#include "serde/cdc/capture_status.h"
#include "serde/cdc/gap.h"

namespace highwater::connect {

class CaptureReporter {
 public:
  // Both outlive it.
  CaptureReporter(const TaskEnvironment& environment, const LocalJobs& jobs, Logger log);

  // After a change of a job or of its state.
  void wake() const { task_.wake(); }
  void stop();

 private:
  // Times are monotonic_ms().
  struct Reported {
    cdc::CaptureStatus status;
    cdc::CaptureOutputs outputs;
    // Unknown until a task has polled on this worker. Meanwhile, the last record of an earlier worker stays in force.
    std::optional<std::vector<cdc::Gap>> gaps;
    std::set<std::string> destinations;  // that have these
    std::set<std::string> claimed;       // the topics whose writer they know it to be
    std::int64_t status_due_ms = 0;
    std::int64_t outputs_due_ms = 0;
  };
  struct Destination {
    bool exists = false;
    std::int64_t check_due_ms = 0;
  };

  Milliseconds step();
  static void forget_outdated_gaps(Reported& reported);
  void report_deletions();
  void add_ends(cdc::Gap& gap);
  void report(const CaptureJob& job);
  void claim_topics(Reported& reported);
  std::set<std::string> find_destinations(const cdc::CaptureOutputs& outputs);
  bool exists(const std::string& topic);
  std::string id_of(const std::string& connector) const;
  void send(const Reported& reported, std::string_view key_prefix, const std::string& name, const std::string& value);

  const TaskEnvironment& environment_;
  const LocalJobs& jobs_;
  Logger log_;
  // Only for the task.
  std::optional<kafka::Admin> admin_;
  std::optional<kafka::Producer> producer_;
  std::map<std::string, Reported> reported_;  // by connector, until it is deleted
  std::map<std::string, Destination> destinations_;
  kafka::Task task_;
};

}  // namespace highwater::connect
