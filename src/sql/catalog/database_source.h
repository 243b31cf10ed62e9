// A database that CREATE SOURCE has made readable. Its connector has the password, and its schemas have only its
// tables.
#pragma once

#include <set>
#include <string>

#include "common/foundation/base/properties.h"
#include "common/foundation/json/json.h"
#include "sql/catalog/catalog.h"

namespace highwater::sql {

struct DatabaseSource {
  std::string name;         // also that of its first schema
  std::string address;      // the URI without its password and parameters
  std::string connector;    // its name
  std::string prefix;       // of its topics, without the dot
  std::string home_schema;  // the database's schema whose tables are in that first one
  std::string slot;         // empty for MySQL
  std::string owner = {};   // as Command::user
  Json grants = {};         // as Command::grants, for one of its topics
  std::set<std::string> schemas = {};
  // DROP SOURCE has removed its tables, and has yet to remove the connector and these topics.
  bool is_dropped = false;
  std::set<std::string> topics = {};

  // The members up to `slot`, as the properties of its command.
  Properties to_properties() const;
  static DatabaseSource from_properties(std::string name, const Properties& properties);
};

// The properties of the commands that a source writes (docs/dev/formats/sql.md). The first is in that of a further
// schema, and the second, a list with commas, in the first of the two commands of DROP SOURCE.
inline constexpr char owning_source_property[] = "source";
inline constexpr char dropped_topics_property[] = "topics";

// The source to which a schema belongs, or null.
const DatabaseSource* source_of_schema(const Catalog& catalog, const std::string& schema);
// The same for a table.
const DatabaseSource* source_of_table(const Catalog& catalog, const std::string& table);
std::vector<SourcePtr> tables_of(const DatabaseSource& source, const Catalog& catalog);

}  // namespace highwater::sql
