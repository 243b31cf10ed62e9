#include "sql/engine/lookups.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sql/expression/binder.h"
#include "sql/plan/step_order.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t live_age_ms = 86'400'000;
// A push query from the end of its stream should not spend minutes on old records.
constexpr std::int64_t max_pushed_history = 1'000'000;

// Why a table's topic may lack versions.
enum class VersionGap : std::uint8_t { none, compacted, skipped, merged };

enum class TableReads : std::uint8_t { looked_up, others };

std::vector<SourcePtr> tables_read_by(const Plan& plan, TableReads wanted) {
  const std::vector<bool> is_looked_up = find_looked_up_steps(plan);
  std::vector<SourcePtr> tables;
  for (std::size_t index = 0; index < plan.steps.size(); ++index) {
    const auto* read = std::get_if<ReadStep>(&plan.steps[index].operation);
    if (read != nullptr && read->source->kind == SourceKind::table && !plan.recomputed.contains(read->source->name) &&
        is_looked_up[index] == (wanted == TableReads::looked_up))
      tables.push_back(read->source);
  }
  return tables;
}

// A table may be declared on the topic of a query's result.
SourcePtr written_table(const SourcePtr& read, const Catalog& catalog) {
  if (const SourcePtr current = catalog.find_source(read->name); current && current->derived) return current;
  for (const auto& [name, source] : catalog.sources)
    if (source->derived && source->topic == read->topic) return source;
  return read;
}

std::int64_t start_in(const Plan& plan, const std::string& topic, std::size_t partition) {
  const auto found = std::ranges::find_if(plan.starts, [&](const ReadStart& start) {
    return start.topic == topic && static_cast<std::size_t>(start.partition) == partition;
  });
  return found == plan.starts.end() ? 0 : found->offset;
}

// Whether it calls a function such as RANDOM.
bool varies(const Expr& expr, const DefinedFunctions& functions) {
  if (expr.kind == ExprKind::call) {
    if (const auto defined = functions.find(expr.text); defined != functions.end()) {
      if (!defined->second->is_deterministic) return true;
    } else if (expr.args.empty()) {
      const SqlResult<BoundExpr> bound = bind_expression(expr, {});
      return bound && bound->constant() == nullptr;
    }
  }
  return std::ranges::any_of(expr.args, [&](const ExprPtr& arg) { return varies(*arg, functions); });
}

bool is_reproducible(const PersistentQuery& query) {
  return !depends_on_wall_clock(*query.plan) &&
         std::ranges::none_of(expressions_of(query.plan->analysis.query),
                              [&](const ExprPtr& expr) { return varies(*expr, query.functions); });
}

void add_recomputed(Plan& plan, const std::string& name, const RecomputedTable& table) {
  if (!plan.recomputed.emplace(name, table).second) return;
  for (const AliasedSource& read : table.plan->analysis.sources)
    if (!plan.reads(read.source->name)) plan.analysis.sources.push_back({"", read.source});
  for (const auto& [inner, its] : table.plan->recomputed) add_recomputed(plan, inner, its);
  for (Step& step : plan.steps)
    if (const Source* source = source_of(step); source != nullptr && source->name == name)
      step.detail += " COMPUTED AGAIN, WITH ALL VERSIONS";
}

class LookupChooser {
 public:
  LookupChooser(QueryUse use, const Properties& properties, const Engine& engine, Environment& environment)
      : engine_(engine),
        environment_(environment),
        is_persistent_(use == QueryUse::persistent),
        reads_history_(property_or(properties, "auto.offset.reset", "") == "earliest"),
        accepts_gaps_(property_or(properties, versions_property, "") == "true") {}

  SqlResult<void> choose(const SourcePtr& read, LookupModes& modes) {
    const SourcePtr table = written_table(read, engine_.catalog());
    const VersionGap gap = gap_of(*table);
    if (gap == VersionGap::none || (gap != VersionGap::merged && accepts_gaps_)) return {};
    if (gap == VersionGap::skipped && is_persistent_ && !comes_from_shared_rows(*table)) {
      if (std::set<std::string> seen; !has_input(table->topic, seen)) {
        modes.emplace(table->name, LookupMode::complete);
        return {};
      }
      if (!reads_history_ && extent_of(table->topic, live_age_ms).has_newer) return {};
    }
    LookupModes recomputed;
    SqlResult<void> possible = list_recomputed(read, recomputed);
    if (possible) possible = check_sources(recomputed, gap);
    if (possible) {
      for (const auto& [name, mode] : recomputed) modes[name] = mode;
      return {};
    }
    if (possible.error().kind == ErrorKind::unavailable) return possible;
    if (gap == VersionGap::skipped && !reads_history_) return {};
    const std::string remedy = gap == VersionGap::merged
                                   ? fmt::format("or recreate the table with '{}'='false'", versions_property)
                                   : fmt::format(
                                         "read only the stream's new records, or accept that earlier values of the "
                                         "table's rows are missing with '{}'='true'",
                                         versions_property);
    return invalid(fmt::format(
        "Each stream record must join the row that {} had at the record's time, but that table {}. Its history cannot "
        "be recomputed from its input either: {} Join the SELECT that defines the table as a subquery, {}.",
        quote_identifier(read->name),
        gap == VersionGap::merged ? "is not updated in time order, because some of its input rows arrive with a delay"
                                  : "has kept only some of the earlier values of its rows",
        possible.error().text, remedy));
  }

 private:
  // Those never have all versions.
  bool comes_from_shared_rows(const Source& table) const {
    std::vector<const Source*> pending{&table};
    for (std::set<std::string> seen; !pending.empty();) {
      const Source& next = *pending.back();
      pending.pop_back();
      const PersistentQuery* writer =
          next.derived && seen.insert(next.name).second ? engine_.query_of(next.name) : nullptr;
      if (writer == nullptr) continue;
      if (!writer->plan->shared_rows.empty()) return true;
      for (const SourcePtr& input : tables_read_by(*writer->plan, TableReads::others)) pending.push_back(input.get());
    }
    return false;
  }

  // What cannot be described counts as empty.
  TopicExtent extent_of(const std::string& topic, std::int64_t age_ms) {
    return environment_.describe_extent(topic, age_ms).value_or(std::nullopt).value_or(TopicExtent());
  }
  std::int64_t history_of(const std::string& topic) {
    return environment_.describe_topic(topic).value_or(std::nullopt).value_or(TopicSettings()).history_ms;
  }

  // For how long the sources keep the records from which the table is computed.
  std::int64_t source_history(const Source& table, std::set<std::string>& seen) {
    const PersistentQuery* writer = table.kind == SourceKind::table ? engine_.query_of(table.name) : nullptr;
    if (!seen.insert(table.name).second) return 0;
    if (writer == nullptr || !table.derived) return history_of(table.topic);
    std::int64_t longest = 0;
    for (const AliasedSource& read : writer->plan->analysis.sources)
      longest = std::max(longest, source_history(*read.source, seen));
    return longest;
  }

  VersionGap gap_of(const Source& table) {
    if (table.order == RowOrder::merged) return VersionGap::merged;
    if (table.skips_versions) return VersionGap::skipped;
    if (!reads_history_ || !table.derived) return VersionGap::none;
    std::set<std::string> seen;
    const std::int64_t lag = history_of(table.topic);
    const bool is_compacted = lag < source_history(table, seen) && extent_of(table.topic, lag).has_older;
    return is_compacted ? VersionGap::compacted : VersionGap::none;
  }

  // Whether a query before the topic has a record to read, or may have.
  bool has_input(const std::string& topic, std::set<std::string>& seen) {
    if (!seen.insert(topic).second) return false;
    if (seen.size() == 1 && has_records(Plan(), topic)) return true;
    for (const auto& [id, query] : engine_.queries()) {
      if (query.target->topic != topic || query.kind == PersistentQuery::Kind::source_table) continue;
      for (const auto& [source, reader] : source_reads(*query.plan))
        if (has_records(*reader, source->topic) || has_input(source->topic, seen)) return true;
    }
    return false;
  }
  bool has_records(const Plan& reader, const std::string& topic) {
    const auto extent = environment_.describe_extent(topic, 0);
    if (!extent) return true;
    const std::vector<std::int64_t> ends = extent->value_or(TopicExtent()).ends;
    for (std::size_t partition = 0; partition < ends.size(); ++partition)
      if (ends[partition] > start_in(reader, topic, partition)) return true;
    return false;
  }

  SqlResult<void> list_recomputed(const SourcePtr& table, LookupModes& modes) {
    if (modes.contains(table->name)) return {};
    const PersistentQuery* writer = engine_.query_of(table->name);
    const std::string name = quote_identifier(table->name);
    if (writer == nullptr || writer->kind != PersistentQuery::Kind::create_as_select)
      return invalid(fmt::format("no running query defines {}.", name));
    if (writer->is_replaced || writer->successor || writer->plan->rules.layout.lacks_delay_stores)
      return invalid(
          fmt::format("the query that writes {} has been replaced, or has no stores for delayed rows.", name));
    if (!is_reproducible(*writer))
      return invalid(fmt::format("{} depends on the wall clock or on random values.", name));
    modes[table->name] = LookupMode::recomputed;
    for (const SourcePtr& input : tables_read_by(*writer->plan, TableReads::others)) {
      const VersionGap gap = gap_of(*written_table(input, engine_.catalog()));
      if (gap != VersionGap::none) HW_TRY(list_recomputed(input, modes));
    }
    return {};
  }

  // A table without windows loses no row with its old records.
  SqlResult<void> check_sources(const LookupModes& modes, VersionGap gap) {
    Plan all;
    HW_TRY(add_recomputed_tables(all, modes, engine_));
    std::int64_t records = 0;
    for (const auto& [source, reader] : source_reads(all)) {
      HW_ASSIGN(const auto found, environment_.describe_extent(source->topic, 0));
      const TopicExtent extent = found.value_or(TopicExtent());
      const auto is_recreated = [&, topic = source->topic](const ReadStart& start) {
        return start.topic == topic && !start.topic_id.empty() && start.topic_id != extent.id;
      };
      bool is_trimmed = std::ranges::any_of(reader->starts, is_recreated);
      for (std::size_t partition = 0; partition < extent.starts.size(); ++partition) {
        const std::int64_t start = start_in(*reader, source->topic, partition);
        is_trimmed = is_trimmed || extent.starts[partition] > start;
        records += extent.ends[partition] - start;
      }
      if (is_trimmed && (source->kind == SourceKind::stream || source->window))
        return invalid(fmt::format("topic '{}' no longer has all of the table's input records.", source->topic));
    }
    if (!is_persistent_ && !reads_history_ && gap != VersionGap::merged && records > max_pushed_history)
      return invalid(
          "the table's input topics have too many records for a push query to rebuild the table's history from them.");
    return {};
  }

  const Engine& engine_;
  Environment& environment_;
  bool is_persistent_;
  bool reads_history_;
  bool accepts_gaps_;
};

}  // namespace

SqlResult<LookupModes> choose_lookup_modes(const Plan& plan, QueryUse use, const Properties& properties,
                                           const Engine& engine, Environment& environment) {
  LookupChooser chooser(use, properties, engine, environment);
  LookupModes modes;
  for (const SourcePtr& table : tables_read_by(plan, TableReads::looked_up)) HW_TRY(chooser.choose(table, modes));
  return modes;
}

std::set<std::string> find_java_partitioned(const Plan& plan, Environment& environment) {
  std::set<std::string> topics;
  for (const Step& step : plan.steps) {
    const auto* repartition = std::get_if<RepartitionStep>(&step.operation);
    if (repartition != nullptr && repartition->of_source && environment.places_keys_like_java())
      topics.insert(repartition->of_source->topic);
  }
  return topics;
}

SqlResult<void> add_recomputed_tables(Plan& plan, const LookupModes& modes, const Engine& engine) {
  for (const auto& [name, mode] : modes) {
    if (mode != LookupMode::recomputed) continue;
    const PersistentQuery* writer = engine.query_of(name);
    if (writer == nullptr) return invalid(fmt::format("No query defines {}.", quote_identifier(name)));
    add_recomputed(plan, name, {writer->target, writer->plan->of_events ? writer->plan->of_events : writer->plan});
  }
  return {};
}

SqlResult<void> check_not_recomputed(const std::string& table, const Engine& engine) {
  for (const auto& [id, query] : engine.queries()) {
    if (!query.plan->recomputed.contains(table)) continue;
    return invalid(
        fmt::format("Query {} recomputes {} from its current definition, to join the values that its rows had in the "
                    "past, and would not reflect the change. Terminate that query first.",
                    id, quote_identifier(table)));
  }
  return {};
}

// A replacement in place keeps the stores and the start of the running query.
SqlResult<PlanPtr> Engine::with_lookups(const Plan& planned, const Command& command) const {
  const auto plan = std::make_shared<Plan>(planned);
  const auto running = queries_.find(command.query_id);
  if (running != queries_.end()) {
    if (running->second.plan->versions == Versions::kept) plan->versions = Versions::kept;
    plan->is_looked_up = running->second.plan->is_looked_up;
  }
  if (running != queries_.end() && !command.rebuilds) {
    const Plan& before = *running->second.plan;
    plan->starts = before.starts;
    plan->java_partitioned = before.java_partitioned;
    plan->routes = before.routes;
    for (const auto& [name, table] : before.recomputed) add_recomputed(*plan, name, table);
  } else {
    plan->starts = command.starts;
    plan->java_partitioned = command.java_partitioned;
    // No step repartitions such a table, but its topic has grown, so a key has rows in several partitions.
    for (const auto& [alias, source] : plan->analysis.sources)
      if (!command.layout.lacks_routes && source->kind == SourceKind::table && (source->derived || source->window) &&
          command.partitions.contains(source->name))
        plan->routes[source->topic] = "java";
    HW_TRY(add_recomputed_tables(*plan, command.lookups, *this));
  }
  for (Step& step : plan->steps)
    if (const auto* repartition = std::get_if<RepartitionStep>(&step.operation);
        repartition != nullptr && plan->omits(*repartition))
      step.detail = repartition->accepts_other_partitioners ? "NONE, AS THE TOPIC HAS ONE PARTITIONER"
                                                            : "NONE, AS THE TOPIC IS PARTITIONED LIKE JAVA'S";
  if (command.source && command.source->read_only) return plan;  // a source table writes no versions
  const std::string skips = property_or(command.properties, versions_property, "");
  if (skips == "true" && plan->versions != Versions::kept) plan->versions = Versions::skipped;
  if (skips == "false" && (running == queries_.end() || command.rebuilds)) plan->versions = Versions::kept;
  return plan;
}

// Each query gets a new plan, which restarts it.
void Engine::ask_for_versions(const Plan& reader, const LookupModes& modes) {
  for (const SourcePtr& read : tables_read_by(reader, TableReads::looked_up)) {
    std::vector<SourcePtr> open{written_table(read, catalog_)};
    const auto mode = modes.find(open[0]->name);
    const bool is_complete = mode != modes.end() && mode->second == LookupMode::complete;
    for (std::set<std::string> seen; !open.empty();) {
      const SourcePtr table = open.back();
      open.pop_back();
      const PersistentQuery* writer = query_of(table->name);
      if (!table->skips_versions || writer == nullptr || !seen.insert(table->name).second) continue;
      const PlanPtr before = writer->plan;
      if (!before->is_looked_up) {
        const auto plan = std::make_shared<Plan>(*before);
        plan->is_looked_up = true;
        queries_.at(writer->id).plan = plan;
      }
      if (is_complete && before->versions != Versions::skipped) {
        const auto complete = std::make_shared<Source>(*table);
        complete->skips_versions = false;
        catalog_.sources[table->name] = complete;
      }
      for (const SourcePtr& input : tables_read_by(*before, TableReads::others))
        open.push_back(written_table(input, catalog_));
    }
  }
}

}  // namespace highwater::sql
