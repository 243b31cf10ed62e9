// What PostgreSQL's locks tell of open transactions. None of these queries needs a privilege.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/postgres/catalog/columns.h"

namespace highwater::connect::postgres_catalog {

// The ids of the transactions that have written to one of the tables.
TaskResult<std::set<std::string>> list_writers(postgres::Connection& connection, std::span<const Oid> tables);

// An item of a SELECT list, which keeps its transaction out of list_transactions().
std::string mark_as_reader();

struct Transaction {
  std::string id;
  std::string process;  // empty for a prepared transaction
  bool writes = false;  // to a relation that the connection's own transaction has locked
};

enum class Sequences : bool { ignored, count_as_writes };

// Those that can write to this database. With sequences, one that took a number which may be meant for such a relation
// counts as its writer.
TaskResult<std::vector<Transaction>> list_transactions(postgres::Connection& connection, Sequences sequences);

}  // namespace highwater::connect::postgres_catalog
