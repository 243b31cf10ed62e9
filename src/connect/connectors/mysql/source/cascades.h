// Before MySQL 9.6, the binlog lacks the changes that foreign keys make with CASCADE or SET NULL. This finds the
// changes of parent tables that can cause them in a captured table, also by way of other tables. The keys are the
// server's present ones, and those that the schema history has at the stream's position.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "connect/connectors/mysql/binlog/row_reader.h"
#include "connect/connectors/mysql/schema/cascades.h"
#include "connect/connectors/mysql/source/incremental_reader.h"

namespace highwater::connect::mysql_source {

class Cascades {
 public:
  // The references outlive it.
  Cascades(const Server& server, const Schemas& schemas, IncrementalReader& incremental, const Options& options,
           capture::Gaps& gaps, const TaskContext& context)
      : server_(server),
        schemas_(schemas),
        incremental_(incremental),
        options_(options),
        gaps_(gaps),
        context_(context) {}

  TaskResult<> load();
  // For a schema change. True if parents() may have changed.
  TaskResult<bool> follow(const mysql_schema::Effect& effect);

  std::set<TableId> parents() const;
  // The captured tables that changes of this one can reach.
  std::set<TableId> children_of(const TableId& parent) const;
  // Reports the captured tables that the rows can have changed.
  TaskResult<> check(const mysql_binlog::Rows& rows, const std::string& file, std::uint64_t position);

 private:
  struct Known {
    std::shared_ptr<const mysql_schema::Table> table;  // the server's
    std::vector<mysql_schema::Cascade> keys;
  };
  struct Link {
    TableId captured;
    mysql_schema::Cascade key;
  };

  TaskResult<Known*> fetch(const TableId& id);
  TaskResult<> add_child(const TableId& id);
  TaskResult<> link();
  void show_children();
  bool changes_columns(const mysql_binlog::Rows& rows, const mysql_schema::Cascade& key);

  const Server& server_;
  const Schemas& schemas_;
  IncrementalReader& incremental_;
  const Options& options_;
  capture::Gaps& gaps_;
  const TaskContext& context_;
  std::optional<mysql::Connection> connection_;  // only within a call
  std::set<TableId> children_;                   // captured, and with such keys
  std::map<TableId, Known> known_;               // those and their ancestors
  std::multimap<TableId, Link> links_;           // by parent
  mysql_binlog::RowReader rows_;
};

}  // namespace highwater::connect::mysql_source
