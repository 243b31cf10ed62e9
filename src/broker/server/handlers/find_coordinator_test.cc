#include <doctest/doctest.h>

#include "broker/engine/coordination/state_partition.h"
#include "broker/server/handlers/test_asking.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using asking::Asking;
using messages::FindCoordinatorRequest;
using messages::FindCoordinatorResponse;

constexpr std::int16_t latest = FindCoordinatorRequest::highest_version;
constexpr std::int8_t transaction = 1;
constexpr std::int8_t share = 2;

// Committed offsets in two partitions: broker 1 leads the first, broker 2, which is fenced, the second.
std::vector<metadata::MetadataRecord> offsets_topic() {
  constexpr Uuid id = Uuid::from_halves(8, 1);
  return {asking::topic(api::group_offsets_topic, id), asking::partition(id, 0, 1), asking::partition(id, 1, 2)};
}

std::string group_in(std::int32_t partition) {
  std::string name = "g";
  while (engine::state_partition_of(name, 2) != partition) name += "g";
  return name;
}

FindCoordinatorResponse::Coordinator find(Asking& asking, std::string_view key, std::int8_t type = 0) {
  FindCoordinatorRequest request;
  request.key_type = type;
  request.coordinator_keys.emplace_back(key);
  const auto response = asking.ask<FindCoordinatorResponse>(request, latest);
  REQUIRE(response.coordinators.size() == 1);
  CHECK(response.coordinators[0].key == key);
  return response.coordinators[0];
}

}  // namespace

TEST_CASE("the leader of a group's partition coordinates it") {
  Asking asking(offsets_topic());
  const auto found = find(asking, group_in(0));
  CHECK(found.error_code == 0);
  CHECK(found.node_id == 1);
  CHECK(found.host == "host1");
  CHECK(found.port == 9092);
}

TEST_CASE("a group whose broker is fenced has no coordinator") {
  Asking asking(offsets_topic());
  const auto found = find(asking, group_in(1));
  CHECK(found.error_code == api::wire_code(ErrorCode::coordinator_not_available));
  CHECK(found.node_id == -1);
  CHECK(found.host.empty());
  CHECK(found.port == -1);
}

TEST_CASE("each key is answered by itself") {
  Asking asking(offsets_topic());
  FindCoordinatorRequest request;
  request.coordinator_keys = {group_in(0), group_in(1)};
  const auto response = asking.ask<FindCoordinatorResponse>(request, 4);
  REQUIRE(response.coordinators.size() == 2);
  CHECK(response.coordinators[0].error_code == 0);
  CHECK(response.coordinators[1].error_code != 0);
}

TEST_CASE("an old client asks for one group") {
  Asking asking(offsets_topic());
  FindCoordinatorRequest request;
  request.key = group_in(0);
  for (std::int16_t version = 0; version < 4; ++version) {
    const auto found = asking.ask<FindCoordinatorResponse>(request, version);
    CHECK(found.error_code == 0);
    CHECK(found.node_id == 1);
    CHECK(found.host == "host1");
    if (version > 0) CHECK(found.error_message == wire::Text("NONE"));
  }
}

TEST_CASE("a transactional id has a coordinator as a group has") {
  constexpr Uuid id = Uuid::from_halves(8, 2);
  Asking asking({asking::topic(api::transaction_state_topic, id), asking::partition(id, 0, 1)});
  CHECK(find(asking, "tx", transaction).node_id == 1);
}

TEST_CASE("a share partition has a coordinator, and malformed keys have none") {
  constexpr Uuid id = Uuid::from_halves(8, 3);
  Asking asking({asking::topic(api::share_group_state_topic, id), asking::partition(id, 0, 1)});
  const auto invalid = api::wire_code(ErrorCode::invalid_request);
  CHECK(find(asking, "g:AAAAAAAAAAcAAAAAAAAAAQ:3", share).node_id == 1);
  for (const std::string_view key : {"", "g", "g:3", "g:no id:3", "g:AAAAAAAAAAcAAAAAAAAAAQ:x", ":::"})
    CHECK(find(asking, key, share).error_code == invalid);
  for (const std::int8_t nonsense : {std::int8_t{-1}, std::int8_t{3}}) {
    const auto refused = find(asking, "g", nonsense);
    CHECK(refused.error_code == invalid);
    CHECK(refused.error_message == wire::Text(api::error_text(ErrorCode::invalid_request)));
  }
}

}  // namespace highwater::server
