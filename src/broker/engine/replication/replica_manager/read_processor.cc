#include "broker/engine/replication/replica_manager/read_processor.h"

#include <algorithm>
#include <utility>

#include "broker/engine/replication/replica_manager/read_wait.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

std::size_t readable_in(const std::vector<ReadOutcome>& outcomes) {
  std::size_t sum = 0;
  for (const ReadOutcome& outcome : outcomes) sum += outcome.readable;
  return sum;
}

}  // namespace

ReadProcessor::ReadProcessor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Deadlines& deadlines,
                             FollowerMonitor& followers, LeaderLease& lease, FetchMemory& memory)
    : reactor_(reactor),
      partitions_(partitions),
      deadlines_(deadlines),
      followers_(followers),
      lease_(lease),
      memory_(memory),
      reader_deps_{reactor, std::move(logger), partitions, leader_throttle_},
      tasks_(reactor.ready()) {}

void ReadProcessor::read(std::vector<ReadPart> parts, ReadOptions options, std::uint64_t watch,
                         Reply<std::vector<ReadOutcome>> reply) {
  ++reads_;
  const std::uint64_t id = ++last_;
  auto call = std::make_unique<Call>(*this, id, std::move(parts), options, std::move(reply));
  call->watch = watch;
  // The follower's own consumers wait for the high watermark. So does the router, which has no such deadline.
  if (!options.may_read_from_follower && watch == 0) call->watermark_deadline = reactor_.now() + watermark_delay;
  if (IdleReads* const session = sessions_.find(options.session); session != nullptr && watch == 0)
    join_session(*call, *session);
  if (options.replica >= 0) followers_.on_fetch(options.replica);
  if (options.replica >= 0 && options.has_arrived_now) note_fetches(*call);
  const bool waits_for_lease = !lease_.is_held() && needs_lease(*call);
  call->reading = waits_for_lease;
  calls_.emplace(id, std::move(call));
  if (waits_for_lease) return tasks_.spawn(serve_with_lease(id));
  serve(id, When::enough);
}

void ReadProcessor::join_session(Call& call, IdleReads& session) {
  for (const ReadPart& part : call.parts) session.remove(part.partition);
  // Neither is an event of the partitions.
  if (partitions_.is_stopping() || (call.options.replica < 0 && !lease_.is_held())) session.change_all();
  session.take_changed(call.parts);
  if (!call.options.has_arrived_now) return;
  if (call.options.replica >= 0 && session.replica() < 0 && session.watch() != nullptr)
    followers_.add_session(call.options.replica, session.watch());
  session.note_fetch(call.options, reactor_.now());
}

void ReadProcessor::note_idle(const Call& call, std::vector<ReadOutcome>& outcomes) {
  IdleReads* const session = sessions_.find(call.options.session);
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const ReadPart& part = outcomes[i].part = call.parts[i];
    if (session == nullptr || part.offset < outcomes[i].readable_end) continue;
    const auto serving = partitions_.serving(part.partition);
    if (!serving.has_value()) continue;
    Partition& partition = *(*serving)->partition;
    outcomes[i].is_idle = partition.is_idle(part, call.options, outcomes[i]);
    if (outcomes[i].is_idle) session->add(part, SeenPartition::of(partition, call.options.replica));
  }
}

// Followers are served, since their fetches are what confirms a write. So is a read that arrived under the lease.
bool ReadProcessor::needs_lease(const Call& call) const {
  if (call.options.replica >= 0 || !call.options.has_arrived_now) return false;
  return std::ranges::any_of(call.parts, [this](const ReadPart& part) {
    const auto serving = partitions_.serving(part.partition);
    return serving.has_value() && (*serving)->partition->may_be_replaced();
  });
}

io::Task<void> ReadProcessor::serve_with_lease(std::uint64_t id) {
  const bool is_held = co_await lease_.wait();
  Call& call = *calls_.at(id);
  call.reading = false;
  call.options.lacks_lease = !is_held;
  serve(id, When::enough);
}

void ReadProcessor::note_fetches(const Call& call) {
  for (const ReadPart& part : call.parts) {
    const auto serving = partitions_.serving(part.partition);
    if (serving.has_value()) (*serving)->partition->note_fetch(part, call.options);
  }
}

void ReadProcessor::note_response(const Call& call, std::vector<ReadOutcome>& outcomes) {
  followers_.on_answer(call.options.replica);
  if (call.watch != 0) return;  // the router re-reads before it responds
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const auto serving = partitions_.serving(call.parts[i].partition);
    if (serving.has_value() && outcomes[i].error == ErrorCode::none) {
      if (outcomes[i].has_offset_update)
        outcomes[i].may_defer_update = update_due(call, *(*serving)->partition) > reactor_.now();
      (*serving)->partition->note_sent(call.options.replica, outcomes[i]);
    }
    if (serving.has_value() && outcomes[i].file.length != 0)
      (*serving)->partition->integrity.sent_unchecked[call.options.replica] = call.parts[i].offset;
    if (leader_throttle_.covers(call.parts[i].partition)) leader_throttle_.record(outcomes[i].size(), reactor_.now());
  }
}

void ReadProcessor::cancel(std::uint64_t watch) {
  const auto found = std::ranges::find_if(calls_, [watch](const auto& entry) { return entry.second->watch == watch; });
  if (found == calls_.end()) return;
  found->second->cancelled = true;
  if (found->second->reading) return;
  unpark(found->first, *found->second);
  complete_or_park(found->first, std::vector<ReadOutcome>(found->second->parts.size()), When::at_once);
}

// The read may also be waiting for its files, or for a log to open.
void ReadProcessor::recall(ReadSessionId id, std::uint64_t number) {
  IdleReads* const session = sessions_.find(id);
  if (session == nullptr) return;
  session->recalled_read = number;
  if (session->parked_call != 0 && is_recalled(*calls_.at(session->parked_call)))
    serve(session->parked_call, When::at_once);
}

bool ReadProcessor::is_recalled(const Call& call) {
  const IdleReads* const session = sessions_.find(call.options.session);
  return session != nullptr && session->recalled_read == call.options.number;
}

void ReadProcessor::release(Partition& partition) {
  wake_idle(partition, Change::removal);
  for (const auto& [call, place] : std::vector(partition.parked))
    if (const auto read = calls_.find(call); read != calls_.end() && !read->second->reading) serve(call, When::at_once);
  partition.parked.clear();
}

void ReadProcessor::end_all() {
  sessions_.report_all();
  std::vector<std::uint64_t> waiting;
  for (const auto& [id, call] : calls_)
    if (!call->reading) waiting.push_back(id);
  for (const std::uint64_t id : waiting) {
    Call& call = *calls_.at(id);
    if (IdleReads* const session = sessions_.find(call.options.session); session != nullptr && call.watch == 0) {
      session->change_all();
      session->take_changed(call.parts);
    }
    std::vector<ReadOutcome> outcomes(call.parts.size());
    for (ReadOutcome& outcome : outcomes) outcome.error = ErrorCode::not_leader_or_follower;
    unpark(id, call);
    complete_or_park(id, std::move(outcomes), When::at_once);
  }
}

void ReadProcessor::serve(std::uint64_t id, When when) {
  Call& call = *calls_.at(id);
  // A call must not stay parked while it reads files: its partitions may be removed meanwhile.
  unpark(id, call);
  if (IdleReads* const session = sessions_.find(call.options.session); session != nullptr && session->has_changes()) {
    // A watch leaves them to the read that follows it.
    if (call.watch != 0) return complete_or_park(id, {}, When::at_once);
    session->take_changed(call.parts);
  }
  if (FetchMemory::Lease* const reservation = call.options.reservation; reservation != nullptr) {
    const NodeId replica = call.options.replica;
    const std::size_t bytes = memory_.allowance(replica, FetchMemory::wanted_by(call.parts, call.options));
    if (reservation->bytes() == 0) *reservation = memory_.try_reserve(replica, bytes).value_or(FetchMemory::Lease());
    call.options.memory_bytes = reservation->bytes();
  }
  partitions_read_ += call.parts.size();
  call.read = {.parts = call.parts, .options = call.options};
  PartitionReader reader(reader_deps_, call.read);
  if (reader.advance()) return end_read(id, when);
  call.reading = true;
  tasks_.spawn(read_from_files(id, std::move(reader), when));
}

io::Task<void> ReadProcessor::serve_with_memory(std::uint64_t id, std::size_t needs_bytes, When when) {
  Call& call = *calls_.at(id);
  const std::size_t bytes = memory_.allowance(call.options.replica, FetchMemory::wanted_by(call.parts, call.options));
  *call.options.reservation = co_await memory_.reserve(call.options.replica, bytes + needs_bytes);
  call.reading = false;
  serve(id, when);
}

io::Task<void> ReadProcessor::read_from_files(std::uint64_t id, PartitionReader reader, When when) {
  co_await PartitionReader::finish(std::move(reader));
  calls_.at(id)->reading = false;
  end_read(id, when);
}

void ReadProcessor::end_read(std::uint64_t id, When when) {
  Call& call = *calls_.at(id);
  call.seen = std::move(call.read.seen);
  complete_or_park(id, std::move(call.read.outcomes), when);
}

void ReadProcessor::complete_or_park(std::uint64_t id, std::vector<ReadOutcome> outcomes, When when) {
  Call& call = *calls_.at(id);
  FetchMemory::Lease* const reservation = call.options.reservation;
  if (const ReadOutcome* const lacking = reservation != nullptr ? lacking_memory(outcomes) : nullptr) {
    const std::size_t needs_bytes = lacking->needs_bytes;
    outcomes.clear();
    *reservation = {};
    call.reading = true;
    return tasks_.spawn(serve_with_memory(id, needs_bytes, when));
  }
  const std::size_t bytes = readable_in(outcomes);
  const bool has_parts = !call.parts.empty() || call.options.session != 0;
  const Instant until = waits_until(outcomes, bytes, call.options, first_update_due(call, outcomes));
  if (call.watch != 0 && lacking_memory(outcomes) != nullptr) when = When::at_once;
  if (when == When::enough && !partitions_.is_stopping() && !call.cancelled && has_parts && until > reactor_.now() &&
      !is_recalled(call)) {
    if (reservation != nullptr) *reservation = {};
    park(id, call, bytes, until);
    return;
  }
  if (reservation != nullptr) reservation->resize(size_of_all(outcomes));
  if (call.options.replica >= 0) note_response(call, outcomes);
  if (call.options.session != 0 && call.watch == 0) note_idle(call, outcomes);
  Reply<std::vector<ReadOutcome>> reply = std::move(call.reply);
  const Wake wake = call.cancelled ? Wake::no : Wake::now;
  calls_.erase(id);
  reply.complete(std::move(outcomes), wake);
}

// When a follower's fetch must complete to tell it of a new high watermark or log start.
Instant ReadProcessor::update_due(const Call& call, const Partition& partition) {
  const replica::Update update = pending_update(partition, call.options.replica);
  if (update == replica::Update::none) return Instant::never();
  return update == replica::Update::urgent ? Instant{} : call.watermark_deadline;
}

Instant ReadProcessor::first_update_due(const Call& call, const std::vector<ReadOutcome>& outcomes) const {
  Instant due = call.watermark_deadline;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    if (!outcomes[i].has_offset_update) continue;
    const auto serving = partitions_.serving(call.parts[i].partition);
    due = std::min(due, serving.has_value() ? update_due(call, *(*serving)->partition) : Instant{});
  }
  return due;
}

void ReadProcessor::park(std::uint64_t id, Call& call, std::size_t bytes, Instant until) {
  ++reads_parked_;
  call.bytes_found = bytes;
  call.bytes_since = 0;
  call.until = until;
  call.counted.assign(call.seen.size(), 0);
  const auto has_news = [&](SeenPartition& seen) { return is_gone(seen) || is_worth_reading(call, seen); };
  if (std::ranges::any_of(call.seen, has_news)) return serve(id, When::enough);
  call.parked = true;
  for (std::size_t i = 0; i < call.seen.size(); ++i) call.seen[i].partition->parked.push_back({id, i});
  deadlines_.set(call.until, call);
  IdleReads* const session = sessions_.find(call.options.session);
  if (session == nullptr) return;
  session->parked_call = id;
  if (park_on_changed(call, *session)) serve(id, When::enough);
}

// The parked call waits for the idle partitions that have changed, too. True if it is worth reading now.
bool ReadProcessor::park_on_changed(Call& call, IdleReads& session) {
  while (const SeenPartition* const changed = session.next_changed()) {
    if (is_gone(*changed)) return true;
    changed->partition->parked.push_back({call.id, call.seen.size()});
    call.counted.push_back(0);
    if (is_worth_reading(call, call.seen.emplace_back(*changed))) return true;
  }
  return false;
}

bool ReadProcessor::is_gone(const SeenPartition& seen) const {
  const auto serving = partitions_.serving(seen.id);
  return !serving.has_value() || (*serving)->partition.get() != seen.partition;
}

void ReadProcessor::unpark(std::uint64_t id, Call& call) {
  if (!std::exchange(call.parked, false)) return;
  call.withdraw();
  for (const SeenPartition& seen : call.seen)
    std::erase_if(seen.partition->parked, [id](const Partition::Parked& one) { return one.call == id; });
  IdleReads* const session = sessions_.find(call.options.session);
  if (session != nullptr && session->parked_call == id) session->parked_call = 0;
}

// DelayedFetch.tryComplete: enough bytes came, the leader changed, a segment was rolled, or the log went away.
bool ReadProcessor::is_worth_reading(Call& call, SeenPartition& seen) {
  ++partitions_read_;
  const Partition& partition = *seen.partition;
  if (partition.check_reader(no_epoch, call.options) != ErrorCode::none ||
      partition.leader_epoch() != seen.leader_epoch)
    return true;
  if (partition.store().segment_base_of(partition.store().end()) != seen.active_segment) return true;
  if (seen.remote_loads.has_value() && *seen.remote_loads != partition.remote_loads()) return true;
  const Instant due = update_due(call, partition);
  if (due <= reactor_.now()) return true;
  if (due < call.until) {
    call.until = due;
    if (call.parked) deadlines_.set(due, call);
  }
  if (call.options.isolation == Isolation::read_committed) {
    if (partition.last_stable_offset() == seen.last_stable_offset) return false;
    // How many bytes became stable by the end of a transaction is not counted: it is read again.
    if (seen.has_open_transaction) return true;
  }
  const std::uint64_t more = partition.visible_bytes(call.options.replica) - seen.visible_bytes;
  call.bytes_since += more - std::exchange(call.counted[static_cast<std::size_t>(&seen - call.seen.data())], more);
  return call.bytes_since != 0 && call.bytes_found + call.bytes_since >= call.options.min_bytes;
}

void ReadProcessor::wake_idle(Partition& partition, Change change) {
  std::erase_if(partition.idle_sessions, [&](ReadSessionId id) {
    IdleReads& session = *sessions_.find(id);
    if (change == Change::state && session.may_ignore_change(partition)) return false;
    session.on_change(partition);
    session.report();
    if (session.parked_call != 0 && (changed_sessions_.empty() || changed_sessions_.back() != id)) {
      changed_sessions_.push_back(id);
      reactor_.request_turn_end(*this);
    }
    return true;
  });
}

void ReadProcessor::on_change(Partition& partition) {
  if (HW_PLANTED("forgotten_wake_up")) return;
  wake_idle(partition, Change::state);
  if (partition.change_pending || partition.parked.empty()) return;
  partition.change_pending = true;
  changed_.push_back(partition.identity().id);
  reactor_.request_turn_end(*this);
}

void ReadProcessor::at_turn_end() {
  std::vector<std::uint64_t> due;
  for (const TopicPartition& id : std::exchange(changed_, {})) {
    HostedPartition* hosted = partitions_.find(id);
    if (hosted == nullptr || hosted->partition == nullptr) continue;
    hosted->partition->change_pending = false;
    for (const auto& [call_id, place] : hosted->partition->parked) {
      Call& call = *calls_.at(call_id);
      if (call.is_due || !is_worth_reading(call, call.seen[place])) continue;
      call.is_due = true;
      due.push_back(call_id);
    }
  }
  for (const ReadSessionId id : std::exchange(changed_sessions_, {})) {
    IdleReads* const session = sessions_.find(id);
    if (session == nullptr || session->parked_call == 0) continue;
    Call& call = *calls_.at(session->parked_call);
    if (call.is_due || !park_on_changed(call, *session)) continue;
    call.is_due = true;
    due.push_back(call.id);
  }
  for (const std::uint64_t id : due) {
    calls_.at(id)->is_due = false;
    serve(id, When::enough);
  }
}

void ReadProcessor::Call::on_deadline() {
  if (!reading) reads.serve(id, When::at_once);
}

}  // namespace highwater::engine
