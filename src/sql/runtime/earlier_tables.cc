#include "sql/runtime/earlier_tables.h"

#include <fmt/core.h>

#include "sql/engine/captured_types.h"

namespace highwater::sql {

SqlResult<void> refine_earlier_table(const SourcePtr& table, const ServerSettings& settings, CommandLog& commands,
                                     Clients& clients) {
  RegistryPtr registry = settings.registry;
  const LogStatePtr state = commands.state();
  for (const auto& [id, query] : state->engine.queries())
    if (query.latest().plan->reads(table->name)) registry = settings.registry_for(query.latest());
  // Without the registry, the events would show no types.
  if (registry && uses_registry(table->value_format.kind))
    if (const auto schema = registry->by_version(table->subject(RecordPart::value));
        !schema && schema.error().is_retriable())
      return unavailable(schema.error().text);
  HW_ASSIGN(const std::optional<Columns> columns, ClusterEnvironment(clients, registry).captured_columns(*table));
  const std::optional<Source> changed = columns ? with_new_types(*table, *columns) : std::nullopt;
  if (!changed) return {};
  HW_TRY(commands.submit([&](const Engine& engine) -> SqlResult<Submission> {
    if (engine.latest_source(table->name) != table) return unavailable("It was changed in the meantime.");
    return Submission{fmt::format("table/{}/labels", table->name), {.source = std::make_shared<Source>(*changed)}};
  }));
  return {};
}

}  // namespace highwater::sql
