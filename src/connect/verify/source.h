// What a verification needs of a source connector and its database.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "connect/verify/connector.h"
#include "connect/verify/database.h"
#include "connect/verify/probe.h"

namespace highwater::connect::verify {

struct SourceTable {
  std::string schema;  // in MySQL, the database
  std::string name;
  bool excludes_children = false;
  std::string condition;   // of a publication, like the next
  Json published_columns;  // null for all

  std::string full_name() const { return schema + "." + name; }
};

// A table with its present definition.
struct Sample {
  struct Column {
    comparison::Conversion conversion;
    bool names_itself = false;  // in its schema, which a sink may go by
  };

  std::shared_ptr<SqlTable> table;
  std::vector<Column> columns;
  Places key;                  // may be empty
  Probe probe;                 // before the transforms
  bool sends_changes = false;  // so a row may have several records
  std::string keeps_deleted;   // as in comparison::Plan
  std::string deletes_missing;
};

class Source {
 public:
  virtual ~Source() = default;

  virtual TaskResult<std::vector<SourceTable>> tables() = 0;
  // Those of heartbeats, signals and the like, which have no table to compare.
  virtual std::vector<std::string> other_topics() const { return {}; }
  virtual TaskResult<Sample> sample(const SourceTable& table) = 0;
  // Notes how far the database has come.
  virtual TaskResult<> mark(const SourceTable& table) = 0;
  // As comparison::Route::obstacle(), up to the topic.
  virtual TaskResult<std::string> obstacle(const SourceTable& table) = 0;
  // `columns` are those of the keys. Without keys, it asks for all rows.
  virtual TaskResult<> request_rows(const SourceTable& table, std::span<const comparison::Column> columns,
                                    std::span<const Key> keys) = 0;
};

// The connector is valid, and outlives the result. They send nothing yet.
std::unique_ptr<Source> postgres_capture_source(Connector& connector);
std::unique_ptr<Source> mysql_capture_source(Connector& connector);
std::unique_ptr<Source> polling_source(Connector& connector);

}  // namespace highwater::connect::verify
