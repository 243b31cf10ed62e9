// What a database provides to SnapshotMachine: it reads rows, and says whether they may be delivered. It does the I/O,
// and decides neither what is read next nor what follows from a failure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "connect/connectors/capture/signals.h"

namespace highwater::connect::capture {

struct ReadOrder {
  const SnapshotRequest& request;
  SnapshotProgress progress;  // a chunk continues there
  bool is_first = false;      // nothing of the request was sent yet
  bool needs_whole = false;   // a chunk has failed, because no columns order the rows
  int delays = 0;             // of the attempts since the last delivery
};

// -- The results of a read --

// The query runs in the background, while the stream goes on.
struct Running {
  std::string topic;            // of the table's events
  bool has_unique_key = false;  // the key of those events identifies a row
};

// Nothing was read; a later attempt may succeed.
struct Delay {
  std::string reason;                    // completes "waits for"; empty if the status need not show it
  std::optional<Milliseconds> interval;  // until that attempt; nothing for a growing back-off
  // The next query only needs to see what was streamed before this one, so that later commits do not delay it again.
  bool keeps_window = false;
};

// Its query saw every transaction that was streamed before start().
struct Chunk {
  std::vector<Record> records;
  std::vector<std::string> bad_rows;  // why each has no record
  SnapshotProgress progress;          // after them
  bool is_last = false;
};

// One query has begun to read all rows, for a request that replaces them.
struct WholeTable {
  std::string topic;
  bool outlasts_pause = false;
};

struct ReadFailure {
  enum class Kind : std::uint8_t {
    other,
    missing,  // no table has the name at present
    dropped,  // the stream has passed the end of the table
    denied,   // the connector's user may not read it
  };

  TaskError error;  // its retry_after is the time until the next attempt; zero for a growing back-off
  Kind kind = Kind::other;
  bool awaits_stream = false;  // the cause may be a statement that the stream has not reached
};

using ReadResult = std::variant<Running, Delay, Chunk, WholeTable, ReadFailure>;

class SnapshotReader {
 public:
  enum class Blocks : bool { no, yes };
  enum class Placement : std::uint8_t {
    ahead,    // the stream has not reached the query yet
    exact,    // it sees the table's events so far, and no later ones
    spoiled,  // that cannot be told
  };

  // Those that a signal may name.
  virtual TaskResult<std::vector<std::string>> captured_tables() = 0;

  // Whether start() returns Running instead of a chunk.
  virtual bool reads_in_background() const = 0;
  // False while the stream must advance first.
  virtual bool may_start() const = 0;
  // Between transactions. An error fails the task.
  virtual TaskResult<ReadResult> start(const ReadOrder& order) = 0;
  // Follows Running.
  virtual ReadResult poll(Blocks /*blocks*/) { return Running(); }
  // Whether the stream has passed all that the last query can have seen.
  virtual bool is_reached() const = 0;

  // These follow WholeTable. read_rows() appends some, and returns true after the last.
  virtual TaskResult<Placement> place() = 0;
  virtual TaskResult<bool> read_rows(std::vector<Record>& records, std::vector<std::string>& bad_rows) = 0;
  // What an error of those two means: a Delay or a ReadFailure.
  virtual ReadResult classify(const TaskError& error) { return ReadFailure{error}; }

  // After a chunk has failed for lack of an order: whether the table is known to have no rows.
  virtual TaskResult<bool> is_empty() { return false; }
  // Appends the truncate event of the last read's table, and returns its time in microseconds.
  virtual std::int64_t append_truncate(std::vector<Record>& records) = 0;

  // The last read is over. Cancels its query.
  virtual void end_read() = 0;
  // The next read is of another request, or starts its request again. Follows end_read().
  virtual void end_request() = 0;
  // No request is left to read. Follows end_request().
  virtual void disconnect() = 0;

 protected:
  ~SnapshotReader() = default;
};

}  // namespace highwater::connect::capture
