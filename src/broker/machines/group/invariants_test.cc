// The invariants hold whatever clients send, and their checks notice a corrupted state.
#include <doctest/doctest.h>

#include "broker/machines/group/share_group.h"
#include "broker/machines/group/streams_group.h"
#include "broker/machines/group/test_streams.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"

namespace highwater::group {
namespace {

// Mixes up member ids, instance ids, epochs and protocols, and is right often enough to get far.
class ErraticClients {
 public:
  explicit ErraticClients(std::uint64_t seed) : random_(seed), kinds_(seed % 3) {
    test::create_counting_topics(*node_, 3);
  }

  void step() {
    const std::uint64_t what = random_.below(100);
    if (what < 3) {
      node_ = node_->reloaded();
    } else if (what < 15) {
      node_->pass_ms(random_.between(0, 6'000));
    } else if (what < 16) {
      node_->machine.on_delete_groups(1, {}, {{"g"}}, node_->now);
    } else if (kinds_ == 0) {
      sometimes(2) ? send_classic() : send_consumer();
    } else {
      kinds_ == 1 ? send_share() : send_streams();
    }
    node_->machine.take_answers();
    if (const Group* group = find_group()) states.insert(fmt::format("{} {}", group->type_name(), group->state_name()));
  }

  std::set<std::string> states;

 private:
  struct Sender {
    std::string member;
    std::int32_t epoch = 0;
    std::optional<std::string> instance = {};
    StreamsTasks tasks = {};
  };

  bool sometimes(std::uint64_t one_in) { return random_.below(one_in) == 0; }
  std::string any_name(std::string_view prefix) { return fmt::format("{}{}", prefix, random_.below(4)); }
  std::vector<wire::Text> any_topics() { return {"in", sometimes(4) ? "counts" : "by-word"}; }

  const Group* find_group() const {
    const auto& groups = node_->machine.groups();
    return groups.empty() ? nullptr : groups.begin()->second.get();
  }

  Sender any_sender() {
    std::vector<Sender> members;
    const Group* const group = find_group();
    if (const auto* classic = dynamic_cast<const ClassicGroup*>(group))
      for (const auto& [id, member] : classic->members())
        members.push_back({id, classic->generation(), member.instance_id});
    if (const auto* consumer = dynamic_cast<const ConsumerGroup*>(group))
      for (const auto& [id, member] : consumer->members())
        members.push_back({id, member.current.epoch, member.details.instance_id});
    if (const auto* share = dynamic_cast<const ShareGroup*>(group))
      for (const auto& [id, member] : share->members()) members.push_back({id, member.current.epoch});
    if (const auto* streams = dynamic_cast<const StreamsGroup*>(group))
      for (const auto& [id, member] : streams->members())
        members.push_back({id, member.current.epoch, member.details.instance_id, member.current.assigned});
    const bool is_new = members.empty() || sometimes(8);
    Sender sender = is_new ? Sender{any_name("m")} : members[random_.below(members.size())];
    if (sometimes(is_new ? 2 : 16)) sender.instance = any_name("i");
    if (sometimes(8)) sender.epoch = static_cast<std::int32_t>(random_.between(static_left_epoch, joining_epoch));
    return sender;
  }

  template <class Message>
  static wire::Blob versioned(const Message& message) {
    return wire::Blob::copy_of(encoded_value(message, 3));
  }

  void send_classic() {
    const Sender sender = any_sender();
    const Caller caller{any_name("c"), "/127.0.0.1", static_cast<std::int16_t>(sometimes(4) ? 9 : 3)};
    const auto addressed = [&](auto request) {
      request.group_id = "g";
      request.member_id = sender.member;
      request.group_instance_id = sender.instance;
      return request;
    };
    if (sender.epoch < 0) {
      messages::LeaveGroupRequest leave;
      leave.group_id = "g";
      leave.members.push_back({sender.member, sender.instance, std::nullopt});
      return node_->machine.on_leave(1, caller, leave, node_->now);
    }
    if (sometimes(2)) {
      auto sync = addressed(messages::SyncGroupRequest());
      sync.generation_id = sender.epoch;
      // Like a custom assignor, it may give a partition to two members.
      for (int i = 0; i < 3; ++i) {
        messages::ConsumerProtocolAssignment assignment;
        assignment.assigned_partitions.push_back({"in", {static_cast<std::int32_t>(random_.below(3))}});
        sync.assignments.push_back({any_sender().member, versioned(assignment)});
      }
      return node_->machine.on_sync(1, caller, sync, node_->now);
    }
    messages::ConsumerProtocolSubscription subscription;
    subscription.topics = any_topics();
    if (sometimes(2)) subscription.owned_partitions.push_back({"in", {0, 1, 2}});
    auto join = addressed(messages::JoinGroupRequest());
    if (sender.epoch == 0 && sometimes(2)) join.member_id = "";
    join.session_timeout_ms = 30'000;
    join.rebalance_timeout_ms = 10'000;
    join.protocol_type = "consumer";
    for (const char* name : {"range", "sticky"})
      if (!sometimes(4)) join.protocols.push_back({name, versioned(subscription)});
    node_->machine.on_join(1, caller, join, node_->now);
  }

  void send_consumer() {
    if (auto job = node_->machine.take_pattern_job()) node_->machine.on_patterns_resolved(resolve(*job), node_->now);
    const Sender sender = any_sender();
    messages::ConsumerGroupHeartbeatRequest beat;
    beat.group_id = "g";
    beat.member_id = sender.member;
    beat.member_epoch = sender.epoch;
    beat.instance_id = sender.instance;
    beat.rebalance_timeout_ms = 10'000;
    if (sender.epoch == 0 || sometimes(4)) beat.subscribed_topic_names = any_topics();
    if (sender.epoch == 0 || sometimes(2)) beat.topic_partitions.emplace();
    if (sometimes(8)) beat.subscribed_topic_regex = sometimes(2) ? "" : "c.*";
    if (sometimes(8)) beat.server_assignor = sometimes(2) ? "range" : "uniform";
    // Classic groups need time without the new protocol.
    const bool is_consumer_group = find_group() != nullptr && find_group()->type() == Group::Type::consumer;
    if (is_consumer_group || sometimes(16))
      node_->machine.on_consumer_heartbeat(1, {"c", "/127.0.0.1", 1}, beat, node_->now);
  }

  void send_share() {
    GroupMachine& machine = node_->machine;
    if (auto job = sometimes(3) ? machine.take_share_state_job() : std::nullopt) {
      for (auto& call : job->calls) call.outcome.error = sometimes(8) ? ErrorCode::not_coordinator : ErrorCode::none;
      return machine.on_share_state_job_done(*job, node_->now);
    }
    if (sometimes(16)) return machine.on_alter_share_offsets(1, {"g", {{"in", {{0, 70}}}}});
    if (sometimes(16)) return machine.on_delete_share_offsets(1, {"g", {{"in"}}});
    if (sometimes(32)) {
      node_->remove_topic("in");
      return node_->set_topic("in", 3);
    }
    const Sender sender = any_sender();
    const std::int32_t epoch = sometimes(6) ? left_epoch : sender.epoch;
    machine.on_share_heartbeat(1, {"c", "/127.0.0.1", 1}, {"g", sender.member, epoch, std::nullopt, any_topics()},
                               node_->now);
  }

  void send_streams() {
    const Sender sender = any_sender();
    test::StreamsClient client{.id = sender.member, .process = any_name("p"), .epoch = sender.epoch, .version = 1};
    client.instance = sender.instance;
    if (sender.epoch != 0) client.tasks = sender.tasks;
    for (std::int32_t partition = 0; partition < 3; ++partition) {
      client.offsets[{TaskRole::active, "1", partition}] = sometimes(2) ? 0 : 1'000'000;
      client.end_offsets[{TaskRole::active, "1", partition}] = 1'000'000;
    }
    test::StreamsBeat beat = client.request();
    if (sender.epoch != 0 && sometimes(3)) beat.active_tasks = beat.standby_tasks = beat.warmup_tasks = std::nullopt;
    node_->machine.on_streams_heartbeat(1, {"c", "/127.0.0.1", 1}, beat, node_->now);
  }

  Random random_;
  std::uint64_t kinds_;  // classic and consumer, share, or streams
  std::unique_ptr<test::Coordinator> node_ = std::make_unique<test::Coordinator>();
};

TEST_CASE("no sequence of requests breaks a group's invariants") {
  REQUIRE(checks_invariants());
  std::set<std::string> states;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    ErraticClients clients(seed);
    for (int step = 0; step < 300; ++step) clients.step();
    states.merge(clients.states);
  }
  for (const char* state : {"classic PreparingRebalance", "classic Stable", "consumer Reconciling", "consumer Stable",
                            "share Stable", "streams Reconciling", "streams Stable"})
    CHECK_MESSAGE(states.contains(state), std::string(state));
}

// The group "g" with the members "a" and "b", which have sessions.
struct CheckedGroup {
  explicit CheckedGroup(TimerKey::Kind session) {
    for (const std::string member : {"a", "b"}) book.timers.set({session, std::string("g"), member}, Instant::never());
  }
  template <class Kind, class... Args>
  Kind& add(Args... args) {
    return static_cast<Kind&>(*(book.groups[std::string("g")] = std::make_unique<Kind>("g", args...)));
  }
  template <class Event>
  std::string violation_after(Event event) {
    const Book::Before before = book.before_event("g");
    event();
    const Violation violation = book.find_violation(before);
    return violation != nullptr ? violation : "";
  }

  test::Journal journal;
  Book book{{}, Random(1), Logger(journal, "group")};
};

ClassicMember member_speaking(std::string id, std::string protocol) {
  return {.id = std::move(id), .protocols = std::vector<MemberProtocol>{{std::move(protocol), {}}}};
}

TEST_CASE("the checks notice a corrupted classic group") {
  CheckedGroup checked(TimerKey::Kind::classic_heartbeat);
  auto& group = checked.add<ClassicGroup>(ClassicGroup::Start{.state = ClassicGroup::State::stable});
  ClassicMember& member = group.add(member_speaking("a", "range"), "connect");
  CHECK(checked.violation_after([&] { group.choose_protocol(); }) == "");
  CHECK(checked.violation_after([&] { group.add(member_speaking("b", "sticky"), "connect"); }) ==
        "the members have no protocol in common");
  CHECK(checked.violation_after([&] { group.transition(ClassicGroup::State::preparing_rebalance, {}); }) ==
        "a rebalance has no deadline");
  CHECK(checked.violation_after([&] { member.join = 1; }) == "a count differs from the members");
}

TEST_CASE("the checks notice a second owner of a partition, unless the group was loaded so") {
  CheckedGroup checked(TimerKey::Kind::consumer_session);
  auto& group = checked.add<ConsumerGroup>();
  const CurrentAssignment owner{.epoch = 1, .assigned = owned_since({{Uuid::from_halves(1, 1), {0}}}, 1)};
  CHECK(checked.violation_after([&] { group.set_current("a", owner); }) == "");
  CHECK(checked.violation_after([&] { group.set_current("b", owner); }) == "a partition has two owners");
  CHECK(checked.violation_after([] {}) == "");
  CHECK(checked.violation_after([&] { checked.book.timers.cancel_all("g"); }) == "a member has no session timer");
}

TEST_CASE("the checks notice a share partition that is assigned before it is initialized") {
  CheckedGroup checked(TimerKey::Kind::share_session);
  const auto write = [&](StateRecord record) {
    return checked.violation_after([&] { write_group_record<ShareGroup>(checked.book, std::move(record)); });
  };
  const Uuid topic = Uuid::from_halves(1, 1);
  CHECK(write(share_records::details("g", "a", {.topics = {"in"}})) == "");
  CHECK(write(share_records::state("g", {{{topic, {1}}}, {{topic, {0}}}, {}, {{topic, "in"}}})) == "");
  CHECK(write(share_records::target("g", "a", {{topic, {0}}})) == "");
  CHECK(write(share_records::target("g", "a", {{topic, {0, 1}}})) ==
        "a share partition is assigned before it is initialized");
}

TEST_CASE("the checks notice a task that is active twice, and a revocation without a deadline") {
  CheckedGroup checked(TimerKey::Kind::streams_session);
  const auto write = [&](StateRecord record) {
    return checked.violation_after([&] { write_group_record<StreamsGroup>(checked.book, std::move(record)); });
  };
  StreamsMember::Current owner{.epoch = 1, .assigned = {{{TaskRole::active, "0", 0}, 1}}};
  CHECK(write(streams_records::topology("g", {})) == "");
  CHECK(write(streams_records::current("g", "a", owner)) == "");
  CHECK(write(streams_records::current("g", "b", owner)) == "an active task has two owners");
  owner.state = StreamsMember::State::unrevoked_tasks;
  CHECK(write(streams_records::current("g", "b", owner)) == "a member may keep revoked tasks for ever");
}

}  // namespace
}  // namespace highwater::group
