// Runs a graph against a cluster. Instances with the same application.id share its tasks, one per subtopology and
// partition. Any thread may call any function, but the graph's own functions must not call query(), wait() or close().
//
//   application.id              names the group, the internal topics and the state directory (required)
//   processing.guarantee        at_least_once (default) or exactly_once_v2
//   state.dir                   one per instance (./highwater-state)
//   num.stream.threads          workers, each a member of the group; an idle one holds no thread (1)
//   num.standby.replicas (0), replication.factor (-1: the brokers' default)
//   commit.interval.ms          1000; with exactly-once 100, unless the input has a backlog
//   statestore.cache.max.bytes  the write cache (33554432); with 0, aggregates emit every update
//   application.server          this instance's address, returned by locate()
//   max.task.idle.ms            how long a task with several inputs waits for one that has no records (0); it always
//                               waits for records that the brokers have, except with -1
//   highwater.writers.TOPIC     the ids of the applications that write this source, separated by commas
//   highwater.time.order.timeout.ms  if set, a task goes on without a writer or a transaction that makes no progress
//                               for this long, and records may be late; 0: tasks do not wait for each other
//   highwater.cache.skips.versions   aggregates emit only a key's last version of each commit, so a later join may miss
//                               the one that it needs (false)
//   highwater.window.idle.close.ms   final windows and outer joins close after this time without records (0: never)
//
// Other settings go to the clients; the prefixes consumer., producer. and admin. select one, and topic. sets a setting
// of the internal topics. auto.offset.reset defaults to earliest, and isolation.level to read_committed.
#pragma once

#include <highwater/runtime.h>
#include <highwater/streams/graph.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::streams {

// One memory limit for the state of several applications: their write caches, and RocksDB's block cache.
class MemoryPool;
std::shared_ptr<MemoryPool> create_memory_pool(std::size_t cache_bytes, std::size_t storage_bytes);

// By topic: the ids of the applications that write it. Joins, windows and aggregates wait for their progress.
using Writers = std::map<std::string, std::set<std::string>>;

struct ApplicationOptions {
  ErrorHandler on_error = {};
  std::shared_ptr<MemoryPool> memory = {};  // default: a pool of its own
  bool starts_paused = false;
  kafka::Offsets start_offsets = {};  // for inputs without a committed offset, instead of auto.offset.reset
  // The same with topic ids. A topic that has another id is read from its start.
  std::map<kafka::Partition, kafka::Position> start_positions = {};
  std::optional<kafka::Runtime> runtime = {};  // for its tasks and clients; default: one of its own
  // These two are called on any thread, and must neither wait nor use the application.
  // After a change of Status::state or Status::error.
  std::function<void()> on_change = {};
  // When it continues although records were or may be skipped or repeated. Default: a line on stderr.
  std::function<void(const std::string&)> on_warning = {};
  Writers writers = {};          // in addition to highwater.writers.TOPIC
  bool warns_of_expiry = false;  // of the first result whose timestamp is beyond its topic's retention.ms
  // A worker that has caught up commits after a quarter of commit.interval.ms, so that its readers wait less.
  bool commits_early = false;
};

enum class State : std::uint8_t { rebalancing, restoring, running, paused, failed, closed };

struct InputStatus {
  kafka::Partition partition = {};
  std::int64_t position = -1;  // the next offset to process; -1 if unknown
  std::int64_t committed = -1;
  std::int64_t end = -1;  // as of the last fetch
};

struct TaskStatus {
  enum class Role : std::uint8_t { active, restoring, standby };

  std::int32_t subtopology = 0;
  std::int32_t partition = 0;
  Role role = Role::active;
  std::int64_t changelog_lag = 0;
  std::vector<InputStatus> inputs = {};
};

// Why a task has held records back for a second or more.
struct Wait {
  std::string input = {};   // the topic that may still get earlier records
  std::string writer = {};  // the application that is behind, perhaps further upstream; empty if it is none
  std::string text = {};    // one sentence
  std::int64_t since = 0;   // ms since 1970
};

struct Status {
  State state = State::rebalancing;
  std::optional<Error> error = {};  // why it has failed, or cannot progress now
  std::vector<TaskStatus> tasks = {};
  std::int64_t lag = 0;  // of all inputs of this instance
  // Counters of records since the start.
  std::uint64_t consumed = 0;  // including repartition topics
  std::uint64_t produced = 0;  // by sinks
  std::uint64_t dropped = 0;   // late, or without a required key or value
  std::uint64_t errors = 0;    // passed to the ErrorHandler
  std::uint64_t restored = 0;
  std::uint64_t commits = 0;
  std::uint64_t cache_bytes = 0;
  std::uint64_t retries = 0;                            // restarts of a worker after a transient error
  std::string last_error = {};                          // kept after a recovery
  std::optional<std::int64_t> last_error_time = {};     // ms since 1970
  std::optional<std::int64_t> last_progress_time = {};  // of the last commit of input records
  // Records that came after one of their windows had closed, or after the other side of a stream-table join had
  // passed their time.
  std::uint64_t late = 0;
  std::vector<Wait> waits = {};
  Drops drops = {};  // `dropped` by cause
  // Records that an aggregate without a window, or a join of tables, took after a later one of their key. The result
  // has them, but only from that later time on.
  std::uint64_t out_of_order = 0;
  std::uint64_t missed_lookups = 0;  // records of a stream that found no row in the table that they join
  std::uint64_t outliers = 0;        // see Graph::ignore_outliers()
  std::uint64_t waiting = 0;         // input records behind `waits`
  std::vector<Held> held = {};       // at most one for each cause
};

// Which instances have a partition of a store, by their application.server.
struct Location {
  std::int32_t partition = 0;
  bool is_local = false;  // this instance is the active one
  std::string active = {};
  std::vector<std::string> standbys = {};
};

class ApplicationBody;

class Application {
 public:
  // Copies the graph, checks its topics, creates the internal ones and starts the workers.
  static Result<Application> start(const Graph& graph, const Config& config, ApplicationOptions options = {});
  // Starts, and closes on SIGINT or SIGTERM.
  static Result<void> run(const Graph& graph, const Config& config, ApplicationOptions options = {});
  // For a closed application: deletes this instance's state directory.
  static Result<void> delete_local_state(const Config& config);
  // After all instances are closed: deletes the graph's internal topics, the group, and the positions that this
  // instance has kept. Call delete_local_state() for the other instances.
  static Result<void> delete_cluster_state(const Graph& graph, const Config& config);
  static Result<void> delete_cluster_state(const Graph& graph, const Config& config, const kafka::Runtime& runtime);

  Application(Application&&) noexcept;
  Application& operator=(Application&&) noexcept;
  // As close().
  ~Application();

  Status status() const;
  // Returns true as soon as the state is reached; false on timeout or if the application has ended.
  bool wait(State state, Milliseconds limit) const;
  // A paused instance keeps its tasks and answers queries.
  void pause();
  void resume();
  // Replaces ApplicationOptions::writers.
  void set_writers(Writers writers);

  // Reads local state, including updates that are not committed yet. The visitor runs on the calling thread and holds
  // no lock. Error::Kind::unreachable means that the partition is not available here now: locate() it and retry.
  Result<void> query(std::string_view store, const Query& query, const Visitor& visit) const;
  Result<Location> locate(std::string_view store, const void* key) const;
  Result<std::vector<Location>> locate_all(std::string_view store) const;

  // Commits, saves the state and leaves the group. Returns the error of a failed application.
  Result<void> close();

 private:
  explicit Application(std::unique_ptr<ApplicationBody> body);
  std::unique_ptr<ApplicationBody> body_;
};

}  // namespace highwater::streams
