#include "sql/runtime/answer_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/plan/step_order.h"
#include "sql/runtime/rows_topic.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds shortest_fill_check{50};
constexpr kafka::Milliseconds longest_fill_check{2000};
constexpr kafka::Milliseconds source_probe_interval{3000};

bool has_stopped(const PersistentQuery& query, const QueryHealth& health) {
  return query.paused || health.is_held || health.has_failed;
}

}  // namespace

Coverage AnswerWatch::Track::coverage(Instant since) const {
  if (!covered && !has_filled) return Coverage::partial;
  const bool is_on_cuts = cut_role != streams::CutRole::none;
  if (partial_at && (!covered || *covered < std::min(*partial_at, is_on_cuts ? Instant::never() : since)))
    return Coverage::partial;
  return behind_at && (!covered || *covered < since) ? Coverage::behind : Coverage::current;
}

AnswerWatch::AnswerWatch(const ServerSettings& settings, const CommandLog& commands, PersistentQueries& queries,
                         streams::CutLog& cuts, ClientsPtr clients, Logger log)
    : settings_(settings),
      commands_(commands),
      queries_(queries),
      cuts_(cuts),
      clients_(std::move(clients)),
      log_(std::move(log)),
      task_(settings.runtime.create_task([this] { return step(); })) {
  queries.on_reconciled(task_.waker());
}

void AnswerWatch::stop() {
  stop_.request_stop();
  task_.stop();
}

// A replacement has caught up before the switch, and takes over the faults that its readers have seen.
AnswerWatch::Track& AnswerWatch::track_of(const PersistentQuery& query) {
  const auto [entry, is_new] = tracks_.try_emplace(query.sequence);
  Track& track = entry->second;
  if (!is_new) return track;
  const auto replaced = query.predecessor ? tracks_.find(*query.predecessor) : tracks_.end();
  if (replaced == tracks_.end()) {
    track.behind_at = io::read_monotonic();
  } else {
    track.has_filled = true;
    track.has_faults = replaced->second.has_faults;
  }
  return track;
}

FaultsPtr AnswerWatch::faults_of(const PersistentQuery& query, const QueryHealth& health, const LogState& state) {
  FaultsPtr faults = faults_.of(query, health.faults.get(), state);
  if (!faults) return faults;
  const bool has_faults = !faults->list.empty() && !faults->present().empty();
  {
    const MutexLock lock(mutex_);
    Track& track = track_of(query);
    track.has_filled = track.has_filled || !faults->is_filling;
    if (query.stage == QueryStage::publishing) return faults;
    const bool has_repairs = std::exchange(track.repairs, faults->repairs).value_or(faults->repairs) != faults->repairs;
    const bool had_faults = std::exchange(track.has_faults, has_faults);
    if (!has_repairs && (has_faults || !had_faults)) return faults;
    lower(query, Coverage::partial);
  }
  if (writes_result(query)) refill(result_topic(settings_, query), Coverage::partial);
  task_.wake();
  return faults;
}

AnswerWatch::Progress AnswerWatch::progress_of(const PersistentQuery& query, Instant since) const {
  const MutexLock lock(mutex_);
  const auto found = tracks_.find(query.sequence);
  if (found == tracks_.end()) return {Coverage::partial, Track().progress};
  const Track& track = found->second;
  const Coverage coverage = track.coverage(since);
  return {coverage, coverage == Coverage::current ? "" : track.progress,
          query.stage == QueryStage::publishing && track.has_faults, track.floor};
}

std::optional<Duration> AnswerWatch::time_behind(const PersistentQuery& query) const {
  const MutexLock lock(mutex_);
  const auto found = tracks_.find(query.sequence);
  if (found == tracks_.end()) return std::nullopt;
  const Track& track = found->second;
  if (!track.behind_at) return Duration();
  const std::optional<Instant> as_of = std::max(track.left_at, track.covered);
  return as_of ? std::optional(io::read_monotonic() - *as_of) : std::nullopt;
}

bool AnswerWatch::was_shared(const PersistentQuery& query) const {
  const MutexLock lock(mutex_);
  const auto found = tracks_.find(query.sequence);
  return found != tracks_.end() && found->second.was_shared;
}

void AnswerWatch::follow_sharing(const PersistentQuery& query, const QueryHealth& health) {
  const bool is_shared = !health.faults || !health.faults->all();
  const MutexLock lock(mutex_);
  Track& track = track_of(query);
  track.was_shared = track.was_shared || is_shared;
  if (track.was_shared && !is_shared && !track.behind_at) lower(query, Coverage::behind);
}

void AnswerWatch::hurry(const PersistentQuery& query) {
  {
    const MutexLock lock(mutex_);
    track_of(query).is_hurried = true;
  }
  task_.wake();
}

void AnswerWatch::lower(const PersistentQuery& query, Coverage coverage) {
  Track& track = track_of(query);
  if (!track.behind_at) track.left_at = io::read_monotonic();
  track.behind_at = io::read_monotonic();
  track.progress = "It is catching up with its input.";
  if (coverage == Coverage::partial) track.partial_at = track.behind_at;
}

void AnswerWatch::refill(const std::string& topic, Coverage coverage) {
  const LogStatePtr state = commands_.state();
  std::multimap<std::string, const PersistentQuery*> readers;
  for (const auto& [id, query] : state->engine.queries())
    for (const AliasedSource& read : query.plan->analysis.sources)
      readers.emplace(input_topic(settings_, *query.plan, *read.source), &query);
  const MutexLock lock(mutex_);
  for (std::vector<std::string> pending{topic}; !pending.empty();) {
    const auto [first, end] = readers.equal_range(pending.back());
    pending.pop_back();
    for (auto reader = first; reader != end; ++reader) {
      pending.push_back(result_topic(settings_, *reader->second));
      lower(*reader->second, coverage);
    }
    readers.erase(first, end);
  }
  task_.wake();
}

kafka::Milliseconds AnswerWatch::step() {
  const kafka::BlockingScope blocking;
  const LogStatePtr state = commands_.state();
  const auto idle_writers = std::make_shared<std::set<std::string>>(*queries_.stopped());
  std::set<std::uint64_t> sequences;
  std::vector<std::pair<const PersistentQuery*, QueryHealth>> all;
  std::vector<const PersistentQuery*> shared;
  kafka::Milliseconds delay = kafka::Task::until_woken;
  for (const auto& [id, query] : state->engine.queries()) {
    sequences.insert(query.sequence);
    const QueryHealth& health = all.emplace_back(&query, queries_.health(query)).second;
    const bool is_stopped = has_stopped(query, health);
    const streams::CutRole role = cuts_.role_of(application_id(settings_, query));
    const bool follows_cuts = role == streams::CutRole::follows;
    {
      const MutexLock lock(mutex_);
      if (std::exchange(track_of(query).cut_role, role) != role) fills_.erase(query.sequence);
    }
    if (role != streams::CutRole::none) delay = source_probe_interval;
    if (role == streams::CutRole::marks && !is_stopped) follow_sharing(query, health);
    if (health.faults)
      health.faults->set_reads(role == streams::CutRole::none ? FaultLedger::Reads::state
                                                              : FaultLedger::Reads::commits);
    if (follows_cuts && !is_stopped && health.faults && !health.faults->all()) shared.push_back(&query);
    if (is_stopped) faults_of(query, health, *state);
    if (is_stopped ? stopped_.insert(query.sequence).second : stopped_.erase(query.sequence) > 0) {
      fills_.erase(query.sequence);
      if (!is_stopped) refill(result_topic(settings_, query), Coverage::behind);
      const MutexLock lock(mutex_);
      lower(query, Coverage::behind);
    }
    // Its readers can catch up with the rows that it has, unless those are partial.
    if (is_stopped && progress_of(query, Instant::never()).coverage != Coverage::partial)
      idle_writers->insert(application_id(settings_, query));
  }
  for (const auto& [query, health] : all)
    if (!stop_.stop_requested()) delay = std::min(delay, follow(*query, health, *state, idle_writers));
  if (!shared.empty() && io::has_passed(next_probe_) && !stop_.stop_requested()) probe_sources(shared, *state);
  if (shared.empty() && fills_.empty()) stable_.close();
  // A reader may already know a later state.
  const std::uint64_t newest = sequences.empty() ? 0 : *sequences.rbegin();
  const auto has_ended = [&](const auto& entry) { return !sequences.contains(entry.first) && entry.first <= newest; };
  std::erase_if(fills_, [&](const auto& entry) { return !sequences.contains(entry.first); });
  std::erase_if(stopped_, [&](std::uint64_t sequence) { return !sequences.contains(sequence); });
  faults_.keep_only(sequences);
  const MutexLock lock(mutex_);
  std::erase_if(tracks_, has_ended);
  return delay;
}

const PersistentQuery* AnswerWatch::writer_on_cuts(const std::string& topic, const LogState& state) const {
  const PersistentQuery* found = nullptr;
  for (const auto& [id, query] : state.engine.queries()) {
    if (!writes_result(query) || result_topic(settings_, query) != topic) continue;
    if (queries_.stopped()->contains(application_id(settings_, query))) continue;
    if (std::exchange(found, &query) != nullptr) return nullptr;
  }
  return found != nullptr && cuts_.is_member(application_id(settings_, *found)) ? found : nullptr;
}

// The workers of a server that hangs or has died notice no input, so without this their views would seem current.
void AnswerWatch::probe_sources(const std::vector<const PersistentQuery*>& readers, const LogState& state) {
  std::set<std::string> topics;
  for (const PersistentQuery* reader : readers)
    for (const SourceRead& read : source_reads(*reader->plan))
      topics.insert(input_topic(settings_, *read.reader, *read.source));
  std::erase_if(topics, [&](const std::string& topic) { return writer_on_cuts(topic, state) != nullptr; });
  if (const SqlResult<streams::Ends> ends = stable_.of(topics)) cuts_.observe(*ends);
  next_probe_ = io::deadline_after(source_probe_interval / 2);
}

SqlResult<std::string> AnswerWatch::check(const PersistentQuery& query, const Track& track, const LogState& state,
                                          const ApplicationIds& stopped, CatchUp& catch_up) {
  streams::Writers writers = TopicWriters(settings_, state, stopped).upstream_of(*query.plan);
  if (track.cut_role == streams::CutRole::none) return catch_up.check(query, std::move(writers), settings_, *clients_);
  if (track.cut_role == streams::CutRole::marks)
    return catch_up.check_marks(query, std::move(writers), settings_, cuts_, *clients_);
  CutInputs inputs{.result = result_id(settings_, query), .writers = std::move(writers)};
  // A correction needs a new cut, whatever has stopped.
  const bool needs_correction = track.partial_at && track.covered < track.partial_at;
  std::set<std::string> followed;
  for (std::vector<const PersistentQuery*> pending{&query}; !pending.empty();) {
    const std::vector<SourceRead> reads = source_reads(*pending.back()->plan);
    pending.pop_back();
    for (const SourceRead& read : reads) {
      const std::string topic = input_topic(settings_, *read.reader, *read.source);
      if (!followed.insert(topic).second) continue;
      const PersistentQuery* writer = writer_on_cuts(topic, state);
      if (writer == nullptr) {
        inputs.sources.insert(topic);
        continue;
      }
      streams::ResultId id = result_id(settings_, *writer);
      if (!needs_correction && stopped->contains(id.application))
        inputs.idle.push_back(std::move(id));
      else if (cuts_.role_of(id.application) == streams::CutRole::marks)
        inputs.marked[topic] = std::move(id.application);
      else
        pending.push_back(writer);
    }
  }
  SqlResult<std::string> remaining = catch_up.check(inputs, cuts_, stable_, *clients_);
  const std::int64_t lag = remaining && !remaining->empty() ? queries_.report(query).status.lag : 0;
  if (lag > 0) *remaining += fmt::format(" It has {} records to read on this server.", lag);
  return remaining;
}

kafka::Milliseconds AnswerWatch::follow(const PersistentQuery& query, const QueryHealth& health, const LogState& state,
                                        const ApplicationIds& stopped) {
  const Track before = [&] {
    const MutexLock lock(mutex_);
    Track& track = track_of(query);
    Track copy = track;
    track.is_hurried = false;
    return copy;
  }();
  const Instant now = io::read_monotonic();
  // A server that starts later must know that the result is partial.
  if (health.faults && before.partial_at && before.coverage(Instant::never()) == Coverage::partial)
    health.faults->begin_filling();
  if (!before.behind_at || query.paused || health.is_held) return kafka::Task::until_woken;
  Fill& fill = fills_.try_emplace(query.sequence, Fill{{}, now, now}).first->second;
  if (!before.is_hurried && now < fill.next_check)
    return std::max(io::time_until(fill.next_check), kafka::Milliseconds(1));
  // A long fill is checked less often, since each check asks the brokers.
  const auto delay =
      std::clamp(kafka::Milliseconds((now - fill.began).ms() / 4), shortest_fill_check, longest_fill_check);
  SqlResult<std::string> remaining = Track().progress;
  if (queries_.running(query) && !health.has_failed) {
    // The repairs so far precede this round.
    if (!before.repairs) faults_of(query, health, state);
    remaining = check(query, before, state, stopped, fill.catch_up);
  }
  fill.next_check = io::deadline_after(delay);
  std::optional<Instant> covered = fill.catch_up.covered();
  // The query may work without the rights that this needs, and must not be doubted for ever.
  if (!remaining && remaining.error().kind == ErrorKind::denied) {
    log_.warn("Cannot determine the progress of query {}, so reads do not wait while it reads its initial input: {}",
              query.id, remaining.error().text);
    remaining = "";
    covered = io::read_monotonic();
  }
  const bool is_alone = health.faults && health.faults->all();
  bool is_whole = false, is_current = false;
  {
    const MutexLock lock(mutex_);
    Track& track = track_of(query);
    // A server that has just started cannot know of the faults that ended before.
    if (covered && (!track.covered || track.covered < track.partial_at)) track.floor = fill.catch_up.covered_cut();
    if (covered) track.covered = covered;
    is_current = remaining && remaining->empty() && covered >= track.behind_at;
    if (is_current) track.behind_at.reset();
    if (is_current && is_alone) track.was_shared = false;
    if (!remaining || !remaining->empty()) track.progress = remaining.value_or("Its progress is unknown.");
    is_whole = covered && track.coverage(Instant::never()) != Coverage::partial;
  }
  if (is_whole && health.faults) health.faults->end_filling();
  if (is_current) fills_.erase(query.sequence);
  return is_current ? kafka::Task::until_woken : delay;
}

}  // namespace highwater::sql
