#include "sql/server/conditions.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <vector>

#include "common/io/linux/wait.h"
#include "sql/formats/change_event_format.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds fill_wait{2000};
constexpr std::size_t max_shown_conditions = 5;

struct AnswerCondition {
  enum class Kind : std::uint8_t { stopped, filling, incomplete };
  Kind kind;
  const PersistentQuery* query;  // null for an input
  std::string predicate;         // follows the query's name; for an input, a whole sentence
  std::string detail = {};       // only for users who may see the query
};

// Only the server that has met an error knows its text.
std::string record_error_detail(const Session& session, const PersistentQuery& query) {
  const std::optional<RecordErrorCounter> counter = session.backend.queries.record_errors(query);
  const std::string error = counter ? counter->get().last_text : "";
  const std::optional<ColumnProblem> problem = column_problem(error);
  return (problem ? fmt::format("Column {} {} ", notice_name(quote_identifier(problem->column)), problem->advice)
                  : "") +
         "SHOW QUERIES shows the most recent error.";
}

// The events with the other key stay in the topic, so a new view would skip them too.
std::string changed_key_advice(const Session& session, const PersistentQuery& query) {
  const std::optional<RecordErrorCounter> counter = session.backend.queries.record_errors(query);
  const std::string error = counter ? counter->get().last_text : "";
  const auto has_envelope = [](const AliasedSource& read) { return read.source->has_envelope; };
  // Own text: it only chooses the advice in a message.
  if (std::ranges::none_of(query.plan->analysis.sources, has_envelope) ||
      (!error.empty() && !error.contains("PRIMARY KEY")))
    return {};
  return " If the database has changed the primary key, the topic has events with both keys: create a copy of the "
         "connector with its own name, topic.prefix, slot.name and publication.name, and create the table and its "
         "views again on its topic.";
}

void add_own_conditions(const Session& session, const PersistentQuery& query, std::vector<AnswerCondition>& found) {
  using enum AnswerCondition::Kind;
  const Backend& backend = session.backend;
  const QueryHealth health = backend.queries.health(query);
  if (health.is_held) {
    found.push_back({stopped, &query, "is held", "SHOW QUERIES shows the reason."});
  } else if (query.paused) {
    found.push_back({stopped, &query, "is paused"});
  } else if (health.has_failed) {
    found.push_back({stopped, &query, "has failed", "SHOW QUERIES shows the cause."});
  } else if (std::string progress = backend.answers.fill_progress(query); !progress.empty()) {
    found.push_back({filling, &query, "is still reading its input", std::move(progress)});
  }
  const auto& noted = session.state->record_errors;
  if (health.has_record_errors || (!noted.empty() && noted.contains(application_id(backend.settings, query)))) {
    found.push_back({incomplete, &query, "has skipped records or values, or lost digits",
                     record_error_detail(session, query) + changed_key_advice(session, query)});
  } else if (backend.answers.has_failed_rows(query, health, *session.state)) {
    found.push_back({incomplete, &query, "has rows in which a value has failed", record_error_detail(session, query)});
  }
  if (!query.expired.empty())
    found.push_back({incomplete, &query, "lacks input that had expired when it started",
                     fmt::format("Records of topic '{}' had been deleted before the query could read them.",
                                 *query.expired.begin())});
}

struct Upstream {
  std::vector<const PersistentQuery*> queries;
  std::vector<const Source*> inputs;  // that no query writes, one for each topic
  bool follows_columns = true;        // TextWarnings can tell which of their columns an answer uses
};

// Follows topics, because INSERT INTO and a second declaration also connect queries.
Upstream upstream_of(const Session& session, std::span<const PersistentQuery* const> queries,
                     std::span<const SourcePtr> topics) {
  Upstream found;
  std::vector<const Source*> pending;
  for (const SourcePtr& source : topics) pending.push_back(source.get());
  std::set<const PersistentQuery*> seen;
  const auto visit = [&](const PersistentQuery& query) {
    if (!seen.insert(&query).second) return;
    found.queries.push_back(&query);
    for (const AliasedSource& read : query.plan->analysis.sources) pending.push_back(read.source.get());
  };
  for (const PersistentQuery* query : queries)
    if (query != nullptr) visit(*query);
  for (std::set<std::string_view> followed; !pending.empty();) {
    const Source& source = *pending.back();
    pending.pop_back();
    if (!followed.insert(source.topic).second) continue;
    bool has_writer = false;
    for (const auto& [id, writer] : session.engine().queries()) {
      if (writer.kind == PersistentQuery::Kind::source_table || writer.target->topic != source.topic) continue;
      if (has_writer || !source.derived) found.follows_columns = false;
      has_writer = true;
      visit(writer);
    }
    if (!has_writer) found.inputs.push_back(&source);
  }
  return found;
}

std::optional<CaptureTrouble> trouble_of_input(const CaptureWatch& captures, const Source& input,
                                               const Upstream& upstream) {
  std::optional<CaptureTrouble> trouble = captures.trouble_of(input.topic);
  // A connector also writes topics that belong to no table.
  if (trouble && trouble->cause == CaptureTrouble::Cause::uncaptured && !is_captured(input) && !trouble->was_table)
    return std::nullopt;
  // A stream of events claims no more than what the user has chosen to send.
  if (trouble && trouble->cause == CaptureTrouble::Cause::skipping && !is_captured(input)) trouble.reset();
  if (trouble || (input.has_envelope && upstream.follows_columns)) return trouble;
  return captures.column_gap(input.topic, "");
}

// The tables of one connector mostly have the same condition, which is shown once.
void add_input_condition(const Session& session, const Source& input, const Upstream& upstream,
                         std::vector<AnswerCondition>& found) {
  using enum AnswerCondition::Kind;
  if (input.derived) return found.push_back({stopped, nullptr, "An upstream query was terminated."});
  const CaptureWatch& captures = session.backend.captures;
  std::string text;
  if (is_captured(input) && !captures.is_loaded()) {
    text = "The state of the connectors is not known yet.";
  } else if (const std::optional<CaptureTrouble> trouble = trouble_of_input(captures, input, upstream)) {
    const bool is_named = require(*session.user, api::AclOperation::read, input.topic).has_value();
    text = is_named ? "Connector " + notice_name(trouble->connector) : "An upstream connector";
    text += fmt::format(" {}.", trouble->predicate(is_named ? notice_name(quote_identifier(input.name)) : "a table"));
  }
  if (!text.empty() && std::ranges::count(found, text, &AnswerCondition::predicate) == 0)
    found.push_back({stopped, nullptr, std::move(text)});
}

// Connectors come first, because their trouble ends only after their readers have begun to fill again.
std::vector<AnswerCondition> conditions_of(const Session& session, const Upstream& upstream) {
  std::vector<AnswerCondition> found;
  for (const Source* input : upstream.inputs) add_input_condition(session, *input, upstream, found);
  for (const PersistentQuery* query : upstream.queries) add_own_conditions(session, *query, found);
  return found;
}

}  // namespace

std::string condition_text(const Session& session, std::span<const PersistentQuery* const> queries,
                           std::span<const SourcePtr> topics) {
  const std::vector<AnswerCondition> all = conditions_of(session, upstream_of(session, queries, topics));
  if (all.empty()) return {};
  std::string text = "The answer may be wrong.";
  for (const AnswerCondition& it : std::span(all).first(std::min(all.size(), max_shown_conditions))) {
    if (it.query == nullptr) {
      text += " " + it.predicate;
    } else if (session.rights().to_describe(*it.query)) {
      text += fmt::format(" Query {} {}.{}{}", it.query->id, it.predicate, it.detail.empty() ? "" : " ", it.detail);
    } else {
      text += fmt::format(" An upstream query {}.", it.predicate);
    }
  }
  if (all.size() > max_shown_conditions) text += fmt::format(" There are {} more.", all.size() - max_shown_conditions);
  return text;
}

SqlResult<std::string> push_condition(Session& session, std::span<const SourcePtr> topics) {
  session.state = session.backend.commands.state();
  for (const SourcePtr& source : topics) {
    const SourcePtr present = session.engine().catalog().find_source(source->name);
    if (source->derived && (!present || present->topic != source->topic))
      return invalid(fmt::format("The query has ended, because {} was dropped.", quote_identifier(source->name)));
  }
  return condition_text(session, {}, topics);
}

std::vector<SourcePtr> sources_of(const Plan& plan) {
  std::vector<SourcePtr> sources;
  for (const AliasedSource& read : plan.analysis.sources) sources.push_back(read.source);
  return sources;
}

void await_fills(const Session& session, std::span<const PersistentQuery* const> queries,
                 std::span<const SourcePtr> topics) {
  const Upstream upstream = upstream_of(session, queries, topics);
  const Instant deadline = io::deadline_after(fill_wait);
  if (std::ranges::any_of(upstream.inputs, [](const Source* it) { return is_captured(*it); }))
    session.backend.captures.await_loaded(deadline);
  const std::vector<AnswerCondition> all = conditions_of(session, upstream);
  if (std::ranges::count(all, AnswerCondition::Kind::stopped, &AnswerCondition::kind) > 0) return;
  for (const AnswerCondition& it : all)
    if (it.kind == AnswerCondition::Kind::filling) session.backend.answers.await_fill(*it.query, deadline);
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

std::string notice_name(std::string name) {
  constexpr std::size_t max_bytes = 200;
  name.resize(std::min(name.size(), max_bytes));
  std::ranges::replace_if(name, [](char letter) { return letter < ' ' || letter > '~'; }, '?');
  return name;
}

}  // namespace highwater::sql
