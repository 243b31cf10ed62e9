// CREATE SOURCE and DROP SOURCE in the catalog. Each table of a source has a command of its own.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/text.h"
#include "sql/catalog/database_source.h"
#include "sql/engine/engine.h"

namespace highwater::sql {

SqlResult<Applied> Engine::create_database(const Statement& statement, const Command& command) {
  const std::string subject = "Source " + quote_identifier(statement.name);
  if (const auto found = catalog_.databases.find(statement.name); found != catalog_.databases.end()) {
    if (found->second->is_dropped)
      return invalid(fmt::format("{} is being dropped. To finish that, repeat DROP SOURCE.", subject));
    if (statement.conditional) return Applied{.message = subject + " already exists.", .changed = false};
    return invalid(ErrorCause::duplicate_source, subject + " already exists.");
  }
  const auto source =
      std::make_shared<DatabaseSource>(DatabaseSource::from_properties(statement.name, command.properties));
  for (const auto& [name, other] : catalog_.databases)
    if (const std::string own = source->prefix + '.', others = other->prefix + '.';
        own.starts_with(others) || others.starts_with(own))
      return invalid(fmt::format("Another source has topics that begin with '{}'. Choose another topic.prefix.",
                                 std::min(own, others)));
  if (const auto created =
          change_schema({.kind = StatementKind::create_schema, .name = statement.name}, {.user = command.user});
      !created)
    return invalid("A source needs a new schema of its own name. " + created.error().text);
  source->owner = command.user;
  source->grants = command.grants;
  source->schemas = {source->name};
  catalog_.databases[source->name] = source;
  return Applied{subject + " created."};
}

SqlResult<Applied> Engine::drop_database(const Statement& statement, const Command& command) {
  const std::string subject = "Source " + quote_identifier(statement.name);
  const auto found = catalog_.databases.find(statement.name);
  if (found == catalog_.databases.end()) {
    if (statement.conditional) return Applied{.message = subject + " does not exist.", .changed = false};
    return invalid(ErrorCause::unknown_source, subject + " does not exist.");
  }
  const auto source = std::make_shared<DatabaseSource>(*found->second);
  Engine changed = *this;
  for (const SourcePtr& table : tables_of(*source, catalog_))
    HW_TRY(changed.drop_source({.name = table->name, .source_kind = SourceKind::table}));
  for (const std::string& schema : std::exchange(source->schemas, {})) {
    changed.catalog_.schemas.erase(schema);
    changed.schema_owners_.erase(schema);
  }
  changed.catalog_.databases.erase(source->name);
  if (const auto topics = command.properties.find(dropped_topics_property); topics != command.properties.end()) {
    source->is_dropped = true;
    for (const std::string& topic : list_items(topics->second)) source->topics.insert(topic);
    changed.catalog_.databases[source->name] = source;
  }
  *this = std::move(changed);
  return Applied{subject + " dropped."};
}

// A further schema of a source.
void Engine::note_schema_source(const std::string& schema, const Command& command) {
  const auto found = catalog_.databases.find(property_or(command.properties, owning_source_property, ""));
  if (found == catalog_.databases.end()) return;
  const auto source = std::make_shared<DatabaseSource>(*found->second);
  source->schemas.insert(schema);
  found->second = source;
}

}  // namespace highwater::sql
