#include "sql/server/text_warnings.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "serde/cdc/capture_status.h"
#include "sql/formats/change_event_format.h"
#include "sql/plan/rules.h"
#include "sql/server/conditions.h"
#include "sql/types/collation.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {
namespace {

constexpr int max_view_depth = 100;
constexpr std::size_t max_named_text_columns = 5;

// As the first values of TextColumn::Rule.
constexpr std::array<std::string_view, 3> text_differences = {
    "The answer depends on the order of {}. The database orders that text by its collation, but no event had named "
    "that when the table or view was built, so 'B' comes before 'a'.",
    "The answer depends on the order of {}. The database orders those values by their type, but this server as text.",
    "The answer depends on comparisons of {}. The database may ignore case or accents there, but this server does "
    "not. Use LOWER() on both sides."};

// A captured table as that plan reads it. Null for any other source.
TextDependencePtr of_captured_table(const LogState& state, const std::string& name, const Plan& plan) {
  const SourcePtr source = state.engine.catalog().find_source(name);
  if (!source || !source->has_envelope) return nullptr;
  Source table = *source;
  for (Column& column : table.columns) {
    for (const AliasedSource& read : plan.analysis.sources)
      if (const Column* planned = read.source->name == name ? read.source->find(column.name) : nullptr)
        column.type = column.type.with_collation(planned->type.collation());
    column.type = type_under_rules(column.type, plan.rules.expressions);
  }
  return std::make_shared<TextDependence>(text_dependence(table));
}

TextDependencePtr as_plain_text(const TextDependence& source) {
  return std::make_shared<TextDependence>(with_documents_as_text(source));
}

using TextRule = TextColumn::Rule;

bool may_name(const Session& session, const TextColumn& column) {
  return require(*session.user, api::AclOperation::read, column.topic).has_value();
}

// The names of the columns with that rule that pass the test.
std::string listed_columns(const Session& session, const TextColumns& columns, TextRule rule,
                           const std::function<bool(const TextColumn&)>& test) {
  std::vector<std::string> names;
  std::string list;
  for (const TextColumn& column : columns) {
    if (column.rule != rule || !test(column)) continue;
    const std::string name = may_name(session, column)
                                 ? notice_name(quote_identifier(column.table) + "." + quote_identifier(column.name))
                                 : "an upstream column";
    if (std::ranges::count(names, name) > 0) continue;
    if (names.size() == max_named_text_columns) return list + " and more";
    list += (list.empty() ? "" : ", ") + names.emplace_back(name);
  }
  return list;
}

// This is no error, because the events show a new label only once a row has it.
std::string unknown_label_warning(const Session& session, const TextColumns& columns) {
  for (const TextColumn& column : columns) {
    if (column.rule != TextRule::enum_label) continue;
    const Column* declared = session.engine().latest_source(column.table)->find(column.name);
    if (declared == nullptr || !is_enum(declared->type) || sort_key_of(Value::string(column.literal), declared->type))
      continue;
    return fmt::format(
        "No change event has shown {} as a label of {}. PostgreSQL rejects it, unless ALTER TYPE has added it since.",
        may_name(session, column) ? notice_name(quote_string(column.literal)) : "a literal",
        listed_columns(session, {column}, column.rule, [](const TextColumn&) { return true; }));
  }
  return {};
}

// The sources as the query and the views behind it read them. A view keeps the types that it was created with.
std::vector<SourcePtr> declarations_behind(const Session& session, const std::vector<Relation>& named) {
  std::vector<SourcePtr> pending, sources;
  pending.reserve(named.size());
  for (const Relation& from : named) pending.push_back(session.engine().catalog().find_source(from.name));
  for (std::set<std::string> followed; !pending.empty();) {
    const SourcePtr source = std::move(pending.back());
    pending.pop_back();
    if (!source) continue;
    sources.push_back(source);
    const PersistentQuery* writer = session.engine().query_of(source->name);
    if (writer == nullptr || !followed.insert(source->name).second) continue;
    for (const AliasedSource& read : writer->plan->analysis.sources) pending.push_back(read.source);
  }
  return sources;
}

// It begins with a space.
std::string interval_length_warning(const Session& session, const TextColumns& columns) {
  const auto has_lengths = [&](const TextColumn& it) {
    const SourcePtr table = session.engine().catalog().find_source(it.table);
    const Column* declared = table ? table->find(it.name) : nullptr;
    return declared != nullptr && is_interval_length(declared->type);
  };
  const std::string list = listed_columns(session, columns, TextRule::any_use, has_lengths);
  if (list.empty()) return {};
  return fmt::format(
      " The answer depends on {}, whose intervals are read as a length, without their months and days. {}.", list,
      cdc::exact_intervals_remedy);
}

// Each sentence begins with a space.
std::string changed_type_warnings(const Session& session, const TextColumns& columns,
                                  const std::vector<Relation>& named) {
  const CaptureTypeWatch& watch = session.backend.captured_types;
  std::vector<SourcePtr> tables;
  std::map<std::string_view, TextColumns> changed;  // by their new type
  for (const TextColumn& column : columns) {
    if (column.rule != TextRule::any_use || !watch.has_changed(column.topic, column.name)) continue;
    if (tables.empty()) tables = declarations_behind(session, named);
    for (const SourcePtr& table : tables) {
      const Column* declared = table->name == column.table ? table->find(column.name) : nullptr;
      const std::string_view type = declared != nullptr ? watch.new_type_of(column.topic, *declared) : "";
      if (!type.empty()) changed[may_name(session, column) ? type : "another type"].insert(column);
    }
  }
  if (changed.empty()) return {};
  std::string text = " The answer may be wrong.";
  for (const auto& [type, of_type] : changed)
    text +=
        fmt::format(" The database has changed {} to {}.",
                    listed_columns(session, of_type, TextRule::any_use, [](const TextColumn&) { return true; }), type);
  return text + " Drop the table and its views, and create them again with the new type.";
}

}  // namespace

TextDependencePtr TextWarnings::of_source(const LogState& state, const std::string& name, int depth) {
  if (const auto known = sources_.find(name); known != sources_.end()) return known->second;
  const SourcePtr source = state.engine.catalog().find_source(name);
  if (!source || depth > max_view_depth) return nullptr;
  if (source->has_envelope) return sources_[name] = std::make_shared<TextDependence>(text_dependence(*source));
  sources_[name] = nullptr;
  const PersistentQuery* writer = source->derived ? state.engine.query_of(name) : nullptr;
  if (writer == nullptr) return nullptr;
  const SqlResult<Statement> statement = parse_statement({writer->statement});
  if (!statement || !statement->query) return nullptr;
  std::map<std::string, TextDependencePtr> inputs;
  for (const Relation& from : named_sources(*statement->query)) {
    TextDependencePtr input = of_captured_table(state, from.name, *writer->plan);
    if (!input) input = of_source(state, from.name, depth + 1);
    if (input) inputs[from.name] = writer->plan->rules.expressions.has_captured_types() ? input : as_plain_text(*input);
  }
  if (inputs.empty()) return nullptr;
  // A view's rows have no order of their own.
  Query query = *statement->query;
  if (!query.limit && !query.offset && query.distinct_on.empty()) query.order_by.clear();
  return sources_[name] = std::make_shared<TextDependence>(
             text_dependence(query, [&](const std::string& input) { return inputs[input]; }));
}

std::string TextWarnings::of(const Session& session, const Query& query) {
  if (!session.backend.captures.is_loaded()) return {};
  std::map<std::string, TextDependencePtr> inputs;
  const std::vector<Relation> named = named_sources(query);
  {
    const MutexLock lock(mutex_);
    if (std::exchange(sequence_, session.state->sequence) != session.state->sequence) sources_.clear();
    for (const Relation& from : named)
      if (auto input = of_source(*session.state, from.name, 0)) inputs[from.name] = input;
  }
  if (inputs.empty()) return {};
  const QueryUse use = query.emit == Emit::none ? QueryUse::pull : QueryUse::push;
  if (!choose_rules(query, session.engine().catalog(), {}, use).expressions.is_postgres)
    for (auto& [name, input] : inputs) input = as_plain_text(*input);
  const TextColumns columns =
      text_dependence(query, [&](const std::string& input) { return inputs[input]; }).all_compared();
  std::string text = unknown_label_warning(session, columns);
  const auto differs = [&](const TextColumn& it) {
    if (it.rule != TextRule::collation) return it.rule != TextRule::own_equality || !ignores_spelling(it.collation);
    return it.collation.empty() && session.backend.captures.is_linguistic(it.topic, it.name);
  };
  for (std::size_t rule = 0; rule < text_differences.size(); ++rule)
    if (const std::string list = listed_columns(session, columns, static_cast<TextRule>(rule), differs); !list.empty())
      text += (text.empty() ? "" : " ") + fmt::format(fmt::runtime(text_differences.at(rule)), list);
  const std::string losses = changed_type_warnings(session, columns, named) + interval_length_warning(session, columns);
  if (!losses.empty()) text += losses.substr(text.empty() ? 1 : 0);
  return text;
}

}  // namespace highwater::sql
