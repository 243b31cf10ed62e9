#include "sql/server/text_warnings.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "sql/server/conditions.h"

namespace highwater::sql {
namespace {

constexpr int max_view_depth = 100;
constexpr std::size_t max_named_text_columns = 5;

// As TextColumn::Rule, without the last.
constexpr std::array<std::string_view, 3> text_differences = {
    "The answer depends on the order of {}. The database orders that text by its collation, but this server by "
    "character codes, so 'B' comes before 'a'.",
    "The answer depends on the order of {}. The database orders those values by their type, but this server as text.",
    "The answer depends on comparisons of {}. The database may ignore case or accents there, but this server does "
    "not. Use LOWER() on both sides."};

// A captured table as a query with these rules reads it. Null for any other source.
TextDependencePtr of_captured_table(const LogState& state, const std::string& name, const ExpressionRules& rules) {
  const SourcePtr source = state.engine.catalog().find_source(name);
  if (!source || !source->has_envelope) return nullptr;
  Source table = *source;
  for (Column& column : table.columns) column.type = type_under_rules(column.type, rules);
  return std::make_shared<TextDependence>(text_dependence(table));
}

TextDependencePtr as_plain_text(const TextDependence& source) {
  return std::make_shared<TextDependence>(with_documents_as_text(source));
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
    TextDependencePtr input = of_captured_table(state, from.name, writer->plan->rules.expressions);
    if (!input) input = of_source(state, from.name, depth + 1);
    if (input) inputs[from.name] = writer->plan->rules.expressions.captured_types ? input : as_plain_text(*input);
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
      if (auto input = of_source(*session.state, from.name, 0))
        inputs[from.name] = query.session_zone.empty() ? as_plain_text(*input) : input;
  }
  if (inputs.empty()) return {};
  std::array<std::vector<std::string>, text_differences.size()> names;
  const TextDependence dependence = text_dependence(query, [&](const std::string& input) { return inputs[input]; });
  for (const TextColumn& column : dependence.all_compared()) {
    std::vector<std::string>& list = names.at(std::to_underlying(column.rule));
    if (list.size() >= max_named_text_columns || (column.rule == TextColumn::Rule::collation &&
                                                  !session.backend.captures.is_linguistic(column.topic, column.name)))
      continue;
    const std::string name = require(*session.user, api::AclOperation::read, column.topic)
                                 ? notice_name(quote_identifier(column.table) + "." + quote_identifier(column.name))
                                 : "an upstream column";
    if (std::ranges::count(list, name) == 0) list.push_back(name);
  }
  std::string text;
  for (std::size_t rule = 0; rule < names.size(); ++rule) {
    std::string list;
    for (const std::string& name : names.at(rule)) list += (list.empty() ? "" : ", ") + name;
    if (!list.empty()) text += (text.empty() ? "" : " ") + fmt::format(fmt::runtime(text_differences.at(rule)), list);
  }
  return text;
}

}  // namespace highwater::sql
