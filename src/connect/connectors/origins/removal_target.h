// What a sink provides so that the rows of one origin can be removed from one of its tables.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/origins/origin.h"

namespace highwater::connect::origins {

struct MarkedRow {
  const Record* record = nullptr;
  unsigned mark = 0;  // one of `marks`
};

class RemovalTarget {
 public:
  // What else writes the table, as far as the sink can tell without reading its topics.
  enum class Writers : std::uint8_t { unknown, only_this_topic, other_topics };

  struct Facts {
    TableOrigins origins;
    bool has_rows = true;
    bool has_unlisted_rows = true;  // which TableOrigins::list lacks
    bool has_keys = true;           // otherwise no row can be marked
    bool replaces_rows = true;      // a record replaces the row with its key
    bool began_empty = false;       // as a table that the sink has created
    Writers writers = Writers::unknown;
  };

  struct Scope {
    std::string origin;
    Whose rest = Whose::unknown;  // for fate_of()
    // No other origin is known. Unless a row is doubtful, store that all rows are this one's.
    bool claims_table = false;
    bool has_other_tasks = false;  // which may write rows of the origin meanwhile
  };

  struct Outcome {
    enum class Kind : std::uint8_t {
      done,
      again,       // start over with inspect(), as after a change of the table
      refused,     // other rows reference one, and nothing was removed
      impossible,  // nothing was removed, and a repetition would not help
    };
    Kind kind = Kind::done;
    std::int64_t doubtful = 0;  // rows
    std::int64_t removed = 0;   // rows, if remove() has counted them
    std::string reason;         // of the last two
  };

  virtual ~RemovalTarget() = default;
  // Begins an attempt, without marks.
  virtual TaskResult<Facts> inspect() = 0;
  // A cheap way to remove all rows, also those after the truncate event. Returns false if there is none.
  virtual TaskResult<bool> remove_all(const Scope& /*scope*/) { return false; }
  // Remembers the mark for the record's key. Marks may be repeated.
  virtual TaskResult<> mark(std::span<const MarkedRow> rows) = 0;
  // Removes rows by fate_of(). It calls `catch_up` once no further row can reach what it removes from; that marks the
  // rest of the topic, so each row that another task has written since the truncate event has its mark.
  virtual TaskResult<Outcome> remove(const Scope& scope, const std::function<TaskResult<>()>& catch_up) = 0;
};

// Of a record on a table. A delete has none.
enum class Effect : std::uint8_t { none, row, truncate };

// The tables of a sink's task.
class RemovalTargets {
 public:
  // Those from which a truncate event, whose re-read has ended, removes rows.
  virtual std::vector<std::string> tables_of(const Record& truncate) = 0;
  virtual Effect effect_of(const Record& record, const std::string& table) = 0;
  // The event outlives the result. `boundary` has the first offset after it for each partition of its topic.
  virtual std::unique_ptr<RemovalTarget> open_target(const std::string& table, const Record& truncate,
                                                     std::span<const std::int64_t> boundary) = 0;

 protected:
  ~RemovalTargets() = default;
};

}  // namespace highwater::connect::origins
