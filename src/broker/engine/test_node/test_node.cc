#include "broker/engine/test_node/test_node.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "broker/engine/log/dirs/journal_replay.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::engine {

std::vector<std::string> values_in(const ReadOutcome& outcome) {
  std::vector<std::uint8_t> joined;
  for (const Slice& slice : outcome.records) joined.insert(joined.end(), slice.view().begin(), slice.view().end());
  std::vector<std::string> values;
  records::for_each_batch(joined, [&values](const records::RawBatch& batch) {
    records::RecordReader reader(batch.view());
    for (auto record = reader.next(); record.has_value() && record->has_value(); record = reader.next())
      values.emplace_back(as_text((*record)->value.bytes));
  });
  return values;
}

TestNode::TestNode(std::vector<io::Reactor*> reactors, std::string root, configs::TopicSettings settings, NodeId id)
    : root_(std::move(root)), settings_(settings), cores_(reactors), tasks(reactors.front()->ready()) {
  // The records of tests are of 1970: only who asks for it has them deleted.
  if (settings_.retention_ms == configs::TopicSettings{}.retention_ms) settings_.retention_ms = -1;
  const Logger logger(silent_log_sink(), "test");
  const std::vector<LogDirs::Directory> log_directories{{root_, test_directory_id},
                                                        {other_directory, other_directory_id}};
  directories_ = std::make_unique<LogDirs>(*reactors.front(), logger, log_directories);
  std::vector<ReplicaManager*> pointers;
  for (CoreIndex core = 0; core < cores_.count(); ++core) {
    ReplicaManagerOptions options;
    options.node_id = id;
    options.directories = log_directories;
    options.retention_check_interval = Duration::from_seconds(5);
    options.journal_bytes = 256 << 10;
    options.journal_groups = &journal_groups_;
    options.journal_age_max = Duration::from_seconds(1);
    hosts_.push_back(std::make_unique<ReplicaManager>(
        ReplicaManager::Deps{cores_, core, logger, *directories_, cleaner_slots_}, options));
    pointers.push_back(hosts_.back().get());
  }
  for (CoreIndex core = 0; core < cores_.count(); ++core)
    routers_.push_back(std::make_unique<PartitionRouter>(cores_, core, pointers, image_));
}

io::Task<void> TestNode::open_directories() {
  auto made = co_await reactor().files().make_directories(root_);
  CHECK(made.has_value());
  made = co_await reactor().files().make_directories(other_directory);
  CHECK(made.has_value());
  (void)co_await reactor().files().sync_directory("/");
  const std::vector<std::string> roots{root_, other_directory};
  for (const std::string& root : roots) {
    const Logger logger(silent_log_sink(), "test");
    const auto replayed = co_await replay_journal(reactor(), logger, root, OnLoss::remove_journal, roots);
    REQUIRE(replayed.has_value());
  }
  auto found = co_await directories_->open(previous);
  REQUIRE(found.has_value());
  for (FoundLog& log : *found) {
    const TopicPartition id{log.topic_id.value_or(Uuid{}), log.index};
    host_of(id).found(std::move(log));
  }
}

io::Task<void> TestNode::start(std::int32_t partitions, Epoch epoch) {
  co_await open_directories();
  for (std::int32_t i = 0; i < partitions; ++i) {
    Assignment assignment;
    assignment.partition = test_partition(i);
    assignment.topic = "topic";
    assignment.directory = test_directory_id;
    assignment.leader = test_node_id;
    assignment.leader_epoch = epoch;
    assignment.replicas = {test_node_id};
    assignment.in_sync = {test_node_id};
    host_of(i).assign(std::move(assignment), settings_);
  }
  for (const auto& host : hosts_) host->retire_strays();
  for (const auto& host : hosts_) (void)co_await host->settled();
  started = true;
}

io::Task<void> TestNode::stop() {
  std::vector<LogPosition> positions;
  std::vector<LogDirs::ClosedDirectory> closed;
  for (const auto& host : hosts_) {
    co_await host->stop();
    for (LogPosition& position : host->positions()) positions.push_back(std::move(position));
  }
  for (std::size_t i = 0; i < directories_->all().size(); ++i) {
    auto written = co_await directories_->checkpoints(i).write_recovery_points(positions);
    CHECK(written.has_value());
    written = co_await directories_->checkpoints(i).write_high_watermarks(positions);
    CHECK(written.has_value());
    written = co_await directories_->checkpoints(i).write_log_starts(positions);
    CHECK(written.has_value());
    if (!std::ranges::all_of(hosts_, [i](const auto& host) { return host->clean(i); })) continue;
    closed.push_back({i});
    for (const auto& host : hosts_) closed.back().closed_lines += host->closed_lines(i);
  }
  auto marked = co_await directories_->mark_clean(broker_epoch, std::move(closed));
  CHECK(marked.has_value());
  stopped = true;
}

io::Task<AppendOutcome> TestNode::append(Slice records, Acks acks, std::int32_t index) {
  std::vector<AppendPart> parts;
  parts.push_back({test_partition(index), std::move(records)});
  AppendOptions options;
  options.acks = acks;
  options.deadline = reactor().now() + Duration::from_seconds(30);
  auto outcomes = co_await router().append(std::move(parts), options);
  co_return std::move(outcomes.front());
}

io::Task<ReadOutcome> TestNode::read(Offset from, std::int32_t index, std::size_t max_bytes) {
  std::vector<ReadPart> parts(1);
  parts[0].partition = test_partition(index);
  parts[0].offset = from;
  parts[0].max_bytes = max_bytes;
  ReadOptions options;
  options.deadline = reactor().now();
  auto outcomes = co_await router().read(std::move(parts), options);
  co_return std::move(outcomes.front());
}

io::Task<OffsetResult> TestNode::find(std::int64_t timestamp, std::int32_t index) {
  std::vector<OffsetQuery> queries(1);
  queries[0].partition = test_partition(index);
  queries[0].timestamp = timestamp;
  auto answers = co_await router().find_offsets(std::move(queries), Isolation::read_uncommitted);
  co_return std::move(answers.front());
}

}  // namespace highwater::engine
