// The part of PostgreSQL's SELECT that clients use on its catalog. The depth of a tree is limited.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sql/pgwire/types.h"

namespace highwater::sql::pg {

struct Compound;
struct Ordering;

struct Node {
  enum class Kind : std::uint8_t {
    constant,       // value, type
    parameter,      // value: its index
    column,         // qualifier, name
    star,           // qualifier
    call,           // name: a function or an operator; args; `order` of an aggregate
    cast,           // args[0], type
    any,            // args[0] name ANY (args[1]); also IN
    all,            // the same with ALL
    searched_case,  // args: when, then, ..., else
    simple_case,    // args: the operand, then the same
    array,          // args
    subquery,       // name: "exists", "array", or empty for a value
    row_number,     // args: PARTITION BY; order
  };

  Kind kind = Kind::constant;
  std::string name = {};
  std::vector<Node> args = {};
  std::string qualifier = {};
  Value value = {};
  Oid type = oids::unknown;
  std::vector<Ordering> order;
  std::shared_ptr<const Compound> query = {};
  std::size_t depth = 0;
};

struct Ordering {
  Node key;
  bool descends = false;
  bool nulls_first = false;
};

// A table, a function or a subquery, which is joined to the items before it.
struct FromItem {
  std::string table;  // without pg_catalog, but with any other schema
  std::optional<Node> function;
  std::shared_ptr<const Compound> query;
  std::string alias;
  std::vector<std::string> column_aliases;
  bool is_optional = false;  // LEFT JOIN
  std::optional<Node> condition;
};

struct Select {
  bool is_distinct = false;
  std::vector<Node> items;
  std::vector<std::string> names;  // of the items
  std::vector<FromItem> from;
  std::optional<Node> where;
  std::vector<Node> group_by;
  std::optional<Node> having;
  bool removes_duplicates = false;  // it follows UNION without ALL
};

struct Compound {
  std::vector<Select> selects;
  std::vector<Ordering> order;
  std::optional<Node> limit, offset;
};

PgResult<std::shared_ptr<const Compound>> parse_catalog_query(PgTokens in);

}  // namespace highwater::sql::pg
