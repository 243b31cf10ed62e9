// What a verification needs of a sink connector and the system that it writes to.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "connect/verify/repair/copy.h"

namespace highwater::connect::verify {

class Connector;

// What a record does to one table.
struct Landing {
  struct Column {
    std::string name;
    Value value;
    bool is_key = false;
  };

  std::string table;
  bool removes = false;
  std::vector<Column> columns;
};

class Target {
 public:
  virtual ~Target() = default;

  // Of a record after the sink's transforms. A failure is a reason for the user.
  virtual Result<std::vector<Landing>> landings(const Record& record) = 0;
  virtual TaskResult<std::shared_ptr<comparison::Table>> open(const std::string& table) = 0;
  // Equal for the same table, in all sinks with this destination.
  virtual TaskResult<std::string> full_name(const std::string& table) { return table; }
  virtual TaskResult<repair::Links> links(const std::string& /*table*/) { return {}; }
  // As repair::Copy::referenced_rows().
  virtual TaskResult<std::shared_ptr<comparison::Table>> open_referenced(const std::string& /*table*/) {
    return nullptr;
  }
  // The column that takes a field, in the table that was opened last.
  virtual std::string column_name(const std::string& field) const { return field; }
  // Adds the sink's part to that of the source.
  virtual void complete(comparison::Conversion& /*conversion*/) const {}

  std::string doubt;            // why not all rows may arrive
  std::string appends;          // why each record becomes a new row; empty if it does not
  std::string refuses_repeats;  // why a record cannot replace a row; empty if it can
  std::string deletes_missing;  // the setting that keeps it from deleting rows, if that is the case
  bool creates_tables = false;
  bool adds_columns = false;
  bool is_index = false;              // so equal rows do not settle the gaps that are is_hidden_in_index()
  bool follows_source_names = false;  // of columns, where schemas have them
};

// The connector is valid, and outlives the result. They send nothing yet.
TaskResult<std::unique_ptr<Target>> jdbc_target(Connector& connector);
TaskResult<std::unique_ptr<Target>> iceberg_target(Connector& connector);
TaskResult<std::unique_ptr<Target>> elasticsearch_target(Connector& connector);

}  // namespace highwater::connect::verify
