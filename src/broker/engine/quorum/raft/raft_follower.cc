#include "broker/engine/quorum/raft/raft_follower.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/metadata_log/snapshot_reader.h"
#include "common/link/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::engine {

namespace {

using api::ErrorCode;
using Loss = raft::Raft::Loss;

constexpr std::int32_t fetch_wait_ms = 500;  // as in Kafka
constexpr Duration longest_backoff = Duration::from_ms(250);
// A connection attempt that fails faster than this was refused, so the process is gone.
constexpr Duration refusal_time = Duration::from_ms(500);
constexpr Duration unrepaired_warning_delay = Duration::from_seconds(10);
constexpr Duration unrepaired_warning_interval = Duration::from_seconds(60);

std::optional<io::Address> endpoint_of(const messages::FetchResponse& response, NodeId node) {
  for (const auto& endpoint : response.node_endpoints)
    if (endpoint.node_id == node) return io::Address{endpoint.host.str(), static_cast<std::uint16_t>(endpoint.port)};
  return std::nullopt;
}

const messages::FetchResponse::PartitionData* metadata_part(const messages::FetchResponse& response) {
  if (response.responses.size() != 1 || response.responses[0].partitions.size() != 1) return nullptr;
  return &response.responses[0].partitions[0];
}

// Other voters name the leader too, even a dead one, but with other errors. The leader refuses a fetch with its own id.
bool is_from_leader(const messages::FetchResponse& response, NodeId leader) {
  const auto* part = metadata_part(response);
  if (part == nullptr || part->current_leader.leader_id != leader) return false;
  const ErrorCode error = api::error_from_wire(part->error_code);
  return error == ErrorCode::none || error == ErrorCode::unknown_server_error;
}

}  // namespace

RaftFollower::RaftFollower(Deps deps, std::function<void()> on_applied)
    : reactor_(deps.reactor),
      options_(deps.options),
      status_(deps.status),
      metadata_log_(deps.metadata_log),
      images_(deps.images),
      link_(deps.link),
      driver_(deps.driver),
      replayer_(deps.replayer),
      snapshots_(deps.snapshots),
      log_(std::move(deps.log)),
      on_applied_(std::move(on_applied)),
      history_(reactor_, metadata_log_, link_),
      downloader_(reactor_.files(), options_, status_, metadata_log_.snapshots(), link_, driver_),
      announcer_(reactor_, options_, driver_, log_),
      checkpoint_task_(reactor_.ready()) {}

void RaftFollower::start() {
  // A leader that steps down returns to the published image, which must therefore include the snapshot.
  if (options_.is_controller && !driver_.raft().is_only_voter() && metadata_log_.replay_start() > 0) {
    auto publication = replayer_.loader().publish();
    if (publication.has_value()) images_.publish(*publication);
  }
  next_checkpoint_ = reactor_.now() + recovery_point_interval;
  unrepaired_warning_due_ = reactor_.now() + unrepaired_warning_delay;
  failing_since_ = reactor_.now();
}

io::Task<void> RaftFollower::poll() {
  const bool succeeded = co_await fetch_once();
  if (!status_.running()) co_return;
  // On a full disk, whatever is fetched is dropped again.
  if (!driver_.raft().is_disk_usable()) {
    co_await reactor_.sleep_until(reactor_.now() + longest_backoff);
  } else if (succeeded) {
    backoff_ = Duration{};
    failing_since_.reset();
    announcer_.announce_if_due();
  } else {
    warn_if_unrepaired();
    end_start_if_overdue();
    backoff_ = std::clamp(backoff_ + backoff_, Duration::from_ms(20), longest_backoff);
    co_await driver_.role_changed().wait(reactor_.now() + backoff_);
  }
  const Offset durable = std::min(metadata_log_.store().durable_end(), driver_.raft().committed());
  // A broker's first checkpoint does not wait, because the next start checks the leader against it.
  const bool is_first = !options_.is_controller && !has_checkpointed_ && !status_.catching_up();
  const bool is_due = is_first || reactor_.now() >= next_checkpoint_;
  if (is_due && durable > metadata_log_.recovery_point() && checkpoint_task_.size() == 0) {
    has_checkpointed_ = !status_.catching_up();
    checkpoint_task_.spawn(metadata_log_.write_recovery_point(durable));
    next_checkpoint_ = reactor_.now() + recovery_point_interval;
  }
}

void RaftFollower::end_start_if_overdue() {
  if (!status_.catching_up() || !options_.start_timeout.has_value()) return;
  if (!failing_since_.has_value()) failing_since_ = reactor_.now();
  if (reactor_.now() - *failing_since_ < *options_.start_timeout) return;
  status_.end_catch_up(failure(fmt::format(
      "broker {} got no metadata from the controllers at {} within initial.broker.registration.timeout.ms ({} ms): {}",
      options_.node, link_.addresses(), options_.start_timeout->ms(),
      last_error_.empty() ? "start a majority of the controllers, or correct their addresses" : last_error_)));
}

void RaftFollower::warn_if_unrepaired() {
  const std::optional<raft::LogEnd>& lost = driver_.raft().lost();
  if (!lost.has_value() || reactor_.now() < unrepaired_warning_due_) return;
  unrepaired_warning_due_ = reactor_.now() + unrepaired_warning_interval;
  log_.error(
      "{} was damaged and lacks the offsets from {} {}, and there is no leader to copy them from. Start the other "
      "controllers. If none has an intact log, stop all nodes and check which metadata can be recovered with: "
      "highwater accept-loss --dry-run -c CONFIG __cluster_metadata-0. If all controllers were restored from backups, "
      "restore them again with --whole-cluster instead",
      metadata_log_.directory(), metadata_log_.next_offset(),
      *lost == raft::unknown_log_end ? std::string("on") : fmt::format("to {}", lost->offset - 1));
}

messages::FetchRequest RaftFollower::make_request(const raft::FetchAsk& ask) const {
  messages::FetchRequest request;
  request.cluster_id = wire::Text(options_.cluster_id);
  request.replica_state.replica_id = options_.node;
  request.max_wait_ms = fetch_wait_ms;
  request.max_bytes = link_.options().fetch_bytes_max;
  auto& topic = request.topics.emplace_back();
  topic.topic = metadata_topic_name;
  topic.topic_id = metadata_topic_id;
  auto& part = topic.partitions.emplace_back();
  part.current_leader_epoch = ask.epoch;
  part.fetch_offset = ask.end.offset;
  part.last_fetched_epoch = ask.end.epoch;
  part.partition_max_bytes = request.max_bytes;
  part.replica_directory_id = options_.directory_id;
  part.high_watermark = ask.high_watermark;
  return request;
}

// The next fetch acknowledges the whole log as durable. An observing controller may become a voter at any time.
io::Task<bool> RaftFollower::make_durable() {
  const raft::LogEnd end = metadata_log_.end();
  if (metadata_log_.store().durable_end() < end.offset) {
    auto flushed = co_await metadata_log_.flush();
    if (!flushed.has_value()) co_return false;
  }
  const bool was_lost = driver_.raft().lost().has_value();
  driver_.raft().on_copied(leader_high_watermark_);
  auto saved = co_await metadata_log_.save_log_end(end, driver_.raft());
  if (saved.has_value() && was_lost && !driver_.raft().lost().has_value())
    log_.info("The metadata log is repaired up to offset {}; this node takes part in elections again", end.offset);
  co_return saved.has_value();
}

io::Task<void> RaftFollower::follow_in_memory() {
  while (status_.running() && !driver_.raft().is_disk_usable()) {
    const bool advanced = co_await fetch_into_memory();
    if (!advanced) co_await reactor_.sleep_until(reactor_.now() + longest_backoff);
  }
}

// The Raft state machine is left out: what it takes for committed must be true of the log on disk.
io::Task<bool> RaftFollower::fetch_into_memory() {
  const auto may_apply = [this] {
    return status_.running() && !status_.catching_up() && !driver_.leads() && !replayer_.is_replaying();
  };
  const std::optional<KnownController> leader = link_.leader();
  if (!leader.has_value() || !may_apply()) co_return false;
  auto channel = co_await driver_.peers().channel(leader->address);
  if (!channel.has_value() || !may_apply()) co_return false;
  const Offset position = replayer_.position();
  const Epoch last_epoch = std::max<Epoch>(replayer_.loader().tail_end().epoch, 0);
  messages::FetchRequest request = make_request({driver_.raft().epoch(), {position, last_epoch}, position});
  request.replica_state.replica_id = no_node;
  const link::CallOptions call_options;
  auto response = co_await link_.raft_call<messages::FetchResponse>(*channel, std::move(request), call_options);
  if (!response.has_value() || !may_apply() || replayer_.position() != position) co_return false;
  const auto* part = metadata_part(response->value);
  if (part == nullptr || part->error_code != 0 || !part->records.has_value()) co_return false;
  auto applied = replayer_.apply_fetched(part->records->view(), part->high_watermark);
  if (applied.has_value()) applied = publish();
  if (!applied.has_value()) log_error_once(applied.error().text);
  co_return replayer_.position() > position;
}

// Returns false if the caller should back off.
io::Task<bool> RaftFollower::fetch_once() {
  if (!metadata_log_.store().ready()) {
    auto ready = metadata_log_.wait_ready();
    co_await std::move(ready);
    if (!status_.running()) co_return false;
  }
  if (options_.is_controller) {
    const Instant started = reactor_.now();
    driver_.suspend_timer();
    const bool is_durable = co_await make_durable();
    driver_.raft().allow_for_disk(reactor_.now() - started);
    driver_.resume_timer();
    if (!is_durable || !status_.running()) co_return false;
  }
  if (driver_.raft().leader_in_reach() == no_node) link_.set_voters(driver_.other_voters());
  const Instant dialled = reactor_.now();
  // Learning of a new leader closes the connections to other controllers, which is no failure of that leader.
  const auto has_new_leader = [this, epoch = driver_.raft().epoch(), leader = driver_.leader()] {
    return driver_.leader() != no_node && (driver_.leader() != leader || driver_.raft().epoch() != epoch);
  };
  auto channel = co_await link_.fetch_channel();
  if (!status_.running() || !driver_.raft().fetches() || has_new_leader()) co_return true;
  if (channel == nullptr) {
    driver_.lose_leader(reactor_.now() - dialled < refusal_time ? Loss::hang_up : Loss::silence);
    // Warn only after several attempts: a broker often starts before its controller.
    if (!logged_unreachable_ && backoff_ >= longest_backoff) {
      logged_unreachable_ = true;
      log_.warn("No controller can be reached at {}; trying again", link_.addresses());
    }
    co_return false;
  }
  const raft::FetchAsk ask = driver_.raft().next_fetch();
  messages::FetchRequest request = make_request(ask);
  const link::CallOptions call_options;
  auto response = co_await link_.raft_call<messages::FetchResponse>(channel, std::move(request), call_options);
  if (!status_.running()) co_return false;
  const bool is_late = !driver_.raft().fetches() && driver_.raft().role() != raft::Raft::Role::prospective;
  if (is_late || (!response.has_value() && has_new_leader())) co_return true;
  if (!response.has_value()) {
    driver_.lose_leader(response.error() == link::LinkError::disconnected ? Loss::hang_up : Loss::silence);
    co_return false;
  }
  const ErrorCode error = api::error_from_wire(response->value.error_code);
  if (error == ErrorCode::inconsistent_cluster_id) {
    const std::string why = fmt::format(
        "the quorum at {} belongs to another cluster; this node's cluster.id is {}. If this node is new, empty its log "
        "directories and format it with the quorum's cluster id. Otherwise correct controller.quorum.voters or "
        "controller.quorum.bootstrap.servers",
        link_.addresses(), options_.cluster_id);
    if (!status_.catching_up()) log_error_once(why);
    status_.end_catch_up(failure(why));
    co_return false;
  }
  if (is_from_leader(response->value, options_.node)) {
    const std::string why = fmt::format(
        "node.id {} is in use by the active controller at {}:{}: give this node a unique id, and empty and format its "
        "directories",
        options_.node, channel->address().host, channel->address().port);
    if (!status_.catching_up()) log_error_once(why);
    status_.end_catch_up(failure(why));
    co_return false;
  }
  const bool follows = co_await may_follow(std::move(channel), ask, response->value);
  if (!follows) co_return false;
  const Epoch epoch_before = driver_.raft().epoch();
  auto taken = co_await handle_response(response->value);
  if (!taken.has_value()) {
    log_error_once(taken.error().text);
    co_return false;
  }
  last_error_.clear();
  co_return driver_.raft().leader_in_reach() != no_node &&
      (error == ErrorCode::none || driver_.raft().epoch() != epoch_before);
}

// Controllers are not checked: a new leader can answer the check only after they have copied its first record.
io::Task<bool> RaftFollower::may_follow(std::shared_ptr<link::Channel> channel, raft::FetchAsk ask,
                                        const messages::FetchResponse& response) {
  const auto* part = metadata_part(response);
  if (options_.is_controller || part == nullptr) co_return true;
  messages::FetchRequest request = make_request(ask);
  const auto finding = co_await history_.check(channel, std::move(request), api::error_from_wire(part->error_code),
                                               part->current_leader.leader_epoch);
  if (finding == HistoryCheck::Finding::lost)
    status_.fail(
        fmt::format("the controllers have lost metadata, for example because their volumes were emptied or restored "
                    "from an older copy (the log at {}:{} lacks committed records that this broker has): restore their "
                    "directories, or remove {} to accept the controllers' metadata. The broker then stops serving "
                    "every partition that is missing from that metadata, and renames its directory to end in -stray",
                    channel->address().host, channel->address().port, metadata_log_.directory()));
  co_return finding == HistoryCheck::Finding::follow&& status_.running();
}

void RaftFollower::log_error_once(const std::string& why) {
  if (std::exchange(last_error_, why) != why) log_.error("Cannot replicate the metadata log: {}", why);
}

io::Task<Result<void>> RaftFollower::handle_response(const messages::FetchResponse& response) {
  const auto* part = metadata_part(response);
  if (part == nullptr) {
    const ErrorCode error = api::error_from_wire(response.error_code);
    co_return failure(fmt::format("the response has no partition ({})", api::error_name(error)));
  }
  raft::FetchAnswer answer;
  answer.error = api::error_from_wire(part->error_code);
  answer.leader = part->current_leader.leader_id;
  answer.epoch = part->current_leader.leader_epoch;
  if (part->diverging_epoch.end_offset >= 0 || part->diverging_epoch.epoch >= 0)
    answer.diverging = raft::LogEnd{part->diverging_epoch.end_offset, part->diverging_epoch.epoch};
  if (part->snapshot_id.end_offset >= 0 || part->snapshot_id.epoch >= 0)
    answer.snapshot = raft::LogEnd{part->snapshot_id.end_offset, part->snapshot_id.epoch};
  answer.high_watermark = part->high_watermark;
  auto verdict = driver_.raft().on_fetch_answer(answer, reactor_.now());
  driver_.advance();
  if (!verdict.has_value()) co_return std::unexpected(verdict.error());
  const NodeId leader = driver_.raft().leader_in_reach();
  auto address = endpoint_of(response, leader);
  if (!address.has_value()) address = driver_.address_of(leader);
  link_.set_leader(leader, std::move(address));
  switch (verdict->step) {
    case raft::Raft::Step::ask_again:
      co_return Result<void>{};
    case raft::Raft::Step::look_for_leader:
      driver_.lose_leader(Loss::silence);
      co_return Result<void>{};
    case raft::Raft::Step::cut:
    case raft::Raft::Step::snapshot: {
      driver_.suspend_timer();
      Result<void> changed;
      if (verdict->step == raft::Raft::Step::cut) {
        changed = co_await truncate(verdict->to);
      } else {
        changed = co_await fetch_snapshot(verdict->to);
      }
      driver_.resume_timer();
      co_return changed;
    }
    case raft::Raft::Step::append:
      break;
  }
  // Only now is it certain that the response came from a leader.
  if (std::exchange(logged_unreachable_, false)) log_.info("A controller is responding again");
  driver_.take_disconnected_leader();
  link_.avoid_none();
  leader_high_watermark_ = part->high_watermark;
  if (part->records.has_value() && !part->records->empty()) {
    auto appended = append(part->records->view());
    if (!appended.has_value()) co_return appended;
  }
  if (!options_.is_controller) {
    metadata_log_.note_committed(driver_.raft().committed());
    driver_.advance();
  }
  co_return co_await apply_committed();
}

Result<void> RaftFollower::append(ByteView batches) {
  // The preceding records are being rolled back for lack of space. All of them will be fetched again.
  if (!metadata_log_.store().ready()) return {};
  const log::FollowerPlan plan = metadata_log_.store().admission().plan(batches, driver_.raft().epoch());
  if (plan.reject.has_value()) return failure("the fetched data is damaged, or does not continue this log");
  if (plan.bytes == 0) return {};
  if (plan.first_offset != metadata_log_.store().end())
    return failure(fmt::format("the log ends at offset {}, but the fetched data begins at {}",
                               metadata_log_.store().end(), plan.first_offset));
  records::BatchScanner scanner(batches.first(plan.bytes));
  while (const auto batch = scanner.next()) {
    // A voter change takes effect when it is appended, not when it is committed.
    if (options_.is_controller && batch->view().is_control()) {
      auto decoded = decode_metadata_batch(batch->view());
      auto found = decoded.has_value() ? voters_in(*decoded, batch->view().base_offset()) : std::nullopt;
      if (found.has_value()) driver_.raft().on_voters(std::move(*found));
    }
    metadata_log_.append(*batch);
    fetched_records_ += batch->view().record_count();
    snapshots_.add_bytes(batch->bytes.size());
  }
  driver_.raft().on_log_end(metadata_log_.end());
  return {};
}

io::Task<Result<void>> RaftFollower::truncate(raft::LogEnd end) {
  const log::EpochEnd here =
      metadata_log_.store().admission().epochs().end_offset_for(end.epoch, metadata_log_.store().end());
  Offset target = std::min(end.offset, metadata_log_.store().end());
  if (here.end_offset >= 0) target = here.epoch == end.epoch ? std::min(here.end_offset, target) : here.end_offset;
  // What was applied beyond that came from memory, not from this log.
  const Offset applied = std::min(replayer_.position(), driver_.raft().committed());
  if (target < applied)
    co_return failure(
        fmt::format("this log diverges from the leader's at offset {}, but was already applied up to {}: remove {} and "
                    "restart the node to fetch it again",
                    target, applied, metadata_log_.directory()));
  log_.info("Truncating the metadata log to offset {}, where it diverges from the leader's", target);
  auto truncated = co_await metadata_log_.truncate_to(target);
  if (truncated.has_value()) driver_.raft().on_log_end(metadata_log_.end());
  co_return truncated;
}

io::Task<Result<void>> RaftFollower::fetch_snapshot(raft::LogEnd end) {
  const SnapshotId id{end.offset, end.epoch};
  log_.info("Fetching snapshot {:020}-{:010}: the leader's log starts after offset {}", id.end_offset, id.epoch,
            metadata_log_.store().end());
  auto downloaded = co_await downloader_.download(id);
  if (!downloaded.has_value()) co_return downloaded;
  co_return co_await install_snapshot(id);
}

// Restarts the log at the end of the snapshot. After a crash before that, recovery discards the old log.
io::Task<Result<void>> RaftFollower::install_snapshot(SnapshotId id) {
  metadata::MetadataLoader content(std::make_shared<const metadata::MetadataImage>());
  auto snapshot = co_await replay_snapshot(reactor_.files(), metadata_log_.snapshots().path(id), id, content);
  if (!snapshot.has_value()) {
    if (snapshot.error().kind == SnapshotFailure::Kind::unreadable) co_return failure(snapshot.error().text);
    co_await metadata_log_.snapshots().forget(id);
    co_return failure(metadata_log_.snapshots().damage_message(id, snapshot.error().text));
  }
  // The log may reach beyond the snapshot, with records that were never committed.
  const raft::LogEnd end{id.end_offset, id.epoch};
  auto lowered = co_await metadata_log_.lower_recovery_point(end);
  if (!lowered.has_value()) co_return lowered;
  const std::int16_t level = snapshot->voters.has_value() ? snapshot->voters->kraft_version : std::int16_t{0};
  Result<void> replaced;
  if (replayer_.position() < id.end_offset)
    replaced = replayer_.loader().on_snapshot({.kraft_version = level, .earlier = &content.tail()},
                                              {id.end_offset - 1, id.epoch, snapshot->last_contained_ms});
  if (!replaced.has_value()) {
    co_await metadata_log_.snapshots().forget(id);
    co_return failure(metadata_log_.snapshots().damage_message(id, replaced.error().text));
  }
  replayer_.seek(std::max(replayer_.position(), id.end_offset));
  auto restarted = co_await metadata_log_.restart_at(id.end_offset);
  if (!restarted.has_value()) co_return restarted;
  metadata_log_.set_preceding_epoch(id.epoch);
  leader_high_watermark_ = no_offset;
  std::optional<raft::VotersFound> found;
  if (snapshot->voters.has_value())
    found = {id.end_offset - 1, snapshot->voters->kraft_version, std::move(snapshot->voters->voters)};
  driver_.raft().on_snapshot(end, std::move(found));
  co_await metadata_log_.snapshots().forget_before(id);
  co_return co_await apply_committed();
}

Result<void> RaftFollower::publish() {
  if (replayer_.loader().tail_end().offset <= images_.image()->offset()) return {};
  auto publication = replayer_.loader().publish();
  if (!publication.has_value()) return {};
  // The initial catch-up is checked only at its end, because an old log starts with old feature levels.
  const bool new_levels = !publication->delta->features().empty() ||
                          publication->image->kraft_version() != publication->delta->base()->kraft_version();
  auto known = new_levels && !status_.catching_up() ? replayer_.check_features() : Result<void>{};
  if (known.has_value()) {
    images_.publish(*publication);
  } else {
    status_.fail(known.error().text);
  }
  return known;
}

io::Task<Result<void>> RaftFollower::apply_committed() {
  auto applied = co_await replayer_.replay_up_to(std::min(driver_.raft().committed(), metadata_log_.store().end()));
  if (applied.has_value()) applied = publish();
  if (!applied.has_value()) co_return applied;
  // The broker treats logs that are missing from its first image as strays, so that image must contain everything
  // committed so far. Neither a snapshot nor a leader without a high watermark guarantees that.
  if (leader_high_watermark_ > 0 && replayer_.position() >= leader_high_watermark_) status_.end_catch_up({});
  snapshots_.snapshot_if_due();
  on_applied_();
  co_return Result<void>{};
}

// A candidate, or a leader that has committed nothing yet, steps back: its election relied on the lost records.
void RaftFollower::handle_rollback() {
  driver_.raft().lose_records(metadata_log_.end(), reactor_.now());
  driver_.advance();
}

}  // namespace highwater::engine
