#include "engine/raft/raft_recovery.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/metadata_log/feature_check.h"
#include "engine/metadata_log/quorum_state_file.h"

namespace highwater::engine {

namespace {

constexpr std::size_t quorum_state_bytes_max = 1 << 20;
constexpr std::size_t read_bytes = 1 << 20;

Failure unreadable(const std::string& file, io::IoError error) {
  return Failure{fmt::format("{} cannot be read ({})", file, io::io_error_text(error))};
}

Failure damaged(const std::string& file, const Failure& why) {
  return Failure{fmt::format("{} is damaged or foreign: {}; restore it from a copy of this directory", file, why.text)};
}

class RaftRecovery {
 public:
  RaftRecovery(io::Reactor& reactor, const RaftOptions& options, MetadataLog& metadata_log, LogReplayer& replayer,
               Logger log)
      : reactor_(reactor), options_(options), metadata_log_(metadata_log), replayer_(replayer), log_(std::move(log)) {}

  io::Task<Result<RecoveredState>> run();

 private:
  struct DamagedSnapshot {
    SnapshotId id;
    std::string why;
  };

  io::Task<Result<RecoveredState>> recover_broker();
  io::Task<Result<RecoveredState>> recover_controller();
  io::Task<Result<void>> load_election();
  io::Task<Result<void>> load_bootstrap();
  io::Task<Result<void>> load_snapshots();
  io::Task<Result<void>> load_snapshot(SnapshotId id);
  io::Task<Result<void>> open_log();
  io::Task<Result<void>> replay_log();
  Result<void> check_features() const;
  Result<void> check_bootstrap() const;
  Result<void> check_election(const raft::Raft& created) const;
  Result<void> check_voters(const raft::Raft& created) const;
  io::Task<void> forget_damaged_snapshots();
  io::Task<Result<void>> reload_snapshot();
  void resume_from_snapshot();
  raft::RaftStart raft_start() const;
  Epoch loaded_epoch() const { return std::max<Epoch>(replayer_.loader().tail_end().epoch, 0); }

  io::Reactor& reactor_;
  const RaftOptions& options_;
  MetadataLog& metadata_log_;
  LogReplayer& replayer_;
  Logger log_;

  // Whether this damage is fatal is known only after the log has been read.
  std::vector<DamagedSnapshot> damaged_snapshots_;  // newest first
  std::optional<Failure> election_damage_;
  std::optional<Failure> bootstrap_damage_;

  raft::ElectionState election_;
  BootstrapMetadata bootstrap_;
  Offset snapshot_end_ = 0;
  std::optional<SnapshotVoters> voters_;         // from the snapshot
  bool voters_in_log_ = false;                   // that snapshot is not the bootstrap snapshot
  std::vector<raft::VotersFound> voters_found_;  // from the log
  std::uint64_t replayed_bytes_ = 0;
};

io::Task<Result<RecoveredState>> RaftRecovery::run() {
  auto step = co_await metadata_log_.check_topic_id();
  if (step.has_value()) step = co_await load_election();
  if (step.has_value() && options_.is_controller) step = co_await load_bootstrap();
  if (step.has_value()) step = co_await load_snapshots();
  if (step.has_value()) step = co_await open_log();
  if (!step.has_value()) co_return std::unexpected(step.error());
  if (options_.is_controller) co_return co_await recover_controller();
  co_return co_await recover_broker();
}

io::Task<Result<RecoveredState>> RaftRecovery::recover_broker() {
  co_await forget_damaged_snapshots();
  resume_from_snapshot();
  co_return RecoveredState{*raft::Raft::create(raft_start()), {}, 0};
}

// A controller reads the whole log, because voter changes count even before they are committed.
io::Task<Result<RecoveredState>> RaftRecovery::recover_controller() {
  auto step = co_await replay_log();
  if (step.has_value()) step = check_features();
  if (step.has_value()) step = check_bootstrap();
  if (!step.has_value()) co_return std::unexpected(step.error());
  auto created = raft::Raft::create(raft_start());
  if (!created.has_value()) co_return std::unexpected(created.error());
  step = check_election(*created);
  if (step.has_value()) step = check_voters(*created);
  if (!step.has_value()) co_return std::unexpected(step.error());
  co_await forget_damaged_snapshots();
  if (created->is_only_voter()) {
    replayer_.seek(metadata_log_.next_offset());
  } else {
    // Only the leader knows how much of this log is committed.
    step = co_await reload_snapshot();
    if (!step.has_value()) co_return std::unexpected(step.error());
    resume_from_snapshot();
  }
  co_return RecoveredState{std::move(*created), std::move(bootstrap_), replayed_bytes_};
}

io::Task<Result<void>> RaftRecovery::load_election() {
  const std::string file = metadata_log_.quorum_state_path();
  auto content = co_await reactor_.files().read_file(file, quorum_state_bytes_max);
  if (!content.has_value()) {
    if (content.error() == io::IoError::not_found) co_return Result<void>{};
    co_return std::unexpected(unreadable(file, content.error()));
  }
  auto state = parse_quorum_state(as_text(content->view()));
  if (state.has_value()) {
    election_ = *state;
  } else {
    election_damage_ = damaged(file, state.error());
  }
  co_return Result<void>{};
}

// A past vote matters only if there are other voters. A single voter derives its next epoch from the log.
Result<void> RaftRecovery::check_election(const raft::Raft& created) const {
  if (!election_damage_.has_value()) return {};
  if (created.voters().size() > 1) return std::unexpected(*election_damage_);
  log_.warn("{}/quorum-state cannot be used; this node is the only voter, and makes it anew from the log",
            metadata_log_.directory());
  return {};
}

io::Task<Result<void>> RaftRecovery::load_bootstrap() {
  const std::string file = metadata_log_.bootstrap_path();
  auto content = co_await reactor_.files().read_file(file, snapshot_bytes_max);
  if (!content.has_value()) {
    // Only an empty log needs it.
    if (content.error() == io::IoError::not_found) co_return Result<void>{};
    co_return std::unexpected(unreadable(file, content.error()));
  }
  auto snapshot = parse_snapshot(content->view());
  if (!snapshot.has_value()) {
    bootstrap_damage_ = damaged(file, snapshot.error());
    co_return Result<void>{};
  }
  bootstrap_.bytes = *content;
  bootstrap_.source = {std::move(snapshot->records), fmt::format("the binary bootstrap metadata file: {}", file)};
  co_return Result<void>{};
}

Result<void> RaftRecovery::check_bootstrap() const {
  if (!bootstrap_damage_.has_value()) return {};
  if (metadata_log_.next_offset() == 0) return std::unexpected(*bootstrap_damage_);
  log_.warn("{} cannot be used; a log with records does without it", metadata_log_.bootstrap_path());
  return {};
}

io::Task<Result<void>> RaftRecovery::load_snapshot(SnapshotId id) {
  const std::string file = metadata_log_.snapshots().path(id);
  auto content = co_await reactor_.files().read_file(file, snapshot_bytes_max);
  if (!content.has_value()) co_return std::unexpected(unreadable(file, content.error()));
  auto snapshot = parse_snapshot(content->view());
  if (!snapshot.has_value()) {
    damaged_snapshots_.push_back({id, metadata_log_.snapshots().damage_message(id, snapshot.error().text)});
    co_return Result<void>{};
  }
  if (snapshot->voters.has_value()) {
    replayer_.loader().on_kraft_version(snapshot->voters->kraft_version);
    voters_ = std::move(snapshot->voters);
  }
  if (id == bootstrap_snapshot) co_return Result<void>{};
  if (voters_.has_value()) voters_in_log_ = true;
  auto applied =
      replayer_.loader().on_batch(snapshot->records, {id.end_offset - 1, id.epoch, snapshot->last_contained_ms});
  if (!applied.has_value()) co_return failure(metadata_log_.snapshots().damage_message(id, applied.error().text));
  snapshot_end_ = id.end_offset;
  co_return applied;
}

io::Task<Result<void>> RaftRecovery::load_snapshots() {
  auto opened = co_await metadata_log_.snapshots().open();
  if (!opened.has_value()) co_return opened;
  // Falls back to older snapshots. open_log() checks that the log covers the gap.
  const std::vector<SnapshotOnDisk>& all = metadata_log_.snapshots().all();
  for (std::size_t left = all.size(); left > 0 && damaged_snapshots_.size() == all.size() - left; --left) {
    auto loaded = co_await load_snapshot(all[left - 1].id);
    if (!loaded.has_value()) co_return loaded;
  }
  co_return Result<void>{};
}

// Recovery succeeded without them, and they would make Apache Kafka fail on this directory.
io::Task<void> RaftRecovery::forget_damaged_snapshots() {
  for (const DamagedSnapshot& one : damaged_snapshots_) {
    log_.warn("{}; the log holds all of it, and the next snapshot takes its place", one.why);
    co_await metadata_log_.snapshots().forget(one.id);
  }
}

io::Task<Result<void>> RaftRecovery::open_log() {
  const SnapshotId loaded{snapshot_end_, replayer_.loader().tail_end().epoch};
  auto opened = co_await metadata_log_.open(loaded);
  if (!opened.has_value()) co_return opened;
  const Offset first = metadata_log_.store().start();
  if (first > snapshot_end_) {
    std::string why = damaged_snapshots_.empty() ? "" : damaged_snapshots_.front().why + "; ";
    co_return failure(
        fmt::format("{}{} begins at offset {}, and no snapshot covers what was before; restore its "
                    ".checkpoint files from a copy of this directory",
                    why, metadata_log_.directory(), first));
  }
  co_await metadata_log_.snapshots().remove_leftovers(first);
  co_return co_await metadata_log_.ensure_topic_id();
}

io::Task<Result<void>> RaftRecovery::replay_log() {
  ReadLimits limits;
  limits.from = snapshot_end_;
  limits.upper = metadata_log_.store().end();
  limits.max_bytes = read_bytes;
  limits.first = ReadLimits::FirstBatch::whole;
  while (limits.from < limits.upper) {
    auto read = co_await metadata_log_.store().read(limits);
    if (!read.has_value()) co_return failure(fmt::format("{} cannot be read", metadata_log_.directory()));
    if (read->next_offset <= limits.from) {
      co_return failure(fmt::format("{} has no batch at offset {}", metadata_log_.directory(), limits.from));
    }
    for (const Slice& slice : read->slices) {
      replayed_bytes_ += slice.size();
      auto replayed = replayer_.apply(slice.view(), voters_found_);
      if (!replayed.has_value()) co_return std::unexpected(damaged(metadata_log_.directory(), replayed.error()));
    }
    limits.from = read->next_offset;
  }
  co_return Result<void>{};
}

raft::RaftStart RaftRecovery::raft_start() const {
  raft::RaftStart start;
  start.self.key = {options_.node, options_.directory_id};
  for (const auto& listener : options_.listeners) {
    start.self.endpoints.push_back({listener.name, listener.host, listener.port});
  }
  start.may_vote = options_.is_controller;
  start.joins_by_itself = options_.auto_join;
  if (voters_.has_value()) {
    start.voters = voters_->voters;
    start.kraft_version = voters_->kraft_version;
  }
  if (start.voters.empty()) {
    for (const KnownController& each : options_.static_voters) {
      if (each.id == start.self.key.id) {
        start.voters.push_back(start.self);
        continue;
      }
      // The configuration gives one endpoint. The directory id and supported versions are learned from the voter.
      raft::Voter& voter = start.voters.emplace_back();
      voter.key.id = each.id;
      voter.kraft_version_highest = 0;
      const std::string listener = options_.listeners.empty() ? "" : options_.listeners[0].name;
      voter.endpoints.push_back({listener, each.address.host, each.address.port});
    }
  }
  start.voters_in_log = voters_in_log_;
  start.found = voters_found_;
  start.election = election_;
  const auto latest = metadata_log_.store().admission().epochs().latest();
  start.log_end = {metadata_log_.next_offset(), latest.has_value() ? latest->epoch : loaded_epoch()};
  start.committed = snapshot_end_;
  start.times = options_.times;
  start.seed = UuidHash()(options_.incarnation);
  start.now = reactor_.now();
  return start;
}

Result<void> RaftRecovery::check_features() const {
  const metadata::MetadataImage& image = replayer_.loader().tail();
  auto checked = check_feature_levels(metadata_log_.directory(), image, {.with_unstable = options_.unstable_features});
  if (checked.has_value())
    checked = check_feature_levels(metadata_log_.bootstrap_path(), bootstrap_.source.records,
                                   {.with_unstable = options_.unstable_features});
  if (checked.has_value()) checked = check_kraft_version(metadata_log_.directory(), image);
  return checked;
}

io::Task<Result<void>> RaftRecovery::reload_snapshot() {
  replayer_.reset(std::make_shared<const metadata::MetadataImage>());
  for (const SnapshotOnDisk& each : std::vector(metadata_log_.snapshots().all())) {
    if (each.id.end_offset != snapshot_end_ || each.id == bootstrap_snapshot) continue;
    auto loaded = co_await load_snapshot(each.id);
    if (!loaded.has_value()) co_return loaded;
  }
  co_return Result<void>{};
}

void RaftRecovery::resume_from_snapshot() {
  metadata_log_.set_preceding_epoch(loaded_epoch());
  replayer_.seek(snapshot_end_);
}

Result<void> RaftRecovery::check_voters(const raft::Raft& created) const {
  // A new controller has no voter set. It follows the configured controllers until it is added.
  const bool knows_others =
      options_.has_bootstrap_servers || std::ranges::any_of(created.voters(), [&](const raft::Voter& voter) {
        return voter.key.id != options_.node && !voter.endpoints.empty();
      });
  if (created.voters().empty() && !knows_others) {
    if (!damaged_snapshots_.empty())
      return failure(damaged_snapshots_.front().why + "; restore it from a copy of this directory");
    return failure(
        fmt::format("{} names no voters. A new node is formatted with --standalone, or with controller.quorum.voters "
                    "set. A node that had topics needs this directory back from a copy: without it they belong to no "
                    "cluster",
                    metadata_log_.directory()));
  }
  if (!created.is_voter() && !knows_others)
    return failure(fmt::format("node {} is not among the voters of the metadata quorum", options_.node));
  if (!created.is_only_voter() && !knows_others)
    return failure(
        fmt::format("the metadata quorum has {} voters, and the configuration names none of the others: set "
                    "controller.quorum.bootstrap.servers",
                    created.voters().size()));
  return {};
}

}  // namespace

io::Task<Result<RecoveredState>> recover_raft(io::Reactor& reactor, const RaftOptions& options,
                                              MetadataLog& metadata_log, LogReplayer& replayer, Logger log) {
  RaftRecovery recovery(reactor, options, metadata_log, replayer, std::move(log));
  co_return co_await recovery.run();
}

}  // namespace highwater::engine
