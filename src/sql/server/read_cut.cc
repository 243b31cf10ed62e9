#include "sql/server/read_cut.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "common/io/linux/wait.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/rows_topic.h"
#include "streams/state/snapshots.h"

namespace highwater::sql {
namespace {

using streams::CutMachine;
using streams::CutNumber;
using streams::ResultId;

constexpr kafka::Milliseconds cut_check_interval{100};
// For reports that are under way, before a read gives up on a view that is stopped.
constexpr kafka::Milliseconds cut_patience{1'000};
// A held cut also suits the views that are at most this far behind.
constexpr std::int64_t prompt_view_ms = 3'000;
constexpr kafka::Milliseconds cut_retry_step{10};
constexpr int retries_while_stopped = 12;

// 0 if it has none.
CutNumber newest_cut_of(const CutMachine& machine, const ResultId& result) {
  return machine.newest_shared({&result, 1}).value_or(streams::SharedCut()).number;
}

// Empty if it runs.
std::string_view stopped_predicate(const Session& session, const PersistentQuery& query) {
  const QueryHealth health = session.backend.queries.health(query);
  if (health.is_held) return "is held";
  if (query.paused) return "is paused";
  // An obstacle, such as a broker that restarts, is worth waiting for.
  const bool has_ended =
      health.has_failed && session.backend.queries.report(query).status.state == streams::State::failed;
  return has_ended ? "has failed" : "";
}

// A sentence on one of these queries, or of those upstream, that is stopped before the cut. Empty if none is.
std::string find_stopped(const Session& session, std::vector<const PersistentQuery*> queries, CutNumber cut) {
  const streams::CutLog& cuts = session.backend.cuts;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const PersistentQuery& query = *queries[i];
    const ResultId result = result_id(session.backend.settings, query);
    if (!cuts.is_member(result.application) ||
        cuts.read([&](const CutMachine& it) { return newest_cut_of(it, result) >= std::min(cut, it.newest().number); }))
      continue;
    if (const std::string_view predicate = stopped_predicate(session, query); !predicate.empty())
      return fmt::format("{} {}.", session.rights().to_describe(query) ? "Query " + query.id : "An upstream query",
                         predicate);
    if (cuts.role_of(result.application) == streams::CutRole::marks) continue;
    for (const AliasedSource& read : query.plan->analysis.sources) {
      const PersistentQuery* writer = session.engine().query_of(read.source->name);
      const bool is_result = read.source->derived || query.plan->shared_rows.contains(read.source->name);
      if (writer != nullptr && is_result && std::ranges::count(queries, writer) == 0) queries.push_back(writer);
    }
  }
  return {};
}

class CutChoice {
 public:
  CutChoice(const Session& session, const CutRequest& request)
      : session_(session), request_(request), cuts_(session.backend.cuts), point_(*session.read_point) {}

  SqlResult<ReadCut> run() {
    for (const PersistentQuery* store : request_.stores) add(store);
    for (const SourcePtr& source : request_.topics) add_view(*source);
    // Other topics alone are read to their present ends, so that they show every acknowledged write.
    if (results_.empty()) return ReadCut();
    for (const SourcePtr& source : request_.topics)
      if (source->derived) add(session_.engine().query_of(source->name));
    for (const SourcePtr& source : request_.topics) add_topic(*source);
    const HeldCutPtr held = point_.held();
    HW_TRY(held ? await_held(*held) : await_newest());
    if (!held && point_.holds()) hold();
    if (!cut_.shared) return ReadCut();
    const auto has_ends = [this, number = cut_.shared->number](const CutMachine& it) { return find_ends(it, number); };
    if (point_.holds() && !cuts_.read(has_ends))
      return unavailable(ErrorCause::serialization_failure,
                         "It is no longer known where a stream ended at the moment that this transaction reads. Run "
                         "the transaction again.");
    point_.raise(cut_.shared->since.number);
    const auto has_end = [this](const SourcePtr& source) { return cut_.ends.contains(source->topic); };
    const bool is_for_cursor =
        session_.read_stage == ReadStage::declare && !point_.holds() && std::ranges::all_of(request_.topics, has_end);
    if (!request_.is_short || is_for_cursor) lease(cut_.shared->number);
    if (is_for_cursor) hold_own(*cut_.shared);
    return std::move(cut_);
  }

 private:
  void add(const PersistentQuery* query) {
    if (query == nullptr || std::ranges::count(cut_.queries, query) > 0) return;
    ResultId result = result_id(session_.backend.settings, *query);
    if (!cuts_.is_member(result.application)) return;
    results_.push_back(std::move(result));
    cut_.queries.push_back(query);
  }

  // The topic of a view that has stopped without a cut can still be read.
  void add_view(const Source& source) {
    const PersistentQuery* query = sole_view_query(session_, source);
    if (query == nullptr) return;
    const ResultId result = result_id(session_.backend.settings, *query);
    const auto has_ends = [&](const CutMachine& machine) {
      return machine.ends_at(source.topic, result.application, newest_cut_of(machine, result)) != nullptr;
    };
    const QueryHealth health = session_.backend.queries.health(*query);
    const bool runs = !query->paused && !health.is_held && !health.has_failed;
    if (runs || point_.holds() || cuts_.read(has_ends)) add(query);
  }

  SqlResult<void> await_newest() {
    const auto is_met = [this](const CutMachine& machine) {
      cut_.shared = machine.newest_shared(results_);
      if (cut_.shared && !(find_ends(machine, cut_.shared->number) && is_published(machine, cut_.shared->number)))
        cut_.shared.reset();
      return cut_.shared && cut_.shared->number >= floor_;
    };
    if (cuts_.read(is_met)) return {};
    const Instant patience = io::deadline_after(cut_patience);
    do {
      const std::string stopped = find_stopped(session_, cut_.queries, cut_.shared ? floor_ : streams::open_ended);
      const bool is_late = io::has_passed(patience);
      if (request_.reads_standbys && is_late) return {};
      HW_TRY(check_queries());
      if (io::has_passed(request_.deadline) || (is_late && !stopped.empty() && !is_any_starting()))
        return unavailable(why_none(stopped));
    } while (!cuts_.wait(is_met, cut_check_interval));
    return {};
  }

  // Until a replacement has written its rows, the views that read it have those of the earlier definition.
  bool is_published(const CutMachine& machine, CutNumber number) const {
    if (results_.size() == 1 && !point_.holds()) return true;
    for (std::size_t i = 0; i < results_.size(); ++i) {
      const PersistentQuery& query = *cut_.queries[i];
      if (query.predecessor && writes_result(query) &&
          machine.ends_at(result_topic(session_.backend.settings, query), results_[i].application, number) == nullptr)
        return false;
    }
    return true;
  }

  // Whether the first cut of one of the results is still to come.
  bool is_any_starting() const {
    for (std::size_t i = 0; i < results_.size(); ++i) {
      const bool runs = stopped_predicate(session_, *cut_.queries[i]).empty();
      const auto is_starting = [&, &result = results_[i]](const CutMachine& machine) {
        return newest_cut_of(machine, result) == 0 &&
               (!machine.has_joined(result) || (runs && machine.has_order(result.application)));
      };
      if (cuts_.read(is_starting)) return true;
    }
    return false;
  }

  SqlResult<void> check_queries() const {
    if (!request_.goes_on()) return invalid("The query was closed.");
    const PersistentQueries& queries = session_.backend.queries;
    for (const PersistentQuery* query : cut_.queries) {
      if (queries.is_outdated(*query)) return unavailable(not_available(*query, "Its query was replaced or ended."));
      if (query->successor || !queries.health(*query).has_failed) continue;
      const streams::Status status = queries.report(*query).status;
      if (status.error && (status.state == streams::State::failed || is_unknown_topic(*status.error)))
        return unavailable(not_available(*query, status.error->text));
    }
    return {};
  }

  static std::string not_available(const PersistentQuery& query, std::string_view cause) {
    return fmt::format("Table {} is not available now: {}", quote_identifier(query.target->name), cause);
  }

  std::string why_none(const std::string& stopped) const {
    const auto [last, newest] = cuts_.read([this](const CutMachine& machine) {
      const auto cut_of = [&](const ResultId& result) { return newest_cut_of(machine, result); };
      const auto found = std::ranges::min_element(results_, {}, cut_of);
      return std::pair(cut_.queries[static_cast<std::size_t>(found - results_.begin())], cut_of(*found));
    });
    const std::string behind = quote_identifier(last->target->name) + " is still reading its input.";
    if (cut_.shared)
      return "The answer would be older than what this session has seen or written. " +
             (stopped.empty() ? behind : stopped + " A new session can read its old answer.");
    if (newest != 0)
      return "The sources of this query have no moment in common now. " + (stopped.empty() ? behind : stopped);
    if (last->paused)
      return not_available(*last,
                           "Its query is paused, and has no whole result with the table's present definition. RESUME "
                           "the query to make the table readable again.");
    if (const auto error = session_.backend.queries.report(*last).status.error)
      return not_available(*last, error->text);
    return not_available(*last, stopped.empty() ? "Its query is starting, or still reading its input." : stopped);
  }

  // A cursor has a ReadPoint of its own, and will read no other view.
  void hold_own(const streams::SharedCut& chosen) {
    auto held = std::make_shared<HeldCut>(HeldCut{chosen.number, {}, cut_.lease, cut_.ends});
    for (std::size_t i = 0; i < results_.size(); ++i)
      held->results[results_[i].application] = {results_[i].revision, chosen.stops[i]};
    point_.hold();
    point_.keep(std::move(held));
  }

  // Views that are behind may skip cuts, so the newest one of this statement's views may not suit a later statement.
  void hold() {
    if (!cut_.shared) return;
    std::vector<ResultId> all, running;
    std::map<std::string, std::string> stream_views;  // by topic
    for (const auto& [id, query] : session_.engine().queries()) {
      ResultId result = result_id(session_.backend.settings, query);
      if (!cuts_.is_member(result.application)) continue;
      if (stopped_predicate(session_, query).empty()) running.push_back(result);
      if (query.target->kind != SourceKind::table) stream_views[query.target->topic] = result.application;
      all.push_back(std::move(result));
    }
    streams::SharedCut& chosen = *cut_.shared;
    auto held = std::make_shared<HeldCut>();
    const auto choose = [&](const CutMachine& machine) {
      std::optional<streams::SharedCut> shared = shared_with_prompt(machine, running);
      // The block must not see less than a single statement would.
      const bool is_found = shared && shared->number >= std::max(floor_, chosen.since.number);
      if (is_found) chosen = std::move(*shared);
      *held = held_at(machine, all, chosen.number);
      for (const auto& [topic, application] : stream_views)
        if (const streams::TopicEnds* ends = machine.ends_at(topic, application, chosen.number))
          held->ends[topic] = *ends;
      return is_found || chosen.outdated_at < io::read_wall().ms - prompt_view_ms;
    };
    const Instant limit = io::deadline_after(kafka::Milliseconds(prompt_view_ms));
    const std::shared_ptr<void> meanwhile = cuts_.lease({{"", {chosen.number}}});
    for (bool is_done = cuts_.read(choose); !is_done && !io::has_passed(limit);)
      is_done = cuts_.wait(choose, cut_check_interval) || !request_.goes_on();
    for (std::size_t i = 0; i < results_.size(); ++i)
      held->results[results_[i].application] = {results_[i].revision, chosen.stops[i]};
    held->lease = cuts_.lease({{"", {chosen.number}}});
    point_.raise(chosen.number);
    point_.keep(std::move(held));
  }

  // The newest cut of this statement's results that all others have too, except those that lag.
  std::optional<streams::SharedCut> shared_with_prompt(const CutMachine& machine,
                                                       const std::vector<ResultId>& others) const {
    const std::int64_t lagging = io::read_wall().ms - prompt_view_ms;
    std::vector<ResultId> wanted = results_;
    for (const ResultId& result : others)
      if (const auto own = machine.newest_shared({&result, 1}); own && own->outdated_at > lagging)
        wanted.push_back(result);
    const std::optional<streams::SharedCut> shared = machine.newest_shared(wanted);
    return shared ? machine.newest_shared(results_, shared->number) : std::nullopt;
  }

  static std::optional<CutNumber> stop_at(const CutMachine& machine, const ResultId& result, CutNumber number) {
    const std::optional<streams::SharedCut> found = machine.newest_shared({&result, 1}, number);
    return found && found->number == number ? std::optional(found->stops[0]) : std::nullopt;
  }

  static HeldCut held_at(const CutMachine& machine, const std::vector<ResultId>& results, CutNumber number) {
    HeldCut held;
    held.number = number;
    for (const ResultId& result : results)
      if (const auto stop = stop_at(machine, result, number))
        held.results[result.application] = {result.revision, *stop};
    return held;
  }

  SqlResult<void> await_held(const HeldCut& held) {
    streams::SharedCut shared{.number = held.number};
    const auto extended = std::make_shared<HeldCut>(held);
    for (std::size_t i = 0; i < results_.size(); ++i) {
      const ResultId& result = results_[i];
      const auto known = held.results.find(result.application);
      if (known != held.results.end() && known->second.revision == result.revision) {
        shared.stops.push_back(known->second.stop);
        continue;
      }
      HW_ASSIGN(shared.stops.emplace_back(), await_stop(*cut_.queries[i], result, held.number));
      extended->results[result.application] = {result.revision, shared.stops.back()};
    }
    point_.keep(extended);
    cut_.shared = std::move(shared);
    cut_.is_held = true;
    return {};
  }

  SqlResult<CutNumber> await_stop(const PersistentQuery& query, const ResultId& result, CutNumber number) const {
    std::optional<CutNumber> stop;
    const auto has_passed = [&](const CutMachine& machine) {
      stop = stop_at(machine, result, number);
      return newest_cut_of(machine, result) >= number;
    };
    std::string cause;
    for (bool has_come = cuts_.read(has_passed); !has_come; has_come = cuts_.wait(has_passed, cut_check_interval)) {
      HW_TRY(check_queries());
      cause = find_stopped(session_, {&query}, number);
      if (cause.empty() && io::has_passed(request_.deadline)) cause = "It is still reading its input.";
      if (!cause.empty()) break;
    }
    if (stop) return *stop;
    return unavailable(ErrorCause::serialization_failure,
                       fmt::format("{} has no state for the moment that this transaction reads. {} Run the "
                                   "transaction again.",
                                   quote_identifier(query.target->name),
                                   cause.empty() ? "It was behind then, or has been defined since." : cause));
  }

  void lease(CutNumber number) {
    streams::LeasedCuts leased;
    for (const ResultId& result : results_) leased[result.application] = {number};
    cut_.lease = cuts_.lease(std::move(leased));
  }

  // The ends of a source are fresh only while a view reads it cut by cut.
  void add_topic(const Source& source) {
    bool is_read = false;
    for (std::size_t i = 0; i < results_.size(); ++i) {
      const PersistentQuery& query = *cut_.queries[i];
      if (source.derived && query.target->topic == source.topic) writers_[source.topic] = results_[i].application;
      if (cuts_.role_of(results_[i].application) != streams::CutRole::follows) continue;
      for (const AliasedSource& read : query.plan->analysis.sources) is_read |= read.source->topic == source.topic;
    }
    // Under another name, the topic of a view is no source.
    const auto writes = [&](const auto& entry) {
      const PersistentQuery& query = entry.second;
      return query.kind != PersistentQuery::Kind::source_table && query.target->topic == source.topic &&
             cuts_.is_member(application_id(session_.backend.settings, query));
    };
    if (is_read && std::ranges::none_of(session_.engine().queries(), writes)) writers_.emplace(source.topic, "");
  }

  // Returns whether the machine still knows all of them.
  bool find_ends(const CutMachine& machine, CutNumber number) {
    const HeldCutPtr held = point_.held();
    return std::ranges::all_of(writers_, [&](const auto& entry) {
      const streams::TopicEnds* ends = machine.ends_at(entry.first, entry.second, number);
      if (held && held->ends.contains(entry.first)) ends = &held->ends.at(entry.first);
      if (ends != nullptr) cut_.ends[entry.first] = *ends;
      return ends != nullptr;
    });
  }

  const Session& session_;
  const CutRequest& request_;
  streams::CutLog& cuts_;
  ReadPoint& point_;
  const CutNumber floor_ = point_.floor();
  std::vector<ResultId> results_;               // of cut_.queries
  std::map<std::string, std::string> writers_;  // of the scanned topics that end at the cut; empty for a source
  ReadCut cut_;
};

}  // namespace

CutNumber ReadCut::stop_of(const PersistentQuery& query) const {
  const auto found = std::ranges::find(queries, &query);
  return shared && found != queries.end() ? shared->stops[static_cast<std::size_t>(found - queries.begin())] : 0;
}

const PersistentQuery* sole_view_query(const Session& session, const Source& source) {
  const bool is_sole = source.derived && source.is_view && session.state->count_writers(source.topic) == 1;
  return is_sole ? session.engine().query_of(source.name) : nullptr;
}

SqlResult<ReadCut> choose_cut(const Session& session, const CutRequest& request) {
  return CutChoice(session, request).run();
}

bool CutRetry::prepare(const Session& session, const ReadCut& lost, Instant deadline, Error& error) {
  if (error.cause != ErrorCause::snapshot_too_old || !lost.shared || lost.is_held) return false;
  const std::string stopped = find_stopped(session, lost.queries, streams::open_ended);
  if (io::has_passed(deadline) || (!stopped.empty() && count_ >= retries_while_stopped)) {
    if (!stopped.empty()) error.text = "The sources of this query have no moment in common now. " + stopped;
    return false;
  }
  // A busy store keeps the stops that it shares with a slower one only on request.
  if (!lease_) {
    streams::LeasedCuts leased;
    for (const PersistentQuery* query : lost.queries)
      leased[result_id(session.backend.settings, *query).application] = {streams::NeededStops::any_older};
    lease_ = session.backend.cuts.lease(std::move(leased));
  }
  session.read_point->keep(nullptr);
  const kafka::BlockingScope blocking;
  io::wait_until(io::deadline_after(std::min(cut_retry_step * count_++, cut_check_interval)));
  return true;
}

}  // namespace highwater::sql
