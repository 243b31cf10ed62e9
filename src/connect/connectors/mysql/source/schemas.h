// The definitions of the tables at the stream's position. Each change goes to the schema history before it counts.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "connect/connectors/mysql/source/definition_check.h"
#include "connect/connectors/mysql/source/history.h"
#include "connect/connectors/mysql/source/table.h"
#include "connect/connectors/mysql/source/transaction.h"

namespace highwater::connect::mysql_source {

class Schemas {
 public:
  // The references outlive it.
  Schemas(const Server& server, const Options& options, capture::Gaps& gaps, SourceContext& context)
      : server_(server),
        options_(options),
        gaps_(gaps),
        context_(context),
        history_(options, context),
        catalog_(server.dialect),
        check_(server, options, context) {}

  // One of these three comes first.
  TaskResult<> recover(Offset offset);
  // Begins a new history with the definitions, which are those at `position`.
  TaskResult<> reset(const Definitions& definitions, const Position& position);
  // The same with the server's present ones. Fails if a captured table was changed since `position`.
  TaskResult<> rebuild(mysql::Connection& connection, const Position& position);
  // After recover(). Looks for tables that the history lacks, unless the offset says that there are none.
  TaskResult<> check_completeness(mysql::Connection& connection, const Offset& offset);
  // For Offset::history_filter.
  std::int64_t history_filter(const Position& position) const;
  // Reports two captured tables that have the same topic.
  TaskResult<> check_topics();

  // `after` follows the statement, and `at` is for messages. The effect of one that does not concern the connector is
  // irrelevant, as is that of one which the server shows to have changed no table.
  TaskResult<mysql_schema::Effect> apply(const Statement& statement, const Coordinates& at, const Position& after,
                                         TemporaryTables& temporary_tables);
  // If the table is unknown, takes its definition from the server, provided that nothing has changed it since
  // `position`.
  TaskResult<std::shared_ptr<const Table>> table(const TableId& id, const Position& position);

  // Takes the labels of ENUM and SET columns that SHOW CREATE TABLE could not print from the map, or else from the
  // server.
  TaskResult<> adopt_labels(const mysql_binlog::TableMap& map, const Position& position);

  const mysql_schema::Catalog& catalog() const { return catalog_; }
  const mysql_schema::StatedCascades& cascades() const { return cascades_; }
  std::vector<TableId> captured_tables() const;
  std::string history_head() const { return history_.head(); }
  // Rises when table() gives a new one.
  std::int64_t tables_made() const { return tables_made_; }
  // table() keeps a connection for the next one until this call.
  void disconnect() { connection_.reset(); }

 private:
  TaskResult<> add(const TableId& id, const std::string& ddl, const Position& position,
                   const cdc::OtherIds& column_ids = {});
  TaskResult<> fetch(const TableId& id, const Position& position);
  TaskResult<> fetch_database(const std::string& name, const Position& position);
  TaskResult<> fetch_labels(const TableId& id, const mysql_schema::Column& column, const Position& position);
  bool concerns(const mysql_schema::Effect& effect) const;
  TaskResult<bool> has_created(const Statement& statement, const TableId& id, const Position& after,
                               const TemporaryTables& temporary_tables);
  TaskResult<bool> was_temporary(const Statement& statement, const mysql_schema::Effect& effect, const Coordinates& at,
                                 const Position& after, TemporaryTables& temporary_tables);
  TaskResult<> check_inherited_charset(const Statement& statement, const TableId& id) const;

  const Server& server_;
  const Options& options_;
  capture::Gaps& gaps_;
  SourceContext& context_;
  History history_;
  mysql_schema::Catalog catalog_;
  mysql_schema::StatedCascades cascades_;
  DefinitionCheck check_;
  std::optional<Coordinates> complete_from_;  // from there on, the history has every table that the filters admit
  capture::TopicOwners topics_;
  std::map<TableId, std::shared_ptr<const Table>> tables_;                 // made from catalog_ on demand
  std::map<TableId, std::shared_ptr<const mysql_schema::Table>> labeled_;  // definitions whose labels are certain
  std::int64_t tables_made_ = 0;
  std::optional<mysql::Connection> connection_;
};

}  // namespace highwater::connect::mysql_source
