// The shapes of the captured tables, as the checks of the catalog have found them. A table is in doubt from a sign of a
// change until a check has asked for the rows that this change needs, so that readers never get one without the other.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "connect/api/capture_task.h"
#include "connect/connectors/postgres/source/column_history.h"
#include "connect/connectors/postgres/source/column_state.h"
#include "connect/connectors/postgres/source/visibility.h"

namespace highwater::connect::postgres_source {

class Descriptions {
 public:
  // The references outlive it.
  Descriptions(ColumnHistory& history, const Options& options) : history_(history), options_(options) {}

  // -- A check --

  void begin_check();
  // Asks the server only if the table has changed. If that fails, the table stays in doubt.
  void describe(postgres::Connection& connection, const CapturedTable& table, const ColumnState& columns);
  // Of the last describe(); empty if it has failed.
  std::string forms_of(const std::string& table) const;
  // What follows from its change is not known yet.
  void doubt(const std::string& table) { checked_doubts_.insert(table); }
  bool has_described() const { return !described_.empty(); }
  // The catalog has changed during the check, so these may be newer than what else it has seen.
  void doubt_described() { checked_doubts_.insert(described_.begin(), described_.end()); }
  // After a check without an error.
  void end_check(const std::set<std::string>& captured, const Visibility& visibility);
  bool needs_check() const { return !unsettled_.empty(); }

  // -- Between checks --

  // Its events may have a new shape from this transaction on; 0 for one that queries see.
  void on_sign(const std::string& table, std::uint32_t transaction);
  // The catalog is as the last check has seen it.
  void on_unchanged(const Visibility& visibility);

  bool has_doubts() const { return !unsettled_.empty() || !signs_.empty(); }
  // Null before the first check.
  const TableShapes& shapes() const;

 private:
  struct Description {
    std::string version;
    std::shared_ptr<const TableShape> shape;  // null if the table cannot be captured
    std::string forms;                        // see read_forms()
  };
  using Shapes = TableShapes::element_type;

  TaskResult<Description> read(postgres::Connection& connection, const CapturedTable& table);

  ColumnHistory& history_;
  const Options& options_;
  std::map<std::string, Description> descriptions_;
  std::set<std::string> described_, checked_doubts_;  // by the present check
  TableShapes checked_;                               // by the last complete one
  std::set<std::string> unsettled_;                   // those that it has left in doubt
  std::map<std::string, std::uint32_t> signs_;
  mutable TableShapes shapes_;  // follows from these three, unless it is null
};

}  // namespace highwater::connect::postgres_source
