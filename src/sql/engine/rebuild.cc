#include "sql/engine/rebuild.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sql/engine/compatibility.h"
#include "sql/engine/shared_tables.h"
#include "sql/syntax/lexer.h"
#include "sql/syntax/parser.h"
#include "sql/types/array_text.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {
namespace {

constexpr const char* offset_reset_property = "auto.offset.reset";

std::int64_t first_offset(const Plan& plan, const std::string& topic, std::int32_t partition) {
  for (const ReadStart& start : plan.starts)
    if (start.topic == topic && start.partition == partition) return start.offset;
  return 0;
}

bool is_recreated(const PersistentQuery& query, const std::string& topic, const TopicExtent& extent) {
  return property_or(query.topic_ids, topic, extent.id) != extent.id;
}

// The source has only removed what preceded a truncate event.
bool has_captured_rows(const Source& source, const TopicSettings& settings) {
  return source.has_envelope && settings.is_bounded;
}

// A topic that someone else has purged counts as one with a retention.
SqlResult<std::optional<TopicSettings>> describe_input(const Source& source, Environment& environment) {
  HW_ASSIGN(std::optional<TopicSettings> settings, environment.describe_topic(source.topic));
  if (settings && has_captured_rows(source, *settings)) {
    HW_ASSIGN(settings->is_bounded, environment.has_lost_only_truncated(source));
  }
  return settings;
}

bool lacks_history(const PersistentQuery& query, const Source& source, const TopicExtent& extent,
                   const TopicSettings& settings) {
  const std::string& cleanup_policy = settings.cleanup_policy;
  if (is_recreated(query, source.topic, extent)) return true;
  if (has_captured_rows(source, settings)) return false;
  // Compaction leaves the rows of a table, and does not show what it has removed from a stream.
  if (source.kind == SourceKind::table && cleanup_policy == "compact") return false;
  const std::vector<std::int64_t>& intact_from =
      source.kind == SourceKind::stream && cleanup_policy.contains("compact") ? extent.ends : extent.starts;
  for (std::size_t i = 0; i < intact_from.size(); ++i)
    if (intact_from[i] > first_offset(*query.plan, source.topic, static_cast<std::int32_t>(i))) return true;
  return false;
}

// Without its cleanup policy, a later start may be the work of compaction.
bool may_lose_rows(const Source& source, const TopicSettings& settings) {
  return source.kind == SourceKind::table && !source.window && settings.cleanup_policy.contains("delete") &&
         !has_captured_rows(source, settings);
}

// See widened_columns_property. A name that another input has as a BIGINT is left out, so that no sum gets narrower.
void note_widened_columns(const Plan& plan, const Engine& engine, Properties& properties) {
  if (!plan.rules.expressions.is_postgres) return;
  std::set<std::string> widened, wide;
  for (const auto& [alias, source] : plan.analysis.sources) {
    const SourcePtr current = engine.present_form_of(*source);
    for (const Column& column : source->columns) {
      const Column* now = current ? current->find(column.name) : nullptr;
      if (now != nullptr && now->type.is(TypeKind::bigint))
        (column.type.is(TypeKind::integer) ? widened : wide).insert(column.name);
    }
  }
  for (const std::string& name : widened)
    if (!wide.contains(name)) properties[widened_columns_property] += '\n' + name + '\n';
}

bool accepts_loss(const Command& command) {
  return property_or(command.properties, accept_loss_property, "") == "true";
}

std::string loss_remedy() {
  return fmt::format(" To compute it from the remaining records, first SET '{}' = 'true';", accept_loss_property);
}

// A literal of the statement, or an element of one, that only the earlier enum has as a label.
std::optional<std::string> lost_label(std::string_view statement, const Type& before, const Type& now) {
  const std::string& earlier = scalar_of(before).database_type().labels;
  const std::string& present = scalar_of(now).database_type().labels;
  if (earlier.empty() || present.empty() || earlier == present) return std::nullopt;
  Lexer lexer(statement);
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next()) {
    if (token.kind != TokenKind::string) continue;
    std::vector<Value> named = split_array_text(token.unquoted()).value_or(std::vector<Value>());
    named.push_back(Value::string(token.unquoted()));
    for (const Value& label : named)
      if (!label.is_null() && enum_sort_key(label.as_string(), earlier) && !enum_sort_key(label.as_string(), present))
        return std::string(label.as_string());
  }
  return std::nullopt;
}

}  // namespace

Properties with_default_start(Properties properties, const Source& target) {
  if (target.is_view || target.kind == SourceKind::table) properties.emplace(offset_reset_property, "earliest");
  return properties;
}

void note_topic_ids(const Plan& plan, Environment& environment, Command& command) {
  if (plan.analysis.kind != SourceKind::table) return;
  for (const auto& [alias, source] : plan.analysis.sources)
    if (const auto topic = environment.describe_topic(source->topic); topic && *topic && !(*topic)->id.empty())
      command.topic_ids[source->topic] = (*topic)->id;
}

SqlResult<std::string> choose_rebuild_starts(const PersistentQuery& running, const Plan& plan, Environment& environment,
                                             Command& command) {
  const bool keeps_start = command.renews || !running.target->is_view ||
                           property_or(command.properties, offset_reset_property, "") == "latest";
  std::string lost;
  std::set<std::string> seen;
  for (const AliasedSource& read : plan.analysis.sources) {
    if (plan.shared_rows.contains(read.source->name)) continue;
    const std::string& topic = read.source->topic;
    HW_ASSIGN(const auto extent, environment.describe_extent(topic, 0));
    HW_ASSIGN(const auto settings, describe_input(*read.source, environment));
    if (!extent || !settings) continue;
    const bool was_read = std::ranges::any_of(running.plan->analysis.sources,
                                              [&](const AliasedSource& it) { return it.source->topic == topic; });
    if (was_read && lacks_history(running, *read.source, *extent, *settings)) lost = topic;
    if (!seen.insert(topic).second) continue;
    for (std::size_t i = 0; i < extent->starts.size(); ++i) {
      const auto partition = static_cast<std::int32_t>(i);
      std::int64_t offset = extent->starts[i];
      if (!was_read && property_or(command.properties, offset_reset_property, "") == "latest") offset = extent->ends[i];
      if (keeps_start && !is_recreated(running, topic, *extent))
        offset = std::max(offset, first_offset(*running.plan, topic, partition));
      if (offset > 0) command.starts.push_back({topic, partition, offset, extent->id});
    }
  }
  return lost;
}

std::string find_lost_label(const PersistentQuery& query, const Engine& engine) {
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    const SourcePtr current = engine.present_form_of(*source);
    if (!current || current == source) continue;
    for (const Column& column : source->columns) {
      const Column* now = current->find(column.name);
      if (const auto label = now != nullptr ? lost_label(query.statement, column.type, now->type) : std::nullopt)
        return fmt::format("{} of {}.{}", quote_string(*label), quote_identifier(source->name),
                           quote_identifier(column.name));
    }
  }
  return {};
}

std::string find_widened_input(const PersistentQuery& query, const Engine& engine) {
  if (!find_lost_label(query, engine).empty()) return {};
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    const SourcePtr current = engine.present_form_of(*source);
    if (!current || current == source) continue;
    if (const std::string column = widened_column(*query.plan, *current); !column.empty())
      return fmt::format("{} of {}", quote_identifier(column), quote_identifier(source->name));
  }
  return {};
}

void note_collation_versions(const PersistentQuery& query, const PersistentQuery* earlier, Command& command) {
  command.properties.erase(collation_versions_property);
  if (const auto& has_keys = query.plan->rules.expressions.has_library_keys; !has_keys || !*has_keys) return;
  const std::string current = collation_library_versions();
  command.properties[collation_versions_property] =
      earlier != nullptr ? property_or(earlier->properties, collation_versions_property, current) : current;
}

std::string find_inexact_input(const PersistentQuery& query, const Engine& engine) {
  const std::string versions = collation_library_versions();
  if (query.target->kind == SourceKind::table &&
      property_or(query.properties, collation_versions_property, versions) != versions)
    return "the collations of " + versions;
  const bool is_source_table = query.kind == PersistentQuery::Kind::source_table;
  if (query.target->kind != SourceKind::table ||
      !(is_source_table ? query.plan->rules.layout.has_millisecond_times : query.target->is_view))
    return {};
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    const SourcePtr latest = engine.present_form_of(*source);
    if (!latest) continue;
    // The columns of a SOURCE TABLE change only with its rebuild.
    Source current = *latest;
    for (Column& column : current.columns)
      if (is_source_table) column.type = with_microseconds(column.type);
    if (const std::string column = inexact_column(*query.plan, current); !column.empty())
      return fmt::format("the microseconds or the collation of {} of {}", quote_identifier(column),
                         quote_identifier(source->name));
  }
  return {};
}

SqlResult<void> check_added_partitions(const PersistentQuery& query, Environment& environment) {
  if (query.target->kind != SourceKind::table)
    return invalid("The query writes a stream. A stream cannot retract its earlier results, so it cannot be rebuilt.");
  if (query.kind != PersistentQuery::Kind::source_table && query.plan->rules.layout.lacks_source_repartitions)
    return invalid(
        "The layout of the query's state lacks the repartitions that a rebuild after added partitions needs.");
  bool has_grown = false;
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    HW_ASSIGN(const auto topic, environment.describe_topic(source->topic));
    if (!topic || topic->partitions <= source->partitions) continue;
    // These are routed instead.
    if (source->derived || source->window)
      return invalid(fmt::format(
          "The query cannot be rebuilt, because its source {} is the result of another query, or is windowed.",
          quote_identifier(source->name)));
    has_grown = true;
  }
  return has_grown
             ? SqlResult<void>()
             : invalid(
                   "The query needs no rebuild, because none of its source topics has more partitions than before.");
}

SourcePtr Engine::latest_source(const std::string& name) const {
  const auto found = next_sources_.find(name);
  return found != next_sources_.end() ? found->second : catalog_.find_source(name);
}

Catalog Engine::latest_catalog() const {
  Catalog latest = catalog_;
  for (const auto& [name, source] : next_sources_) latest.sources[name] = source;
  if (!next_sources_.empty()) follow_renamed_columns(latest);
  return latest;
}

// A renewal keeps the meaning of `*`, and of the functions and types that the statement names. State that goes on, or
// whose layout does, keeps the precision of its times, and its collations.
Catalog Engine::catalog_for(const Command& command) const {
  Catalog catalog = with_partitions(latest_catalog(), command.partitions);
  const auto found = queries_.find(command.query_id);
  const bool keeps_precision = !command.rebuilds || command.keeps_layout;
  if (found == queries_.end() || !(command.renews || keeps_precision)) return catalog;
  const PersistentQuery& query = command.renews ? found->second.latest() : found->second;
  if (command.renews) {
    catalog.functions = query.functions;
    catalog.types = query.types;
  }
  std::map<std::string, SourcePtr> renewed;
  for (const auto& [alias, read] : query.plan->analysis.sources) {
    SourcePtr current = catalog.find_source(read->name);
    if (!current) continue;
    // The statement has the names that the columns had when it was written.
    if (command.renews) current = with_names_of(*read, current);
    const auto source = std::make_shared<Source>(*current);
    source->columns.clear();
    for (const Column& column : (command.renews ? read : current)->columns) {
      const Column* before = read->find(column.name);
      const Column* now = current->find(column.name);
      if (now == nullptr) continue;
      const bool stays =
          before != nullptr && !command.follows_tables &&
          (is_finer(before->type, now->type) ? keeps_precision
                                             : command.renews && !follows_type(*query.plan, before->type, now->type));
      const bool keeps_label =
          command.renews && before != nullptr && lost_label(query.statement, before->type, now->type);
      Type& type = source->columns.emplace_back(stays || keeps_label ? *before : *now).type;
      Collation collation = (keeps_precision && before != nullptr ? before : now)->type.collation();
      if (keeps_precision && before == nullptr && collation.origin == Collation::Origin::database)
        collation.name = default_collation(read->columns);
      type = type.with_collation(collation);
    }
    for (const Column& key : command.follows_tables ? current->columns_of(RecordPart::key) : Columns())
      if (source->find(key.name) == nullptr) source->columns.push_back(key);
    renewed[source->name] = source;
  }
  for (auto& [name, source] : renewed) catalog.sources[name] = std::move(source);
  if (command.renews) follow_renamed_columns(catalog);
  return catalog;
}

bool Engine::may_rebuild(const Statement& statement) const {
  const PersistentQuery* running = query_of(statement.name);
  if (running == nullptr || !statement.or_replace || running->target->kind != SourceKind::table) return false;
  // Otherwise ksqlDB's statements keep ksqlDB's limits.
  return running->target->is_view ||
         std::ranges::any_of(running->plan->analysis.sources, [&](const AliasedSource& read) {
           return reads_changed_type(*running->plan, *latest_source(read.source->name));
         });
}

// A table that is replaced in place would have NULL for the new columns in its stored rows.
bool Engine::prefers_rebuild(const Statement& statement) const {
  const PersistentQuery* running = query_of(statement.name);
  if (running == nullptr || !statement.or_replace) return false;
  return running->kind == PersistentQuery::Kind::source_table ||
         stores_shorter_rows(*running->plan, *latest_source(running->plan->analysis.sources[0].source->name));
}

SqlResult<Command> Engine::prepare_renewal(const std::string& query_id, RenewalCause cause, Environment& environment,
                                           Effects effects) const {
  const PersistentQuery& query = queries_.at(query_id).latest();
  HW_ASSIGN(Statement statement, parse_statement({query.statement}));
  statement.or_replace = true;
  statement.conditional = false;
  Command command{
      .statement = query.statement,
      .properties = query.properties,
      .query_id = query_id,
      .user = query.creator,
      .grants = query.grants,
      .replaces = true,
      .keeps_layout = query.kind != PersistentQuery::Kind::source_table && cause != RenewalCause::inexact_state,
      .rebuilds = cause != RenewalCause::wider_column,
      .renews = true};
  note_widened_columns(*query.plan, *this, command.properties);
  Command following = command;
  following.keeps_layout = false;
  following.rebuilds = following.follows_tables = true;
  const bool follows = cause == RenewalCause::changed_table;
  if (follows && query.target->kind != SourceKind::table)
    return invalid("It writes a stream, which cannot take its earlier results back.");
  SqlResult<Command> renewal = follows ? complete(following, statement, environment, effects)
                                       : renew_in_topic(std::move(command), statement, cause, environment, effects);
  const bool may_move = query.target->is_view && query.target->kind == SourceKind::table &&
                        find_change(query).kind != TableChange::Kind::none &&
                        std::ranges::count(statement.properties, "KAFKA_TOPIC", &WithProperty::name) == 0;
  if (renewal || renewal.error().kind != ErrorKind::invalid || !may_move) return renewal;
  return complete(std::move(following), statement, environment, effects, ViewTopic::other);
}

SqlResult<Command> Engine::renew_in_topic(Command command, const Statement& statement, RenewalCause cause,
                                          Environment& environment, Effects effects) const {
  const PersistentQuery& query = queries_.at(command.query_id).latest();
  const auto has_new_labels = [&](const AliasedSource& read) {
    const SourcePtr current = present_form_of(*read.source);
    return current && orders_by_earlier_labels(*query.plan, *current);
  };
  // Even without state, the query has lost the rows whose labels it could not order.
  if (!command.rebuilds && query.target->kind == SourceKind::table &&
      std::ranges::any_of(query.plan->analysis.sources, has_new_labels)) {
    command.rebuilds = true;
    return complete(std::move(command), statement, environment, effects);
  }
  if (!command.rebuilds) return choose_replacement(std::move(command), statement, environment, effects);
  if (cause == RenewalCause::added_partitions) HW_TRY(check_added_partitions(query, environment));
  return complete(std::move(command), statement, environment, effects);
}

SqlResult<Command> Engine::choose_replacement(Command command, const Statement& statement, Environment& environment,
                                              Effects effects) const {
  const auto is_final = [](const SqlResult<Command>& result) {
    return result || result.error().kind != ErrorKind::invalid;
  };
  Command rebuilding = command;
  rebuilding.rebuilds = true;
  if (redefines_shared_table(statement, *this)) return complete(std::move(rebuilding), statement, environment, effects);
  const bool defines_table = statement.kind == StatementKind::create_as_select || statement.read_only;
  if (defines_table && prefers_rebuild(statement)) {
    SqlResult<Command> rebuilt = complete(rebuilding, statement, environment, effects);
    if (is_final(rebuilt) || statement.read_only) return rebuilt;
  }
  SqlResult<Command> in_place = complete(std::move(command), statement, environment, effects);
  if (is_final(in_place) || !defines_table || !may_rebuild(statement)) return in_place;
  return complete(std::move(rebuilding), statement, environment, effects);
}

SqlResult<void> Engine::check_rebuild(const Plan& plan, Environment& environment, Command& command) const {
  const PersistentQuery& running = queries_.at(command.query_id);
  const std::string name = quote_identifier(running.target->name);
  HW_ASSIGN(const std::string lost,
            choose_rebuild_starts(command.renews ? running.latest() : running, plan, environment, command));
  if (lost.empty()) return {};
  command.expired = {lost};
  if (accepts_loss(command)) return {};
  return invalid(fmt::format(
      "{} would have to be recomputed, and would lose the records that expired or were removed from topic '{}'.{}",
      name, lost, command.renews ? "" : loss_remedy()));
}

// A stream is expected to expire, unless the view has read more of it before. ksqlDB's statements only get a warning.
SqlResult<void> Engine::check_history(const Plan& plan, Environment& environment, Command& command) const {
  const SourcePtr& target = command.source;
  if (!target || target->kind != SourceKind::table) return {};
  if (target->derived && property_or(command.properties, offset_reset_property, "") == "latest") return {};
  const auto ended = ended_views_.find(target->name);
  for (const AliasedSource& read : plan.analysis.sources) {
    const Source& source = *read.source;
    const bool was_read = ended != ended_views_.end() && ended->second.plan->reads(source.name);
    if ((!was_read && source.kind != SourceKind::table) || plan.shared_rows.contains(source.name)) continue;
    // The check of the user's rights reports a denial.
    const auto settings = describe_input(source, environment);
    if (!settings && settings.error().kind != ErrorKind::denied) return std::unexpected(settings.error());
    if (!settings || !*settings || (!was_read && !may_lose_rows(source, **settings))) continue;
    HW_ASSIGN(const auto extent, environment.describe_extent(source.topic, 0));
    if (!extent) continue;
    if (was_read ? lacks_history(ended->second, source, *extent, **settings)
                 : std::ranges::any_of(extent->starts, [](std::int64_t start) { return start > 0; }))
      command.expired.insert(source.topic);
  }
  if (command.expired.empty() || !target->is_view || accepts_loss(command)) return {};
  return invalid(fmt::format("{} would lack the records that expired or were removed from topic '{}'.{}",
                             quote_identifier(target->name), *command.expired.begin(), loss_remedy()));
}

SqlResult<Applied> Engine::add_routes(const Command& command) {
  const auto found = queries_.find(command.query_id);
  if (found == queries_.end()) return invalid(fmt::format("Unknown query id {}.", command.query_id));
  PersistentQuery& query = found->second;
  const auto plan = std::make_shared<Plan>(*query.latest().plan);
  plan->routes.insert(command.routes.begin(), command.routes.end());
  if (query.successor) {
    const auto successor = std::make_shared<PersistentQuery>(*query.successor);
    successor->plan = plan;
    query.successor = successor;
  } else {
    query.plan = plan;
  }
  ++applied_;
  return Applied{.message = fmt::format("Query {} repartitions its input.", query.id), .topics = query.topics()};
}

SqlResult<Applied> Engine::advance(const Command& command) {
  const auto found = queries_.find(command.query_id);
  if (found == queries_.end()) return invalid(fmt::format("Unknown query id {}.", command.query_id));
  PersistentQuery& query = found->second;
  if (command.stage == QueryStage::live && query.stage == QueryStage::publishing) {
    query.stage = QueryStage::live;
  } else if (command.stage == QueryStage::publishing && query.stage == QueryStage::live && query.successor) {
    PersistentQuery next = *query.successor;
    // Another plan object restarts the query, now with the table's own topic.
    const auto plan = std::make_shared<Plan>(*next.plan);
    plan->is_looked_up = query.plan->is_looked_up;
    next.plan = plan;
    const bool has_sink = next.kind != PersistentQuery::Kind::source_table || !plan->published_as.empty();
    next.stage = has_sink ? QueryStage::publishing : QueryStage::live;
    next.predecessor = query.sequence;
    next.paused = query.paused;
    next.resumes = query.resumes;
    const std::string name = next.target->name;
    if (query.target->topic != next.target->topic) note_dropped_view(*query.target);
    // A captured table may have followed its database meanwhile.
    catalog_.sources[name] = next.target->has_envelope ? latest_source(name) : next.target;
    next_sources_.erase(name);
    query = std::move(next);
    rebind_views(name);
  } else {
    return invalid(
        fmt::format("The command to advance the replacement of query {} does not match the replacement's current "
                    "stage, and was not applied. Another server may have advanced it already.",
                    query.id));
  }
  ++applied_;
  return Applied{.message = fmt::format("Query {} was replaced.", query.id), .topics = query.topics()};
}

}  // namespace highwater::sql
