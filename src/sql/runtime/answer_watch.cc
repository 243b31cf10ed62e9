#include "sql/runtime/answer_watch.h"

#include <algorithm>
#include <utility>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds shortest_fill_check{50};
constexpr kafka::Milliseconds longest_fill_check{2000};
constexpr kafka::Milliseconds note_retry{5000};
constexpr kafka::Milliseconds shortest_quiet_time{500};
constexpr kafka::Milliseconds longest_quiet_time{600'000};
constexpr const char* fill_starts = "It is starting.";

bool is_filled_first(const PersistentQuery& query) {
  return query.target->is_view || query.kind == PersistentQuery::Kind::source_table;
}

}  // namespace

AnswerWatch::AnswerWatch(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries,
                         ClientsPtr clients, Logger log)
    : settings_(settings),
      commands_(commands),
      queries_(queries),
      clients_(std::move(clients)),
      log_(std::move(log)),
      run_(crypto::encode_base64(crypto::secure_random(9))),
      task_(settings.runtime.create_task([this] { return step(); })) {
  queries.on_reconciled(task_.waker());
}

void AnswerWatch::stop() {
  stop_.request_stop();
  task_.stop();
}

bool AnswerWatch::has_open_notes() const { return has_open_notes_; }

void AnswerWatch::finish_notes() {
  for (const auto& [group, note] : notes_) {
    const OpenErrors last{note.counter.open_errors()};
    if (last != note.noted && (!commands_.healthy() || !commands_.note_open_errors(group, run_, last)))
      return log_.warn("Cannot record how many rows of {} have errors, so its readers will always be warned", group);
  }
}

bool AnswerWatch::has_failed_rows(const PersistentQuery& query, const QueryHealth& health,
                                  const LogState& state) const {
  std::int64_t count = health.open_errors;
  const auto runs =
      state.open_errors.empty() ? state.open_errors.end() : state.open_errors.find(application_id(settings_, query));
  if (runs == state.open_errors.end()) return count != 0;
  for (const auto& [run, errors] : runs->second) {
    if (run == run_) continue;
    if (errors.is_changing) return true;
    count += errors.count;
  }
  return count != 0;
}

void AnswerWatch::refill(const std::string& topic) {
  const LogStatePtr state = commands_.state();
  std::multimap<std::string_view, const PersistentQuery*> readers;
  for (const auto& [id, query] : state->engine.queries())
    for (const AliasedSource& read : query.plan->analysis.sources) readers.emplace(read.source->topic, &query);
  const MutexLock lock(mutex_);
  for (std::vector<std::string_view> pending{topic}; !pending.empty();) {
    const auto [first, end] = readers.equal_range(pending.back());
    pending.pop_back();
    for (auto reader = first; reader != end; ++reader) {
      const PersistentQuery& query = *reader->second;
      pending.push_back(query.target->topic);
      progress_[query.sequence] = "Its connector has just caught up.";
      refilled_.insert(query.sequence);
    }
    readers.erase(first, end);
  }
  task_.wake();
}

std::string AnswerWatch::fill_progress(const PersistentQuery& query) const {
  if (!is_filled_first(query)) return {};
  const MutexLock lock(mutex_);
  const auto found = progress_.find(query.sequence);
  return found == progress_.end() ? fill_starts : found->second;
}

void AnswerWatch::await_fill(const PersistentQuery& query, Instant deadline) {
  while (!fill_progress(query).empty() && !io::has_passed(deadline) && !stop_.stop_requested()) {
    {
      const MutexLock lock(mutex_);
      awaited_.insert(query.sequence);
    }
    task_.wake();
    const kafka::BlockingScope blocking;
    io::wait_until(io::deadline_after(shortest_fill_check));
  }
}

kafka::Milliseconds AnswerWatch::step() {
  const kafka::BlockingScope blocking;
  const LogStatePtr state = commands_.state();
  kafka::Milliseconds delay = kafka::Task::until_woken;
  std::set<std::uint64_t> sequences;
  std::set<std::string> groups;
  for (const auto& [id, query] : state->engine.queries()) {
    if (stop_.stop_requested()) return delay;
    sequences.insert({query.sequence, query.latest().sequence});
    const QueryHealth health = queries_.health(query);
    const bool is_being_replaced = query.successor && queries_.running(query.latest());
    if (query.paused) fills_.erase(query.sequence);
    {
      const MutexLock lock(mutex_);
      // A query that has stopped must catch up again. A replacement does so before the switch.
      if (query.paused || health.is_held || health.has_failed) progress_.erase(query.sequence);
      if (is_being_replaced) progress_[query.latest().sequence] = "";
    }
    if (!fill_progress(query).empty()) delay = std::min(delay, follow_fill(query, *state));
    for (const PersistentQuery* version : {&query, query.successor.get()}) {
      if (version == nullptr) continue;
      delay = std::min(delay, note_open_errors(*version));
      if (!notes_.empty()) groups.insert(application_id(settings_, *version));
    }
    if (!note_record_errors(query, *state) || !note_record_errors(query.latest(), *commands_.state()))
      delay = std::min(delay, note_retry);
  }
  const auto has_ended = [&](const auto& entry) { return !sequences.contains(entry.first); };
  std::erase_if(fills_, has_ended);
  std::erase_if(notes_, [&](const auto& entry) { return !groups.contains(entry.first); });
  has_open_notes_ = std::ranges::any_of(notes_, [](const auto& entry) { return entry.second.noted.is_changing; });
  const MutexLock lock(mutex_);
  std::erase_if(progress_, has_ended);
  std::erase_if(awaited_, [&](std::uint64_t sequence) { return !sequences.contains(sequence); });
  std::erase_if(refilled_, [&](std::uint64_t sequence) { return !sequences.contains(sequence); });
  return delay;
}

// The quiet time doubles while errors come and go, which bounds the growth of the command topic.
kafka::Milliseconds AnswerWatch::note_open_errors(const PersistentQuery& query) {
  const std::optional<RecordErrorCounter> counter = queries_.record_errors(query);
  // A lasting error makes its readers warn anyway.
  if (!counter || counter->has_any()) return kafka::Task::until_woken;
  const std::string group = application_id(settings_, query);
  const bool is_known = notes_.contains(group);
  if (!is_known || !notes_.at(group).noted.is_changing) counter->acknowledge();
  if (counter->has_any()) return kafka::Task::at_once;
  const std::int64_t count = counter->open_errors();
  if (count == 0 && !is_known) return kafka::Task::until_woken;
  Note& note = notes_.try_emplace(group, Note{*counter}).first->second;
  const Instant now = io::read_monotonic();
  const auto since = [&](Instant time) { return kafka::Milliseconds((now - time).ms()); };
  if (std::exchange(note.seen, count) != count) note.seen_at = now;
  const OpenErrors next{count, !note.noted.is_changing};
  const bool is_due = note.noted.is_changing ? since(note.seen_at) >= note.quiet_time : count != note.noted.count;
  if (is_due) {
    if (!commands_.healthy() || !commands_.note_open_errors(group, run_, next)) return note_retry;
    note.noted = next;
    if (!next.is_changing) note.settled_at = now;
    if (next.is_changing)
      note.quiet_time = note.quiet_time.count() == 0 || since(note.settled_at) > longest_quiet_time
                            ? shortest_quiet_time
                            : std::min(2 * note.quiet_time, longest_quiet_time);
  }
  return is_due || note.noted.is_changing ? shortest_quiet_time : kafka::Task::until_woken;
}

bool AnswerWatch::note_record_errors(const PersistentQuery& query, const LogState& state) {
  if (!queries_.health(query).has_record_errors) return true;
  const std::string group = application_id(settings_, query);
  if (state.record_errors.contains(group) || !commands_.healthy()) return true;
  const SqlResult<void> noted = commands_.note_record_errors(group, queries_.report(query).record_errors);
  if (!noted) log_.warn("Cannot record yet that query {} has skipped records: {}", query.id, noted.error().text);
  return noted.has_value();
}

kafka::Milliseconds AnswerWatch::follow_fill(const PersistentQuery& query, const LogState& state) {
  if (query.paused) return kafka::Task::until_woken;
  const Instant now = io::read_monotonic();
  if (const MutexLock lock(mutex_); refilled_.erase(query.sequence) > 0) fills_.erase(query.sequence);
  Fill& fill = fills_.try_emplace(query.sequence, Fill{{}, now, now}).first->second;
  {
    const MutexLock lock(mutex_);
    if (awaited_.erase(query.sequence) > 0) fill.next_check = now;
  }
  if (!io::has_passed(fill.next_check)) return std::max(io::time_until(fill.next_check), kafka::Milliseconds(1));
  // A long fill is checked less often, since each check asks the brokers.
  const auto delay =
      std::clamp(kafka::Milliseconds((now - fill.began).ms() / 4), shortest_fill_check, longest_fill_check);
  SqlResult<std::string> remaining = fill_starts;
  if (const QueryHealth health = queries_.health(query);
      queries_.running(query) && !health.is_held && !health.has_failed) {
    streams::Writers writers = TopicWriters(settings_, state, queries_.stopped()).upstream_of(*query.plan);
    remaining = fill.catch_up.check(query, std::move(writers), settings_, *clients_);
  }
  fill.next_check = io::deadline_after(delay);
  // The query may work without the rights that this needs, and must not be doubted for ever.
  if (!remaining && remaining.error().kind == ErrorKind::denied) {
    log_.warn(
        "Cannot determine the progress of query {}, so results are not marked as incomplete while it reads its initial "
        "input: {}",
        query.id, remaining.error().text);
    remaining = "";
  }
  const bool is_done = remaining && remaining->empty();
  if (is_done) fills_.erase(query.sequence);
  const MutexLock lock(mutex_);
  if (refilled_.contains(query.sequence)) return kafka::Task::at_once;
  progress_[query.sequence] = remaining.value_or("Its progress is unknown.");
  return is_done ? kafka::Task::until_woken : delay;
}

}  // namespace highwater::sql
