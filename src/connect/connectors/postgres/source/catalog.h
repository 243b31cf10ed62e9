// The columns, key and types of a table, from PostgreSQL's catalog.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/postgres/source/table.h"

namespace highwater::connect::postgres_source {

// A column as it is today.
struct Attribute {
  RelationColumn column;
  bool is_required = false;
  bool is_generated = false;
  // In the replica identity's index, because a delete has no other columns. Otherwise in the primary key, or else in
  // the first unique index on columns that are NOT NULL.
  std::optional<int> key_position;
  // In the primary key, if that is a part of that index. It is then the key of the events.
  std::optional<int> primary_position;
  bool has_deferrable_key = false;
  std::string default_expression;
};
using Attributes = std::vector<Attribute>;

std::string quoted_name(const Relation& relation);
std::string full_name(const Relation& relation);

// None if the table was dropped.
TaskResult<Attributes> list_attributes(postgres::Connection& connection, const Relation& relation);
// The column that a cell of the relation is today. Null if it was dropped.
const Attribute* find_attribute(const Relation& relation, std::size_t cell, const Attributes& attributes);
// Adds what pgoutput does not send: the names of types, the key, defaults and NOT NULL.
TaskResult<Table> describe_table(postgres::Connection& connection, const Relation& relation,
                                 const Attributes& attributes, const Options& options, const Logger& log);

}  // namespace highwater::connect::postgres_source
