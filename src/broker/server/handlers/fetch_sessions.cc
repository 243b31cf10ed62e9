#include "broker/server/handlers/fetch_sessions.h"

#include <algorithm>
#include <limits>

#include "broker/server/network/request_context.h"
#include "common/foundation/base/planted.h"

namespace highwater::server {
namespace {

// org.apache.kafka.common.requests.FetchMetadata.
constexpr std::int32_t no_session = 0;
constexpr std::int32_t initial_epoch = 0;
constexpr std::int32_t final_epoch = -1;

// Many clients never close their sessions. By default, the broker has closed an unused connection after this time.
constexpr Duration abandoned_after = Duration::from_seconds(600);
// Consumers ask again within a second, unless they are paused or gone.
constexpr Duration unused_after = Duration::from_seconds(10);
constexpr std::size_t evictions_per_call_max = 8;
// Valid topic names take less in a session that is not wide.
constexpr std::size_t narrow_name_bytes = wide_fetch_partitions * 2 * 256;

// A share of 0 is that of a process without a limit.
bool fetches_hold(std::int64_t share) {
  return share != 0 && counted_bytes(StateKind::fetch_sessions) + counted_bytes(StateKind::waiting_fetches) >= share;
}

// By size, because the copies that a session keeps have no spare capacity.
std::size_t name_bytes(const FetchKey& key) {
  return key.name.size() > std::string().capacity() ? 2 * block_bytes(key.name.size() + 1) : 0;
}

bool is_full(const FetchSessions::Request& request) {
  return request.epoch == initial_epoch || request.epoch == final_epoch;
}

// The follower's log was compared before those records were sent, in this leader epoch. What it acknowledges stays.
void skip_sent(FetchParams& params, Offset sent_end) {
  if (sent_end <= params.offset || params.offset < 0) return;
  if (params.committed_end == no_offset && !HW_PLANTED("sent_offset_counts")) params.committed_end = params.offset;
  params.offset = sent_end;
  params.last_fetched_epoch = no_epoch;
  if (params.mode != replica::ReadMode::stream) params.max_bytes = 0;
}

}  // namespace

std::vector<RequestedPartition> FetchSession::active_partitions() const {
  std::vector<RequestedPartition> list;
  list.reserve(active_.size());
  for (const auto& [rank, cached] : active_) list.push_back(cached.requested);
  return list;
}

const RequestedPartition* FetchSession::find_idle(std::uint64_t rank) const {
  const auto found = idle_.find(rank);
  return found == idle_.end() ? nullptr : &found->second.requested;
}

bool FetchSession::update(const FetchKey& key, const PartitionResult& result) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return false;
  CachedPartition& cached = *found->second;
  const bool is_included = result.must_respond || result.has_error || cached.high_watermark != result.high_watermark ||
                           cached.log_start_offset != result.log_start_offset;
  cached.high_watermark = result.has_error ? no_offset : result.high_watermark;
  cached.log_start_offset = result.log_start_offset;
  if (result.sent_bytes != 0) {
    sent_bytes_ += result.sent_bytes;
    cached.sent_end = result.sent_end;
    skip_sent(cached.requested.params, cached.sent_end);
  }
  move(cached, result.has_records ? next_rank_++ : cached.requested.rank, result.idle_as);
  return is_included;
}

// The node is reused, so `cached` keeps its address.
void FetchSession::move(CachedPartition& cached, std::uint64_t rank, std::optional<TopicPartition> idle_as) {
  if (rank == cached.requested.rank && idle_as == cached.idle_as) return;
  ByRank::node_type node = (cached.idle_as.has_value() ? idle_ : active_).extract(cached.requested.rank);
  node.key() = node.mapped().requested.rank = rank;
  node.mapped().idle_as = idle_as;
  ByRank& to = idle_as.has_value() ? idle_ : active_;
  to.insert(to.end(), std::move(node));
}

bool FetchSession::begin_request(FetchReader reader, const metadata::AclIndex& acls) {
  const bool lost_outcomes = std::exchange(is_reading_, true);
  // Reading all partitions tells which cores are still needed. Its cost is amortized over the removals.
  const bool may_need_fewer_cores = reads_.cores.size() > 1 && removals_ >= size();
  if (!lost_outcomes && !may_need_fewer_cores && reader == reader_ && acls.is_same_as(acls_)) return true;
  reader_ = std::move(reader);
  acls_ = acls;
  return false;
}

engine::ReadSession FetchSession::restart_reads() {
  for (auto& [rank, cached] : idle_) cached.idle_as.reset();
  active_.merge(idle_);
  forgotten_.clear();
  removals_ = 0;
  return std::exchange(reads_, {});
}

FetchSession::CachedPartition& FetchSession::put(const RequestedPartition& requested) {
  CachedPartition*& cached = by_key_[requested.key];
  if (cached == nullptr) {
    const std::uint64_t rank = next_rank_++;
    names_charge_.set(names_charge_.bytes() + name_bytes(requested.key));
    cached =
        &active_.emplace_hint(active_.end(), rank, CachedPartition{{requested.key, requested.params, rank}})->second;
  } else {
    const bool is_same_epoch = requested.params.current_leader_epoch == cached->requested.params.current_leader_epoch;
    if (requested.params.mode == replica::ReadMode::restart || !is_same_epoch) cached->sent_end = no_offset;
    cached->requested.params = requested.params;
    if (cached->idle_as.has_value()) forgotten_.push_back(*cached->idle_as);
    move(*cached, cached->requested.rank, std::nullopt);
  }
  return *cached;
}

void FetchSession::put_pipelined(const RequestedPartition& requested) {
  CachedPartition& cached = put(requested);
  skip_sent(cached.requested.params, cached.sent_end);
  // The follower ignores what the responses in flight say of it.
  if (requested.params.mode == replica::ReadMode::restart) cached.high_watermark = no_offset;
}

void FetchSession::forget(const FetchKey& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  const std::optional<TopicPartition> idle_as = found->second->idle_as;
  const std::uint64_t rank = found->second->requested.rank;
  if (idle_as.has_value()) forgotten_.push_back(*idle_as);
  names_charge_.set(names_charge_.bytes() - name_bytes(key));
  (idle_as.has_value() ? idle_ : active_).erase(rank);
  by_key_.erase(found);
  ++removals_;
}

std::expected<FetchSession*, api::ErrorCode> FetchSessions::resume(const Request& request, Instant now) {
  if (is_full(request)) {
    if (request.session_id != no_session) remove(request.session_id);
    return nullptr;
  }
  const auto found = sessions_.find(request.session_id);
  if (found == sessions_.end()) return std::unexpected(api::ErrorCode::fetch_session_id_not_found);
  FetchSession& session = *found->second;
  if (session.epoch_ != request.epoch) return std::unexpected(api::ErrorCode::invalid_fetch_session_epoch);
  if (session.naming_ != request.naming) return std::unexpected(api::ErrorCode::fetch_session_topic_id_error);
  const std::size_t size_before = session.size();
  for (const RequestedPartition& requested : request.partitions) {
    if (request.is_pipelined) {
      session.put_pipelined(requested);
    } else {
      session.put(requested);
    }
  }
  for (const FetchKey& key : request.forgotten) session.forget(key);
  if (session.size() == 0) {
    remove(session.id_);
    return nullptr;
  }
  const bool has_grown = session.size() > size_before && session.size() >= wide_fetch_partitions;
  if (has_grown && session.owner_ == FetchSession::Owner::consumer && is_memory_short()) {
    remove(session.id_);
    ++evictions_;
    return std::unexpected(api::ErrorCode::fetch_session_id_not_found);
  }
  touch(session, now);
  session.epoch_ = epoch_after(session.epoch_);
  return &session;
}

std::int32_t FetchSessions::create(const Request& request, FetchSession::Owner owner, const std::vector<Entry>& entries,
                                   Instant now) {
  if (request.epoch != initial_epoch) return no_session;
  evict_for_memory(now);
  // franz-go never asks again after a refusal, so small sessions are the last to be refused.
  const bool is_wide = entries.size() >= wide_fetch_partitions;
  const bool lacks_memory = is_wide ? is_memory_short() : options_.memory->has_reached(MemoryPressure::exhausted);
  if (owner == FetchSession::Owner::consumer && lacks_memory) return no_session;
  if (!free_slot(owner, entries.size(), now)) return no_session;
  auto session = std::make_unique<FetchSession>();
  session->id_ = new_id();
  session->epoch_ = epoch_after(initial_epoch);
  session->naming_ = request.naming;
  session->owner_ = owner;
  session->created_ = session->last_used_ = now;
  for (const Entry& entry : entries) {
    FetchSession::CachedPartition& cached = session->put(*entry.requested);
    cached.high_watermark = entry.result.has_error ? no_offset : entry.result.high_watermark;
    cached.log_start_offset = entry.result.log_start_offset;
  }
  const std::int32_t id = session->id_;
  touch(*sessions_.emplace(id, std::move(session)).first->second, now);
  return id;
}

FetchSession* FetchSessions::find(std::int32_t id, std::int32_t next_epoch) {
  const auto found = sessions_.find(id);
  return found != sessions_.end() && found->second->epoch_ == next_epoch ? found->second.get() : nullptr;
}

std::int32_t FetchSessions::epoch_after(std::int32_t epoch) {
  if (epoch < 0) return final_epoch;
  return epoch == std::numeric_limits<std::int32_t>::max() ? 1 : epoch + 1;
}

bool FetchSessions::is_memory_short() const {
  const MemoryGauge& memory = *options_.memory;
  return fetches_hold(memory.limit() / 4) || memory.has_reached(MemoryPressure::evict_idle);
}

void FetchSessions::evict_for_memory(Instant now) {
  std::size_t evicted = 0;
  for (auto at = by_last_use_.begin(); at != by_last_use_.end() && evicted < evictions_per_call_max;) {
    const FetchSession& session = *(at++)->second;
    const Duration age = now - session.last_used_;
    const bool is_unused = age >= unused_after;
    // A session doubles in size when its partitions become idle, so those in use can outgrow the share.
    const bool is_urgent =
        fetches_hold(options_.memory->limit() / 3) || options_.memory->has_reached(MemoryPressure::throttle);
    if (!is_urgent && !(is_unused && is_memory_short())) return;
    const bool is_narrow = session.size() < wide_fetch_partitions && session.names_charge_.bytes() < narrow_name_bytes;
    const bool is_waiting = session.is_reading_ && age < options_.stale_after;
    if (session.owner_ != FetchSession::Owner::consumer || (is_narrow && (!is_unused || is_waiting))) continue;
    remove(session.id_);
    ++evicted;
    ++evictions_;
  }
}

bool FetchSessions::free_slot(FetchSession::Owner owner, std::size_t size, Instant now) {
  while (!by_last_use_.empty() && now - by_last_use_.begin()->first.first > abandoned_after)
    remove(by_last_use_.begin()->second->id_);
  if (sessions_.size() < options_.slots) return true;
  if (by_last_use_.empty()) return false;
  const auto& [oldest, stale] = *by_last_use_.begin();
  if (now - oldest.first > options_.stale_after) {
    remove(stale->id_);
    ++evictions_;
    return true;
  }
  const auto& candidates = owner == FetchSession::Owner::replica ? evictable_by_replicas_ : evictable_by_all_;
  if (candidates.empty() || EvictionKey(owner, size, 0) < candidates.begin()->first) return false;
  remove(candidates.begin()->second->id_);
  ++evictions_;
  return true;
}

void FetchSessions::touch(FetchSession& session, Instant now) {
  by_last_use_.erase({session.last_used_, session.id_});
  const EvictionKey before(session.owner_, session.counted_size_, session.id_);
  evictable_by_replicas_.erase(before);
  evictable_by_all_.erase(before);
  session.last_used_ = now;
  session.counted_size_ = session.size();
  by_last_use_.emplace(std::pair(now, session.id_), &session);
  const EvictionKey key(session.owner_, session.counted_size_, session.id_);
  const bool settled = now - session.created_ > options_.stale_after;
  if (session.owner_ == FetchSession::Owner::consumer || settled) evictable_by_replicas_.emplace(key, &session);
  if (settled) evictable_by_all_.emplace(key, &session);
}

void FetchSessions::remove(std::int32_t id) { drop(take_out(id)); }

void FetchSessions::drop(std::unique_ptr<FetchSession> session) {
  if (session != nullptr && session->reads_.id != 0) ended_reads_.push_back(std::move(session->reads_));
}

std::unique_ptr<FetchSession> FetchSessions::take_out(std::int32_t id) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return nullptr;
  std::unique_ptr<FetchSession> taken = std::move(found->second);
  const FetchSession& session = *taken;
  by_last_use_.erase({session.last_used_, id});
  const EvictionKey key(session.owner_, session.counted_size_, id);
  evictable_by_replicas_.erase(key);
  evictable_by_all_.erase(key);
  sessions_.erase(found);
  return taken;
}

std::unique_ptr<Belongings> FetchSessions::pack(const Peer& peer) { return take_out(peer.fetch_session); }

void FetchSessions::unpack(std::unique_ptr<Belongings> belongings, Instant now) {
  std::unique_ptr<FetchSession> session(static_cast<FetchSession*>(belongings.release()));
  if (sessions_.contains(session->id_) || !free_slot(session->owner_, session->size(), now))
    return drop(std::move(session));
  touch(*sessions_.emplace(session->id_, std::move(session)).first->second, now);
}

// Ids of core c are those that leave the remainder c; so the id alone tells where its session lives.
std::int32_t FetchSessions::new_id() {
  const std::int64_t count = std::numeric_limits<std::int32_t>::max() / static_cast<std::int64_t>(options_.cores);
  for (;;) {
    const auto draw = static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(count)));
    const std::int64_t id = draw * options_.cores + options_.core;
    if (id != no_session && !sessions_.contains(static_cast<std::int32_t>(id))) return static_cast<std::int32_t>(id);
  }
}

}  // namespace highwater::server
