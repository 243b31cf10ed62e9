#include "sql/server/conditions.h"

#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <tuple>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "serde/cdc/capture_status.h"
#include "serde/datetime/calendar.h"
#include "sql/catalog/database_source.h"
#include "sql/engine/compatibility.h"
#include "sql/engine/rebuild.h"
#include "sql/engine/shared_tables.h"
#include "sql/formats/change_event_format.h"
#include "sql/plan/generated_columns.h"
#include "sql/plan/name_scope.h"
#include "sql/server/migrated_tables.h"

namespace highwater::sql {
namespace {

// For a result that is only behind, and for a failure that may be a short one.
constexpr kafka::Milliseconds short_answer_wait{2000};
constexpr kafka::Milliseconds shortest_answer_check{10};
constexpr kafka::Milliseconds longest_answer_check{200};
constexpr std::size_t max_shown_conditions = 5;
constexpr int max_followed_views = 6;

using ColumnNames = AnswerCheck::ColumnNames;

// Returns false if the query may also read columns that it does not name.
bool add_named_columns(const Query& query, std::set<std::string>& names, std::set<std::string>& aliases) {
  const auto is_star = [](const SelectItem& item) { return item.kind == SelectItem::Kind::all_columns; };
  const auto is_plain = [&](const Relation& it) {
    aliases.insert(it.alias);
    return !it.is_source() || it.column_names.empty();
  };
  for (const ExprPtr& column : columns_in(own_expressions(query))) names.insert(column->text);
  for (const Join& join : query.joins) names.insert(join.using_columns.begin(), join.using_columns.end());
  return query.with.empty() && std::ranges::none_of(query.select, is_star) && is_plain(query.from) &&
         std::ranges::all_of(query.joins, is_plain, &Join::right) &&
         std::ranges::all_of(inputs_of(query), [&](const Query* it) { return add_named_columns(*it, names, aliases); });
}

ColumnNames named_columns(const Query* select) {
  std::set<std::string> names, aliases;
  if (select == nullptr || !add_named_columns(*select, names, aliases)) return std::nullopt;
  // The name of a table stands for its whole row.
  const bool has_row = std::ranges::any_of(aliases, [&](const std::string& it) { return names.contains(it); });
  return has_row ? std::nullopt : std::optional(std::move(names));
}

// Those of a source that decide the rows of the plan's result, and the values of its `wanted` columns.
ColumnNames input_columns(const Plan& plan, const Source& source, const ColumnNames& wanted) {
  if (!plan.recomputed.empty()) return std::nullopt;
  std::set<std::string> read;
  for (const Column& column : columns_read(plan, source.name)) read.insert(column.name);
  Query clauses = plan.analysis.query;
  const auto explodes = [](const Step& step) { return std::holds_alternative<ExplodeStep>(step.operation); };
  if (!wanted || has_subquery(clauses) || clauses.is_distinct || !clauses.joins.empty() || !clauses.order_by.empty() ||
      std::ranges::any_of(plan.steps, explodes))
    return read;
  std::set<std::string> names, unexplained = *wanted;
  std::vector<ExprPtr> used;
  for (const SelectItem& item : std::exchange(clauses.select, {})) {
    if (item.kind == SelectItem::Kind::all_columns) {
      std::ranges::set_intersection(read, *wanted, std::inserter(names, names.end()));
      std::erase_if(unexplained, [&](const std::string& name) { return read.contains(name); });
      continue;
    }
    const std::string& name = item.alias.empty() && item.expr->kind == ExprKind::column ? item.expr->text : item.alias;
    if (name.empty() || wanted->contains(name)) used.push_back(item.expr);
    unexplained.erase(name);
  }
  std::ranges::move(own_expressions(clauses), std::back_inserter(used));
  for (const ExprPtr& column : columns_in(used)) names.insert(column->text);
  return unexplained.empty() && std::ranges::includes(read, names) ? names : read;
}

// Those that the events of a captured table must have. A generated column is computed from others.
std::set<std::string> event_columns(const Source& table, const ColumnNames& used) {
  Columns read = table.columns;
  std::erase_if(read, [&](const Column& it) { return used && !used->contains(it.name); });
  std::set<std::string> names;
  for (const Column& column : with_generation_inputs(table, std::move(read)))
    if (column.generation.expression.empty()) names.insert(column.name);
  return names;
}

std::string fault_predicate(const Fault& fault, const Source* input) {
  const std::string of_input = input != nullptr ? " of " + quote_identifier(input->name) : "";
  if (fault.kind == Fault::Kind::record) return "cannot read a record" + of_input;
  if (fault.kind == Fault::Kind::value) return "has met a value" + of_input + " that fails";
  return fmt::format("has {} row{}{} in which a value fails", fault.rows, fault.rows == 1 ? "" : "s", of_input);
}

std::string fault_remedy(const Fault& fault, const Source* input, const Source& skipping) {
  const std::string skip = skip_statement(skipping);
  if (fault.kind == Fault::Kind::record && input != nullptr && input->has_envelope)
    return "Remove the cause, and take a new snapshot. To answer without such records instead, run: " + skip;
  if (fault.kind == Fault::Kind::record)
    return fmt::format("{}o answer without such records, run: {}", fault.id != 0 ? "Write the row again. Or, t" : "T",
                       skip);
  if (fault.kind == Fault::Kind::value && input != nullptr) return "To answer despite such values, run: " + skip;
  return fmt::format("{} To answer without such values instead, run: {}",
                     fault.kind == Fault::Kind::rows ? "Correct or delete the row."
                                                     : "Replace the query by one that avoids the error.",
                     skip);
}

// A connector reports itself as behind until its database has first answered, although its statement may be recent.
bool is_starting_in_time(const CaptureTrouble& trouble, const std::optional<CaptureAge>& age) {
  constexpr std::int64_t max_start_ms = 8'000;
  return trouble.cause == CaptureTrouble::Cause::state && trouble.replica == cdc::ReplicaState::current &&
         trouble.state == cdc::CaptureState::behind && age &&
         io::read_wall().ms - std::min(age->as_of_ms, trouble.since_ms) < max_start_ms;
}

// The text follows the connector's name. `source` is null for a table that was declared by hand.
std::string gap_predicate(const ConnectorGap& listed, const std::string& table, const DatabaseSource* source) {
  const cdc::Gap& gap = listed.gap;
  const std::string since = datetime::format_iso_timestamp(gap.since_ms).substr(0, 19) + "Z";
  if (gap.cause == cdc::unsent_rows_cause)
    return fmt::format("has not finished reading {}, which it began at {}.", table, since);
  constexpr std::string_view new_snapshot =
      "highwater.copy=true, then stop the connector, reset its offsets and resume it";
  if (gap.cause == cdc::skipped_operations_cause)
    return fmt::format("has left out changes because of skipped.operations. Replace that setting by {}.", new_snapshot);
  const std::string fact = fmt::format("has listed a gap in {}{} since {}.", table,
                                       gap.column.empty() ? "" : ", column " + gap.column + ",", since);
  if (source != nullptr) return fact + " SHOW SOURCES has the cause and the remedy.";
  return fmt::format(
      "{} Its status has the cause. Unless that names another remedy, set {}. To accept the gap instead, add the table "
      "to its highwater.incomplete.tables.",
      fact, new_snapshot);
}

}  // namespace

AnswerCheck::AnswerCheck(Session session, std::span<const PersistentQuery* const> stores, std::vector<SourcePtr> topics,
                         std::shared_ptr<const Query> select)
    : session_(std::move(session)), topics_(std::move(topics)), select_(std::move(select)) {
  for (const PersistentQuery* store : stores)
    if (store != nullptr) store_ids_.insert(store->id);
  find_upstream();
}

void AnswerCheck::follow_state() {
  LogStatePtr state = session_.backend.commands.state();
  if (state->sequence == session_.state->sequence) return;
  session_.state = std::move(state);
  find_upstream();
}

void AnswerCheck::find_upstream() {
  upstream_ = upstream_of(session_.engine(), store_ids_, topics_);
  is_ksql_ = (!select_ || select_->session_zone.empty()) &&
             std::ranges::all_of(upstream_.queries, [](const auto* it) { return it->plan->rules.keeps_record_keys; }) &&
             std::ranges::none_of(upstream_.inputs, [](const Source* it) { return it->has_envelope; });
}

// A plan keeps its sources as they were when it was made.
bool AnswerCheck::skips_errors(const Source& source) const {
  const SourcePtr present = session_.engine().catalog().find_source(source.name);
  return present && present->skips_errors;
}

std::string AnswerCheck::subject(const PersistentQuery& query) const {
  return session_.rights().to_describe(query) ? "Query " + query.id : "An upstream query";
}

void AnswerCheck::add_progress(const PersistentQuery& query, const QueryHealth& health,
                               const AnswerWatch::Progress& progress, Findings& found) const {
  using enum Finding::Kind;
  using enum Finding::Wait;
  const bool is_stopped = health.is_held || query.paused || health.has_failed;
  if (progress.has_faulty_topic && !store_ids_.contains(query.id))
    found.push_back({partial, subject(query) + " is being replaced.", helps});
  if (!is_stopped && progress.coverage == Coverage::current) return;
  const Finding::Kind kind = progress.coverage == Coverage::partial ? partial : old;
  const bool is_visible = session_.rights().to_describe(query).has_value();
  if (!is_stopped)
    return found.push_back({kind,
                            fmt::format("{} is still reading its input.{}{}", subject(query), is_visible ? " " : "",
                                        is_visible ? progress.text : ""),
                            kind == partial ? helps : may_help, &query});
  const char* state = query.paused ? "is paused" : "has failed";
  found.push_back({kind,
                   fmt::format("{} {}{}.{}", subject(query), health.is_held ? "is held" : state,
                               kind == partial ? ", and has not read all its input" : "",
                               is_visible && (health.is_held || !query.paused) ? " SHOW QUERIES shows the cause." : ""),
                   kind == partial && !health.is_held && !query.paused ? may_help : is_useless});
}

void AnswerCheck::add_faults(const PersistentQuery& query, const Faults& faults, Findings& found) const {
  const std::vector<AliasedSource>& reads = query.plan->analysis.sources;
  std::vector<Fault> present = faults.present();
  // A view is created without such records only if the user has accepted that.
  if (!query.target->is_view)
    for (const std::string& topic : query.expired)
      present.push_back({.kind = Fault::Kind::record, .topic = topic, .text = "It had expired before the query began"});
  for (const Fault& fault : present) {
    const auto read = std::ranges::find(reads, fault.topic, [](const AliasedSource& it) { return it.source->topic; });
    const Source* input = read != reads.end() ? read->source.get() : nullptr;
    const Source* skipping = input != nullptr ? input : query.target.get();
    if (input == nullptr && fault.kind == Fault::Kind::record) skipping = reads.front().source.get();
    if (skips_errors(*skipping) || skips_errors(*query.target)) continue;
    // The rows of a captured table have other columns than a view's until both are rebuilt.
    const PersistentQuery* publisher =
        input != nullptr ? publisher_of(*query.plan, *input, session_.engine()) : nullptr;
    if (publisher != nullptr && (publisher->is_being_replaced() || query.is_being_replaced())) {
      found.push_back(
          {Finding::Kind::partial, subject(query) + " is following a change of its table.", Finding::Wait::helps});
      continue;
    }
    if (!session_.rights().to_describe(query)) {
      found.push_back({Finding::Kind::wrong, fmt::format("An upstream query {}.", fault_predicate(fault, nullptr))});
      continue;
    }
    const std::string_view cause(fault.text.data(), fault.text.find_last_not_of('.') + 1);
    const bool has_cause = !fault.text.empty() && session_.rights().to_read(*query.plan).has_value();
    found.push_back({Finding::Kind::wrong, fmt::format("Query {} {}{}{}{}. {}", query.id, fault_predicate(fault, input),
                                                       fault.place, has_cause ? ": " : "", has_cause ? cause : "",
                                                       fault_remedy(fault, input, *skipping))});
  }
}

// By the statement itself if `reader` is null.
AnswerCheck::ColumnNames AnswerCheck::columns_used(const Source& source, const PersistentQuery* reader,
                                                   int depth) const {
  if (reader == nullptr || reader->kind == PersistentQuery::Kind::source_table) return named_columns(select_.get());
  const Source& result = *reader->target;
  ColumnNames wanted = depth < max_followed_views ? ColumnNames(std::in_place) : std::nullopt;
  const auto add = [&](const Source& read, const PersistentQuery* next) {
    if (!wanted || read.topic != result.topic) return;
    const ColumnNames more = read.name == result.name ? columns_used(read, next, depth + 1) : std::nullopt;
    if (!more) return wanted.reset();
    wanted->insert(more->begin(), more->end());
  };
  if (store_ids_.contains(reader->id)) add(result, nullptr);
  for (const SourcePtr& read : topics_) add(*read, nullptr);
  for (const PersistentQuery* next : upstream_.queries)
    for (const AliasedSource& read : next->plan->analysis.sources) add(*read.source, next);
  return input_columns(*reader->plan, source, wanted);
}

// Without a `reader`, the statement reads the topic itself.
void AnswerCheck::add_gaps(const Source& table, const PersistentQuery* reader, const Faults* faults,
                           Findings& found) const {
  // A stream claims no more than the events that its topic has.
  if (table.kind != SourceKind::table || table.derived) return;
  add_lost_columns(table, reader, found);
  const std::vector<ConnectorGap> gaps = session_.backend.captures.gaps_of(table.topic);
  if (gaps.empty()) return;
  // That error has the cause.
  if (const DefinitionPtr it = session_.backend.captures.definition_of(table.topic);
      it && it->table.is_dropped && table.has_envelope)
    return;
  const ColumnNames columns =
      table.has_envelope ? ColumnNames(event_columns(table, columns_used(table, reader, 0))) : std::nullopt;
  // A query has no row from an earlier topic with this name.
  cdc::Replacement start{{reader != nullptr ? property_or(reader->topic_ids, table.topic, "") : "", {}}, INT64_MAX};
  if (faults != nullptr && faults->replacements.contains(table.topic)) start = faults->replacements.at(table.topic);
  const bool is_named = require(*session_.user, api::AclOperation::read, table.topic).has_value();
  for (const ConnectorGap& listed : gaps) {
    if (!cdc::has_gap({table.topic, columns ? &*columns : nullptr, &start}, listed.gap)) continue;
    ConnectorGap shown = listed;
    if (!is_named) shown.gap.column.clear();
    std::string text = fmt::format("{} {}", is_named ? "Connector " + listed.connector : "An upstream connector",
                                   gap_predicate(shown, is_named ? quote_identifier(table.name) : "a table",
                                                 source_of_table(session_.engine().catalog(), table.name)));
    if (listed.gap.cause != cdc::unsent_rows_cause) {
      found.push_back({Finding::Kind::wrong, std::move(text)});
      continue;
    }
    const std::optional<CaptureTrouble> trouble = session_.backend.captures.trouble_of(table.topic);
    const bool is_stopped = trouble && (trouble->is_unattended() || trouble->state >= cdc::CaptureState::paused);
    found.push_back(
        {Finding::Kind::partial, std::move(text), is_stopped ? Finding::Wait::may_help : Finding::Wait::helps});
  }
}

// The columns whose values are not the database's.
void AnswerCheck::add_lost_columns(const Source& table, const PersistentQuery* reader, Findings& found) const {
  if (!table.has_envelope) return;
  // Another query stops at a dropped column, but the table's own has it until its rebuild has ended.
  const bool is_direct = reader == nullptr || (reader->target->name == table.name && store_ids_.contains(reader->id));
  const SourcePtr present = is_direct ? session_.engine().described_source(table.name) : nullptr;
  const SourcePtr shown = is_direct ? session_.engine().catalog().find_source(table.name) : nullptr;
  for (const Column& column : (shown ? *shown : table).columns) {
    const bool is_dropped = present != shown && find_successor(column, present->columns) == nullptr;
    if (!is_dropped && (!is_interval_length(column.type) || skips_errors(table))) continue;
    if (!event_columns(shown ? *shown : table, columns_used(table, reader, 0)).contains(column.name)) continue;
    const bool is_named = require(*session_.user, api::AclOperation::read, table.topic).has_value();
    const std::string name =
        is_named ? quote_identifier(table.name) + "." + quote_identifier(column.name) : "an upstream column";
    if (is_dropped) {
      found.push_back(
          {Finding::Kind::partial, fmt::format("The database has dropped {}.", name), Finding::Wait::helps});
      continue;
    }
    std::string text = fmt::format("The events of {} have the lengths of intervals, without their months and days. {}.",
                                   name, cdc::exact_intervals_remedy);
    if (is_named) text += " To answer with these values instead, run: " + skip_statement(table);
    found.push_back({Finding::Kind::wrong, std::move(text)});
  }
}

void AnswerCheck::add_table_change(const PersistentQuery& query, Findings& found) const {
  if (!query.is_frozen) return;
  if (std::string failure = migration_failure(session_, query); !failure.empty())
    return found.push_back({Finding::Kind::wrong, std::move(failure)});
  found.push_back({Finding::Kind::old, subject(query) + " is being rebuilt after a change of its database.",
                   Finding::Wait::may_help});
}

void AnswerCheck::add_lost_label(const PersistentQuery& query, Findings& found) const {
  const std::string label = find_lost_label(query, session_.engine());
  if (label.empty()) return;
  const bool is_named = session_.rights().to_describe(query) && session_.rights().to_read(*query.plan);
  found.push_back(
      {Finding::Kind::wrong,
       fmt::format("{} names {}, which the database has renamed or removed. Replace it by one with the present label.",
                   subject(query), is_named ? "the label " + label : "a label")});
}

void AnswerCheck::add_trouble(const Source& input, Findings& found) const {
  using enum Finding::Kind;
  // A view that has moved to another topic leaves its readers frozen until they follow.
  if (input.derived && std::ranges::any_of(upstream_.queries, &PersistentQuery::is_frozen)) return;
  if (input.derived) return found.push_back({old, "An upstream query was terminated."});
  const CaptureWatch& captures = session_.backend.captures;
  if (is_captured(input) && !captures.is_loaded())
    return found.push_back({partial, "The state of the connectors is not known yet.", Finding::Wait::helps});
  std::optional<CaptureTrouble> trouble = connector_trouble(session_.backend, input);
  if (trouble && is_starting_in_time(*trouble, captures.as_of(input.topic))) trouble.reset();
  const DefinitionPtr definition = input.has_envelope ? captures.definition_of(input.topic) : nullptr;
  const bool is_dropped = definition && definition->table.is_dropped;
  const std::optional<Error> failure = definition ? captures.follow_failure(input.topic) : std::nullopt;
  if (!trouble && !is_dropped && !failure) return;
  const bool is_named = require(*session_.user, api::AclOperation::read, input.topic).has_value();
  const std::string name = is_named ? quote_identifier(input.name) : "An upstream table";
  if (is_dropped)
    return found.push_back(
        {wrong, name + " is gone: its database has dropped or renamed it, or its connector no longer captures it."});
  if (failure)
    return found.push_back({failure->kind == ErrorKind::unavailable ? old : wrong,
                            fmt::format("{} cannot follow its database. {}", name, is_named ? failure->text : "")});
  found.push_back({old, fmt::format("{} {}.", is_named ? "Connector " + trouble->connector : "An upstream connector",
                                    trouble->predicate(is_named ? quote_identifier(input.name) : "a table"))});
}

// A fault or a gap ends only after its readers have begun to fill again, so their progress is asked last.
AnswerCheck::Findings AnswerCheck::find() {
  Backend& backend = session_.backend;
  Findings found;
  floor_ = 0;
  std::vector<std::pair<QueryHealth, FaultsPtr>> states;
  states.reserve(upstream_.queries.size());
  for (const Source* input : upstream_.inputs) add_trouble(*input, found);
  for (const SourcePtr& source : topics_) add_gaps(*source, nullptr, nullptr, found);
  for (const PersistentQuery* query : upstream_.queries) {
    QueryHealth health = backend.queries.health(*query);
    // The faults of another server's partitions may have to be fetched.
    const bool would_wait = session_.never_waits && !(health.faults && health.faults->all());
    FaultsPtr faults = would_wait ? nullptr : backend.answers.faults_of(*query, health, *session_.state);
    // The views of a captured table know which of its columns they use.
    if (query->plan->published_as.empty() || store_ids_.contains(query->id))
      for (const AliasedSource& read : query->plan->analysis.sources)
        add_gaps(*read.source, query, faults.get(), found);
    add_lost_label(*query, found);
    add_table_change(*query, found);
    states.emplace_back(std::move(health), std::move(faults));
  }
  if (!since_) since_ = io::read_monotonic();
  const bool has_unsent_rows = std::ranges::count(found, Finding::Kind::partial, &Finding::kind) > 0;
  for (std::size_t i = 0; i < upstream_.queries.size(); ++i) {
    const auto& [health, faults] = states[i];
    AnswerWatch::Progress progress = backend.answers.progress_of(*upstream_.queries[i], *since_);
    if (!faults) progress = {Coverage::partial, "Its state is not known yet."};
    add_progress(*upstream_.queries[i], health, progress, found);
    if (store_ids_.contains(upstream_.queries[i]->id)) floor_ = std::max(floor_, progress.floor);
    // The rest of the input may correct them.
    if (progress.coverage == Coverage::partial || has_unsent_rows) continue;
    const std::size_t first = found.size();
    add_faults(*upstream_.queries[i], *faults, found);
    // So may the new types.
    for (std::size_t at = first; upstream_.queries[i]->is_frozen && at < found.size(); ++at)
      found[at] = {Finding::Kind::partial, subject(*upstream_.queries[i]) + " has no answer until it is rebuilt.",
                   Finding::Wait::helps};
  }
  // What a connector is still sending is not covered by the rounds so far.
  if (has_unsent_rows) since_.reset();
  std::ranges::sort(found, {}, [](const Finding& it) { return std::tie(it.kind, it.text); });
  // A read at a cut keeps the age with which it began, however slowly its client takes the rows.
  if (!cut_) {
    lags_ = lags_of(backend, upstream_);
    find_age();
  }
  return found_ = std::move(found);
}

void AnswerCheck::find_age() {
  if (cut_) lags_.push_back({Lag::Cause::earlier_cut, cut_age_ms(*cut_)});
  age_ = age_of(lags_);
  // A transaction has asked for its cut.
  if (session_.read_point->holds())
    std::erase_if(age_.causes, [](const Lag& lag) { return lag.cause == Lag::Cause::earlier_cut; });
}

std::string AnswerCheck::cause_text(const Lag& lag) const {
  using enum Lag::Cause;
  if (lag.cause == earlier_cut) return "The views that it reads have no later state in common.";
  if (lag.cause == no_cuts) return "The SQL server cannot use its topic of cuts. Its log has the cause.";
  if (lag.cause == rebalance) return subject(*upstream_.queries[lag.subject]) + " is starting or rebalancing.";
  if (lag.cause != capture) return subject(*upstream_.queries[lag.subject]) + " is behind its input.";
  const Source& input = *upstream_.inputs[lag.subject];
  if (!require(*session_.user, api::AclOperation::read, input.topic)) return "An upstream connector is behind.";
  const std::string cause = session_.backend.captures.as_of(input.topic).value_or(CaptureAge()).cause;
  return fmt::format("The connector of {} is behind{}{}.", quote_identifier(input.name), cause.empty() ? "" : ": ",
                     cause);
}

// A push query repeats its warning whenever the text changes, so it gets few different ages.
std::string AnswerCheck::age_text() const {
  if (!age_.is_old()) return {};
  const std::int64_t ms = age_.ms.value_or(0);
  if (!is_push_) return fmt::format(" The answer's age is {} s.", ms / 1000);
  const auto doublings =
      static_cast<std::int64_t>(std::bit_floor(static_cast<std::uint64_t>(ms / max_unwarned_age_ms)));
  return fmt::format(" The answer's age has reached {} s.", doublings * max_unwarned_age_ms / 1000);
}

SqlResult<std::string> AnswerCheck::verdict(Findings found) const {
  using enum Finding::Kind;
  if (cut_ && cut_->number < floor_)
    found.push_back({partial, "A view was filling or had an error in the state that this query or transaction reads."});
  for (const Lag& lag : age_.causes) {
    const bool is_told = lag.cause == Lag::Cause::backlog &&
                         std::ranges::count(found, upstream_.queries[lag.subject], &Finding::filling) > 0;
    if (!is_told) found.push_back({old, cause_text(lag)});
  }
  if (found.empty()) return std::string();
  // The tables of one connector mostly have the same condition, which is shown once.
  std::vector<std::string_view> texts;
  for (const Finding& it : found)
    if (std::ranges::count(texts, it.text) == 0) texts.push_back(it.text);
  std::string text;
  for (const std::string_view it : std::span(texts).first(std::min(texts.size(), max_shown_conditions)))
    text.append(" ").append(it);
  if (texts.size() > max_shown_conditions)
    text += fmt::format(" There are {} more.", texts.size() - max_shown_conditions);
  const auto has = [&](Finding::Kind kind) { return std::ranges::count(found, kind, &Finding::kind) > 0; };
  if (has(wrong) && !is_ksql_) return invalid(ErrorCause::bad_value, "The answer would be wrong." + text);
  if (cut_ && cut_->number < floor_ && session_.read_point->holds())
    return unavailable(ErrorCause::serialization_failure, "The answer would be incomplete." + text + " Run it again.");
  if (has(partial)) return unavailable("The answer would be incomplete." + text);
  const unsigned highest = is_utf8(text) ? 0xFF : '~';
  std::ranges::replace_if(text, [&](unsigned char byte) { return byte < ' ' || byte == 0x7F || byte > highest; }, '?');
  return (has(wrong) ? "The answer may be wrong." : "The answer may be old.") + text + age_text();
}

SqlResult<std::string> AnswerCheck::before_rows(const std::function<bool()>& goes_on) {
  using enum Finding::Kind;
  using enum Finding::Wait;
  // In ksqlDB, the rows of a stream are those that its topic has at present.
  if (is_ksql_ && store_ids_.empty()) return while_pushing();
  const Instant began = io::read_monotonic();
  const Instant short_deadline = io::deadline_after(short_answer_wait);
  const Instant deadline = io::deadline_after(session_.backend.settings.pull_timeout);
  for (bool has_awaited_fill = false;;) {
    follow_state();
    const Findings found = find();
    const auto has = [&](Finding::Kind kind, Finding::Wait wait) {
      return std::ranges::any_of(found, [&](const Finding& it) { return it.kind == kind && it.wait == wait; });
    };
    const bool is_early = !io::has_passed(short_deadline);
    bool waits = has(partial, may_help) ? is_early : has(partial, helps);
    // A fill covers the input as of its start, so whoever has waited for it also waits for the round after it.
    has_awaited_fill = has_awaited_fill || has(partial, helps);
    // ksqlDB's clients poll, and a stopped input keeps the answer old anyway.
    waits = waits || ((is_early || has_awaited_fill) && !is_ksql_ && has(old, may_help) && !has(old, is_useless));
    if (!waits || has(partial, is_useless) || (has(wrong, is_useless) && !is_ksql_) || io::has_passed(deadline)) {
      session_.read_point->raise(floor_);
      return verdict(found);
    }
    if (!goes_on()) return invalid("The query was closed.");
    for (const Finding& it : found)
      if (it.filling != nullptr) session_.backend.answers.hurry(*it.filling);
    const kafka::Milliseconds waited((io::read_monotonic() - began).ms());
    const kafka::BlockingScope blocking;
    io::wait_until(io::deadline_after(std::clamp(waited / 8, shortest_answer_check, longest_answer_check)));
  }
}

SqlResult<std::string> AnswerCheck::read_at(const streams::SharedCut& cut) {
  cut_ = cut;
  find_age();
  return verdict(found_);
}

SqlResult<std::string> AnswerCheck::after_rows() { return verdict(find()); }

SqlResult<std::string> AnswerCheck::once(const std::optional<streams::SharedCut>& cut) {
  find();
  return cut ? read_at(*cut) : verdict(found_);
}

SqlResult<std::string> AnswerCheck::while_pushing() {
  follow_state();
  for (const SourcePtr& source : topics_) {
    const SourcePtr present = session_.engine().catalog().find_source(source->name);
    if (source->derived && (!present || present->topic != source->topic))
      return invalid(fmt::format("The query has ended, because {} was dropped.", quote_identifier(source->name)));
    if (!source->has_envelope) continue;
    if (const std::string column = find_changed_column(*source, named_columns(select_.get()), session_.engine());
        !column.empty())
      return invalid(fmt::format("The query has ended, because the database has changed or dropped {} of {}.",
                                 quote_identifier(column), quote_identifier(source->name)));
  }
  since_.reset();
  is_push_ = true;
  Findings found = find();
  // The missing rows will follow as changes.
  for (Finding& it : found)
    if (it.kind == Finding::Kind::partial) it.kind = Finding::Kind::old;
  return verdict(std::move(found));
}

SqlResult<void> AnswerCheck::after_forwarded_rows() {
  if (is_ksql_) return {};
  Findings found;
  for (const PersistentQuery* query : upstream_.queries)
    if (const QueryHealth health = session_.backend.queries.health(*query); health.faults && health.faults->has_any())
      if (const FaultsPtr faults = session_.backend.answers.faults_of(*query, health, *session_.state))
        add_faults(*query, *faults, found);
  HW_TRY(verdict(std::move(found)));
  return {};
}

AnswerCheck::Summary AnswerCheck::summary() {
  const Findings found = find();
  const SqlResult<std::string> text = verdict(found);
  const auto is_chosen = [this](const Lag& lag) {
    if (lag.cause != Lag::Cause::stopped_input) return lag.cause == Lag::Cause::paused_query;
    const std::optional<CaptureTrouble> trouble = connector_trouble(session_.backend, *upstream_.inputs[lag.subject]);
    return !trouble || trouble->cause == CaptureTrouble::Cause::uncaptured ||
           (trouble->state >= cdc::CaptureState::paused && trouble->state != cdc::CaptureState::failed);
  };
  const Finding::Kind worst = found.empty() ? Finding::Kind::old : found.front().kind;
  return {text ? *text : text.error().text, worst == Finding::Kind::wrong,
          worst == Finding::Kind::old && age_.is_old() && std::ranges::none_of(lags_, is_chosen), age_.ms};
}

std::vector<SourcePtr> sources_of(const Plan& plan) {
  std::vector<SourcePtr> sources;
  for (const AliasedSource& read : plan.analysis.sources) sources.push_back(read.source);
  return sources;
}

std::vector<std::string> capture_warnings(const Session& session, const Statement& statement) {
  std::vector<std::string> names;
  if (statement.kind == StatementKind::create_source) names.push_back(statement.name);
  if (statement.kind == StatementKind::create_as_select)
    for (const Relation& from : named_sources(*statement.query)) names.push_back(from.name);
  std::set<std::string> topics;
  for (const std::string& name : names)
    if (const SourcePtr source = session.engine().catalog().find_source(name); source && is_captured(*source))
      topics.insert(source->topic);
  std::vector<std::string> warnings;
  warnings.reserve(topics.size());
  for (const std::string& topic : topics)
    warnings.push_back(session.backend.captures.ensure_reports(
        topic, session.backend.context.requires_login() ? session.clients.get() : nullptr));
  return warnings;
}

}  // namespace highwater::sql
