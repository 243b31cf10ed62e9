#include "sql/runtime/label_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/wait.h"
#include "sql/engine/captured_types.h"
#include "sql/runtime/capture_sample.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds label_check_interval{3000};

// Its owner may read the table's schemas.
const PersistentQuery* first_reader_of(const Source& table, const Engine& engine) {
  for (const auto& [id, query] : engine.queries())
    if (query.latest().plan->reads(table.name)) return &query.latest();
  return nullptr;
}

}  // namespace

kafka::Milliseconds LabelWatch::step(const Engine& engine, const std::function<bool()>& is_leader) {
  std::vector<SourcePtr> tables;
  for (const auto& [name, source] : engine.catalog().sources)
    if (source->has_envelope && std::ranges::any_of(source->columns, is_enum, &Column::type))
      tables.push_back(engine.latest_source(name));
  std::erase_if(checked_, [&](const auto& entry) { return !engine.catalog().sources.contains(entry.first); });
  if (tables.empty()) return kafka::Task::until_woken;
  if (!io::has_passed(next_check_) || !is_leader()) return label_check_interval;
  for (const SourcePtr& table : tables) {
    Checked& checked = checked_[table->name];
    const SqlResult<void> done = check(table, engine, checked);
    if (!done && done.error().text != checked.failure)
      log_.warn("Cannot look for new labels of the enums of {}: {}", table->name, done.error().text);
    checked.failure = done ? "" : done.error().text;
  }
  next_check_ = io::deadline_after(label_check_interval);
  return label_check_interval;
}

SqlResult<void> LabelWatch::check(const SourcePtr& table, const Engine& engine, Checked& checked) {
  const PersistentQuery* reader = first_reader_of(*table, engine);
  const RegistryPtr registry = reader != nullptr ? settings_.registry_for(*reader) : settings_.registry;
  HW_ASSIGN(const auto extent, ClusterEnvironment(*clients_, registry).describe_extent(table->topic, 0));
  if (!extent || extent->starts == extent->ends || (checked.table == table && checked.ends == extent->ends)) return {};
  HW_ASSIGN(const Columns sampled, sample_captured_columns(*clients_, *table, *extent, registry));
  if (const std::optional<Source> changed = with_new_labels(*table, sampled)) {
    HW_TRY(commands_.submit([&](const Engine& current) -> SqlResult<Submission> {
      if (current.latest_source(table->name) != table) return unavailable("It was changed in the meantime.");
      return Submission{fmt::format("table/{}/labels", table->name),
                        Command{.source = std::make_shared<Source>(*changed), .format = Command::Format::postgres_sql}};
    }));
    log_.info("Table {} now has the new labels of its enums", table->name);
  }
  checked = {table, extent->ends};
  return {};
}

}  // namespace highwater::sql
