// Checks definitions at a position of the binlog against the server, which has moved on: they hold if the statements
// since then lead from them to the server's.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <utility>

#include "connect/connectors/mysql/source/definitions.h"
#include "connect/connectors/mysql/source/temporary_tables.h"

namespace highwater::connect::mysql_source {

class DefinitionCheck {
 public:
  // `unknown` if the user may not see a table, or if a later statement has removed it.
  enum class Verdict : std::uint8_t { agrees, differs, unknown };

  // The references outlive it.
  DefinitionCheck(const Server& server, const Options& options, const TaskContext& context)
      : server_(server), options_(options), context_(context) {}

  // Reads the server's definitions of the tables, and the statements from `position` up to them.
  TaskResult<> ask(std::span<const TableId> tables, const Position& position);
  // Of the tables of the last ask(), in a state at its position.
  Verdict judge(mysql_schema::Catalog catalog, TemporaryTables temporary_tables) const;

 private:
  using Present = std::map<TableId, std::optional<PresentTable>>;

  TaskResult<Present> read_tables(mysql::Connection& connection, std::span<const TableId> tables) const;
  TaskResult<> read_statements(const Position& from, const Coordinates& to);

  const Server& server_;
  const Options& options_;
  const TaskContext& context_;
  Present present_;
  // These are kept, so that the binlog is searched once however many statements are in doubt.
  std::deque<std::pair<Coordinates, Statement>> later_;
  std::size_t later_bytes_ = 0;
  Coordinates searched_;
};

// Whether rows of both have the same columns and key.
bool has_same_rows(const mysql_schema::Table* left, const mysql_schema::Table* right);

}  // namespace highwater::connect::mysql_source
