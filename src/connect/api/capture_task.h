// What the worker and a source of change events tell each other about the delivery of those.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/connector.h"
#include "serde/cdc/capture_status.h"
#include "serde/cdc/gap.h"

namespace highwater::connect {

// A member that a source may give its offsets. The worker removes it where it knows that no record follows the offset:
// in a transaction, and after a task's last commit. So a task that starts with it may send records a second time.
inline constexpr std::string_view running_member = "running";

// In place of a table's name, for a gap that can concern any.
inline constexpr char any_table[] = "*";

// Another pointer whenever the names change.
using TableNames = std::shared_ptr<const std::set<std::string>>;

// What the events of a table look like.
struct TableShape {
  std::string schema_name, table_name;
  Record sample;  // a truncate event that has a key of nulls, if the table has a key; it is never sent
};
// By the tables' names. Null for a table that may have changed, until the source knows which rows it must send for
// that. Another pointer whenever any differs.
using TableShapes = std::shared_ptr<const std::map<std::string, std::shared_ptr<const TableShape>>>;

// How far the polled events are from the database's rows.
struct CaptureProgress {
  bool is_in_snapshot = false;
  std::optional<std::int64_t> current_ms;  // the last monotonic_ms() at which the database had no further change
  std::vector<std::string> unread_tables;  // whose rows must be sent again
  TableNames tables = {};                  // whose changes it follows; null if that is unknown
  // Set if they are the events of whole transactions, and no earlier task has sent later ones: where in the database's
  // log they end. That need not hold for the unread tables.
  std::optional<std::string> boundary = {};
  std::int64_t answered = 0;                               // they have all commits from before this request
  cdc::ReplicaState replica = cdc::ReplicaState::current;  // if that delays current_ms
  TableShapes shapes = {};  // no older than the events at the boundary; null if they are unknown
};

class CaptureTask : public SourceTask {
 public:
  // An event of the table does not reach its topic as it was polled. The task lists a gap, also in `offsets`, which are
  // those of the last batch if they are not committed yet. `problem` is a sentence without a full stop.
  virtual void on_unsent(const std::string& table, const std::string& problem, std::span<SourceOffset> offsets) = 0;

  // Before the first poll. The function gives the age at which a topic's records are compacted, or nothing if they are
  // not. It may block.
  using CompactionLag = std::function<std::optional<Milliseconds>(const std::string& topic)>;
  virtual void follow_compaction(const CompactionLag& /*lag*/) {}

  // False if it only takes a snapshot, which a gap covers.
  virtual bool states_boundaries() const = 0;
  // A reader waits for the database's present state. The numbers rise.
  virtual void on_request(std::int64_t number) = 0;
  // Somebody reads the definitions of the tables, so it should look for changes that have no events.
  virtual void on_reader() {}

  // These must not ask the database. While that is quiet, the task gets an answer from it every few seconds.
  virtual CaptureProgress progress() const = 0;
  virtual std::vector<cdc::Gap> gaps() const = 0;  // that affect readers of its topics
  virtual std::string topic_of(const std::string& table) const = 0;
};

}  // namespace highwater::connect
