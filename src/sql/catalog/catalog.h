// The streams, tables, views, schemas, custom types and functions that statements have defined. Definitions are
// immutable and shared, so a copy is a cheap snapshot.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sql/catalog/index.h"
#include "sql/catalog/source.h"
#include "sql/expression/defined_function.h"
#include "sql/syntax/parser.h"

namespace highwater::sql {

class SystemFunctions;
struct DatabaseSource;

// A view that stores nothing. The parser puts its query wherever a statement names it.
struct PlainView {
  SourcePtr shape;  // only the name, the columns and the statement
  std::string query;
  std::string expansion;         // the query, with the names of the columns and the meaning of `*` at its creation
  std::set<std::string> inputs;  // the sources and views that it names
  // The captured tables among them, as they were at its creation. The database may rename their columns.
  std::vector<SourcePtr> tables = {};
  std::string written = {};  // the expansion for those columns
};

struct Catalog {
  std::map<std::string, SourcePtr> sources;
  std::map<std::string, Type> types;
  DefinedFunctions functions;
  const SystemFunctions* system = nullptr;  // only for one pull query of a client of PostgreSQL
  std::map<std::string, std::shared_ptr<const PlainView>> views = {};  // no source has the name of one
  std::set<std::string> schemas = {};                                  // without public
  // By a topic that dropped materialized views have left: the last of them, with the columns of all.
  std::map<std::string, SourcePtr> dropped_views = {};
  std::map<std::string, std::shared_ptr<const DatabaseSource>> databases = {};  // of CREATE SOURCE ... FROM
  std::map<std::string, IndexPtr> indexes = {};                                 // as "SCHEMA.NAME" outside public

  std::vector<IndexPtr> indexes_of(const std::string& view) const;
  bool has_relation(const std::string& name) const { return sources.contains(name) || views.contains(name); }
  // Empty for public. A quoted name may have a dot of its own.
  std::string schema_of(const std::string& name) const;
  // The sources that a plain view reads, also through others.
  std::set<std::string> sources_behind(const std::string& view) const;
  // The result refers to this catalog.
  ViewLookup view_lookup() const;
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
