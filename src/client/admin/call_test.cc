#include <doctest/doctest.h>

#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "client/admin/users.h"
#include "client/cluster/test_broker.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"
#include "common/protocol/messages/delete_records_request.h"
#include "common/protocol/messages/delete_records_response.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/offset_fetch_response.h"

namespace highwater::client::admin {

namespace {

using api::ErrorCode;
using Names = std::vector<std::string>;

// Responds to CreateTopics with `code_for(name)`, and records the names.
void serve_creations(ScriptedCluster& test, Names& seen, const std::function<ErrorCode(const std::string&)>& code_for) {
  test.on<messages::MetadataRequest>([&test](const auto& request) {
    auto response = test.metadata(request);
    response.controller_id = 1;
    return response;
  });
  test.on<messages::CreateTopicsRequest>([&seen, code_for](const auto& request) {
    messages::CreateTopicsResponse response;
    for (const auto& topic : request.topics) {
      seen.push_back(topic.name.str());
      if (seen.back() != "omitted")
        response.topics.push_back({.name = topic.name, .error_code = api::wire_code(code_for(seen.back()))});
    }
    return response;
  });
}

TEST_CASE("only the items with a retriable error are sent again") {
  ScriptedCluster test({});
  Names seen;
  serve_creations(test, seen, [&seen](const std::string& name) {
    if (name == "old") return ErrorCode::topic_already_exists;
    return name == "late" && seen.size() < 5 ? ErrorCode::throttling_quota_exceeded : ErrorCode::none;
  });
  const auto results = test.wait(create_topics({&test.cluster()}, {{"new"}, {"old"}, {"late"}, {"omitted"}}));
  CHECK(seen == Names{"new", "old", "late", "omitted", "late"});
  CHECK(results.at("new").has_value());
  CHECK(results.at("late").has_value());
  CHECK(results.at("old").error().is(ErrorCode::topic_already_exists));
  CHECK(results.at("omitted").error().cause.link == link::LinkError::malformed);
}

TEST_CASE("without KRaft a change goes to the controller and survives a lost connection") {
  ScriptedCluster test({});
  Names seen;
  serve_creations(test, seen, [&](const std::string&) {
    test.drop_response = seen.size() == 1;
    return test.last_host == "broker" ? ErrorCode::none : ErrorCode::not_controller;
  });
  CHECK(test.wait(create_topic({&test.cluster()}, {"t"})).has_value());
  CHECK(seen.size() == 2);
}

TEST_CASE("retries end with their count or with the timeout of the call") {
  ScriptedCluster test({});
  Names seen;
  serve_creations(test, seen, [](const std::string&) { return ErrorCode::not_controller; });
  CHECK(test.wait(create_topic({&test.cluster(), {.retries = 2}}, {"t"})).error().is(ErrorCode::not_controller));
  CHECK(seen.size() == 3);
  const Instant start = test.now();
  CHECK_FALSE(
      test.wait(create_topic({&test.cluster(), {.call_timeout = Duration::from_seconds(10)}}, {"t"})).has_value());
  CHECK((test.now() - start).ms() > 8'000);
  CHECK((test.now() - start).ms() < 11'000);
}

TEST_CASE("a call follows a moved leader and does not wait for an offline or unknown partition") {
  ScriptedCluster test({});
  test.leaders = {1, no_node};
  int requests = 0;
  test.on<messages::DeleteRecordsRequest>([&requests](const auto& request) {
    const ErrorCode code = ++requests == 1 ? ErrorCode::not_leader_or_follower : ErrorCode::none;
    messages::DeleteRecordsResponse response{.topics = {{.name = "t"}}};
    for (const auto& one : request.topics.at(0).partitions)
      response.topics[0].partitions.push_back({one.partition_index, one.offset, api::wire_code(code)});
    return response;
  });
  const Instant start = test.now();
  const auto results =
      test.wait(delete_records({&test.cluster()}, {{{"t", 0}, 5}, {{"t", 1}, 6}, {{"t", 2}, 7}}, Leaderless::fail));
  CHECK(results.at({"t", 0}).value() == 5);
  CHECK(results.at({"t", 1}).error().is(ErrorCode::leader_not_available));
  CHECK(results.at({"t", 2}).error().is(ErrorCode::unknown_topic_or_partition));
  CHECK((test.now() - start).ms() < 2'000);
}

TEST_CASE("an offset that is pending in a transaction is awaited and never reported as missing") {
  ScriptedCluster test({});
  test.on<messages::FindCoordinatorRequest>(
      [](const auto&) { return messages::FindCoordinatorResponse{.node_id = 1, .host = "broker", .port = 9092}; }, 3);
  const Instant decided = test.now() + Duration::from_seconds(20);
  test.on<messages::OffsetFetchRequest>(
      [&](const auto& request) {
        CHECK(request.require_stable);
        messages::OffsetFetchResponse response{.topics = {{.name = "t"}}};
        auto& partition = response.topics[0].partitions.emplace_back();
        partition.committed_offset = test.now() < decided ? no_offset : 42;
        if (test.now() < decided) partition.error_code = api::wire_code(ErrorCode::unstable_offset_commit);
        return response;
      },
      7);
  const Client impatient{&test.cluster(), {.call_timeout = Duration::from_seconds(5)}};
  const auto early = test.wait(list_group_offsets(impatient, "g", Stability::required));
  REQUIRE_FALSE(early.has_value());
  CHECK(early.error().is(ErrorCode::unstable_offset_commit));
  CHECK(test.wait(list_group_offsets({&test.cluster()}, "g", Stability::required)).value().at({"t", 0}).offset == 42);
}

TEST_CASE("a call returns to the bootstrap list when a broker demands it") {
  ScriptedCluster test({});
  REQUIRE(test.wait(test.cluster().refresh({})).has_value());
  test.cluster().disconnect();
  REQUIRE(test.wait(test.cluster().channel(1)).has_value());
  test.on<messages::MetadataRequest>([&test](const auto& request) {
    auto response = test.metadata(request);
    if (test.last_host == "broker") response.error_code = api::wire_code(ErrorCode::rebootstrap_required);
    return response;
  });
  CHECK(test.wait(fetch_metadata({&test.cluster()}, TopicNames{"t"})).has_value());
}

TEST_CASE("every password gets its own salt") {
  const ScramChange first = scram_password(crypto::ScramMechanism::sha_256, "pencil", 2);
  CHECK(first.salt.size() >= 16);
  CHECK(first.salt != scram_password(first.mechanism, "pencil", 2).salt);
  CHECK(first.salted_password == crypto::scram_salted_password(first.mechanism, "pencil", first.salt, 2));
}

}  // namespace

}  // namespace highwater::client::admin
