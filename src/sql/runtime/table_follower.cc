#include "sql/runtime/table_follower.h"

#include <fmt/core.h>

#include <tuple>
#include <utility>

#include "sql/engine/source_rules.h"

namespace highwater::sql {

void TableFollower::keep_only(const Catalog& catalog) {
  std::erase_if(followed_, [&](const auto& entry) { return !catalog.sources.contains(entry.first); });
}

SqlResult<void> TableFollower::follow(const std::string& table, const DefinitionPtr& definition) {
  const SourcePtr present = commands_.state()->engine.described_source(table);
  Followed& followed = followed_[table];
  if (!present || (followed.table == present && followed.definition == definition)) return {};
  const SqlResult<void> done = submit(present, *definition);
  if (done) followed = {present, definition};
  if (!done && std::exchange(followed.failure, done.error().text) != done.error().text)
    log_.warn("Table {} cannot follow its database, and gets no later events: {}", table, done.error().text);
  return done;
}

SqlResult<void> TableFollower::submit(const SourcePtr& table, const StatedDefinition& definition) {
  HW_ASSIGN(const std::optional<Source> expected, follow_definition(*table, definition));
  if (!expected) return {};
  HW_TRY(check_source(*expected));
  HW_TRY(commands_.healthy());
  bool is_needless = false;  // as when another server was first
  const auto done = commands_.submit([&](const Engine& engine) -> SqlResult<Submission> {
    const SourcePtr present = engine.described_source(table->name);
    HW_ASSIGN(const std::optional<Source> changed, present && present->topic == table->topic
                                                       ? follow_definition(*present, definition)
                                                       : std::optional<Source>());
    is_needless = !changed;
    if (is_needless) return unavailable("It was changed in the meantime.");
    return Submission{fmt::format("table/{}/follow", table->name), {.source = std::make_shared<Source>(*changed)}};
  });
  if (is_needless) return {};
  HW_TRY(done);
  HW_TRY(done->applied);
  log_.info("Table {} now has the present definition of its database", table->name);
  // Replacements repeats a renewal that fails, and reports it.
  const LogStatePtr state = commands_.state();
  for (const auto& [id, query] : state->engine.queries())
    if (query.latest().plan->reads(table->name)) std::ignore = replacements_.follow_columns(query, state->engine);
  return {};
}

}  // namespace highwater::sql
