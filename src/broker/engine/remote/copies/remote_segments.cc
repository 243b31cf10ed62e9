#include "broker/engine/remote/copies/remote_segments.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/reading/batch_lookup.h"
#include "broker/engine/log/storage/segments/segment_index.h"
#include "broker/engine/remote/reads/batch_collector.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/producer_snapshot.h"
#include "common/machines/configs/restore_keys.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

constexpr std::size_t read_bytes = std::size_t{1} << 20;
constexpr std::size_t snapshots_tried_max = 4;
constexpr std::int64_t pause_per_check = 10;  // times its duration
constexpr Duration longest_refusal = Duration::from_seconds(300);

std::unexpected<Failure> not_loaded() { return failure("the metadata of its remote segments is not loaded yet"); }

std::unexpected<Failure> not_listed(Offset offset) {
  return failure(fmt::format("__remote_log_metadata lists no segment with offset {}", offset));
}

// Stricter than tiering::locate(), because both come from one replica.
bool has_epochs_of(const tiering::RemoteSegment& segment, log::EpochCache epochs) {
  const auto located = tiering::locate(segment, {epochs, INT64_MAX});
  if (!located.has_value()) return false;
  log::EpochCache own;
  for (const log::EpochEntry& entry : segment.epochs) own.assign(entry.epoch, entry.start_offset);
  for (log::EpochCache* cache : {&own, &epochs}) {
    cache->truncate_from_start(located->begin);
    cache->truncate_from_end(segment.last_offset + 1);
  }
  return std::ranges::equal(own.entries(), epochs.entries());
}

bool names_open_transaction(ByteView snapshot, Offset end) {
  log::ProducerTable producers;
  return log::load_snapshot(snapshot, end, {}, 0, producers).has_value() &&
         producers.first_undecided_offset().has_value();
}

// The batches below `end`, in one piece.
Slice join_below(const BatchRun& run, Offset end) {
  const auto past = std::ranges::lower_bound(run.batches, end, {}, &BatchRun::Batch::last_offset);
  if (past == run.batches.begin()) return {};
  Slice joined = Slice::allocate(std::prev(past)->end);
  MutableBytes rest = joined.writable();
  for (const Slice& slice : run.slices) {
    const std::size_t size = std::min(slice.size(), rest.size());
    std::copy_n(slice.data(), size, rest.data());
    rest = rest.subspan(size);
  }
  return joined;
}

}  // namespace

RemoteSegments::RemoteSegments(io::Reactor& reactor, HostedPartitions& partitions, const tiering::IndexSource& indexes,
                               RemoteStorage& storage, RemoteGuard* guard)
    : reactor_(reactor), partitions_(partitions), indexes_(indexes), storage_(storage), guard_(guard) {
  partitions_.set_remote_copies(this);
}

RemoteSegments::~RemoteSegments() { partitions_.set_remote_copies(nullptr); }

const tiering::SegmentIndex* RemoteSegments::find_index(const TopicPartition& id) const {
  return partitions_.find(id) != nullptr ? indexes_.find_index(id) : nullptr;
}

// The restore has ended all transactions, and the original's producers are not those of this cluster.
std::optional<RemoteHistory> RemoteSegments::restored_history(const TopicPartition& id) const {
  const metadata::TopicImage* topic = image_ != nullptr ? (*image_)->find_topic(id.topic_id) : nullptr;
  if (topic == nullptr) return std::nullopt;
  const auto restored =
      configs::find_restored_log((*image_)->configs(metadata::ResourceType::topic, topic->name), id.index);
  if (!restored.has_value()) return std::nullopt;
  RemoteHistory history{restored->start, restored->end};
  for (const auto& [epoch, offset] : restored->epochs) history.epochs.assign(epoch, offset);
  history.producers = Slice::copy_of(log::encode_snapshot(log::ProducerTable()));
  return history;
}

// Only right after find_index().
RemoteSegmentKey RemoteSegments::key_of(const TopicPartition& id, const tiering::RemoteSegment& segment) const {
  return {partitions_.at(id).assignment.topic, id, segment.base_offset, segment.id,
          segment.custom_metadata.value_or("")};
}

// The damage may be in the cache only.
std::unexpected<Failure> RemoteSegments::damaged(const RemoteSegmentKey& key, SegmentObject object,
                                                 std::string_view cause) {
  storage_.forget(key);
  return failure(fmt::format("{} is damaged: {}", storage_.object_name(key, object), cause));
}

io::Task<Result<log::EpochCache>> RemoteSegments::read_epochs(TopicPartition id, tiering::RemoteSegment segment) {
  if (find_index(id) == nullptr) co_return not_loaded();
  const RemoteSegmentKey key = key_of(id, segment);
  const auto text = co_await storage_.read_index(key, RemoteIndex::leader_epochs);
  if (!text.has_value()) co_return failure(text.error().text);
  auto epochs = log::EpochCache::from_checkpoint_text(as_text(text->view()));
  if (!epochs.has_value()) co_return damaged(key, SegmentObject::indexes, epochs.error().text);
  if (!has_epochs_of(segment, *epochs))
    co_return damaged(key, SegmentObject::indexes, "its leader epochs are not those of the segment");
  co_return epochs;
}

io::Task<Result<RemoteHistory>> RemoteSegments::read_history(HistoryQuery query) {
  const tiering::SegmentIndex* const index = find_index(query.id);
  if (index == nullptr) co_return not_loaded();
  const tiering::RemoteSegment* const segment = index->find_in_epoch(query.epoch, query.end - 1);
  if (segment == nullptr) co_return not_listed(query.end - 1);
  RemoteHistory history{query.log_start, query.end};
  if (query.until == HistoryQuery::Until::segment_end) history.end = segment->last_offset + 1;
  auto epochs = co_await read_epochs(query.id, *segment);
  if (!epochs.has_value()) co_return std::unexpected(std::move(epochs.error()));
  history.epochs = std::move(*epochs);
  history.epochs.truncate_from_end(history.end);
  auto producers = co_await read_producers(query.id, history);
  if (!producers.has_value()) co_return std::unexpected(std::move(producers.error()));
  history.producers = std::move(*producers);
  co_return history;
}

LogStore* RemoteSegments::find_unconfirmed(const TopicPartition& id) const {
  HostedPartition* const hosted = partitions_.serving(id).value_or(nullptr);
  if (hosted == nullptr || !hosted->is_online()) return nullptr;
  LogStore& store = hosted->partition->store();
  return store.tiered().empty_snapshot() == TieredLog::Snapshot::unconfirmed ? &store : nullptr;
}

// Only open transactions count. Replicas differ in the other producers, because those expire.
io::Task<Result<void>> RemoteSegments::compare_empty_snapshot(TopicPartition id) {
  LogStore* store = find_unconfirmed(id);
  if (store == nullptr) co_return Result<void>{};
  const Offset end = store->first_segment_base();
  const HistoryQuery query{id, store->start(), end, store->admission().epochs().epoch_at(end - 1).value_or(no_epoch)};
  const auto is_wrong = co_await has_open_transaction(query);
  if (!is_wrong.has_value()) co_return std::unexpected(is_wrong.error());
  store = find_unconfirmed(id);
  if (store != nullptr)
    store->tiered().set_empty_snapshot(*is_wrong ? TieredLog::Snapshot::lost : TieredLog::Snapshot::sound);
  co_return Result<void>{};
}

// Apache Kafka builds a replica from the end of a remote segment on. A transaction that the replica has missed is thus
// open at the last such end, and if none is, no records need to be read. False if that snapshot is gone or archived:
// waiting would stop the uploads of a healthy replica for ever.
io::Task<Result<bool>> RemoteSegments::has_open_transaction(HistoryQuery query) {
  const tiering::SegmentIndex* const index = find_index(query.id);
  if (index == nullptr) co_return not_loaded();
  const auto after = index->finished().lower_bound(query.end);
  if (after == index->finished().begin()) co_return false;
  const tiering::RemoteSegment& segment = **std::prev(after);
  const Offset end = segment.last_offset + 1;
  if (end <= query.log_start) co_return false;
  const RemoteSegmentKey key = key_of(query.id, segment);
  const auto snapshot = co_await storage_.read_index(key, RemoteIndex::producer_snapshot);
  if (!snapshot.has_value() && (is_lost(snapshot.error()) || is_inaccessible(snapshot.error()))) co_return false;
  if (!snapshot.has_value()) co_return failure(snapshot.error().text);
  if (!names_open_transaction(snapshot->view(), end)) co_return false;
  if (end == query.end) co_return true;
  const auto history = co_await read_history(query);
  if (!history.has_value()) co_return std::unexpected(history.error());
  co_return names_open_transaction(history->producers.view(), history->end);
}

// From the newest sound snapshot of a segment that is wholly in the history, and the batches behind it.
io::Task<Result<Slice>> RemoteSegments::read_producers(TopicPartition id, const RemoteHistory& history) {
  const tiering::SegmentIndex* const index = find_index(id);
  if (index == nullptr) co_return not_loaded();
  std::vector<std::pair<RemoteSegmentKey, Offset>> snapshots;
  const tiering::SegmentIndex::Segments& finished = index->finished();
  for (auto at = finished.lower_bound(history.end); at != finished.begin() && snapshots.size() < snapshots_tried_max;) {
    const tiering::RemoteSegment& segment = **--at;
    if (segment.last_offset < history.log_start) break;
    const auto located = tiering::locate(segment, {history.epochs, history.end});
    if (located.has_value() && located->is_whole()) snapshots.emplace_back(key_of(id, segment), located->end);
  }
  log::ProducerTable producers;
  producers.reset(history.log_start);
  for (const auto& [key, end] : snapshots) {
    auto snapshot = co_await storage_.read_index(key, RemoteIndex::producer_snapshot);
    if (!snapshot.has_value()) co_return failure(std::move(snapshot.error().text));
    if (log::load_snapshot(snapshot->view(), end, {}, 0, producers).has_value()) {
      if (end == history.end) co_return Slice::copy_of(snapshot->view());
      break;
    }
    const auto problem = damaged(key, SegmentObject::indexes, "its producer snapshot is invalid");
    if (snapshots.size() == snapshots_tried_max && key == snapshots.back().first) co_return problem;
  }
  const auto replayed = co_await replay(id, history, producers);
  if (!replayed.has_value()) co_return std::unexpected(replayed.error());
  co_return Slice::copy_of(log::encode_snapshot(producers));
}

io::Task<Result<void>> RemoteSegments::replay(TopicPartition id, const RemoteHistory& history,
                                              log::ProducerTable& producers) {
  while (producers.end_offset() < history.end) {
    const auto batches = co_await read_batches(id, producers.end_offset(), history.epochs);
    if (!batches.has_value()) co_return std::unexpected(batches.error());
    if (batches->bytes.empty() && batches->end < history.end) co_return not_listed(batches->end);
    if (batches->bytes.empty()) break;
    records::BatchScanner scanner(batches->bytes.view());
    while (const auto batch = scanner.next()) {
      const log::BatchFacts facts = log::facts_of(*batch);
      if (facts.base_offset >= history.end) co_return Result<void>{};
      producers.apply(facts);
    }
    producers.on_high_watermark(producers.end_offset());
    co_await reactor_.sleep_until(reactor_.now());
  }
  co_return Result<void>{};
}

io::Task<Result<RemoteCopies::Batches>> RemoteSegments::read_batches(TopicPartition id, Offset from,
                                                                     log::EpochCache epochs) {
  const tiering::History history{epochs, INT64_MAX};
  for (Offset at = from;;) {
    const tiering::SegmentIndex* const index = find_index(id);
    if (index == nullptr) co_return not_loaded();
    const auto located = index->find(at, history);
    if (!located.has_value() && at == from) co_return not_listed(from);
    if (!located.has_value()) co_return Batches{{}, at};
    const Offset end = located->end;
    const Offset covered = index->covered_end(at, history);
    auto bytes = co_await read_segment(key_of(id, *located->segment), *located->segment, at, end);
    if (!bytes.has_value()) co_return std::unexpected(std::move(bytes.error()));
    if (!bytes->empty()) co_return Batches{std::move(*bytes), covered};
    at = end;
  }
}

io::Task<Result<void>> RemoteSegments::check_objects(Reliance reliance, log::EpochCache epochs) {
  const bool discards = reliance.discarded_by.has_value();
  const Instant began = reactor_.now();
  std::erase_if(refusals_, [began](const auto& entry) { return entry.second.until <= began; });
  if (discards && refusals_.contains(reliance.id)) co_return failure(refusals_.at(reliance.id).text);
  for (Offset at = reliance.from; at < reliance.end;) {
    const tiering::SegmentIndex* const index = find_index(reliance.id);
    if (index == nullptr) co_return not_loaded();
    const auto located = index->first_from(at, {epochs, INT64_MAX});
    if (!located.has_value()) co_return not_listed(at);
    if (located->begin > at) {
      // Compaction may have left offsets that no segment holds.
      const Offset gap = std::exchange(at, std::min(located->begin, reliance.end));
      bool is_needed = !discards;
      if (discards) is_needed = co_await has_local_records(reliance.id, gap, at, epochs);
      if (is_needed) co_return not_listed(gap);
      continue;
    }
    const tiering::RemoteSegment& segment = *located->segment;
    const RemoteSegmentKey key = key_of(reliance.id, segment);
    if (segment.may_vanish() && !discards)
      co_return failure(
          fmt::format("{} is not a reliable copy (its upload did not finish, or tiering was disabled with deletion), "
                      "so the cluster may delete it at any time",
                      storage_.object_name(key, SegmentObject::log)));
    at = located->end;
    const auto size = static_cast<std::uint64_t>(segment.size_bytes);
    const bool reads = segment.broker == reliance.discarded_by || segment.standing != tiering::Standing::sound;
    auto check = reads ? storage_.check_content(key, size, segment.last_offset) : storage_.check(key, size);
    const auto checked = co_await std::move(check);
    if (checked.has_value()) continue;
    if (discards && is_lost(checked.error())) {
      const Duration pause = std::min((reactor_.now() - began) * pause_per_check, longest_refusal);
      refusals_[reliance.id] = {reactor_.now() + pause, checked.error().text};
    }
    co_return failure(checked.error().text);
  }
  co_return Result<void>{};
}

// Also true if that cannot be told. Records of another history than `epochs` do not count: they are set aside.
io::Task<bool> RemoteSegments::has_local_records(TopicPartition id, Offset from, Offset end,
                                                 const log::EpochCache& epochs) {
  HostedPartition* const hosted = partitions_.serving(id).value_or(nullptr);
  if (hosted == nullptr || !hosted->is_online()) co_return true;
  hosted->users.begin();
  const auto end_use = [](HostedPartition* used) { used->users.end(); };
  const std::unique_ptr<HostedPartition, decltype(end_use)> use(hosted);
  LogStore& store = hosted->partition->store();
  const auto batch = co_await find_batch(store, from);
  if (!batch.has_value()) co_return true;
  const Offset first = std::max(batch->base_offset, from);
  const std::optional<Epoch> epoch = epochs.epoch_at(first);
  co_return first < end && (!epoch.has_value() || epoch == store.admission().epochs().epoch_at(first));
}

// Empty if there is no batch in [from, end). The offset index has no checksum, so the collector checks its entry.
io::Task<Result<Slice>> RemoteSegments::read_segment(RemoteSegmentKey key, tiering::RemoteSegment segment, Offset from,
                                                     Offset end) {
  using Start = BatchCollector::Start;
  const auto size = static_cast<std::uint64_t>(segment.size_bytes);
  const auto stored = co_await storage_.read_index(key, RemoteIndex::offset);
  if (!stored.has_value()) co_return failure(stored.error().text);
  OffsetIndex index(segment.base_offset);
  if (!index.decode(stored->view(), size)) index.clear();
  BatchCollector::Rules rules{.base = segment.base_offset,
                              .limit = segment.last_offset + 1,
                              .epoch_max = segment.epochs.back().epoch,
                              .batch_bytes_max = size,
                              .from = from,
                              .position = index.lookup(from - 1).position};
  for (;; rules.position = 0) {
    rules.start = rules.position != 0 ? Start::index_entry : Start::first_byte;
    BatchCollector collector(rules);
    std::uint64_t position = rules.position;
    while (position < size && !collector.has_batches() && !collector.damage().has_value()) {
      auto slices = co_await storage_.read(key, position, std::min<std::uint64_t>(read_bytes, size - position));
      if (!slices.has_value()) co_return failure(std::move(slices.error().text));
      const std::uint64_t before = position;
      for (Slice& slice : *slices) {
        position += slice.size();
        collector.feed(std::move(slice));
      }
      if (position == before) co_return damaged(key, SegmentObject::log, "it is too short");
      co_await reactor_.sleep_until(reactor_.now());
    }
    if (position >= size) collector.finish();
    const auto damage = collector.damage();
    if (damage.has_value() && damage->blames_index && rules.position != 0) continue;
    if (damage.has_value() && !collector.has_batches())
      co_return damaged(key, SegmentObject::log,
                        fmt::format("at position {} of the segment, {}", damage->position, damage->cause));
    co_return join_below(collector.take(), end);
  }
}

}  // namespace highwater::engine
