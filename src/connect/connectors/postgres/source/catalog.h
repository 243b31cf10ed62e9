// The columns, key and types that the events of a table have, by PostgreSQL's catalog.
#pragma once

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
  // As in postgres_catalog::Column. The primary key is that of the events if it has positions.
  std::optional<int> key_position;
  std::optional<int> primary_position;
  bool has_deferrable_key = false;
  std::string default_expression;
  bool ignores_spelling = false;
  std::int64_t number = 0;
};
using Attributes = std::vector<Attribute>;

std::string quoted_name(const Relation& relation);
std::string full_name(const Relation& relation);

// None if the table was dropped.
TaskResult<Attributes> list_attributes(postgres::Connection& connection, const Relation& relation);
bool has_unique_key(const Attributes& attributes);
// The column that a cell of the relation is today. Null if it was dropped.
const Attribute* find_attribute(const Relation& relation, std::size_t cell, const Attributes& attributes);
// Adds what pgoutput does not send: the names of types, the key, defaults and NOT NULL.
TaskResult<Table> describe_table(postgres::Connection& connection, const Relation& relation,
                                 const Attributes& attributes, const Options& options, const Logger& log,
                                 const cdc::OtherIds& ids = {});

}  // namespace highwater::connect::postgres_source
