#include "sql/catalog/database_source.h"

#include <utility>

namespace highwater::sql {

Properties DatabaseSource::to_properties() const {
  return {{"address", address}, {"connector", connector}, {"prefix", prefix}, {"schema", home_schema}, {"slot", slot}};
}

DatabaseSource DatabaseSource::from_properties(std::string name, const Properties& properties) {
  const auto text = [&](const std::string& key) { return properties.contains(key) ? properties.at(key) : ""; };
  return {.name = std::move(name),
          .address = text("address"),
          .connector = text("connector"),
          .prefix = text("prefix"),
          .home_schema = text("schema"),
          .slot = text("slot")};
}

const DatabaseSource* source_of_schema(const Catalog& catalog, const std::string& schema) {
  for (const auto& [name, source] : catalog.databases)
    if (source->schemas.contains(schema)) return source.get();
  return nullptr;
}

const DatabaseSource* source_of_table(const Catalog& catalog, const std::string& table) {
  return catalog.databases.empty() ? nullptr : source_of_schema(catalog, catalog.schema_of(table));
}

std::vector<SourcePtr> tables_of(const DatabaseSource& source, const Catalog& catalog) {
  std::vector<SourcePtr> tables;
  for (const std::string& schema : source.schemas) {
    const std::string start = schema + '.';
    for (auto it = catalog.sources.lower_bound(start); it != catalog.sources.end() && it->first.starts_with(start);
         ++it)
      tables.push_back(it->second);
  }
  return tables;
}

}  // namespace highwater::sql
