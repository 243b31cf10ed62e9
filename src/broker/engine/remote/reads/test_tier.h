// For tests: logs whose remote segments the test writes batch by batch, on a TestNode with a simulated bucket.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/segments/segment_index.h"
#include "broker/engine/remote/reads/remote_reads.h"
#include "broker/engine/test_node/test_rig.h"
#include "broker/machines/log/producer_snapshot.h"
#include "common/io/sim/object_store.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {

inline records::BatchOptions in_transaction(ProducerId producer) {
  return {.producer_id = producer, .producer_epoch = 0, .base_sequence = 0, .transactional = true};
}

// A log that is being written. Each batch has one record, whose timestamp is ten times its offset.
struct TestLog {
  struct Segment {
    Offset base = 0;
    std::vector<std::uint8_t> bytes = {};
    OffsetIndex offsets{base};
    TimeIndex times{base};
    TxnIndex aborted = {};
    std::vector<log::EpochEntry> epochs = {};
  };

  void add(int count = 1, std::size_t bytes = 100, records::BatchOptions options = {}) {
    for (options.leader_epoch = epoch; count != 0; --count) {
      options.base_offset = end;
      append(test_batch({std::string(bytes, 'x')}, 10 * end, options).view());
    }
  }
  void write(ProducerId producer) { add(1, 100, in_transaction(producer)); }
  void finish(ProducerId producer, records::ControlType outcome) {
    records::BatchOptions options = in_transaction(producer);
    options.base_offset = end;
    options.leader_epoch = epoch;
    options.base_sequence = records::no_sequence;
    append(records::end_txn_batch(options, outcome, 0, 10 * end));
  }
  void append(ByteView batch) {
    const log::BatchFacts facts = log::facts_of(*records::BatchScanner(batch).next());
    positions[end] = segment.bytes.size();
    if (!segment.bytes.empty()) segment.offsets.append(end, static_cast<std::uint32_t>(segment.bytes.size()));
    segment.times.maybe_append({facts.max_timestamp, end});
    segment.bytes.insert(segment.bytes.end(), batch.begin(), batch.end());
    if (!segment.epochs.empty() && segment.epochs.back().epoch != epoch) segment.epochs.push_back({epoch, end});
    if (segment.epochs.empty()) segment.epochs.push_back({epoch, segment.base});
    if (!epochs.latest().has_value() || epochs.latest()->epoch != epoch)
      epochs.assign(epoch, epochs.latest() ? end : 0);
    if (const auto txn = producers.apply(facts); txn.has_value() && txn->outcome == log::TxnOutcome::abort)
      segment.aborted.append({txn->producer_id, txn->first_offset, txn->last_offset, txn->last_stable_offset});
    ++end;
  }

  std::int32_t partition = 0;
  Offset end = 0;
  Epoch epoch = 0;
  Segment segment = {};
  log::EpochCache epochs = {};
  log::ProducerTable producers = {};
  std::map<Offset, std::size_t> positions = {};  // of the batches in their segments
};

class TestTier final : private tiering::IndexSource, private LogSink {
 public:
  static constexpr Epoch leader_epoch = 9;

  // `cores` is what the memory is divided by.
  explicit TestTier(TestNode& on, const configs::TieringSettings& settings = {}, std::size_t cores = 1)
      : node(on), bucket(machine_of(on).world()) {
    for (CoreIndex core = 0; core < node.cores().count(); ++core) {
      io::Reactor& reactor = node.cores().reactor(core);
      storages.push_back(
          std::make_unique<RemoteStorage>(reactor, RemoteStorageDeps{bucket.factory(), nullptr}, settings.format, 1));
      IndexCatchUp catch_up = [this](const TopicPartition&) { return io::Future<bool>::ready(on_catch_up()); };
      reads.push_back(
          std::make_unique<RemoteReads>(RemoteReads::Deps{reactor, Logger(*this, "test"), node.host(core).hosted(),
                                                          *this, std::move(catch_up), *storages.back(), quota, cores},
                                        settings));
    }
  }

  // Uploads the log's current segment and begins the next.
  io::Task<RemoteSegmentKey> roll(TestLog& log, tiering::SegmentState state = tiering::SegmentState::copy_finished) {
    const TestLog::Segment segment = std::exchange(log.segment, {log.end});
    const RemoteSegmentKey key{"topic", test_partition(log.partition), segment.base, Uuid::from_halves(1, ++segments_),
                               ""};
    auto file = co_await node.reactor().files().open("/upload", io::OpenMode::create_truncate);
    REQUIRE(file.has_value());
    std::vector<Slice> content{Slice::copy_of(segment.bytes)};
    const io::IoStatus written = co_await (*file)->write(0, std::move(content));
    REQUIRE(written.has_value());
    SegmentUpload upload{key,
                         log.end - 1,
                         file->get(),
                         segment.bytes.size(),
                         Slice::copy_of(segment.offsets.encode(0)),
                         Slice::copy_of(segment.times.encode(0)),
                         Slice::copy_of(log::encode_snapshot(log.producers)),
                         Slice::copy_of(as_bytes(log.epochs.checkpoint_text())),
                         std::nullopt};
    if (!segment.aborted.entries().empty()) upload.transaction_index = Slice::copy_of(segment.aborted.encode());
    tiering::RemoteSegment record{.id = key.id,
                                  .base_offset = segment.base,
                                  .last_offset = log.end - 1,
                                  .max_timestamp_ms = segment.times.last().timestamp,
                                  .size_bytes = static_cast<std::int32_t>(segment.bytes.size()),
                                  .is_txn_index_empty = !has_old_records && !upload.transaction_index.has_value(),
                                  .epochs = segment.epochs,
                                  .custom_metadata = {}};
    if (record.epochs.empty()) record.epochs.push_back({log.epoch, segment.base});
    const auto uploaded = co_await storages.front()->upload(std::move(upload));
    REQUIRE(uploaded.has_value());
    REQUIRE(indexes[key.partition].add(std::move(record)));
    if (state != tiering::SegmentState::copy_started) set_state(key, state);
    co_return key;
  }
  void set_state(const RemoteSegmentKey& key, tiering::SegmentState state) {
    REQUIRE(indexes[key.partition].update({.id = key.id, .state = state, .custom_metadata = {}}));
  }

  // Starts a follower behind the log's records, as the fetcher does, and makes it the leader.
  io::Task<void> lead(const TestLog& log) {
    if (!node.started) co_await node.start(0, 0);
    const TopicPartition id = test_partition(log.partition);
    ReplicaManager& host = node.host_of(id);
    const CoreIndex core = core_of(log.partition);
    RemoteHistory history{0, log.end, log.epochs, Slice::copy_of(log::encode_snapshot(log.producers))};
    co_await assign(log.partition, 2, leader_epoch - 1);
    auto restart = [&host, id, history = std::move(history)](Reply<ErrorCode> reply) {
      host.restart(id, history, std::move(reply));
    };
    const ErrorCode error = co_await node.cores().call<ErrorCode>(0, core, std::move(restart));
    REQUIRE(error == ErrorCode::none);
    co_await assign(log.partition, test_node_id, leader_epoch);
  }
  io::Task<void> assign(std::int32_t partition, NodeId leader, Epoch epoch) {
    Assignment assignment = test_assignment(test_partition(partition));
    assignment.leader = leader;
    assignment.leader_epoch = epoch;
    assignment.replicas = {test_node_id, 2};
    assignment.in_sync = {leader};
    configs::TopicSettings settings;
    settings.remote_storage = true;
    settings.retention_ms = -1;
    node.host_of(partition).assign(std::move(assignment), settings);
    co_await node.router().settled();
  }
  CoreIndex core_of(std::int32_t partition) {
    CoreIndex core = 0;
    while (&node.host(core) != &node.host_of(partition)) ++core;
    return core;
  }

  ReadOptions waiting(Duration time = Duration::from_seconds(20), Isolation isolation = Isolation::read_uncommitted) {
    return {.isolation = isolation, .deadline = node.reactor().now() + time};
  }
  io::Task<ReadOutcome> fetch(Offset from, std::size_t max_bytes = 1 << 20,
                              Isolation isolation = Isolation::read_uncommitted) {
    std::vector<ReadPart> parts{{.partition = test_partition(), .offset = from, .max_bytes = max_bytes}};
    const ReadOptions options = waiting(Duration::from_seconds(20), isolation);
    auto outcomes = co_await node.router().read(std::move(parts), options);
    co_return std::move(outcomes.front());
  }

  // What a consumer gets until it reaches the end or an error.
  struct Consumed {
    std::vector<Offset> offsets;
    ErrorCode error = ErrorCode::none;
  };
  io::Task<Consumed> consume(Offset from, std::size_t max_bytes = 1 << 20,
                             Isolation isolation = Isolation::read_uncommitted) {
    Consumed consumed;
    while (from < store().end()) {
      const ReadOutcome outcome = co_await fetch(from, max_bytes, isolation);
      consumed.error = outcome.error;
      if (outcome.error != ErrorCode::none) break;
      REQUIRE(outcome.size() != 0);
      std::multimap<ProducerId, Offset> aborted;
      for (const AbortedTransaction& txn : outcome.aborted) aborted.emplace(txn.producer_id, txn.first_offset);
      for (const log::BatchFacts& batch : batches_in(outcome)) {
        from = batch.last_offset + 1;
        const auto txn = aborted.lower_bound(batch.producer_id);
        const bool is_aborted =
            txn != aborted.end() && txn->first == batch.producer_id && txn->second <= batch.last_offset;
        if (is_aborted && batch.kind == log::BatchKind::control) aborted.erase(txn);
        if (!is_aborted && batch.kind == log::BatchKind::data) consumed.offsets.push_back(batch.base_offset);
      }
    }
    co_return consumed;
  }
  static std::vector<log::BatchFacts> batches_in(const ReadOutcome& outcome) {
    std::vector<log::BatchFacts> batches;
    for (const Slice& slice : outcome.records) {
      const records::ScanEnd end = records::for_each_batch(slice.view(), [&batches](const records::RawBatch& batch) {
        REQUIRE(batch.view().crc_ok());
        batches.push_back(log::facts_of(batch));
      });
      REQUIRE(end == records::ScanEnd::clean);
    }
    return batches;
  }

  LogStore& store() { return node.host_of(0).find(test_partition())->store(); }
  static std::string key_of(const RemoteSegmentKey& segment, SegmentObject object = SegmentObject::log) {
    std::string key = main_path(segment);
    if (!object_suffix(object).starts_with('.')) key += '.';
    return key.append(object_suffix(object));
  }
  // Replaces one byte of an object.
  void overwrite(const std::string& key, std::size_t position, std::uint8_t byte) {
    Slice changed = Slice::copy_of(bucket.objects().at(key).view());
    changed.writable()[position] = byte;
    bucket.objects().at(key) = changed;
  }
  void hang() {
    bucket.set_script([](io::sim::ObjectOperation, std::string_view) { return io::sim::ObjectFault::hang; });
  }

  TestNode& node;
  io::sim::Bucket bucket;
  std::map<TopicPartition, tiering::SegmentIndex> indexes;
  bool is_loaded = true;
  std::function<bool()> on_catch_up = [] { return true; };
  bool has_old_records = false;  // which do not say whether a transaction index exists
  std::string logged;
  RemoteFetchQuota quota;
  std::vector<std::unique_ptr<RemoteStorage>> storages;  // by core
  std::vector<std::unique_ptr<RemoteReads>> reads;

 private:
  const tiering::SegmentIndex* find_index(const TopicPartition& partition) const override {
    return is_loaded ? &indexes.at(partition) : nullptr;
  }
  LogLevel threshold() const override { return LogLevel::info; }
  void write(const LogLine& line) override { logged.append(line.text).push_back('\n'); }

  std::uint64_t segments_ = 0;
};

inline std::vector<Offset> offsets_between(Offset from, Offset end) {
  std::vector<Offset> offsets;
  while (from < end) offsets.push_back(from++);
  return offsets;
}

}  // namespace highwater::engine
