#include "broker/engine/log/journal/journal_link.h"

#include <utility>

#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// Between two requests to create journal 0, which may keep failing.
constexpr Duration question_interval = Duration::from_ms(100);

}  // namespace

JournalLink::JournalLink(Journal& journal, std::shared_ptr<JournalGroup> group, std::size_t core)
    : journal_(journal), group_(std::move(group)), core_(core), tasks_(journal.reactor_.ready()) {
  group_->set_link(core_, this);
}

// A proxy calls the journal when it is destroyed, and that may call note_failed().
JournalLink::~JournalLink() {
  group_->set_link(core_, nullptr);
  is_closed_ = true;
  for (auto& [core, other] : others_) other.proxies.clear();
}

bool JournalLink::forwards() const {
  const std::size_t number = group_->number_of(core_);
  return number != 0 && number >= group_->journals();
}

io::Task<void> JournalLink::stop() {
  if (std::exchange(is_stopped_, true) || !group_->note_stopped()) co_return;
  for (std::size_t core = 0; core < group_->cores(); ++core) {
    closing_.begin();
    group_->post(core, [group = group_, caller = core_](JournalLink* link) {
      if (link != nullptr) return link->tasks_.spawn(link->close_for(caller));
      note_closed(*group, caller);
    });
  }
  co_await closing_.wait(journal_.reactor_);
}

io::Task<void> JournalLink::close_for(std::size_t core) {
  is_closed_ = true;
  co_await journal_.close();
  note_closed(*group_, core);
}

void JournalLink::note_closed(JournalGroup& group, std::size_t caller) {
  group.post(caller, [](JournalLink* link) {
    if (link != nullptr) link->closing_.end();
  });
}

void JournalLink::wake() {
  if (!is_closed_) journal_.reactor_.request_turn_end(*this);
}

// Logs append from their own hooks, so the messages leave behind all the hooks that are requested now.
void JournalLink::at_turn_end() {
  is_deferred_ = !is_deferred_;
  if (is_deferred_) return journal_.reactor_.request_turn_end(*this);
  if (!calls_.empty()) {
    const std::size_t writer = group_->writer_of(group_->number_of(core_) % group_->journals());
    ++journal_.counters_.messages;
    group_->post(writer, [from = core_, calls = std::exchange(calls_, {})](JournalLink* link) mutable {
      if (link != nullptr) link->take_calls(from, std::move(calls));
    });
  }
  const bool tells_all = std::exchange(is_failure_untold_, false);
  for (auto& [core, other] : others_) {
    if (!tells_all && other.replies.outcomes.empty() && other.replies.sync_requests.empty()) continue;
    other.replies.failure = journal_.failure();
    ++journal_.counters_.messages;
    group_->post(core, [replies = std::exchange(other.replies, {})](JournalLink* link) mutable {
      if (link != nullptr) link->take_replies(std::move(replies));
    });
  }
}

// -- On a core that forwards

io::Future<JournalOutcome> JournalLink::submit(JournaledLog& log, const EncodedJournalEntry& entry,
                                               std::vector<Slice> batches) {
  if (is_stopped_ || !journal_.failure().empty()) return io::Future<JournalOutcome>::ready(JournalOutcome::failed);
  // Journal 0 may have been created since the caller asked forwards().
  if (group_->journals() == 0 || !forwards()) {
    ask_for_decision();
    return io::Future<JournalOutcome>::ready(JournalOutcome::unavailable);
  }
  if (log.forwarded_id_ == 0) log.forwarded_id_ = ++last_id_;
  auto [promise, future] = journal_.reactor_.make_future<JournalOutcome>();
  Forwarded& forwarded = forwarded_[log.forwarded_id_];
  forwarded.log = &log;
  forwarded.promise = std::move(promise);
  if (!entry.is_release()) forwarded.has_entries = forwarded.may_be_unsynced = true;
  forward({Call::Kind::submit, log.forwarded_id_, entry, std::move(batches)});
  return std::move(future);
}

void JournalLink::ask_for_decision() {
  const Instant now = journal_.reactor_.now();
  if (now < next_question_at_) return;
  next_question_at_ = now + question_interval;
  group_->post(group_->writer_of(0), [](JournalLink* link) {
    if (link != nullptr) link->journal_.begin_creation();
  });
}

void JournalLink::forward(Call call) {
  if (is_stopped_) return;
  calls_.push_back(std::move(call));
  wake();
}

void JournalLink::note_synced(const JournaledLog& log) {
  Forwarded& forwarded = forwarded_.at(log.forwarded_id_);
  if (!std::exchange(forwarded.may_be_unsynced, false)) return;
  forwarded.is_asked_to_sync = false;
  ++forwarded.syncs;
  forward({Call::Kind::synced, log.forwarded_id_});
}

// Only in answer to a request. Otherwise the writer could take it for the answer to one that is still under way.
void JournalLink::note_request_synced(const JournaledLog& log) {
  if (std::exchange(forwarded_.at(log.forwarded_id_).is_asked_to_sync, false))
    forward({Call::Kind::request_synced, log.forwarded_id_});
}

void JournalLink::note_fenced(const JournaledLog& log) { forward({Call::Kind::fenced, log.forwarded_id_}); }

void JournalLink::forget(const JournaledLog& log) {
  forwarded_.erase(log.forwarded_id_);
  forward({Call::Kind::destroyed, log.forwarded_id_});
}

bool JournalLink::has_entries(const JournaledLog& log) const { return forwarded_.at(log.forwarded_id_).has_entries; }

void JournalLink::take_replies(Replies replies) {
  if (!replies.failure.empty()) journal_.fail(std::move(replies.failure));
  for (const Outcome& outcome : replies.outcomes) {
    const auto found = forwarded_.find(outcome.log);
    if (found == forwarded_.end()) continue;
    if (outcome.is_release && outcome.outcome == JournalOutcome::durable) found->second.has_entries = false;
    found->second.promise.complete(outcome.outcome);
  }
  for (const SyncRequest& request : replies.sync_requests) {
    const auto found = forwarded_.find(request.log);
    // A note_synced() that has crossed the request answers it. The log may be closed by now.
    if (found == forwarded_.end() || found->second.syncs != request.syncs) continue;
    found->second.is_asked_to_sync = found->second.may_be_unsynced = true;
    found->second.log->request_sync_();
  }
}

// -- On a core that writes

void JournalLink::take_calls(std::size_t core, std::vector<Call> calls) {
  std::map<std::uint64_t, Proxy>& proxies = others_[core].proxies;
  for (Call& call : calls) {
    if (call.kind == Call::Kind::submit) {
      submit_for(core, std::move(call));
      continue;
    }
    Proxy& proxy = proxies.at(call.log);
    if (call.kind == Call::Kind::synced) {
      ++proxy.syncs;
      proxy.log->note_synced();
    } else if (call.kind == Call::Kind::request_synced) {
      proxy.log->note_request_synced();
    } else if (call.kind == Call::Kind::fenced) {
      proxy.log->note_fenced();
    } else {
      proxy.log.reset();
      proxies.erase(call.log);
    }
  }
}

void JournalLink::submit_for(std::size_t core, Call call) {
  OtherCore& other = others_[core];
  Proxy& proxy = other.proxies[call.log];
  if (proxy.log == nullptr) {
    proxy.log = std::make_unique<JournaledLog>(journal_, call.entry.partition, [this, &other, &proxy, id = call.log] {
      other.replies.sync_requests.push_back({id, proxy.syncs});
      wake();
    });
  }
  const Outcome outcome{.log = call.log, .is_release = call.entry.is_release()};
  auto future =
      outcome.is_release ? proxy.log->release() : journal_.submit(*proxy.log, call.entry, std::move(call.batches));
  if (HW_PLANTED("journal_forwarded_ack_early") && !future.is_ready())
    future = io::Future<JournalOutcome>::ready(JournalOutcome::durable);
  tasks_.spawn(reply_when_ready(core, outcome, std::move(future)));
}

io::Task<void> JournalLink::reply_when_ready(std::size_t core, Outcome outcome, io::Future<JournalOutcome> future) {
  outcome.outcome = co_await std::move(future);
  others_[core].replies.outcomes.push_back(outcome);
  wake();
}

void JournalLink::note_failed() {
  is_failure_untold_ = true;
  wake();
}

}  // namespace highwater::engine
