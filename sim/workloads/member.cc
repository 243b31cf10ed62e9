#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <vector>

#include "client/consumer/fetcher.h"
#include "client/consumer/group_member.h"
#include "workloads/admin_client.h"

namespace highwater::sim {

namespace {

using client::GroupPartition;
using client::GroupPartitions;
using Protocol = GroupKind::Protocol;

// A member of one of the cluster's groups: joins, reads, commits, and after a while leaves, crashes, or sleeps for
// longer than its session lasts and goes on as if nothing had been. Then it comes again. In the end it stays until
// everything is read.
class Member : public io::sim::Program {
 public:
  Member(io::sim::Process& process, Workload& workload, Random random)
      : number_(workload.groups.members++), client_(process, workload, random) {
    const GroupKind& kind = workload.groups.kinds[number_ % workload.groups.kinds.size()];
    group_ = kind.name;
    protocols_ = kind.protocols;
    // Not where partitions change hands in two steps: a static member that dies between them comes back without a
    // rebalance, and what it gave up stays nobody's, in Apache Kafka too.
    const bool is_cooperative = may_speak(Protocol::cooperative);
    if (client_.random().below(3) == 0 && !is_cooperative) instance_id_ = fmt::format("i{}", number_);
    client_.tasks().spawn(run());
  }

 private:
  enum class End : std::uint8_t { leave, crash, sleep };

  Groups& groups() { return client_.workload().groups; }
  // Then the coordinator assigns, and a commit of an older epoch is as good as a new one while nothing was revoked.
  bool may_be_assigned() const { return may_speak(Protocol::consumer); }
  bool speaks_classic() const { return member_->options().protocol == client::GroupOptions::Protocol::classic; }
  bool may_speak(Protocol protocol) const { return std::ranges::count(protocols_, protocol) > 0; }
  // Whom the coordinator takes for one: a static member is its instance id, another one is new in each life.
  std::string name() const { return instance_id_.value_or(fmt::format("m{}.{}", number_, lives_)); }

  client::GroupOptions draw_options() {
    Random& random = client_.random();
    client::GroupOptions options{.group = group_, .topics = {}, .instance_id = instance_id_};
    for (const Place& place : client_.workload().places) {
      if (options.topics.empty() || options.topics.back() != place.topic) options.topics.push_back(place.topic);
    }
    const Protocol protocol = protocols_[random.below(protocols_.size())];
    const bool is_classic = protocol != Protocol::consumer;
    if (!is_classic) options.protocol = client::GroupOptions::Protocol::consumer;
    options.assignors = {client::find_assignor(protocol == Protocol::range ? "range" : "cooperative-sticky")};
    options.session_timeout = is_classic ? Duration::from_ms(random.between(1'500, 6'000)) : groups().consumer_session;
    options.heartbeat_interval = Duration::from_ms(options.session_timeout.ms() / random.between(3, 8));
    // Whoever is late with giving up what was revoked loses its place; sessions shall end first.
    options.rebalance_timeout = options.session_timeout + Duration::from_ms(random.between(500, 4'000));
    options.metadata_age_max = Duration::from_seconds(2);
    return options;
  }

  io::Task<void> run() {
    co_await client_.pause(0, 3'000);
    while (!groups().settled) {
      co_await live();
      if (!groups().settled) co_await client_.pause(10, 2'000);
    }
    client_.finished();
  }

  io::Task<void> live() {
    ++lives_;
    // A static member takes its own place: what its last life had may go to others at once.
    claim_nothing();
    groups().history.leaves(group_, name());
    member_ = client::make_group_member(client_.cluster(), draw_options());
    consumer_ = std::make_unique<client::Fetcher>(
        client_.cluster(),
        client::FetchOptions{.wait_ms_max = static_cast<std::int32_t>(client_.random().between(20, 400))});
    end_at_ = client_.now() + Duration::from_ms(client_.random().between(500, 12'000));
    fenced_ = false;
    owned_in_ = -1;
    while (!groups().settled && !fenced_) {
      if (client_.writing() && client_.now() >= end_at_) {
        const End end = draw_end();
        if (end != End::sleep) break;
        co_await client_.pause(100, 2 * member_->options().session_timeout.ms());
        end_at_ = client_.now() + Duration::from_ms(client_.random().between(500, 5'000));
      }
      if (client_.reactor().now() >= member_->next_step()) co_await step();
      co_await find_positions();
      co_await read();
      if (client_.random().below(3) == 0) co_await commit(positions_);
    }
    co_await say_goodbye();
  }

  void claim_nothing() {
    GroupPartitions all;
    for (const Place& place : client_.workload().places) all.insert({place.topic, place.partition});
    groups().history.released(group_, name(), all, client_.now());
  }

  End draw_end() {
    goodbye_ = client_.random().below(2) == 0;
    return client_.random().below(3) == 0 ? End::sleep : goodbye_ ? End::leave : End::crash;
  }

  io::Task<void> say_goodbye() {
    const std::string self = name();
    groups().history.holds(group_, self, {});
    if (groups().settled || (goodbye_ && !fenced_)) {
      if (client_.random().below(2) == 0) co_await commit(positions_);
      // The goodbye may be heard even if no answer comes.
      claim_nothing();
      groups().history.leaves(group_, self);
      const auto left = co_await member_->leave();
      if (left.has_value()) client_.workload().history->count_acknowledged();
    }
    positions_.clear();
    formerly_.clear();
    unread_.clear();
    consumer_.reset();
    member_.reset();
    client_.cluster().disconnect();
  }

  io::Task<void> step() {
    GroupHistory& history = groups().history;
    // The coordinator hears with this step that we gave these up.
    history.released(group_, name(), giving_up_, client_.now());
    giving_up_.clear();
    const client::MemberIdentity before = member_->identity();
    const Instant begin = client_.now();
    const client::GroupChange change = co_await member_->step();
    history.released(group_, name(), change.lost, client_.now());
    if (member_->identity().member_id != before.member_id) owned_in_ = -1;  // the group may be another one, too
    if (!change.error.has_value() && change.lost.empty() && !change.must_rejoin) check_owned(begin);
    if (!change.revoked.empty()) {
      co_await commit(among(change.revoked));
      giving_up_ = change.revoked;
    }
    for (const GroupPartitions* gone : {&change.revoked, &change.lost}) {
      for (const GroupPartition& partition : *gone) forget(partition);
    }
    for (const GroupPartition& partition : change.added) unread_.insert(partition);
    history.holds(group_, name(), member_->owned());
    // A commit that was under way all the time, or comes from a process that was asleep and does not know yet.
    const client::MemberIdentity& now = member_->identity();
    const bool is_outdated = now.generation != before.generation || now.member_id != before.member_id;
    if (is_outdated && before.generation > 0 && client_.random().below(2) == 0) co_await commit_as(before, formerly_);
    fenced_ = change.error.has_value() && !client::is_retriable(change.error->action);
  }

  void check_owned(Instant begin) {
    const GroupPartitions& owned = member_->owned();
    if (owned.empty()) return;
    GroupHistory& history = groups().history;
    // A coordinator that loads an assigned group anew gives all members the group's session, as Apache Kafka does.
    Duration session = member_->options().session_timeout;
    if (may_be_assigned()) session = std::min(session, groups().consumer_session);
    // While a coordinator loads its groups, it answers every heartbeat of the classic protocol with NONE, as Apache
    // Kafka's does. That says nothing to a member whose session may have ended before.
    const std::int32_t generation = member_->identity().generation;
    const bool is_vouched_for = generation != owned_in_ || begin <= owned_until_;
    if (!is_vouched_for && speaks_classic()) return;
    const Instant until = begin + session;
    owned_in_ = generation;
    owned_until_ = until;
    client_.check(history.confirmed(group_, name(), owned, client_.now(), until), Checker::groups);
    if (may_be_assigned()) return;
    history.belongs(group_, name(), client_.now(), until);
    client_.check(history.assigned(group_, member_->identity().generation, name(), owned), Checker::groups);
  }

  // Where the group has come to in what we were given.
  io::Task<void> find_positions() {
    if (unread_.empty()) co_return;
    const GroupPartitions asked = unread_;
    const Instant begin = client_.now();
    const client::MemberIdentity who = speaks_classic() ? client::MemberIdentity() : member_->identity();
    const auto committed = co_await member_->coordinator().committed(who, asked);
    if (!committed.has_value()) co_return;
    for (const auto& [partition, found] : *committed) {
      if (!found) continue;
      const std::string value = committed_value(found->offset, found->metadata);
      const auto wrong =
          client_.workload().registers.read(committed_key(group_, partition), value, begin, client_.now());
      client_.check(wrong, Checker::groups);
      const Offset position = std::max<Offset>(found->offset, 0);
      client_.check(groups().history.begins(group_, partition, position), Checker::groups);
      unread_.erase(partition);
      positions_[partition] = position;
      consumer_->assign(partition.topic, partition.index, position);
    }
  }

  io::Task<void> read() {
    co_await consumer_->poll();
    for (auto& [partition, position] : positions_) {
      const Offset next = consumer_->position(partition.topic, partition.index);
      if (next <= position) continue;
      position = next;
      groups().history.has_read(group_, partition, next);
    }
    // Somebody wants to read it once more.
    if (client_.writing() && !positions_.empty() && client_.random().below(60) == 0) go_back();
  }

  void go_back() {
    auto chosen = positions_.begin();
    std::advance(chosen, static_cast<std::ptrdiff_t>(client_.random().below(positions_.size())));
    chosen->second = client_.random().between(0, chosen->second);
    consumer_->assign(chosen->first.topic, chosen->first.index, chosen->second);
  }

  using Positions = std::map<GroupPartition, Offset>;

  Positions among(const GroupPartitions& partitions) const {
    Positions found;
    for (const auto& [partition, position] : positions_) {
      if (partitions.contains(partition)) found[partition] = position;
    }
    return found;
  }

  void forget(const GroupPartition& partition) {
    if (const auto found = positions_.find(partition); found != positions_.end())
      formerly_.insert_or_assign(partition, found->second);
    positions_.erase(partition);
    unread_.erase(partition);
    consumer_->unassign(partition.topic, partition.index);
  }

  io::Task<void> commit(Positions positions) {
    const client::MemberIdentity who = member_->identity();
    co_await commit_as(who, std::move(positions));
  }

  io::Task<void> commit_as(client::MemberIdentity who, Positions positions) {
    if (positions.empty()) co_return;
    Registers& registers = client_.workload().registers;
    const GroupHistory& history = groups().history;
    GroupHistory::Commit asked{.member = name(), .generation = who.generation};
    asked.generation_before = history.generation(group_);
    asked.begin = client_.now();
    std::map<GroupPartition, client::OffsetToCommit> offsets;
    std::map<GroupPartition, Registers::Ticket> tickets;
    for (const auto& [partition, position] : positions) {
      const std::string metadata = fmt::format("{}", client_.workload().next_unique++);
      offsets[partition] = {.offset = position, .metadata = metadata};
      tickets[partition] =
          registers.begin_write(committed_key(group_, partition), committed_value(position, metadata), asked.begin);
    }
    const auto codes = co_await member_->coordinator().commit(who, std::move(offsets));
    asked.end = client_.now();
    for (const auto& [partition, ticket] : tickets) {
      client::Certainty certainty = client::Certainty::unknown;
      if (codes.has_value() && codes->contains(partition)) {
        certainty = client::certainty_of_commit(codes->at(partition));
      }
      client_.check(registers.end_write(ticket, certainty, asked.end), Checker::groups);
      if (certainty != client::Certainty::written) continue;
      client_.check(history.accepted(group_, partition, asked), Checker::groups);
    }
  }

  std::uint64_t number_;
  std::uint64_t lives_ = 0;
  std::string group_;
  std::vector<Protocol> protocols_;
  std::optional<std::string> instance_id_;
  Instant end_at_;
  bool goodbye_ = true;
  std::int32_t owned_in_ = -1;  // the generation in which the coordinator last said what is ours, and until when
  Instant owned_until_;
  bool fenced_ = false;
  Positions positions_;        // of what is read
  Positions formerly_;         // where that ended which is no longer ours
  GroupPartitions unread_;     // ours, but nobody has said yet where the group is
  GroupPartitions giving_up_;  // revoked; the coordinator hears of it with the next step
  std::unique_ptr<client::GroupMember> member_;
  std::unique_ptr<client::Fetcher> consumer_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::string committed_key(const std::string& group, const GroupPartition& partition) {
  return fmt::format("{} committed {}-{}", group, partition.topic, partition.index);
}

std::string committed_value(Offset offset, const std::string& metadata) {
  return offset < 0 ? std::string(Registers::absent) : fmt::format("{}/{}", offset, metadata);
}

std::unique_ptr<io::sim::Program> make_member(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Member>(process, workload, random);
}

}  // namespace highwater::sim
