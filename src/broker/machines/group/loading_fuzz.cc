// A log of `__consumer_offsets` that anybody may have written: it loads, time passes, and a second machine that loads
// the same log with what the first one wrote knows the same offsets.
//
// An input is a row of entries: one byte that says what it is, then key and value, each behind its size.
#include <memory>
#include <string>

#include "broker/machines/group/group_machine.h"
#include "common/foundation/base/check.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

using coordination::TransactionEnd;
using group::GroupMachine;
using group::StateRecord;
using Answer = messages::OffsetFetchResponse::OffsetFetchResponseGroup;

enum Entry : std::uint8_t { has_value = 1, is_transactional = 2, is_marker = 4, is_abort = 8 };

class Silence final : public LogSink {
 public:
  LogLevel threshold() const override { return LogLevel::fatal; }
  void write(const LogLine& /*line*/) override {}
};

ByteView take(ByteView& rest, std::size_t size) {
  const ByteView taken = rest.subspan(0, std::min(size, rest.size()));
  rest = rest.subspan(taken.size());
  return taken;
}

ByteView take_sized(ByteView& rest) {
  const ByteView size = take(rest, 2);
  return size.size() < 2 ? ByteView() : take(rest, static_cast<std::size_t>(size[0] << 8 | size[1]));
}

void load(GroupMachine& machine, ByteView rest, Offset& offset) {
  while (!rest.empty()) {
    const std::uint8_t entry = take(rest, 1)[0];
    const ProducerId producer = entry >> 4;
    if ((entry & is_marker) != 0) {
      machine.replay_marker(producer, (entry & is_abort) != 0 ? TransactionEnd::aborted : TransactionEnd::committed);
      ++offset;
      continue;
    }
    coordination::StoredRecord record;
    record.offset = offset++;
    record.key = take_sized(rest);
    if ((entry & has_value) != 0) record.value = take_sized(rest);
    if ((entry & is_transactional) != 0) record.producer_id = producer;
    machine.replay(record);
  }
}

void load(GroupMachine& machine, const std::vector<StateRecord>& records, Offset& offset) {
  for (const StateRecord& written : records) {
    coordination::StoredRecord record;
    record.offset = offset++;
    record.key = written.key;
    if (written.value) record.value = *written.value;
    machine.replay(record);
  }
}

std::vector<Answer> all_offsets(const GroupMachine& machine) {
  std::vector<Answer> answers;
  for (const auto& group : machine.list({}, {})) {
    messages::OffsetFetchRequest::OffsetFetchRequestGroup all;
    all.group_id = group.group_id;
    all.topics.reset();
    machine.describe(group.group_id.view(), 6);
    machine.describe_consumer_group(group.group_id.view());
    Answer answer = machine.fetch_offsets(all, group::Offsets::Wanted::newest);
    if (!answer.topics.empty()) answers.push_back(std::move(answer));
  }
  return answers;
}

struct Rig {
  Silence silence;
  GroupMachine machine{{}, Random(1), Logger(silence, "group")};
  coordination::Now now{Instant{1'000}, WallTime{1'700'000'000'000}};

  void start() { machine.on_loaded(std::make_shared<const metadata::MetadataImage>(), now); }
};

void append(Input& input, ByteView bytes) {
  input.push_back(static_cast<std::uint8_t>(bytes.size() >> 8));
  input.push_back(static_cast<std::uint8_t>(bytes.size()));
  input.insert(input.end(), bytes.begin(), bytes.end());
}

}  // namespace

static void run(ByteView input) {
  Rig first;
  Offset offset = 0;
  load(first.machine, input, offset);
  first.start();
  // A day: members are gone, groups rebalance and end, old offsets expire.
  const Instant end = first.now.instant + Duration::from_seconds(86'400);
  for (int steps = 0; steps < 10'000 && first.machine.next_deadline() <= end; ++steps) {
    const Instant next = std::max(first.now.instant, first.machine.next_deadline());
    first.now.wall.ms += (next - first.now.instant).ms();
    first.now.instant = next;
    first.machine.tick(first.now);
  }
  Rig second;
  Offset again = 0;
  load(second.machine, input, again);
  load(second.machine, first.machine.take_records(), again);
  second.now = first.now;
  second.start();
  HW_CHECK(all_offsets(first.machine) == all_offsets(second.machine));
}

static std::vector<Input> seeds() {
  Rig rig;
  rig.start();
  messages::OffsetCommitRequest commit;
  commit.group_id = "simple";
  auto& topic = commit.topics.emplace_back();
  topic.name = "t";
  topic.topic_id = Uuid::from_halves(1, 2);
  for (std::int32_t index = 0; index < 3; ++index) topic.partitions.push_back({index, 5, 1, wire::Text("m")});
  rig.machine.on_offset_commit(1, {"c", "/127.0.0.1", 9}, commit, rig.now);
  commit.group_id = "old";
  commit.retention_time_ms = 1000;
  rig.machine.on_offset_commit(2, {"c", "/127.0.0.1", 4}, commit, rig.now);
  messages::JoinGroupRequest join;
  join.group_id = "classic";
  join.session_timeout_ms = 10'000;
  join.rebalance_timeout_ms = 10'000;
  join.protocol_type = "consumer";
  join.protocols.push_back({"range", wire::Blob()});
  rig.machine.on_join(3, {"c", "/127.0.0.1", 3}, join, rig.now);
  messages::ConsumerGroupHeartbeatRequest beat;
  beat.group_id = "modern";
  beat.member_id = "m";
  beat.rebalance_timeout_ms = 10'000;
  beat.subscribed_topic_names.emplace().emplace_back("t");
  beat.topic_partitions.emplace();
  rig.machine.on_consumer_heartbeat(4, {"c", "/127.0.0.1", 1}, beat, rig.now);
  rig.now.instant = rig.now.instant + Duration::from_seconds(5);
  for (int i = 0; i < 10; ++i) rig.machine.tick(rig.now);

  Input plain, transactional;
  for (const StateRecord& record : rig.machine.take_records()) {
    for (Input* input : {&plain, &transactional}) {
      const bool pending = input == &transactional && record.value && record.key[1] <= 1;
      input->push_back(
          static_cast<std::uint8_t>((record.value ? has_value : 0) | (pending ? is_transactional | 1 << 4 : 0)));
      append(*input, record.key);
      if (record.value) append(*input, *record.value);
    }
  }
  transactional.push_back(is_marker | 1 << 4);
  return {plain, transactional, {}};
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
