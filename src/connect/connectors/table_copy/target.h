// What a sink provides to CopyMachine: its tables, and the options in which sinks differ. A target does the I/O, and
// decides neither what waits nor what is skipped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/connectors/origins/removal_target.h"
#include "connect/connectors/origins/table_gaps.h"
#include "connect/connectors/table_copy/row_change.h"

namespace highwater::connect::table_copy {

struct CopyOptions {
  enum class Rows : std::uint8_t {
    replaced,  // by key
    added,     // so updates and deletes leave a gap
    logged,    // a row for each change is intended
  };
  enum class Truncates : std::uint8_t { apply, report, ignore };

  Rows rows = Rows::replaced;
  Truncates truncates = Truncates::apply;
  bool deletes = true;
  bool drops_columns = false;
  // A written change is durable at once, and a refusal or an error leaves nothing of its batch.
  bool has_transactions = false;
  // A row is written without its missing values, so the end of its wait is a gap and not a bad record.
  bool keeps_incomplete_rows = false;
  std::optional<origins::TableGaps::KeyOrder> key_order;  // nothing if the target checks it, or it does not matter
  std::size_t batch_size = SIZE_MAX;
  std::int64_t timeout_ms = 30'000;  // of a wait, while the source makes no progress
  std::string_view truncate_remedy;  // a constant
};

struct WriteResult {
  std::optional<Refusal> refusal;  // then nothing was written
  // By ascending index: changes that found no row, or one that they may not replace.
  std::vector<std::pair<std::size_t, Refusal>> unmatched;
  std::size_t deferred = 0;  // changes at the end that need another call; never all
};

// After a repeatable error, the machine repeats the call.
class Target {
 public:
  // These begin and end each put(). Unless it is a repetition, no earlier change is in use any more.
  virtual TaskResult<> begin_put(std::span<Record> /*records*/, bool /*is_repeated*/) { return {}; }
  virtual TaskResult<> end_put() { return {}; }

  // Appends a change for each table that the record goes to. No I/O; a record may be planned again at any time.
  virtual Result<void, Refusal> plan(const Record& record, std::vector<RowChange>& changes) = 0;
  // The table that has a gap if the record is not applied.
  virtual std::optional<std::string> table_of(const Record& record) = 0;
  // Only for a target that reports conflicts or missing rows.
  virtual std::vector<Value> key_of(const RowChange& /*change*/) const { return {}; }

  // In their order. It may find the missing values, and then clears RowChange::missing.
  virtual TaskResult<WriteResult> write(std::span<RowChange> changes) = 0;
  // Alters the table after a refusal. Returns whether the change may fit now.
  virtual TaskResult<bool> widen(const RowChange& /*change*/, const Refusal& /*refusal*/) { return false; }
  // Once all earlier changes are written: whether write() takes this truncate event. Otherwise it is a removal.
  virtual TaskResult<bool> writes_truncate(const RowChange& /*change*/) { return false; }
  // For one that keeps changes with missing values until a commit: drops those that the truncate event removes.
  // Returns whether there were any.
  virtual bool forget_incomplete(const std::string& /*table*/, const Record& /*truncate*/,
                                 std::span<const std::int64_t> /*boundary*/) {
    return false;
  }
  // For DroppedColumns. The first spares reading the topic: whether the table may have columns that this row, which was
  // written, lacks. The second removes the columns of those fields of `earlier`, or at least their values.
  virtual bool may_have_other_columns(const RowChange& /*change*/) { return false; }
  virtual TaskResult<> drop_columns(const RowChange& /*earlier*/, const RowChange& /*later*/,
                                    std::span<const std::string> /*fields*/) {
    return {};
  }
  // The event outlives the result.
  virtual std::unique_ptr<origins::RemovalTarget> open_remover(const std::string& table, const Record& truncate) = 0;

 protected:
  ~Target() = default;
};

}  // namespace highwater::connect::table_copy
