#include "sql/server/recency.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/runtime/cut_use.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/migrated_tables.h"
#include "sql/server/read_cut.h"
#include "sql/server/upstream.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

using streams::CutNumber;

// For a query that has stopped, and for the views that a block may read later.
constexpr kafka::Milliseconds short_recency_wait{2000};
constexpr kafka::Milliseconds shortest_recency_check{2};
constexpr kafka::Milliseconds longest_recency_check{100};
constexpr kafka::Milliseconds rebuild_check{10};
constexpr kafka::Milliseconds dropped_table_wait{10'000};

// The state of a query or a topic that is read, with all that it comes from.
struct Lineage {
  std::string id;
  const Source* source = nullptr;
  const PersistentQuery* store = nullptr;
  std::vector<const PersistentQuery*> queries = {};  // with `store`
  std::vector<const Source*> inputs = {};            // that no query writes
  std::set<std::string> topics = {};
};

bool writes_topic(const PersistentQuery& query, const std::string& topic) {
  return query.kind != PersistentQuery::Kind::source_table && query.target->topic == topic;
}

Lineage lineage_of(const Session& session, const SourcePtr& source, const PersistentQuery* store) {
  Upstream upstream = store != nullptr ? upstream_of(session.engine(), {store->id}, {})
                                       : upstream_of(session.engine(), {}, {&source, 1});
  Lineage lineage{store != nullptr ? application_id(session.backend.settings, *store) : "/" + source->topic,
                  source.get(), store, std::move(upstream.queries), std::move(upstream.inputs)};
  if (store == nullptr) lineage.topics.insert(source->topic);
  for (const PersistentQuery* query : lineage.queries)
    for (const AliasedSource& read : query->plan->analysis.sources) lineage.topics.insert(read.source->topic);
  return lineage;
}

std::vector<Lineage> lineages_of(const Session& session, std::span<const PersistentQuery* const> stores,
                                 std::span<const SourcePtr> topics) {
  std::vector<Lineage> all;
  for (const PersistentQuery* store : stores)
    if (store != nullptr) all.push_back(lineage_of(session, store->target, store));
  for (const SourcePtr& source : topics) all.push_back(lineage_of(session, source, nullptr));
  return all;
}

bool is_cut_member(const Backend& backend, const PersistentQuery* query) {
  return query != nullptr && backend.cuts.is_member(application_id(backend.settings, *query));
}

bool follows_cuts(const Backend& backend, const PersistentQuery* query) {
  return backend.cuts.role_of(application_id(backend.settings, *query)) == streams::CutRole::follows;
}

bool is_standing_still(const Backend& backend, const PersistentQuery& query) {
  const QueryHealth health = backend.queries.health(query);
  return query.paused || health.is_held || health.has_failed;
}

bool wants_recency(const Session& session) { return property_or(session.overrides, recency_property, "") == "true"; }

// Waits until readers have what some topics have: at the offsets of own changes, or at present.
class InputWait {
 public:
  InputWait(const Session& session, kafka::Milliseconds limit, const std::function<bool()>& goes_on)
      : session_(session), backend_(session.backend), goes_on_(goes_on), deadline_(io::deadline_after(limit)) {}

  void add_written(const Lineage& reader, const std::string& topic, const kafka::Offsets& ends) {
    add_path(reader, {topic});
    targets_.emplace(topic, ends);
  }

  void add_present(const Lineage& reader) {
    add_path(reader, reader.topics);
    for (const std::string& topic : reader.topics) targets_[topic].reset();
    inputs_.insert(inputs_.end(), reader.inputs.begin(), reader.inputs.end());
  }

  // Returns the cut from which the readers on cuts will have it, or 0.
  SqlResult<CutNumber> find_cut() {
    HW_TRY(await_rebuilds());
    HW_TRY(await_databases());
    HW_TRY(await_rebuilds());
    for (const PersistentQuery* query : uncut_) {
      HW_TRY(await_query(*query));
      if (const std::string id = application_id(backend_.settings, *query);
          backend_.cuts.role_of(id) == streams::CutRole::marks)
        backend_.cuts.stir(id);
      if (query->kind != PersistentQuery::Kind::source_table && is_read_further(query->target->topic))
        targets_[query->target->topic].reset();
    }
    streams::Ends ends;
    for (const auto& [topic, target] : targets_)
      if (is_read_further(topic)) HW_TRY(await_stable(topic, target, ends));
    if (results_.empty()) return 0;
    // A cut leaves out the sources that no stage has joined.
    HW_TRY(await_machine([&](const streams::CutMachine& machine) {
      return std::ranges::all_of(
          ends, [&](const auto& it) { return !cut_inputs_.contains(it.first) || machine.is_read(it.first); });
    }));
    // Each attempt asks for a new cut, so a slow cluster needs longer ones.
    for (kafka::Milliseconds limit = short_recency_wait;; limit *= 2) {
      if (const auto cut = backend_.cuts.await_cut(ends, std::min(limit, io::time_until(deadline_)))) return *cut;
      HW_TRY(check_patience(cut_obstacle()));
    }
  }

  SqlResult<void> await_results(CutNumber cut) const {
    return await_machine([&](const streams::CutMachine& machine) {
      return std::ranges::all_of(results_, [&](const streams::ResultId& result) {
        const std::optional<streams::SharedCut> shared = machine.newest_shared({&result, 1});
        return shared && shared->number >= cut;
      });
    });
  }

 private:
  // Notes the queries between these topics and the reader.
  void add_path(const Lineage& reader, std::set<std::string> topics) {
    queries_.insert(reader.queries.begin(), reader.queries.end());
    if (reader.store == nullptr) scanned_.insert(reader.source->topic);
    // A query that also reads a view takes the topic of another one only up to their cut.
    const PersistentQuery* result =
        reader.store != nullptr ? reader.store : session_.engine().query_of(reader.source->name);
    if (is_cut_member(backend_, result)) results_.push_back(result_id(backend_.settings, *result));
    const auto is_reached = [&](const AliasedSource& read) { return topics.contains(read.source->topic); };
    std::set<const PersistentQuery*> path;
    for (std::size_t before = SIZE_MAX; std::exchange(before, path.size()) != path.size();)
      for (const PersistentQuery* query : reader.queries)
        if (std::ranges::any_of(query->plan->analysis.sources, is_reached) && path.insert(query).second)
          topics.insert(query->target->topic);
    for (const PersistentQuery* query : path) {
      const bool follows = follows_cuts(backend_, query);
      if (!follows || (reader.store == nullptr && writes_topic(*query, reader.source->topic))) uncut_.insert(query);
      if (!follows) continue;
      for (const AliasedSource& read : query->plan->analysis.sources)
        if (is_reached(read) && !is_written_on_cuts(reader, read.source->topic)) cut_inputs_.insert(read.source->topic);
    }
  }

  bool is_written_on_cuts(const Lineage& reader, const std::string& topic) const {
    return std::ranges::any_of(reader.queries, [&](const PersistentQuery* query) {
      return writes_topic(*query, topic) && is_cut_member(backend_, query);
    });
  }

  bool is_read_further(const std::string& topic) const {
    return scanned_.contains(topic) || cut_inputs_.contains(topic);
  }

  // After a migration, the read starts again once all its queries have their new plans.
  SqlResult<void> await_rebuilds() const {
    for (Session present = session_;; io::wait_until(io::deadline_after(rebuild_check))) {
      present.state = backend_.commands.state();
      const PersistentQuery* frozen = nullptr;
      for (const PersistentQuery* query : queries_) {
        const auto now = present.engine().queries().find(query->id);
        if (now == present.engine().queries().end() || !now->second.is_frozen) continue;
        if (const std::string failure = migration_failure(present, now->second); !failure.empty())
          return invalid(ErrorCause::bad_value, "The answer would be wrong. " + failure);
        frozen = query;
      }
      if (frozen == nullptr) break;
      if (!goes_on_()) return invalid("The query was closed.");
      if (io::has_passed(deadline_))
        return refusal(subject(*frozen) + " is being rebuilt after a change of its database.");
    }
    const auto is_outdated = [this](const PersistentQuery* it) { return backend_.queries.is_outdated(*it); };
    return std::ranges::any_of(queries_, is_outdated) ? check_patience("") : SqlResult<void>();
  }

  SqlResult<void> await_databases() const {
    for (;;) {
      HW_ASSIGN(const bool has_answers, ask_databases());
      if (has_answers) return {};
    }
  }

  SqlResult<bool> ask_databases() const {
    std::set<std::string> captured;
    for (const Source* input : inputs_) {
      if (input->derived) return refusal("An upstream query was terminated.");
      if (is_captured(*input)) captured.insert(input->topic);
    }
    if (captured.empty()) return true;
    const auto is_readable = [&](const std::string& topic) {
      return require(*session_.user, api::AclOperation::read, topic).has_value();
    };
    const kafka::Result<void> present = backend_.captures.await_present(captured, deadline_);
    for (const std::string& topic : captured)
      if (const DefinitionPtr definition = backend_.captures.definition_of(topic);
          definition && definition->table.is_dropped)
        return invalid(ErrorCause::bad_value,
                       "The answer would be wrong. A table that it reads is gone from its database.");
    if (!present && !std::ranges::all_of(captured, is_readable))
      return refusal("An upstream connector does not answer.");
    if (!present) return refusal(present.error().text + (present.error().text.ends_with('.') ? "" : "."));
    if (std::ranges::all_of(captured, [&](const std::string& it) { return backend_.captures.as_of(it).has_value(); }))
      return true;
    // A connector stops stating a table a moment before it reports that the table is gone.
    const auto is_described = [&](const std::string& it) { return backend_.captures.definition_of(it) != nullptr; };
    if (std::ranges::all_of(captured, is_described) &&
        (io::read_monotonic() - began_).ms() < dropped_table_wait.count()) {
      HW_TRY(pause("An upstream connector does not answer."));
      return false;
    }
    return unsupported(
        "real_time_recency needs connectors that report their database's position, and an upstream one does not.");
  }

  SqlResult<void> await_query(const PersistentQuery& query) const {
    const streams::Writers writers =
        TopicWriters(backend_.settings, *session_.state, backend_.queries.stopped()).upstream_of(*query.plan);
    for (CatchUp catch_up;;) {
      const SqlResult<std::string> rest = catch_up.check(query, writers, backend_.settings, *backend_.own_clients);
      if (catch_up.covered()) return {};
      HW_TRY(pause(subject(query) + (rest ? " is still reading its input." : " has an unknown progress.")));
    }
  }

  // Until no open transaction hides the records before `target`, or without one, before the topic's present end.
  SqlResult<void> await_stable(const std::string& topic, const std::optional<kafka::Offsets>& target,
                               streams::Ends& ends) const {
    // The server's user need not have a right to a topic that no query reads.
    Clients& clients = scanned_.contains(topic) ? *session_.clients : *backend_.own_clients;
    const auto facts = clients.admin().describe_topic(topic);
    if (!facts && is_unknown_topic(facts.error())) return {};
    if (!facts) return refusal("An upstream topic cannot be described.");
    const kafka::Partitions partitions = all_partitions(topic, std::ssize(facts->partitions));
    for (std::optional<kafka::Offsets> wanted;;) {
      if (!wanted) wanted = wanted_ends(clients, partitions, target);
      const kafka::Result<kafka::Offsets> stable = clients.stable_ends(partitions);
      const auto is_stable = [&](const auto& end) {
        return stable->contains(end.first) && stable->at(end.first) >= end.second;
      };
      if (wanted && stable && std::ranges::all_of(*wanted, is_stable)) {
        streams::TopicEnds& found = ends[topic] = {facts->id};
        for (const auto& [partition, end] : *stable) found.raise(partition.index, end);
        return {};
      }
      const bool is_named = require(*session_.user, api::AclOperation::describe, topic).has_value();
      HW_TRY(pause(fmt::format("{} {}.", is_named ? "Topic '" + topic + "'" : "An upstream topic",
                               wanted && stable ? "has an open transaction, which hides the later records"
                                                : "has an unavailable partition")));
    }
  }

  // A topic that was created again may end before the session's offsets.
  static std::optional<kafka::Offsets> wanted_ends(Clients& clients, const kafka::Partitions& partitions,
                                                   const std::optional<kafka::Offsets>& target) {
    kafka::Offsets wanted;
    for (const auto& [partition, end] : clients.admin().list_offsets(partitions, kafka::latest)) {
      if (target && !target->contains(partition)) continue;
      if (!end) return std::nullopt;
      wanted[partition] = target ? std::min(*end, target->at(partition)) : *end;
    }
    return wanted;
  }

  SqlResult<void> await_machine(const std::function<bool(const streams::CutMachine&)>& is_met) const {
    while (!backend_.cuts.wait(is_met, longest_recency_check)) HW_TRY(check_patience(cut_obstacle()));
    return {};
  }

  std::string cut_obstacle() const {
    return backend_.cuts.trouble() ? "The servers cannot agree on a cut." : "A view is still reading its input.";
  }

  SqlResult<void> pause(const std::string& obstacle) const {
    HW_TRY(check_patience(obstacle));
    const kafka::Milliseconds waited((io::read_monotonic() - began_).ms());
    io::wait_until(io::deadline_after(std::clamp(waited / 4, shortest_recency_check, longest_recency_check)));
    return {};
  }

  SqlResult<void> check_patience(const std::string& obstacle) const {
    if (!goes_on_()) return invalid("The query was closed.");
    const bool is_early = (io::read_monotonic() - began_).ms() < short_recency_wait.count();
    for (const PersistentQuery* query : queries_) {
      if (backend_.queries.is_outdated(*query)) return refusal(subject(*query) + " was replaced or ended.");
      if (!is_early && is_standing_still(backend_, *query))
        return refusal(subject(*query) +
                       (query->paused ? " is paused." : " has stopped. SHOW QUERIES shows the cause."));
    }
    if (io::has_passed(deadline_)) return refusal(obstacle);
    return {};
  }

  std::string subject(const PersistentQuery& query) const {
    return session_.rights().to_describe(query) ? "Query " + query.id : "An upstream query";
  }

  std::unexpected<Error> refusal(const std::string& cause) const {
    return unavailable(fmt::format("The answer could lack {}. {}",
                                   wants_recency(session_) ? "the latest commits" : "this session's changes", cause));
  }

  const Session& session_;
  Backend& backend_;
  const std::function<bool()>& goes_on_;
  const Instant began_ = io::read_monotonic();
  const Instant deadline_;
  std::map<std::string, std::optional<kafka::Offsets>> targets_;  // by topic; nothing stands for its present end
  std::vector<const Source*> inputs_;                             // that must be up to date themselves
  std::set<const PersistentQuery*> queries_;                      // all that the readers depend on
  std::set<const PersistentQuery*> uncut_;                        // on the way, with a progress that no cut tells
  std::set<std::string> cut_inputs_;                              // on the way: the sources of queries on cuts
  std::set<std::string> scanned_;                                 // the readers that are topics
  std::vector<streams::ResultId> results_;                        // and those that are on cuts
};

// A view that has stopped gets no later cut, but may have the changes already.
bool has_stopped_after(const Backend& backend, const Lineage& reader, const std::string& topic,
                       const kafka::Offsets& ends) {
  const auto follows = [&](const PersistentQuery* query) { return follows_cuts(backend, query); };
  if (reader.store == nullptr || !std::ranges::all_of(reader.queries, follows) ||
      std::ranges::none_of(reader.queries,
                           [&](const PersistentQuery* query) { return is_standing_still(backend, *query); }))
    return false;
  const streams::ResultId result = result_id(backend.settings, *reader.store);
  return backend.cuts.read([&](const streams::CutMachine& machine) {
    const std::optional<streams::SharedCut> shared = machine.newest_shared({&result, 1});
    const streams::TopicEnds* has = shared ? machine.ends_at(topic, "", shared->number) : nullptr;
    return has != nullptr &&
           std::ranges::all_of(ends, [&](const auto& it) { return has->of(it.first.index) >= it.second; });
  });
}

enum class Urgency : std::uint8_t {
  now,    // the statement reads them
  later,  // its block may
};

// Returns the lowest cut at which the readers have what they must.
SqlResult<CutNumber> find_floor(const Session& session, std::span<const Lineage> readers, Urgency urgency,
                                const std::function<bool()>& goes_on) {
  struct Debt {
    const Lineage* reader;
    std::string topic;
    std::uint64_t version;
  };
  InputWait wait(session, urgency == Urgency::now ? session.backend.settings.pull_timeout : short_recency_wait,
                 goes_on);
  const bool needs_present = wants_recency(session) && !session.read_point->held();
  std::vector<Debt> debts;
  CutNumber floor = 0;
  for (const Lineage& reader : readers) {
    if (needs_present) wait.add_present(reader);
    for (const std::string& topic : reader.topics) {
      const std::optional<OwnChanges::Written> written = session.changes->written_to(topic);
      if (!written) continue;
      if (const auto known = written->floors.find(reader.id); known != written->floors.end()) {
        floor = std::max(floor, known->second);
      } else if (!has_stopped_after(session.backend, reader, topic, written->ends)) {
        wait.add_written(reader, topic, written->ends);
        debts.push_back({&reader, topic, written->version});
      }
    }
  }
  if (debts.empty() && !needs_present) return floor;
  const kafka::BlockingScope blocking;
  HW_ASSIGN(const CutNumber cut, wait.find_cut());
  // Otherwise the read would answer from a stopped view, with only a warning.
  if (urgency == Urgency::now) HW_TRY(wait.await_results(cut));
  for (const Debt& debt : debts) session.changes->note_floor(debt.topic, debt.version, debt.reader->id, cut);
  if (needs_present && session.read_point->holds())
    for (const Lineage& reader : readers) session.changes->note_recent(reader.id);
  return std::max(floor, cut);
}

// The views for which a cut can be found without waiting for any of them.
std::vector<Lineage> other_views(const Session& session, std::span<const Lineage> read) {
  const Backend& backend = session.backend;
  const auto is_sound_query = [&](const PersistentQuery* it) {
    return follows_cuts(backend, it) && !is_standing_still(backend, *it);
  };
  const auto is_sound_input = [&](const Source* it) {
    return !wants_recency(session) ||
           (!it->derived &&
            (!is_captured(*it) || (backend.captures.as_of(it->topic) && !backend.captures.trouble_of(it->topic))));
  };
  std::vector<Lineage> others;
  for (const auto& [id, query] : session.engine().queries()) {
    if (!is_cut_member(backend, &query) || std::ranges::count(read, &query, &Lineage::store) > 0) continue;
    Lineage lineage = lineage_of(session, query.target, &query);
    if (std::ranges::all_of(lineage.queries, is_sound_query) && std::ranges::all_of(lineage.inputs, is_sound_input))
      others.push_back(std::move(lineage));
  }
  return others;
}

// Until this server has set a query up, it is not known whether the query follows cuts.
SqlResult<void> await_supervisors(const Session& session, std::span<const Lineage> readers,
                                  const std::function<bool()>& goes_on) {
  const Backend& backend = session.backend;
  const Instant deadline = io::deadline_after(backend.settings.pull_timeout);
  kafka::Milliseconds pause = shortest_recency_check;
  for (const Lineage& reader : readers) {
    const PersistentQuery* query = reader.store != nullptr ? reader.store : sole_view_query(session, *reader.source);
    while (query != nullptr && !backend.queries.health(*query).faults) {
      if (backend.queries.is_outdated(*query) || io::has_passed(deadline))
        return unavailable(
            fmt::format("The query of {} does not run on this server.", quote_identifier(reader.source->name)));
      if (!goes_on()) return invalid("The query was closed.");
      const kafka::BlockingScope blocking;
      io::wait_until(io::deadline_after(pause));
      pause = std::min(2 * pause, longest_recency_check);
    }
  }
  return {};
}

SqlResult<void> check_transaction(const Session& session, std::span<const Lineage> readers) {
  const std::set<std::string> pending = session.changes->pending_topics();
  for (const Lineage& reader : readers) {
    const std::string name = quote_identifier(reader.source->name);
    if (std::ranges::any_of(pending, [&](const std::string& topic) { return reader.topics.contains(topic); }))
      return unsupported(
          fmt::format("{} depends on rows that this transaction has changed, and shows them only afterwards: send "
                      "COMMIT before the query.",
                      name));
    const PersistentQuery* view = reader.store != nullptr ? reader.store : sole_view_query(session, *reader.source);
    if (session.read_point->holds() && !is_cut_member(session.backend, view))
      return unsupported(fmt::format(
          "{} cannot be read twice in the same state: use READ COMMITTED, or read a materialized view.", name));
  }
  return {};
}

}  // namespace

SqlResult<void> prepare_pull(Session& session, std::span<const PersistentQuery* const> stores,
                             std::span<const SourcePtr> topics, const std::function<bool()>& goes_on) {
  if (session.read_stage == ReadStage::fetch) return {};
  ReadPoint& point = *session.read_point;
  const bool is_repeatable = point.holds();
  const bool must_wait = wants_recency(session) || !session.changes->is_empty();
  if (!must_wait && !is_repeatable) return {};
  const std::vector<Lineage> readers = lineages_of(session, stores, topics);
  if (readers.empty()) return {};
  HW_TRY(await_supervisors(session, readers, goes_on));
  HW_TRY(check_transaction(session, readers));
  HW_ASSIGN(const CutNumber floor, find_floor(session, readers, Urgency::now, goes_on));
  if (const HeldCutPtr held = point.held()) {
    const auto is_recent = [&](const Lineage& it) { return session.changes->is_recent(it.id); };
    if (floor <= held->number && (!wants_recency(session) || std::ranges::all_of(readers, is_recent))) return {};
    return unavailable(
        ErrorCause::serialization_failure,
        "This transaction's cut may lack earlier commits that this query must see. Repeat the transaction, "
        "with this query first.");
  }
  point.raise(floor);
  // If this fails, only the statements that need it do.
  if (is_repeatable && must_wait)
    if (const std::vector<Lineage> others = other_views(session, readers); !others.empty())
      point.raise(find_floor(session, others, Urgency::later, goes_on).value_or(0));
  return {};
}

SqlResult<void> check_push(const Session& session, std::span<const SourcePtr> topics) {
  if (session.read_stage == ReadStage::fetch || (session.changes->is_empty() && !session.read_point->holds()))
    return {};
  return check_transaction(session, lineages_of(session, {}, topics));
}

}  // namespace highwater::sql
