#include "broker/engine/quorum/raft/raft_recovery.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/metadata_log/damage_check.h"
#include "broker/engine/quorum/metadata_log/feature_check.h"
#include "broker/engine/quorum/metadata_log/quorum_state_file.h"
#include "broker/engine/quorum/metadata_log/snapshot_reader.h"

namespace highwater::engine {

namespace {

constexpr std::size_t quorum_state_bytes_max = 1 << 20;
constexpr std::size_t read_bytes = 1 << 20;
constexpr int read_attempts = 5;

Failure unreadable(const std::string& file, io::IoError error) {
  return Failure{fmt::format("{} cannot be read ({})", file, io::io_error_text(error))};
}

Failure damaged(const std::string& file, const Failure& why) {
  return Failure{fmt::format("{} is damaged or invalid: {}; restore it from a copy of this directory", file, why.text)};
}

// Either file may be a write behind the other, and `quorum-state` has no checksum.
raft::ElectionState merged(raft::ElectionState in_file, const raft::ElectionState& in_checkpoint) {
  if (in_file.epoch != in_checkpoint.epoch) return in_file.epoch > in_checkpoint.epoch ? in_file : in_checkpoint;
  if (in_checkpoint.leader != no_node) in_file.leader = in_checkpoint.leader;
  if (in_checkpoint.voted.has_value()) in_file.voted = in_checkpoint.voted;
  return in_file;
}

// One attempt.
class RaftRecovery {
 public:
  RaftRecovery(io::Reactor& reactor, const RaftOptions& options, MetadataLog& metadata_log, LogReplayer& replayer,
               Logger log)
      : reactor_(reactor),
        options_(options),
        metadata_log_(metadata_log),
        voter_(metadata_log.voter_checkpoint().state()),
        has_checkpoint_(voter_ != VoterState{}),
        replayer_(replayer),
        log_(std::move(log)) {}

  io::Task<Result<RecoveredState>> run();
  // After run() has failed: sets the directory aside if it is damaged and can be copied from peers.
  io::Task<Result<void>> set_aside(Failure why);

 private:
  struct DamagedSnapshot {
    SnapshotId id;
    std::string why;
  };

  io::Task<Result<RecoveredState>> recover_broker();
  io::Task<Result<RecoveredState>> recover_controller();
  io::Task<Result<void>> load_election();
  io::Task<Result<void>> load_bootstrap();
  std::unexpected<Failure> damage(Failure why);
  bool has_peers() const;
  bool is_checkpoint_current() const;
  io::Task<Result<void>> load_snapshots();
  io::Task<Result<void>> load_bootstrap_snapshot();
  io::Task<Result<void>> load_snapshot(SnapshotId id);
  io::Task<Result<void>> open_log();
  io::Task<Result<void>> replay_log();
  Result<void> check_features() const;
  Result<void> check_bootstrap() const;
  Result<void> check_election(const raft::Raft& created);
  Result<void> check_voters(const raft::Raft& created) const;
  io::Task<void> forget_damaged_snapshots();
  io::Task<Result<void>> reload_snapshot();
  void resume_from_snapshot();
  raft::RaftStart raft_start() const;
  Epoch loaded_epoch() const { return std::max<Epoch>(replayer_.loader().tail_end().epoch, 0); }

  io::Reactor& reactor_;
  const RaftOptions& options_;
  MetadataLog& metadata_log_;
  VoterState& voter_;
  bool has_checkpoint_;
  LogReplayer& replayer_;
  Logger log_;

  bool is_damaged_ = false;  // the failure is damage that a copy of the leader's log would repair
  Epoch highest_epoch_ = 0;  // in `quorum-state` and the log

  // Whether this damage is fatal is known only after the log has been read.
  std::vector<DamagedSnapshot> damaged_snapshots_;  // newest first
  std::optional<Failure> election_damage_;
  std::optional<Failure> bootstrap_damage_;

  raft::ElectionState election_;
  bool is_election_restored_ = false;  // from the voter checkpoint
  BootstrapMetadata bootstrap_;
  Offset snapshot_end_ = 0;
  std::optional<SnapshotVoters> voters_;         // from the snapshot
  bool voters_in_log_ = false;                   // that snapshot is not the bootstrap snapshot
  std::vector<raft::VotersFound> voters_found_;  // from the log
  std::uint64_t replayed_bytes_ = 0;
};

io::Task<Result<RecoveredState>> RaftRecovery::run() {
  auto step = co_await load_election();
  if (step.has_value()) {
    step = co_await metadata_log_.check_topic_id();
    is_damaged_ = !step.has_value();
  }
  if (step.has_value() && options_.is_controller) step = co_await load_bootstrap();
  if (step.has_value()) step = co_await load_snapshots();
  if (step.has_value()) step = co_await open_log();
  if (step.has_value()) step = co_await replay_log();
  if (!step.has_value()) co_return std::unexpected(step.error());
  if (options_.is_controller) co_return co_await recover_controller();
  co_return co_await recover_broker();
}

std::unexpected<Failure> RaftRecovery::damage(Failure why) {
  is_damaged_ = true;
  return std::unexpected(std::move(why));
}

bool RaftRecovery::has_peers() const {
  if (!options_.is_controller) return true;
  return has_checkpoint_ ? voter_.has_peers : options_.has_bootstrap_servers || options_.static_voters.size() > 1;
}

// Apache Kafka and earlier releases do not update the checkpoint.
bool RaftRecovery::is_checkpoint_current() const { return has_checkpoint_ && voter_.election.epoch >= highest_epoch_; }

io::Task<Result<void>> RaftRecovery::set_aside(Failure why) {
  VoterCheckpoint& checkpoint = metadata_log_.voter_checkpoint();
  if (!is_damaged_) {
    auto unreadable_file = co_await find_unreadable_file(reactor_.files(), metadata_log_.directory());
    if (!unreadable_file.has_value()) co_return std::unexpected(std::move(why));
    why.text = std::move(*unreadable_file);
  }
  if (!has_peers())
    co_return failure(
        fmt::format("{}. This node is the only voter: restore {} from a copy, or discard the damaged part with: "
                    "highwater accept-loss -c CONFIG __cluster_metadata-0. Also use that command if the files are a "
                    "copy that was taken while the node was running",
                    why.text, metadata_log_.directory()));
  if (options_.is_controller) {
    const raft::LogEnd lost = is_checkpoint_current() ? voter_.log_end : raft::unknown_log_end;
    voter_ = {merged(election_, voter_.election), lost, true, true};
    // First, so that the loss is still known after a crash.
    auto saved = co_await checkpoint.save();
    if (!saved.has_value())
      co_return failure(fmt::format("{}. The metadata log cannot be repaired, because {} cannot be written ({})",
                                    why.text, checkpoint.path(), io::io_error_text(saved.error())));
  }
  auto kept = co_await metadata_log_.set_aside();
  if (!kept.has_value())
    co_return failure(fmt::format("{}. The metadata log cannot be repaired, because {}", why.text, kept.error().text));
  log_.error("The metadata log is damaged and will be copied from the leader. Its files are kept in {}. The cause: {}",
             *kept, why.text);
  replayer_.reset(std::make_shared<const metadata::MetadataImage>());
  co_return Result<void>{};
}

io::Task<Result<RecoveredState>> RaftRecovery::recover_broker() {
  co_await forget_damaged_snapshots();
  resume_from_snapshot();
  co_return RecoveredState{*raft::Raft::create(raft_start()), {}, 0};
}

io::Task<Result<RecoveredState>> RaftRecovery::recover_controller() {
  auto step = check_features();
  if (step.has_value()) step = check_bootstrap();
  if (!step.has_value()) co_return std::unexpected(step.error());
  auto created = raft::Raft::create(raft_start());
  if (!created.has_value()) co_return std::unexpected(created.error());
  step = check_election(*created);
  if (step.has_value()) step = check_voters(*created);
  if (!step.has_value()) co_return std::unexpected(step.error());
  co_await forget_damaged_snapshots();
  voter_.election = created->election();
  voter_.has_peers = !created->is_only_voter();
  if (voter_.is_log_lost)
    log_.warn("This node will not be a candidate in elections until it has copied the metadata log from the leader");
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
  if (!content.has_value() && content.error() != io::IoError::not_found)
    co_return std::unexpected(unreadable(file, content.error()));
  raft::ElectionState in_file;
  if (content.has_value()) {
    auto state = parse_quorum_state(as_text(content->view()));
    if (state.has_value()) {
      in_file = *state;
    } else {
      election_damage_ = Failure{fmt::format("{} is damaged: {}", file, state.error().text)};
    }
  }
  highest_epoch_ = in_file.epoch;
  election_ = merged(in_file, voter_.election);
  is_election_restored_ = election_ != in_file;
  co_return Result<void>{};
}

// A past vote matters only if there are other voters. A single voter derives its next epoch from the log.
Result<void> RaftRecovery::check_election(const raft::Raft& created) {
  if (!election_damage_.has_value()) return {};
  if (created.voters().size() > 1) {
    if (!is_checkpoint_current()) return damage(*election_damage_);
    log_.warn("{}; restoring it from {}", election_damage_->text, metadata_log_.voter_checkpoint().path());
    return {};
  }
  log_.warn("{}/quorum-state cannot be used; this node is the only voter, and rebuilds the file from the log",
            metadata_log_.directory());
  return {};
}

io::Task<Result<void>> RaftRecovery::load_bootstrap() {
  const std::string file = metadata_log_.bootstrap_path();
  bootstrap_.source.name = file;
  auto content = co_await reactor_.files().read_file(file, snapshot_bytes_max);
  if (!content.has_value()) {
    // Only an empty log needs it.
    if (content.error() == io::IoError::not_found) co_return Result<void>{};
    if (content.error() != io::IoError::media) co_return std::unexpected(unreadable(file, content.error()));
    bootstrap_damage_ = unreadable(file, content.error());
    co_return Result<void>{};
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
  const bool is_needed = metadata_log_.next_offset() == 0 && !voter_.is_log_lost;
  const bool is_snapshot_damaged = !damaged_snapshots_.empty() && damaged_snapshots_.back().id == bootstrap_snapshot;
  if (is_needed && is_snapshot_damaged && bootstrap_.source.records.empty())
    return failure(damaged_snapshots_.back().why + "; restore it from a copy of this directory");
  if (!bootstrap_damage_.has_value() || bootstrap_.is_in_snapshot) return {};
  if (is_needed) return std::unexpected(*bootstrap_damage_);
  log_.warn("{} cannot be used; this bootstrap file is not needed, because the metadata log already has records",
            metadata_log_.bootstrap_path());
  return {};
}

// Its records are kept for the first leader, and not applied.
io::Task<Result<void>> RaftRecovery::load_bootstrap_snapshot() {
  const std::string file = metadata_log_.snapshots().path(bootstrap_snapshot);
  auto content = co_await reactor_.files().read_file(file, snapshot_bytes_max);
  if (!content.has_value()) co_return std::unexpected(unreadable(file, content.error()));
  auto snapshot = parse_snapshot(content->view());
  if (!snapshot.has_value()) {
    damaged_snapshots_.push_back(
        {bootstrap_snapshot, metadata_log_.snapshots().damage_message(bootstrap_snapshot, snapshot.error().text)});
    co_return Result<void>{};
  }
  if (snapshot->voters.has_value()) {
    replayer_.loader().on_kraft_version(snapshot->voters->kraft_version);
    voters_ = std::move(snapshot->voters);
  }
  if (!snapshot->records.empty()) bootstrap_ = {{std::move(snapshot->records), file}, *content, true};
  co_return Result<void>{};
}

io::Task<Result<void>> RaftRecovery::load_snapshot(SnapshotId id) {
  if (id == bootstrap_snapshot) co_return co_await load_bootstrap_snapshot();
  auto snapshot =
      co_await replay_snapshot(reactor_.files(), metadata_log_.snapshots().path(id), id, replayer_.loader());
  if (!snapshot.has_value()) {
    const auto& [kind, text] = snapshot.error();
    if (kind == SnapshotFailure::Kind::unreadable) co_return failure(text);
    const std::string message = metadata_log_.snapshots().damage_message(id, text);
    if (kind == SnapshotFailure::Kind::contradictory) co_return failure(message);
    damaged_snapshots_.push_back({id, message});
    replayer_.reset(std::make_shared<const metadata::MetadataImage>());
    co_return Result<void>{};
  }
  if (snapshot->voters.has_value()) voters_ = std::move(snapshot->voters);
  if (voters_.has_value()) voters_in_log_ = true;
  snapshot_end_ = id.end_offset;
  co_return Result<void>{};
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
    log_.warn("{}; the log still has all its records, and the next snapshot will replace it", one.why);
    co_await metadata_log_.snapshots().forget(one.id);
  }
}

io::Task<Result<void>> RaftRecovery::open_log() {
  const SnapshotId loaded{snapshot_end_, replayer_.loader().tail_end().epoch};
  auto opened = co_await metadata_log_.open(loaded);
  if (!opened.has_value()) {
    is_damaged_ = opened.error().cause == OpenFailure::Cause::damage;
    co_return failure(opened.error().text);
  }
  const Offset first = metadata_log_.store().start();
  if (first > snapshot_end_) {
    std::string why = damaged_snapshots_.empty() ? "" : damaged_snapshots_.front().why + "; ";
    co_return damage({fmt::format("{}{} begins at offset {}, and no snapshot covers the earlier offsets", why,
                                  metadata_log_.directory(), first)});
  }
  co_await metadata_log_.snapshots().remove_leftovers(first);
  co_return co_await metadata_log_.ensure_topic_id();
}

// A controller also applies the records, because voter changes count even before they are committed.
io::Task<Result<void>> RaftRecovery::replay_log() {
  raft::LogEnd end{snapshot_end_, loaded_epoch()};
  ReadLimits limits;
  limits.from = snapshot_end_;
  limits.upper = metadata_log_.store().end();
  limits.max_bytes = read_bytes;
  limits.first = ReadLimits::FirstBatch::whole;
  while (limits.from < limits.upper) {
    auto read = co_await metadata_log_.store().read(limits);
    // Only a lasting failure is damage.
    for (int left = read_attempts - 1; left > 0 && !read.has_value(); --left)
      read = co_await metadata_log_.store().read(limits);
    if (!read.has_value() || read->next_offset <= limits.from)
      co_return damage(
          {fmt::format("{} cannot be read at offset {}", metadata_log_.segment_path(limits.from), limits.from)});
    for (const Slice& slice : read->slices) {
      auto sound = check_batches(slice.view(), end);
      if (!sound.has_value())
        co_return damage({fmt::format("in {}, {}", metadata_log_.segment_path(end.offset), sound.error().text)});
      if (!options_.is_controller) continue;
      replayed_bytes_ += slice.size();
      auto replayed = replayer_.apply(slice.view(), voters_found_);
      if (!replayed.has_value()) co_return std::unexpected(damaged(metadata_log_.directory(), replayed.error()));
    }
    limits.from = read->next_offset;
  }
  highest_epoch_ = std::max(highest_epoch_, end.epoch);
  // The log's epochs also come from the batches below the snapshot and from leader-epoch-checkpoint.
  if (has_peers() && metadata_log_.end().epoch != end.epoch)
    co_return damage({fmt::format("the last leader epoch recorded for {} is {}, but offset {} has epoch {}",
                                  metadata_log_.directory(), metadata_log_.end().epoch, end.offset - 1, end.epoch)});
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
  start.persists_election = is_election_restored_;
  if (voter_.is_log_lost) start.lost = voter_.log_end;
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
  // The bootstrap levels matter only until a log has its own.
  if (checked.has_value() && replayer_.loader().settled().metadata_version() == 0 && !voter_.is_log_lost) {
    const std::string file =
        bootstrap_.is_in_snapshot ? metadata_log_.snapshots().path(bootstrap_snapshot) : metadata_log_.bootstrap_path();
    checked = check_feature_levels(file, bootstrap_.source.records, {.with_unstable = options_.unstable_features});
  }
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
  // The voters are in the log that it is going to copy, and their leader will call it.
  if (voter_.is_log_lost) return {};
  // A new controller has no voter set. It follows the configured controllers until it is added.
  const bool knows_others =
      options_.has_bootstrap_servers || std::ranges::any_of(created.voters(), [&](const raft::Voter& voter) {
        return voter.key.id != options_.node && !voter.endpoints.empty();
      });
  if (created.voters().empty() && !knows_others) {
    if (!damaged_snapshots_.empty())
      return failure(damaged_snapshots_.front().why + "; restore it from a copy of this directory");
    return failure(fmt::format(
        "{} has no voters. Format a new node with --standalone, or with controller.quorum.voters set. If this node had "
        "topics, restore this directory from a copy: without this metadata, the topics' logs belong to no cluster",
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
  if (options.is_controller) {
    VoterCheckpoint& checkpoint = metadata_log.voter_checkpoint();
    auto loaded = co_await checkpoint.load(options.cluster_id, options.directory_id);
    const io::IoError error = loaded.has_value() ? io::IoError::not_found : loaded.error();
    if (error == io::IoError::other || error == io::IoError::media) {
      log.warn("{} is damaged or belongs to another directory; rebuilding it", checkpoint.path());
    } else if (error != io::IoError::not_found) {
      co_return std::unexpected(unreadable(checkpoint.path(), error));
    }
  }
  RaftRecovery recovery(reactor, options, metadata_log, replayer, log);
  auto recovered = co_await recovery.run();
  if (recovered.has_value()) co_return recovered;
  auto emptied = co_await recovery.set_aside(recovered.error());
  if (!emptied.has_value()) co_return std::unexpected(emptied.error());
  RaftRecovery from_empty_log(reactor, options, metadata_log, replayer, std::move(log));
  co_return co_await from_empty_log.run();
}

}  // namespace highwater::engine
