// Which replicas without a folder count as lost, and which are new.
#include "broker/engine/log/dirs/lost_logs.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>

namespace highwater::engine {
namespace {

constexpr Uuid first_disk = Uuid::from_halves(5, 5);
constexpr Uuid second_disk = Uuid::from_halves(6, 6);
constexpr Uuid topic_id = Uuid::from_halves(0xABCD, 0x1234);
constexpr Uuid deleted_topic_id = Uuid::from_halves(0x7777, 0x9999);

LostLogs two_disks() {
  return {PreviousRegistration{40, {first_disk, second_disk}}, {{"/a", first_disk}, {"/b", second_disk}}};
}

std::string why(const LostLogs& logs, Uuid assigned = first_disk) {
  const recovery::LogEvidence evidence{
      .folder = {.exists = false, .traces = logs.traces_of({"t", {topic_id, 0}, assigned})}};
  const recovery::Verdict verdict = recovery::decide(evidence);
  return verdict.kind == recovery::Verdict::Kind::sound ? "new" : describe(evidence, verdict, "/a/t-0");
}

TEST_CASE("a replica that was assigned while the broker was down is new") {
  CHECK(why(two_disks()) == "new");
  CHECK(why(two_disks(), Uuid()) == "new");
}

TEST_CASE("a replica that any directory lists or has checkpointed is lost") {
  LostLogs logs = two_disks();
  logs.directories[1].replicas.topic_ids[{"t", 0}] = topic_id;
  CHECK(why(logs) == "/b/t-0 is missing, with any records that it held");
  logs.directories[0].missing[{"t", 0}] = 4000;
  CHECK(why(logs) == "/a/t-0 is missing, with the records below offset 4000");
}

TEST_CASE("a replica that only the journal knew is lost") {
  LostLogs logs = two_disks();
  logs.directories[1].replicas = parse_replica_list(journaled_replica_line({deleted_topic_id, 0}));
  CHECK(why(logs) == "new");
  logs.directories[1].replicas = parse_replica_list(journaled_replica_line({topic_id, 0}));
  CHECK(why(logs) == "/b/t-0 is missing, with any records that it held");
}

TEST_CASE("a directory that only notes the replica of another one is not named for its loss") {
  LostLogs logs = two_disks();
  logs.directories[0].replicas = parse_replica_list(journaled_replica_line({topic_id, 0}));
  logs.directories[1].replicas.topic_ids[{"t", 0}] = topic_id;
  CHECK(why(logs, second_disk).starts_with("/b/t-0 is missing"));
  logs.directories[1] = {.path = "/b", .id = second_disk, .is_blank = true};
  CHECK(why(logs, second_disk).starts_with("/b was emptied"));
  logs.directories[1].id = Uuid::from_halves(7, 7);
  for (const Uuid& assigned : {second_disk, Uuid()})
    CHECK(why(logs, assigned)
              .ends_with(second_disk.to_text() + ") was lost or replaced, with all its records; /b is new and empty"));
}

TEST_CASE("the checkpoint entry of a deleted topic does not make its successor lost") {
  LostLogs logs = two_disks();
  logs.directories[0].missing[{"t", 0}] = 4000;
  logs.directories[0].replicas.topic_ids[{"t", 0}] = deleted_topic_id;
  CHECK(why(logs) == "new");
  logs.directories[0].replicas.remove("t", 0, deleted_topic_id);
  CHECK(why(logs) == "new");
  logs.directories[0].replicas = parse_replica_list(replica_list_text(logs.directories[0].replicas));
  CHECK(why(logs) == "new");
}

TEST_CASE("the replicas of an emptied or replaced directory are lost, unless the broker is new") {
  LostLogs logs = two_disks();
  CHECK(why(logs, Uuid::from_halves(7, 7)).contains("was lost or replaced"));
  logs.directories[0].is_blank = true;
  CHECK(why(logs).starts_with("/a was emptied"));
  CHECK(why(logs, Uuid()).starts_with("/a was emptied"));
  CHECK(why(logs, second_disk) == "new");
  logs.previous->directories = {second_disk};
  CHECK(why(logs, Uuid()) == "new");
  logs.previous.reset();
  CHECK(why(logs) == "new");
}

TEST_CASE("a directory is an older copy if its marker and its list are both from before the last registration") {
  const auto is_older_copy = [](BrokerEpoch marker, BrokerEpoch list, Uuid registered = first_disk) {
    LostLogs logs = two_disks();
    logs.previous->directories = {registered};
    logs.directories[0].replicas.broker_epoch = list;
    logs.note_run(0, {.has_marker = true, .marker = marker});
    return logs.directories[0].is_older_copy();
  };
  CHECK(is_older_copy(30, 30));
  CHECK_FALSE(is_older_copy(40, 40));
  CHECK_FALSE(is_older_copy(30, 40));
  CHECK_FALSE(is_older_copy(40, 30));
  CHECK_FALSE(is_older_copy(30, 30, second_disk));
}

TEST_CASE("a list of replicas is read up to its last whole line, and the last line of a name counts") {
  const std::string text = replica_list_text({7, {{{"t", 0}, deleted_topic_id}}}) + "junk\n" +
                           replica_list_line("t", 0, topic_id) + replica_list_line("t", 10, topic_id);
  const ReplicaList list = parse_replica_list(text.substr(0, text.size() - 2));
  CHECK(list.broker_epoch == 7);
  CHECK(list.topic_ids.size() == 1);
  CHECK(list.find("t", 0) == topic_id);
}

TEST_CASE("a removal takes a replica off the list, but not its successor") {
  const std::string created = replica_list_line("t", 0, topic_id);
  const std::string removed = removed_replica_line("t", 0, topic_id);
  CHECK(parse_replica_list(created + removed).find("t", 0) == std::nullopt);
  CHECK(parse_replica_list(created + removed + created).find("t", 0) == topic_id);
  CHECK(parse_replica_list(created + removed_replica_line("t", 0, deleted_topic_id)).find("t", 0) == topic_id);
}

}  // namespace
}  // namespace highwater::engine
