#include "broker/engine/replication/replica_manager/read_processor.h"

#include <algorithm>
#include <utility>

#include "broker/engine/replication/partition/remote_reader.h"
#include "broker/engine/replication/replica_manager/read_wait.h"
#include "broker/machines/log/mirror_batches.h"
#include "broker/machines/replica/follower_update.h"
#include "broker/recovery/integrity/checked_read.h"
#include "broker/recovery/integrity/epoch_check.h"
#include "broker/recovery/integrity/refused_read.h"
#include "common/foundation/base/planted.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

// The default of replica.lag.time.max.ms. A follower that is not throttled needs far less to join the ISR.
constexpr Duration joining_time_max = Duration::from_seconds(30);

std::size_t readable_in(const std::vector<ReadOutcome>& outcomes) {
  std::size_t sum = 0;
  for (const ReadOutcome& outcome : outcomes) sum += outcome.readable;
  return sum;
}

SeenPartition look_at(Partition& partition, NodeId reader) {
  return {.id = partition.identity().id,
          .partition = &partition,
          .leader_epoch = partition.leader_epoch(),
          .stable = partition.last_stable_offset(),
          .segment = partition.store().segment_base_of(partition.store().end()),
          .visible = partition.visible_bytes(reader),
          .holds_undecided = partition.last_stable_offset() < partition.high_watermark()};
}

// Kafka's limits: the first partition that has data gives its first batch whole, later ones fit what is left (KIP-74).
class Budget {
 public:
  explicit Budget(const ReadOptions& options)
      : left_(options.max_bytes), memory_(options.memory_bytes), may_stay_in_file_(options.may_stay_in_file) {}

  ReadLimits limits(const ReadPart& part, Offset upper) const {
    ReadLimits limits;
    limits.from = part.offset;
    limits.upper = upper;
    limits.max_bytes = std::min({part.max_bytes, left_, memory_});
    limits.memory_bytes = memory_;
    limits.may_stay_in_file = may_stay_in_file_;
    limits.first = used_ ? ReadLimits::FirstBatch::within_limit : ReadLimits::FirstBatch::whole;
    return limits;
  }
  // If a limit or the end of a segment stopped the read, there is at least what the client's limits allow.
  std::size_t readable(const ReadPart& part, const LogRead& found, Offset upper) const {
    return found.next_offset < upper ? std::max(found.bytes, std::min(part.max_bytes, left_)) : found.bytes;
  }
  void took(const LogRead& found) {
    used_ = used_ || found.bytes != 0 || found.needs_bytes != 0;
    left_ -= std::min(left_, found.bytes);
    memory_ -= std::min(memory_, found.bytes);
  }

 private:
  std::size_t left_;
  std::size_t memory_;
  bool may_stay_in_file_;
  bool used_ = false;
};

// Returns false if the read continues in the local log, from `limits.from`.
bool read_remote(RemoteReader* reader, const Partition& partition, const ReadPart& part, ReadLimits& limits,
                 Isolation isolation, Budget& budget, ReadOutcome& outcome) {
  auto read = reader != nullptr ? reader->try_read(partition, limits, isolation)
                                : std::unexpected(ErrorCode::kafka_storage_error);
  if (!read.has_value()) {
    outcome = {};
    outcome.error = read.error();
    return true;
  }
  if (read->state == RemoteRead::State::local) {
    limits.from = partition.store().local_start();
    return false;
  }
  outcome.awaits_remote = read->state == RemoteRead::State::loading;
  if (outcome.awaits_remote) return true;
  outcome.readable = budget.readable(part, read->found, limits.upper);
  budget.took(read->found);
  outcome.records = std::move(read->found.slices);
  outcome.aborted = std::move(read->aborted);
  return true;
}

// Without a reservation nothing is read. The size of the first batch is a guess.
bool lacks_memory(const ReadPart& part, const ReadOptions& options, Offset upper, ReadOutcome& outcome) {
  if (options.memory_bytes != 0 || part.offset >= upper) return false;
  outcome.needs_bytes = std::clamp<std::size_t>(part.max_bytes, 1, 1 << 20);
  return true;
}

// If a consumer's read has found nothing but a mirror's empty batches, and the log goes on: the offset behind them. On
// such a response, kafka-go returns to the start of the partition.
std::optional<Offset> end_of_lone_gap(const Partition& partition, const ReadOptions& options,
                                      const ReadOutcome& outcome) {
  if (options.replica != no_node) return std::nullopt;
  Offset last = no_offset;
  for (const Slice& slice : outcome.records) {
    records::BatchScanner scanner(slice.view());
    while (const auto batch = scanner.next()) {
      if (!batch->has_header() || !log::is_mirrored_gap(batch->view())) return std::nullopt;
      last = batch->view().last_offset();
    }
    if (scanner.end() != records::ScanEnd::clean) return std::nullopt;
  }
  return last >= 0 && last < partition.store().end() - 1 ? std::optional(last + 1) : std::nullopt;
}

// Prepares the read of `part` to be repeated behind such batches.
bool skip_lone_gap(const Partition& partition, const ReadOptions& options, ReadPart& part, ReadOutcome& outcome) {
  const std::optional<Offset> end = end_of_lone_gap(partition, options, outcome);
  if (!end.has_value() || *end <= part.offset) return false;
  part.offset = *end;
  part.last_fetched_epoch = no_epoch;
  outcome = {};
  return true;
}

}  // namespace

ReadProcessor::ReadProcessor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Deadlines& deadlines,
                             FollowerMonitor& followers, LeaderLease& lease, FetchMemory& memory)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      deadlines_(deadlines),
      followers_(followers),
      lease_(lease),
      memory_(memory),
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
    if (outcomes[i].is_idle) session->add(part, look_at(partition, call.options.replica));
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

// A throttled follower gets no records for the partition and fetches again.
bool ReadProcessor::is_throttled(const Partition& partition, const ReadOptions& options) {
  if (options.is_window_full) return true;
  if (options.replica < 0 || !leader_throttle_.covers(partition.identity().id)) return false;
  const replica::Leader& leader = *partition.leader();
  if (leader.in_sync().may_have(options.replica)) return false;
  // The high watermark also waits for a follower that has just caught up, so throttling it would stall the writes.
  const replica::Follower* const follower = leader.find_follower(options.replica);
  if (follower != nullptr && follower->is_caught_up(partition.store().end(), reactor_.now(), joining_time_max))
    return false;
  return leader_throttle_.is_exceeded(reactor_.now());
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
  note_seen(call);
  std::vector<ReadOutcome> outcomes;
  if (read_from_memory(call, outcomes)) {
    complete_or_park(id, std::move(outcomes), when);
    return;
  }
  call.reading = true;
  tasks_.spawn(read_from_files(id, when));
}

io::Task<void> ReadProcessor::serve_with_memory(std::uint64_t id, std::size_t needs_bytes, When when) {
  Call& call = *calls_.at(id);
  const std::size_t bytes = memory_.allowance(call.options.replica, FetchMemory::wanted_by(call.parts, call.options));
  *call.options.reservation = co_await memory_.reserve(call.options.replica, bytes + needs_bytes);
  call.reading = false;
  serve(id, when);
}

bool ReadProcessor::read_from_memory(const Call& call, std::vector<ReadOutcome>& outcomes) {
  Budget budget(call.options);
  outcomes.resize(call.parts.size());
  for (std::size_t i = 0; i < call.parts.size(); ++i) {
    const ReadPart& part = call.parts[i];
    const auto serving = partitions_.serving(part.partition);
    if (!serving.has_value()) {
      outcomes[i].error = serving.error();
      continue;
    }
    if (call.options.replica == repairing_replica && is_refused(**serving)) return false;
    Partition& partition = *(*serving)->partition;
    const Partition::ReadBounds bounds = partition.prepare_read(part, call.options, outcomes[i]);
    if (call.options.replica >= 0 && outcomes[i].diverging.has_value()) return false;  // see check_divergence()
    if (!bounds.readable || is_throttled(partition, call.options)) continue;
    if (lacks_memory(part, call.options, bounds.upper, outcomes[i])) continue;
    ReadLimits limits = budget.limits(part, bounds.upper);
    if (bounds.is_remote && read_remote(partitions_.remote_reader(), partition, part, limits, call.options.isolation,
                                        budget, outcomes[i])) {
      if (end_of_lone_gap(partition, call.options, outcomes[i])) return false;
      continue;
    }
    auto found = partition.store().try_read(limits);
    if (!found.has_value()) return false;
    outcomes[i].readable = budget.readable(part, *found, limits.upper);
    budget.took(*found);
    outcomes[i].records = std::move(found->slices);
    outcomes[i].next_offset = found->next_offset;
    if (end_of_lone_gap(partition, call.options, outcomes[i])) return false;
    if (call.options.isolation == Isolation::read_committed)
      partition.add_aborted(part.offset, found->next_offset, outcomes[i]);
  }
  return true;
}

io::Task<std::vector<ReadOutcome>> ReadProcessor::read_parts(std::vector<ReadPart> parts, ReadOptions options) {
  Budget budget(options);
  std::vector<ReadOutcome> outcomes(parts.size());
  for (std::size_t next = 0; next < parts.size();) {
    ReadPart& part = parts[next];
    ReadOutcome& outcome = outcomes[next++];
    const auto serving = partitions_.serving(part.partition);
    if (!serving.has_value()) {
      outcome.error = serving.error();
      continue;
    }
    HostedPartition& hosted = **serving;
    // One partition per request, which bounds the response.
    if (options.replica == repairing_replica && is_refused(hosted) && parts.size() == 1) {
      hosted.users.begin();
      outcome = co_await read_refused_log(reactor_, hosted, part);
      hosted.users.end();
      continue;
    }
    Partition& partition = *hosted.partition;
    Partition::ReadBounds bounds = partition.prepare_read(part, options, outcome);
    if (options.replica >= 0 && outcome.diverging.has_value()) {
      hosted.users.begin();
      const CheckedDivergence divergence = co_await check_divergence(partition, part, *outcome.diverging);
      if (divergence.has_corrected_epochs)
        logger_.warn("The leader epochs of {} disagreed with its batches and with broker {}; they were rebuilt",
                     partition.identity().path, options.replica);
      outcome = {};
      bounds = partition.prepare_read(part, options, outcome);
      if (outcome.diverging.has_value() && divergence.later.has_value()) outcome.diverging = divergence.later;
      hosted.users.end();
    }
    if (!bounds.readable || is_throttled(partition, options)) continue;
    if (lacks_memory(part, options, bounds.upper, outcome)) continue;
    ReadLimits limits = budget.limits(part, bounds.upper);
    if (Budget after = budget; bounds.is_remote && read_remote(partitions_.remote_reader(), partition, part, limits,
                                                               options.isolation, after, outcome)) {
      if (skip_lone_gap(partition, options, part, outcome)) {
        --next;
      } else {
        budget = after;
      }
      continue;
    }
    hosted.users.begin();
    const std::uint64_t version = partition.store().segments().version();
    CheckedRead checked(reactor_, partitions_, hosted);
    auto found = co_await checked.read(limits, options.replica, options.isolation);
    hosted.users.end();
    // Local retention has removed the segment meanwhile, and its aborted transactions with it.
    const bool is_remote =
        limits.from < partition.store().local_start() && partition.store().start() < partition.store().local_start();
    // A truncation or a compaction that interrupts a read is no disk error.
    const bool is_interrupted = !found.has_value() && partition.store().segments().version() != version;
    if (is_remote || is_interrupted) {
      outcome = {};
      --next;
      continue;
    }
    if (!found.has_value()) {
      outcome = {};
      // A leader that was replaced meanwhile may be truncating its log.
      outcome.error = partition.check_reader(part.current_leader_epoch, options);
      if (outcome.error == ErrorCode::none) outcome.error = found.error();
      continue;
    }
    outcome.readable = budget.readable(part, *found, limits.upper);
    outcome.needs_bytes = found->needs_bytes;
    outcome.records = std::move(found->slices);
    if (skip_lone_gap(partition, options, part, outcome)) {
      --next;
      continue;
    }
    budget.took(*found);
    outcome.file = std::move(found->file);
    outcome.next_offset = found->next_offset;
    if (options.isolation == Isolation::read_committed) partition.add_aborted(part.offset, found->next_offset, outcome);
  }
  co_return outcomes;
}

io::Task<void> ReadProcessor::read_from_files(std::uint64_t id, When when) {
  Call& call = *calls_.at(id);
  auto outcomes = co_await read_parts(call.parts, call.options);
  call.reading = false;
  complete_or_park(id, std::move(outcomes), when);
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
  if (call.options.replica < 0 || !partition.leads()) return Instant::never();
  const replica::Update update =
      replica::update_for(*partition.leader(), call.options.replica, partition.store().start(),
                          partition.store().settings().min_insync_replicas);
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

// Taken before reading, so that records appended during a file read count as a change.
void ReadProcessor::note_seen(Call& call) {
  call.seen.clear();
  call.seen.reserve(call.parts.size());
  for (const ReadPart& part : call.parts) {
    const auto serving = partitions_.serving(part.partition);
    if (!serving.has_value() || !(*serving)->partition->online()) continue;
    Partition& partition = *(*serving)->partition;
    SeenPartition& seen = call.seen.emplace_back(look_at(partition, call.options.replica));
    // Not the local start, which may pass the offset while files are read.
    if (partition.store().is_tiered() && part.offset < seen.segment) seen.remote_loads = partition.remote_loads();
  }
}

void ReadProcessor::park(std::uint64_t id, Call& call, std::size_t bytes, Instant until) {
  ++reads_parked_;
  call.bytes_found = bytes;
  call.bytes_since = 0;
  call.until = until;
  // A partition that opened after note_seen() would never wake the call.
  const bool some_came = call.seen.size() < call.parts.size();
  const auto has_news = [&](SeenPartition& seen) { return is_gone(seen) || is_worth_reading(call, seen); };
  if (some_came || std::ranges::any_of(call.seen, has_news)) return serve(id, When::enough);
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
  if (partition.store().segment_base_of(partition.store().end()) != seen.segment) return true;
  if (seen.remote_loads.has_value() && *seen.remote_loads != partition.remote_loads()) return true;
  const Instant due = update_due(call, partition);
  if (due <= reactor_.now()) return true;
  if (due < call.until) {
    call.until = due;
    if (call.parked) deadlines_.set(due, call);
  }
  if (call.options.isolation == Isolation::read_committed) {
    if (partition.last_stable_offset() == seen.stable) return false;
    // How many bytes became stable by the end of a transaction is not counted: it is read again.
    if (seen.holds_undecided) return true;
  }
  const std::uint64_t more = partition.visible_bytes(call.options.replica) - seen.visible;
  call.bytes_since += more - std::exchange(seen.counted, more);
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
