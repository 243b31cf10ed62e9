#include <set>

#include "broker/machines/group/share_assignor.h"
#include "broker/machines/group/test_consumers.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"

namespace highwater::group {
namespace {

using test::Coordinator;
using Names = std::vector<wire::Text>;

messages::ShareGroupHeartbeatResponse share_beat(Coordinator& node, std::string_view member, std::int32_t epoch,
                                                 std::optional<Names> topics = Names{"one"}) {
  const messages::ShareGroupHeartbeatRequest request{"g", member, epoch, std::nullopt, std::move(topics)};
  return node.ask<messages::ShareGroupHeartbeatResponse>(&GroupMachine::on_share_heartbeat, request, 1);
}

Partitions shared_partitions(const messages::ShareGroupHeartbeatResponse& response) {
  REQUIRE(response.assignment.has_value());
  Partitions partitions;
  for (const auto& topic : response.assignment->topic_partitions) partitions[topic.topic_id] = topic.partitions;
  return partitions;
}

ShareStateJob finish_job(Coordinator& node, ErrorCode error = ErrorCode::none) {
  auto job = node.machine.take_share_state_job();
  REQUIRE(job.has_value());
  for (auto& call : job->calls) call.outcome.error = error;
  node.machine.on_share_state_job_done(*job, node.now);
  return *job;
}

share_state::Initialize first_initialization(const ShareStateJob& job) {
  return std::get<share_state::Initialize>(job.calls.at(0).operation);
}

// Member "a" has both partitions of "one", in epoch 3.
void start_share_group(Coordinator& node) {
  node.set_topic("one", 2);
  share_beat(node, "a", 0);
  finish_job(node);
  node.pass_ms(1000);
  REQUIRE(shared_partitions(share_beat(node, "a", 2)) == node.partitions("one", {0, 1}));
}

void request_deletion(Coordinator& node) { node.machine.on_delete_groups(100, {}, {{"g"}}, node.now); }

template <class Response>
Response only_answer(Coordinator& node) {
  const std::vector<Answered> answers = node.machine.take_answers();
  REQUIRE(answers.size() == 1);
  return std::get<Response>(answers[0].answer);
}

ErrorCode deletion_result(Coordinator& node) {
  return ErrorCode{only_answer<messages::DeleteGroupsResponse>(node).results.at(0).error_code};
}

}  // namespace

TEST_CASE("a share group assigns partitions only after their state is initialized") {
  Coordinator node;
  node.set_topic("one", 2);
  CHECK(shared_partitions(share_beat(node, "a", 0)).empty());
  node.pass_ms(1000);
  CHECK(shared_partitions(share_beat(node, "a", 2)).empty());
  const ShareStateJob job = finish_job(node);
  CHECK(job.calls.size() == 2);
  CHECK(first_initialization(job).state_epoch == 2);
  CHECK(first_initialization(job).start_offset == -1);
  const auto response = share_beat(node, "a", 2, std::nullopt);
  CHECK(response.member_epoch == 3);
  CHECK(shared_partitions(response) == node.partitions("one", {0, 1}));

  node.written();
  CHECK_FALSE(share_beat(node, "a", 3, std::nullopt).assignment.has_value());
  CHECK(shared_partitions(share_beat(node, "a", 2, std::nullopt)) == node.partitions("one", {0, 1}));
  CHECK(node.written().empty());
  CHECK_FALSE(node.machine.take_share_state_job().has_value());
  CHECK(node.reloaded()->machine.describe_share_group("g") == node.machine.describe_share_group("g"));
}

TEST_CASE("an initialization is retried with a higher state epoch, after a failure or by the next coordinator") {
  Coordinator node;
  node.set_topic("one", 1);
  share_beat(node, "a", 0);
  const auto next = node.reloaded();
  share_beat(*next, "a", 2);
  CHECK(first_initialization(finish_job(*next)).state_epoch == 3);

  finish_job(node, ErrorCode::coordinator_not_available);
  share_beat(node, "a", 2);
  CHECK_FALSE(node.machine.take_share_state_job().has_value());
  node.pass_ms(100);
  share_beat(node, "a", 2);
  CHECK(first_initialization(finish_job(node)).state_epoch == 3);
}

TEST_CASE("a share group initializes only new partitions, and forgets deleted topics") {
  Coordinator node;
  start_share_group(node);
  node.set_topic("one", 3);
  share_beat(node, "a", 3);
  const ShareStateJob job = finish_job(node);
  REQUIRE(job.calls.size() == 1);
  CHECK(job.calls[0].partition.index == 2);
  CHECK(first_initialization(job).state_epoch == 4);  // one more than before
  node.pass_ms(1000);
  const auto response = share_beat(node, "a", 3);
  CHECK(shared_partitions(response) == node.partitions("one", {0, 1, 2}));
  node.remove_topic("one");
  CHECK(node.reloaded()->machine.share_partitions("g").empty());
  CHECK(shared_partitions(share_beat(node, "a", response.member_epoch)).empty());
}

TEST_CASE("a partition that is added to a topic of a share group starts at offset 0, also in a retry") {
  Coordinator node;
  start_share_group(node);
  share_beat(node, "a", -1);
  node.set_topic("one", 3);
  const std::int32_t epoch = share_beat(node, "a", 0).member_epoch;
  const auto first = first_initialization(finish_job(node, ErrorCode::coordinator_not_available));
  CHECK(first.start_offset == 0);
  const auto next = node.reloaded();
  share_beat(*next, "a", epoch);
  const auto second = first_initialization(finish_job(*next));
  CHECK(second.start_offset == 0);
  CHECK(second.state_epoch > first.state_epoch);
  CHECK(next->machine.share_partitions("g") == next->partitions("one", {0, 1, 2}));
}

TEST_CASE("partitions that a reset of a new share group has left out start where its settings say") {
  Coordinator node;
  node.set_topic("one", 2);
  node.machine.on_alter_share_offsets(1, {"g", {{"one", {{0, 70}}}}});
  finish_job(node);
  const auto next = node.reloaded();
  const std::int32_t epoch = share_beat(*next, "a", 0).member_epoch;
  CHECK(first_initialization(finish_job(*next)).start_offset == -1);
  next->set_topic("one", 3);
  share_beat(*next, "a", epoch);
  CHECK(first_initialization(finish_job(*next)).start_offset == 0);
}

TEST_CASE("a refused share heartbeat changes nothing") {
  GroupSettings settings;
  settings.share.size_max = 1;
  Coordinator node(settings);
  start_share_group(node);
  node.written();
  CHECK(ErrorCode{share_beat(node, "a", 9).error_code} == ErrorCode::fenced_member_epoch);
  CHECK(ErrorCode{share_beat(node, "a", 1).error_code} == ErrorCode::fenced_member_epoch);
  CHECK(ErrorCode{share_beat(node, "a", -2).error_code} == ErrorCode::invalid_request);
  CHECK(ErrorCode{share_beat(node, "a", 0, Names{}).error_code} == ErrorCode::invalid_request);
  CHECK(ErrorCode{share_beat(node, "b", 0).error_code} == ErrorCode::group_max_size_reached);
  CHECK(ErrorCode{share_beat(node, "b", -1).error_code} == ErrorCode::unknown_member_id);
  CHECK(node.error(test::joining("c")) == ErrorCode::group_id_not_found);
  node.machine.ask_before_writing([](const StateRecord&) { return false; });
  CHECK(ErrorCode{share_beat(node, "a", 3, Names{"two"}).error_code} == ErrorCode::unknown_server_error);
  CHECK(node.written().empty());
}

TEST_CASE("a silent share member is removed, also after a load, and the empty group never expires") {
  Coordinator first;
  start_share_group(first);
  const auto node = first.reloaded();
  node->pass_ms(45'000);
  CHECK(node->written_types() == std::vector{-14, -13, -10, 11, 12});
  node->pass(Duration::from_seconds(30 * 86'400));
  CHECK(node->machine.describe_share_group("g").group_state == "Empty");
}

TEST_CASE("an empty share group has equal epochs, and its next member does not wait for the assignment interval") {
  Coordinator node;
  start_share_group(node);
  share_beat(node, "a", -1);
  CHECK(node.machine.describe_share_group("g").group_epoch == 4);
  CHECK(node.machine.describe_share_group("g").assignment_epoch == 4);
  CHECK(shared_partitions(share_beat(node, "b", 0)) == node.partitions("one", {0, 1}));
}

TEST_CASE("a failed deletion of a share group reports the share coordinator's message") {
  Coordinator node;
  start_share_group(node);
  share_beat(node, "a", -1);
  request_deletion(node);
  auto job = node.machine.take_share_state_job();
  REQUIRE(job.has_value());
  job->calls.back().outcome.error = ErrorCode::coordinator_not_available;
  job->calls.back().outcome.message = "no leader";
  node.machine.on_share_state_job_done(*job, node.now);
  CHECK(only_answer<messages::DeleteGroupsResponse>(node).results.at(0).error_message == wire::Text("no leader"));
}

TEST_CASE("a share group is deleted only after its state") {
  Coordinator node;
  start_share_group(node);
  request_deletion(node);
  CHECK(deletion_result(node) == ErrorCode::non_empty_group);
  share_beat(node, "a", -1);
  request_deletion(node);
  finish_job(node, ErrorCode::coordinator_not_available);
  CHECK(deletion_result(node) == ErrorCode::coordinator_not_available);

  const auto next = node.reloaded();
  request_deletion(*next);
  CHECK(finish_job(*next).calls.size() == 2);
  CHECK(deletion_result(*next) == ErrorCode::none);
  CHECK(next->written_types() == std::vector{15, -12, -15, -11});
  CHECK(next->reloaded()->error(test::joining("c")) == ErrorCode::none);
}

TEST_CASE("a member that joins during a deletion keeps the group, and gets new state afterwards") {
  Coordinator node;
  start_share_group(node);
  share_beat(node, "a", -1);
  request_deletion(node);
  node.pass_ms(1000);
  const auto joined = share_beat(node, "b", 0);
  CHECK(shared_partitions(joined).empty());
  CHECK(std::holds_alternative<share_state::Delete>(finish_job(node).calls.at(0).operation));
  CHECK(deletion_result(node) == ErrorCode::non_empty_group);
  share_beat(node, "b", joined.member_epoch);
  CHECK(first_initialization(finish_job(node)).state_epoch == joined.member_epoch);
}

TEST_CASE("changes of share offsets run one after the other") {
  Coordinator node;
  node.set_topic("one", 2);
  node.machine.on_alter_share_offsets(1, {"g", {{"one", {{1, 70}, {2, 5}, {0, -9}}}}});
  node.machine.on_delete_share_offsets(2, {"g", {{"one"}, {"none"}}});
  CHECK(node.machine.take_answers().empty());
  CHECK(first_initialization(finish_job(node)).start_offset == 70);
  std::vector<ErrorCode> errors;
  const auto altered = only_answer<messages::AlterShareGroupOffsetsResponse>(node);
  for (const auto& partition : altered.responses.at(0).partitions) errors.push_back(ErrorCode{partition.error_code});
  CHECK(errors == std::vector{ErrorCode::none, ErrorCode::unknown_topic_or_partition, ErrorCode::invalid_request});

  CHECK(finish_job(node).calls.size() == 2);
  const auto deleted = only_answer<messages::DeleteShareGroupOffsetsResponse>(node);
  CHECK(deleted.responses.at(0).error_code == 0);
  CHECK(ErrorCode{deleted.responses.at(1).error_code} == ErrorCode::unknown_topic_or_partition);
  CHECK(node.machine.share_partitions("g").empty());
}

TEST_CASE("a reset to offset -1 has a new state epoch, so that it is not taken for a repeated initialization") {
  Coordinator node;
  node.set_topic("one", 1);
  node.machine.on_alter_share_offsets(1, {"g", {{"one", {{0, 70}}}}});
  const std::int32_t before = first_initialization(finish_job(node)).state_epoch;
  node.machine.on_alter_share_offsets(2, {"g", {{"one", {{0, -1}}}}});
  CHECK(first_initialization(finish_job(node)).state_epoch > before);
}

TEST_CASE("the simple assignor shares evenly, and moves nothing without a reason") {
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const std::vector topics{Uuid::from_halves(1, 1), Uuid::from_halves(1, 2)};
    Partitions assignable;
    std::vector<Partitions> previous;
    for (std::size_t total = 2; total < 16; total += 2) {
      for (const Uuid& topic : topics) assignable[topic].push_back(static_cast<std::int32_t>(total / 2));
      std::vector<ShareSubscriber> members(1 + random.below(20), {topics, nullptr});
      for (std::size_t i = 0; i < std::min(members.size(), previous.size()); ++i) members[i].previous = &previous[i];
      std::vector<Partitions> assigned = assign_shares(members, assignable);
      std::map<TopicPartition, std::size_t> holders;
      std::set<std::size_t> counts;
      for (std::size_t i = 0; i < members.size(); ++i) {
        std::size_t count = 0;
        for (const auto& [topic, indexes] : assigned[i])
          for (const std::int32_t index : indexes) {
            ++holders[{topic, index}];
            ++count;
          }
        counts.insert(count);
        members[i].previous = &assigned[i];
      }
      CHECK(holders.size() == total);
      for (const auto& entry : holders) CHECK(entry.second == (members.size() + total - 1) / total);
      CHECK(*counts.begin() >= 1);
      CHECK(*counts.rbegin() - *counts.begin() <= 1);
      CHECK(assign_shares(members, assignable) == assigned);
      previous = std::move(assigned);
    }
  }
}

TEST_CASE("members with different subscriptions share each topic with its other subscribers") {
  const Uuid one = Uuid::from_halves(1, 1), two = Uuid::from_halves(1, 2);
  const std::vector<ShareSubscriber> members{{{one}, nullptr}, {{one, two}, nullptr}, {{}, nullptr}};
  CHECK(assign_shares(members, {{one, {0}}, {two, {0, 1}}}) ==
        std::vector<Partitions>{{{one, {0}}}, {{one, {0}}, {two, {0, 1}}}, {}});
}

}  // namespace highwater::group
