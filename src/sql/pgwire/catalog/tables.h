// The tables of pg_catalog and information_schema, for the streams, tables and views that one user may see. The tables
// for what does not exist here, such as indexes and policies, are empty.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "sql/catalog/source.h"
#include "sql/pgwire/values.h"

namespace highwater::sql::pg {

using Tuple = std::vector<Value>;

struct Table {
  std::vector<PgColumn> columns;
  std::vector<Tuple> rows;
};

struct Snapshot {
  struct Entry {
    SourcePtr source;
    Oid owner = 0;

    std::string name() const { return swap_case(source->name); }
    std::string description() const;
  };

  // An OID follows from the name, so all servers give the same. `owner` may be empty.
  void add(const SourcePtr& source, std::string_view owner);
  const Entry* find(const Value& oid) const;

  Properties settings;
  std::map<Oid, Entry> relations = {};
  std::map<Oid, std::string> roles = {{10, "highwater"}};
};

// `name` is "pg_class" or "information_schema.tables".
std::optional<Table> system_table(std::string_view name, const Snapshot& snapshot);
// The objects that regclass or regnamespace can name.
std::map<Oid, std::string> object_names(Oid type, const Snapshot& snapshot);

}  // namespace highwater::sql::pg
