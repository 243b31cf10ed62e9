// The tables of pg_catalog and information_schema. Those for what does not exist here, such as triggers, are empty.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "sql/pgwire/catalog/snapshot.h"

namespace highwater::sql::pg {

struct SystemTable;

// `name` is as in a syntax tree: "PG_CLASS", "PG_CATALOG.PG_CLASS" or "INFORMATION_SCHEMA.TABLES". Null if there is
// none.
const SystemTable* find_system_table(std::string_view name);
SourcePtr source_of(const SystemTable& table, const std::string& name);
// Visits rows of Source::readable_columns(), until the visitor returns false.
void read_system_table(const SystemTable& table, const Snapshot& snapshot,
                       const std::function<bool(std::span<const Value>)>& visit);

// The tables that have an OID, and the functions that pg_type refers to.
const std::map<Oid, std::string>& system_table_names();
const std::map<Oid, std::string>& type_function_names();

}  // namespace highwater::sql::pg
