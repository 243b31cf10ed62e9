// The streams, tables, custom types and functions that statements have defined. Definitions are immutable and shared,
// so a copy is a cheap snapshot.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sql/catalog/source.h"
#include "sql/expression/defined_function.h"

namespace highwater::sql {

class SystemFunctions;

struct Catalog {
  std::map<std::string, SourcePtr> sources;
  std::map<std::string, Type> types;
  DefinedFunctions functions;
  const SystemFunctions* system = nullptr;  // only for one pull query of a client of PostgreSQL

  // Null if there is none.
  SourcePtr find_source(const std::string& name) const;
  SqlResult<SourcePtr> require_source(const std::string& name, Position position) const;
  // The result refers to this catalog.
  CustomTypes custom_types() const;
  SqlResult<Type> resolve(const TypeName& name) const;
  SqlResult<Columns> resolve(const std::vector<ColumnDefinition>& definitions) const;
};

// " Did you mean NAME?" with the candidate that differs only in case, or else the nearest one; may be empty.
std::string suggest_name(std::string_view unknown, const std::vector<std::string_view>& candidates);
std::string suggest_column(std::string_view unknown, const Columns& columns);

template <class Map>
std::string suggest_key(std::string_view unknown, const Map& map) {
  std::vector<std::string_view> keys;
  keys.reserve(map.size());
  for (const auto& entry : map) keys.emplace_back(entry.first);
  return suggest_name(unknown, keys);
}

}  // namespace highwater::sql
