#include "sql/server/conditions.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <vector>

#include "common/io/linux/wait.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds fill_wait{2000};
constexpr std::size_t max_shown_conditions = 5;

struct AnswerCondition {
  enum class Kind : std::uint8_t { stopped, filling, incomplete };
  Kind kind;
  const PersistentQuery* query;  // null if it was terminated
  std::string predicate;         // follows the query's name
  std::string detail = {};       // only for users who may see the query
};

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
  if (health.has_record_errors || (!noted.empty() && noted.contains(application_id(backend.settings, query))))
    found.push_back({incomplete, &query, "has skipped records or values", "SHOW QUERIES shows the most recent error."});
  if (!query.expired.empty())
    found.push_back({incomplete, &query, "lacks input that had expired when it started",
                     fmt::format("Records of topic '{}' had been deleted before the query could read them.",
                                 *query.expired.begin())});
}

// Follows topics, because INSERT INTO and a second declaration also connect queries.
std::vector<AnswerCondition> conditions_of(const Session& session, std::span<const PersistentQuery* const> queries,
                                           std::span<const SourcePtr> topics) {
  std::vector<AnswerCondition> found;
  std::vector<const Source*> pending;
  for (const SourcePtr& source : topics) pending.push_back(source.get());
  std::set<const PersistentQuery*> seen;
  const auto visit = [&](const PersistentQuery& query) {
    if (!seen.insert(&query).second) return;
    add_own_conditions(session, query, found);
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
      has_writer = true;
      visit(writer);
    }
    if (source.derived && !has_writer) found.push_back({AnswerCondition::Kind::stopped, nullptr, "was terminated"});
  }
  return found;
}

}  // namespace

std::string condition_text(const Session& session, std::span<const PersistentQuery* const> queries,
                           std::span<const SourcePtr> topics) {
  const std::vector<AnswerCondition> all = conditions_of(session, queries, topics);
  if (all.empty()) return {};
  std::string text = "The answer may be wrong.";
  for (const AnswerCondition& it : std::span(all).first(std::min(all.size(), max_shown_conditions))) {
    if (it.query != nullptr && session.rights().to_describe(*it.query)) {
      text += fmt::format(" Query {} {}.{}{}", it.query->id, it.predicate, it.detail.empty() ? "" : " ", it.detail);
    } else {
      text += fmt::format(" An upstream query {}.", it.predicate);
    }
  }
  if (all.size() > max_shown_conditions) text += fmt::format(" There are {} more.", all.size() - max_shown_conditions);
  return text;
}

void await_fills(const Session& session, std::span<const PersistentQuery* const> queries,
                 std::span<const SourcePtr> topics) {
  const std::vector<AnswerCondition> all = conditions_of(session, queries, topics);
  if (std::ranges::count(all, AnswerCondition::Kind::stopped, &AnswerCondition::kind) > 0) return;
  const Instant deadline = io::deadline_after(fill_wait);
  for (const AnswerCondition& it : all)
    if (it.kind == AnswerCondition::Kind::filling) session.backend.answers.await_fill(*it.query, deadline);
}

}  // namespace highwater::sql
