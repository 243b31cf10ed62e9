#include "toolkit/formats/record_json.h"

#include <doctest/doctest.h>

#include "common/foundation/wire/writer.h"
#include "common/protocol/messages/consumer_group_member_metadata_key.h"
#include "common/protocol/messages/consumer_group_member_metadata_value.h"
#include "common/protocol/messages/consumer_protocol_subscription.h"
#include "common/protocol/messages/group_metadata_key.h"
#include "common/protocol/messages/group_metadata_value.h"
#include "common/protocol/messages/partition_record.h"
#include "common/protocol/messages/topic_record.h"

namespace highwater::tools {
namespace {

using Bytes = std::vector<std::uint8_t>;

template <class Message>
Bytes bytes_of(const Message& message, std::int16_t version, ByteView before) {
  wire::Writer writer;
  writer.bytes(before);
  encode(writer, message, version);
  return writer.flatten();
}

records::Record record_of(records::Nullable key, records::Nullable value) {
  records::Record record;
  record.offset = 7;
  record.key = key;
  record.value = value;
  return record;
}

std::string metadata_value(const Bytes& bytes) {
  return metadata_text(record_of(records::Nullable::none(), records::Nullable::of(bytes))).value.value_or("");
}

constexpr std::array<std::uint8_t, 2> type_of_groups = {0, 2}, version_0 = {0, 0}, version_3 = {0, 3};

TEST_CASE("a record of the metadata log has the name of its type, its version and its fields") {
  messages::PartitionRecord partition;
  partition.partition_id = 3;
  partition.replicas = {1, 2};
  partition.isr = {1};
  partition.leader_recovery_state = 1;
  constexpr std::array<std::uint8_t, 3> head = {1, 3, 1};
  CHECK(metadata_value(bytes_of(partition, 1, head)) ==
        R"({"type":"PARTITION_RECORD","version":1,"data":{"partitionId":3,"topicId":"AAAAAAAAAAAAAAAAAAAAAA",)"
        R"("replicas":[1,2],"isr":[1],"removingReplicas":[],"addingReplicas":[],"leader":-1,"leaderRecoveryState":1,)"
        R"("leaderEpoch":-1,"partitionEpoch":-1,"directories":[]}})");
}

TEST_CASE("text that users stored stays text") {
  messages::TopicRecord topic;
  topic.name = "a\"b\\c\n\x01";
  constexpr std::array<std::uint8_t, 3> head = {1, 2, 0};
  CHECK(metadata_value(bytes_of(topic, 0, head)).find(R"("name":"a\"b\\c\n\u0001")") != std::string::npos);
}

TEST_CASE("bytes that are no record are told with their offset") {
  CHECK(metadata_value({}) == "Error at 7, skipping. the data ends inside a varint");
  CHECK(metadata_value({1, 99, 0}) ==
        "Error at 7, skipping. org.apache.kafka.common.errors.UnsupportedVersionException: Unknown metadata id 99");
  CHECK(metadata_value({1, 2, 9}) == "Error at 7, skipping. TopicRecord has no version 9");
  CHECK(metadata_value({1, 2, 0, 200}).starts_with("Error at 7, skipping. "));
}

TEST_CASE("what consumers said of themselves is told in the record of their group") {
  messages::ConsumerProtocolSubscription subscription;
  subscription.topics = {wire::Text("orders")};
  const Bytes said = bytes_of(subscription, 0, version_0);
  messages::GroupMetadataKey key;
  key.group = "readers";
  messages::GroupMetadataValue value;
  value.protocol_type = "consumer";
  auto& member = value.members.emplace_back();
  member.subscription = wire::Blob(said);
  member.assignment = wire::Blob(Bytes{9});
  const Bytes keys = bytes_of(key, 0, type_of_groups), values = bytes_of(value, 3, version_3);
  const RecordText text =
      coordinator_text(CoordinatorLog::groups, record_of(records::Nullable::of(keys), records::Nullable::of(values)));
  CHECK(text.key == R"({"type":"2","data":{"group":"readers"}})");
  REQUIRE(text.value.has_value());
  CHECK(text.value->find(R"("subscription":{"topics":["orders"],"userData":null},"assignment":"CQ==")") !=
        std::string::npos);
  const RecordText deleted =
      coordinator_text(CoordinatorLog::groups, record_of(records::Nullable::of(keys), records::Nullable::none()));
  CHECK(deleted.value == "<DELETE>");
}

TEST_CASE("a struct behind the others says in its own way that it is null") {
  constexpr std::array<std::uint8_t, 2> type_of_members = {0, 5};
  const Bytes key = bytes_of(messages::ConsumerGroupMemberMetadataKey{}, 0, type_of_members);
  messages::ConsumerGroupMemberMetadataValue member;
  const auto told = [&] {
    const Bytes value = bytes_of(member, 0, version_0);
    const auto record = record_of(records::Nullable::of(key), records::Nullable::of(value));
    return coordinator_text(CoordinatorLog::groups, record).value.value_or("");
  };
  member.classic_member_metadata.reset();
  CHECK(told().ends_with(R"("classicMemberMetadata":null}})"));
  member.classic_member_metadata.emplace().session_timeout_ms = 5;
  CHECK(told().ends_with(R"("classicMemberMetadata":{"sessionTimeoutMs":5,"supportedProtocols":[]}}})"));
}

TEST_CASE("a type that the log does not have is passed by") {
  const Bytes key = {0, 99};
  const RecordText text =
      coordinator_text(CoordinatorLog::shares, record_of(records::Nullable::of(key), records::Nullable::none()));
  CHECK(text.key == "Unknown record type 99 at offset 7, skipping.");
  CHECK_FALSE(text.value.has_value());
}

}  // namespace
}  // namespace highwater::tools
