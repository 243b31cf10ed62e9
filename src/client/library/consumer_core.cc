#include "client/library/consumer_core.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/library/errors.h"
#include "client/library/partitions.h"

namespace highwater::kafka {
namespace {

using client::ClientError;
using Reset = client::ConsumerOptions::Reset;

constexpr Duration idle = Duration::from_seconds(3600);

// Errors of a partition that only a person can do something about.
bool is_final(api::ErrorCode code) {
  return code == api::ErrorCode::topic_authorization_failed || code == api::ErrorCode::invalid_topic_exception ||
         code == api::ErrorCode::offset_out_of_range;
}

bool may_pass(const ClientError& error) {
  return client::is_passing(error) ||
         (error.origin == ClientError::Origin::broker && client::asks_for_metadata(error.code));
}

std::string name_of(const Partition& partition) { return fmt::format("{}-{}", partition.topic, partition.index); }

}  // namespace

ConsumerCore::ConsumerCore(io::Reactor& reactor, const ConsumerSettings& settings, Intake& intake)
    : reactor_(&reactor),
      settings_(&settings),
      intake_(&intake),
      cluster_(reactor, settings.cluster),
      consumer_(cluster_, settings.consumer),
      polled_at_(reactor.now()),
      tasks_(reactor.ready()) {
  if (settings.group) offsets_ = std::make_unique<client::GroupCoordinator>(cluster_, settings.group->group);
  tasks_.spawn(fetch());
  if (settings.group && settings.commits) tasks_.spawn(commit_now_and_then());
}

void ConsumerCore::ring() {
  for (io::Promise<io::Done>& waiter : std::exchange(waiters_, {})) waiter.complete({});
}

io::Task<void> ConsumerCore::rung_or_after(Duration pause) {
  auto [promise, rung] = reactor_->make_future<io::Done>();
  waiters_.push_back(std::move(promise));
  // Whoever rings wakes everybody; a timer that was too early costs nothing but a look.
  io::TaskGroup timer(reactor_->ready());
  timer.spawn(ring_after(pause));
  co_await std::move(rung);
}

io::Task<void> ConsumerCore::ring_after(Duration pause) {
  co_await reactor_->sleep_until(reactor_->now() + pause);
  ring();
}

// -- Fetching
// ----------------------------------------------------------------------------------------------------------

io::Task<void> ConsumerCore::fetch() {
  for (;;) {
    if (intake_->assignment().empty()) {
      co_await rung_or_after(idle);
      continue;
    }
    client::PollResult result = co_await consumer_.poll_any();
    look_at(result);
    const bool has_room = intake_->put(std::move(result.fetched));
    if (!has_room) co_await rung_or_after(idle);
  }
}

void ConsumerCore::look_at(const client::PollResult& result) {
  using Kind = client::PollResult::Trouble::Kind;
  for (const Partition& partition : intake_->unknown_positions())
    intake_->know_position(partition, consumer_.position(partition.topic, partition.index));
  std::optional<Error> last;
  for (const client::PollResult::Trouble& trouble : result.troubles) {
    const std::string what =
        trouble.topic.empty() ? "Fetching records" : "Fetching from " + name_of({trouble.topic, trouble.partition});
    if (trouble.kind == Kind::link) last = failed(trouble.link, what);
    if (trouble.kind == Kind::corrupt) {
      last = refused(api::ErrorCode::corrupt_message, what);
      last->kind = Error::Kind::damaged;
      intake_->fail(*last);
    }
    if (trouble.kind == Kind::code) last = refused(trouble.code, what);
    if (trouble.kind == Kind::code && is_final(trouble.code)) intake_->fail(*last);
  }
  intake_->set_trouble(std::move(last));
}

void ConsumerCore::end(const Partition& partition) {
  consumer_.unassign(partition.topic, partition.index);
  intake_->end(partition);
  paused_.erase(partition);
}

io::Task<void> ConsumerCore::begin(Partitions partitions) {
  const client::GroupPartitions wanted = from_program(partitions);
  client::CommittedOffsets committed;
  while (offsets_ != nullptr) {
    auto answer = co_await offsets_->committed(committer(), wanted);
    if (answer) committed = std::move(*answer);
    if (answer) break;
    Error error = failed(answer.error(), "Asking where the group has come to");
    if (!may_pass(answer.error())) intake_->fail(error);
    intake_->set_trouble(std::move(error));
    co_await reactor_->sleep_until(reactor_->now() + settings_->consumer.backoff);
  }
  for (const Partition& partition : partitions) {
    if (intake_->position(partition)) continue;
    const auto found = committed.find(from_program(partition));
    const Offset offset = found == committed.end() || !found->second ? no_offset : found->second->offset;
    if (offset == no_offset && settings_->consumer.reset == Reset::none) {
      intake_->fail({.kind = Error::Kind::config,
                     .text = fmt::format("{} has no committed offset, and auto.offset.reset=none: seek() says where to "
                                         "begin",
                                         name_of(partition))});
      continue;
    }
    intake_->know_position(partition, offset);
    consumer_.assign(partition.topic, partition.index, offset);
    if (paused_.contains(partition)) consumer_.pause(partition.topic, partition.index);
  }
  ring();
}

void ConsumerCore::read(Partitions partitions) {
  for (const Partition& partition : partitions) intake_->begin(partition, no_offset);
  membership_ = std::make_unique<io::TaskGroup>(reactor_->ready());
  membership_->spawn(begin(std::move(partitions)));
}

void ConsumerCore::seek(const Partition& partition, Offset offset) {
  consumer_.assign(partition.topic, partition.index, offset);
  if (paused_.contains(partition)) consumer_.pause(partition.topic, partition.index);
  intake_->move(partition, offset);
  ring();
}

io::Task<Result<void>> ConsumerCore::seek_to_end(Partition partition, std::int64_t which) {
  const Partitions one = {partition};
  const Result<Offsets> offsets = co_await offsets_for(one, which);
  if (!offsets) co_return std::unexpected(offsets.error());
  if (const auto found = offsets->find(partition); found != offsets->end()) seek(partition, found->second);
  co_return Result<void>{};
}

void ConsumerCore::pause(const Partitions& partitions) {
  for (const Partition& partition : partitions) {
    if (!paused_.insert(partition).second) continue;
    const std::optional<Offset> position = intake_->position(partition);
    if (position) {
      seek(partition, *position);
    } else {
      consumer_.pause(partition.topic, partition.index);
    }
  }
}

void ConsumerCore::resume(const Partitions& partitions) {
  for (const Partition& partition : partitions) {
    paused_.erase(partition);
    consumer_.resume(partition.topic, partition.index);
  }
  ring();
}

// -- The group
// ---------------------------------------------------------------------------------------------------------

void ConsumerCore::join(std::vector<std::string> topics) {
  client::GroupOptions options = *settings_->group;
  options.topics = std::move(topics);
  options.rack = settings_->consumer.rack;
  member_ = client::make_group_member(cluster_, std::move(options));
  polled_at_ = reactor_->now();
  membership_ = std::make_unique<io::TaskGroup>(reactor_->ready());
  membership_->spawn(keep_membership());
}

io::Task<Result<void>> ConsumerCore::leave() {
  membership_.reset();
  for (const Partition& partition : intake_->assignment()) end(partition);
  told_.clear();
  intake_->change_heard();
  if (member_ == nullptr) co_return Result<void>{};
  // Behind a join that waits, nobody would hear us.
  member_->coordinator().forget();
  const std::unique_ptr<client::GroupMember> member = std::move(member_);
  const client::ClientResult<void> left = co_await member->leave();
  if (!left) co_return std::unexpected(failed(left.error(), "Leaving the group"));
  co_return Result<void>{};
}

client::MemberIdentity ConsumerCore::committer() const {
  return member_ == nullptr ? client::MemberIdentity{} : member_->identity();
}

Membership ConsumerCore::membership() const {
  if (!settings_->group) return {};
  const client::MemberIdentity who = committer();
  return {.group = settings_->group->group,
          .member = who.member_id,
          .generation = who.generation,
          .instance = who.instance_id.value_or("")};
}

bool ConsumerCore::was_polled() {
  const std::uint64_t polls = intake_->polls();
  if (polls != polls_seen_) polled_at_ = reactor_->now();
  polls_seen_ = polls;
  return reactor_->now() < polled_at_ + settings_->poll_interval_max;
}

io::Task<void> ConsumerCore::keep_membership() {
  for (;;) {
    if (member_->next_step() > reactor_->now()) co_await reactor_->sleep_until(member_->next_step());
    if (!was_polled()) {
      co_await give_up_membership();
      continue;
    }
    client::GroupChange change = co_await member_->step();
    if (change.trouble) {
      Error error = failed(*change.trouble, fmt::format("Being a member of group '{}'", settings_->group->group));
      if (!may_pass(*change.trouble)) intake_->fail(error);
      intake_->set_trouble(std::move(error));
    }
    co_await carry_out(std::move(change));
  }
}

io::Task<void> ConsumerCore::carry_out(client::GroupChange change) {
  const Partitions revoked = to_program(change.revoked), lost = to_program(change.lost);
  for (const Partitions& gone : {revoked, lost})
    for (const Partition& partition : gone) consumer_.unassign(partition.topic, partition.index);
  if (!revoked.empty() || !lost.empty()) {
    intake_->tell({.assigned = {}, .revoked = revoked, .lost = lost});
    const bool in_time = co_await heard();
    if (!in_time) co_return;
    for (const Partitions& gone : {revoked, lost})
      for (const Partition& partition : gone) {
        end(partition);
        told_.erase(partition);
      }
  }
  if (change.added.empty()) co_return;
  const Partitions added = to_program(change.added);
  told_.insert(added.begin(), added.end());
  for (const Partition& partition : added) intake_->begin(partition, no_offset);
  intake_->tell({.assigned = added, .revoked = {}, .lost = {}});
  co_await begin(added);
  co_await heard();
}

io::Task<bool> ConsumerCore::heard() {
  const Duration interval = settings_->group->heartbeat_interval;
  for (Instant next_word = reactor_->now() + interval;;) {
    if (intake_->is_told()) co_return true;
    if (!was_polled()) co_return false;
    co_await rung_or_after(interval);
    if (reactor_->now() < next_word) continue;
    co_await member_->keep_alive();
    next_word = reactor_->now() + interval;
  }
}

// The program is stuck, or gone: others shall have its partitions. It joins again when it polls again.
io::Task<void> ConsumerCore::give_up_membership() {
  co_await member_->leave();
  for (const Partition& partition : intake_->assignment()) consumer_.unassign(partition.topic, partition.index);
  intake_->tell({.assigned = {}, .revoked = {}, .lost = told_});
  while (!was_polled() || !intake_->is_told()) co_await rung_or_after(settings_->group->heartbeat_interval);
  for (const Partition& partition : intake_->assignment()) end(partition);
  told_.clear();
}

// -- Questions
// ---------------------------------------------------------------------------------------------------------

io::Task<void> ConsumerCore::commit_now_and_then() {
  for (;;) {
    co_await reactor_->sleep_until(reactor_->now() + settings_->commit_interval);
    const Offsets offsets = intake_->done();
    if (offsets.empty()) continue;
    const Result<void> written = co_await commit(offsets);
    if (!written) intake_->set_trouble(written.error());
  }
}

io::Task<Result<void>> ConsumerCore::commit(Offsets offsets) {
  if (offsets_ == nullptr) co_return error_of(Error::Kind::config, "There is no group to commit for: set group.id");
  if (offsets.empty()) co_return Result<void>{};
  const std::string what = fmt::format("Committing offsets of group '{}'", settings_->group->group);
  std::map<client::GroupPartition, client::OffsetToCommit> wanted;
  for (const auto& [partition, offset] : offsets) wanted[from_program(partition)] = {.offset = offset, .metadata = {}};
  const Instant deadline = reactor_->now() + settings_->call_timeout;
  for (;;) {
    auto answer = co_await offsets_->commit(committer(), wanted);
    std::optional<ClientError> wrong;
    if (!answer) wrong = answer.error();
    if (answer)
      for (const auto& [partition, code] : *answer)
        if (code != api::ErrorCode::none) wrong = ClientError::of(code);
    if (!wrong) break;
    const bool again = may_pass(*wrong) && wrong->code != api::ErrorCode::rebalance_in_progress;
    if (!again || reactor_->now() >= deadline) co_return std::unexpected(failed(*wrong, what));
    co_await reactor_->sleep_until(reactor_->now() + settings_->consumer.backoff);
  }
  intake_->committed(offsets);
  co_return Result<void>{};
}

io::Task<Result<Offsets>> ConsumerCore::committed(Partitions partitions) {
  if (offsets_ == nullptr) co_return error_of(Error::Kind::config, "There is no group to ask about: set group.id");
  const Instant deadline = reactor_->now() + settings_->call_timeout;
  const client::GroupPartitions wanted = from_program(partitions);
  for (;;) {
    auto answer = co_await offsets_->committed(committer(), wanted);
    if (answer) {
      Offsets offsets;
      for (const auto& [partition, committed] : *answer)
        if (committed && committed->offset != no_offset) offsets.emplace(to_program(partition), committed->offset);
      co_return Result<Offsets>(std::move(offsets));
    }
    if (!may_pass(answer.error()) || reactor_->now() >= deadline)
      co_return std::unexpected(failed(answer.error(), "Asking for committed offsets"));
    co_await reactor_->sleep_until(reactor_->now() + settings_->consumer.backoff);
  }
}

io::Task<Result<Offsets>> ConsumerCore::offsets_for(Partitions partitions, std::int64_t timestamp) {
  const Instant deadline = reactor_->now() + settings_->call_timeout;
  Offsets offsets;
  for (const Partition& partition : partitions) {
    for (;;) {
      const client::ClientResult<Offset> found =
          co_await consumer_.offset_for(partition.topic, partition.index, timestamp);
      if (found && *found != no_offset) offsets.emplace(partition, *found);
      if (found) break;
      if (!may_pass(found.error()) || reactor_->now() >= deadline)
        co_return std::unexpected(failed(found.error(), "Looking for an offset in " + name_of(partition)));
      co_await reactor_->sleep_until(reactor_->now() + settings_->consumer.backoff);
      cluster_.forget_topic(partition.topic);
    }
  }
  co_return Result<Offsets>(std::move(offsets));
}

io::Task<Result<std::int32_t>> ConsumerCore::count_partitions(std::string topic) {
  const std::string what = fmt::format("Looking for topic '{}'", topic);
  const std::vector<std::string> wanted(1, topic);
  const client::ClientResult<void> refreshed = co_await cluster_.refresh(wanted);
  if (!refreshed) co_return std::unexpected(failed(refreshed.error(), what));
  const client::TopicFacts* const facts = cluster_.topic(topic);
  if (facts == nullptr || facts->error != api::ErrorCode::none)
    co_return std::unexpected(
        refused(facts == nullptr ? api::ErrorCode::unknown_topic_or_partition : facts->error, what));
  co_return static_cast<std::int32_t>(facts->partitions.size());
}

}  // namespace highwater::kafka
