// Writes the state of this worker's sources of change events to the topics that SQL has created for it
// (serde/cdc/capture_status.h). It repeats each state, so that readers notice a lost worker. A statement follows
// the gaps that have begun before it, and precedes the end of those that it closes. Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/runtime/cluster/local_jobs.h"
#include "connect/runtime/cluster/statement_publisher.h"
#include "serde/cdc/capture_status.h"
#include "serde/cdc/gap.h"

namespace highwater::connect {

class CaptureReporter {
 public:
  // Both outlive it.
  CaptureReporter(const TaskEnvironment& environment, const LocalJobs& jobs, Logger log);

  // After a change of a job or of its state.
  void wake() {
    has_changes_ = true;
    task_.wake();
  }
  void on_statement() const { task_.wake(); }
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
    StatementPublisher statements;
    std::int64_t status_due_ms = 0;
    std::int64_t outputs_due_ms = 0;
  };
  struct StoredTable {
    std::string connector;
    std::shared_ptr<const DefinedTable> table;  // without its text
  };
  struct Destination {
    bool exists = false;
    std::string id;
    std::int64_t check_due_ms = 0;
    std::optional<kafka::Consumer> requests;
    std::int64_t read_due_ms = 0;  // after a failure of that consumer
    // It begins with the records that the topic has already, for the tables of earlier tasks.
    std::int64_t read_offset = 0, first_new_offset = 0;
    std::map<std::string, StoredTable> tables;  // by topic
    std::set<std::string> foreign_topics;       // of other clusters, whose connectors may have the same names
  };

  Milliseconds step();
  static void forget_outdated_gaps(Reported& reported);
  void report_deletions();
  void add_ends(cdc::Gap& gap);
  void report(const CaptureJob& job);
  Milliseconds publish(Reported& reported);
  void add_earlier_tables(Reported& reported);
  void open_requests(const std::string& topic, Destination& destination);
  void note_writer(Destination& destination, const kafka::Received& record) const;
  static void note_table(Destination& destination, const kafka::Received& record);
  void read_requests(const std::string& topic, Destination& destination);
  void claim_topics(Reported& reported);
  std::set<std::string> find_destinations(const cdc::CaptureOutputs& outputs);
  bool exists(const std::string& topic);
  std::string id_of(const std::string& connector) const;
  void send(const Reported& reported, std::string_view key_prefix, const std::string& name,
            std::optional<std::string_view> value);
  kafka::Result<void> send(const kafka::Record& record, kafka::OnDelivery done = {});

  const TaskEnvironment& environment_;
  const LocalJobs& jobs_;
  Logger log_;
  std::atomic<bool> has_changes_ = false;
  // Only for the task.
  std::int64_t report_due_ms_ = 0;
  std::optional<kafka::Admin> admin_;
  std::optional<kafka::Producer> producer_;
  std::map<std::string, Reported> reported_;  // by connector, until it is deleted
  std::map<std::string, Destination> destinations_;
  kafka::Task task_;
};

}  // namespace highwater::connect
