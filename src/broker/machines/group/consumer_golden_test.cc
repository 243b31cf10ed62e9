// Random histories of consumer groups, step by step against what Apache's group coordinator answered and wrote
// (golden/group/consumer_histories.txt, made by tests/common/golden/ConsumerGroupVectors.java).
#include <doctest/doctest.h>

#include <charconv>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/group_machine.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/sync_group_request.h"

namespace highwater::group {
namespace {

std::string_view vectors() {
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wc23-extensions"
  static constexpr unsigned char text[] = {
#embed "../../../../golden/group/consumer_histories.txt"
  };
#pragma clang diagnostic pop
  return {reinterpret_cast<const char*>(text), sizeof(text)};
}

std::vector<std::string_view> words_of(std::string_view line) {
  std::vector<std::string_view> words;
  while (!line.empty()) {
    const std::size_t end = std::min(line.find(' '), line.size());
    words.push_back(line.substr(0, end));
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return words;
}

std::int64_t number(std::string_view word) {
  std::int64_t value = 0;
  std::from_chars(word.data(), word.data() + word.size(), value);
  return value;
}

std::vector<std::uint8_t> bytes_of(std::string_view hex) {
  std::vector<std::uint8_t> bytes;
  for (std::size_t i = 0; i + 1 < hex.size(); i += 2) {
    std::uint8_t byte = 0;
    std::from_chars(hex.data() + i, hex.data() + i + 2, byte, 16);
    bytes.push_back(byte);
  }
  return bytes;
}

std::string hex_of(ByteView bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string hex;
  for (const std::uint8_t byte : bytes) {
    hex += digits[byte >> 4];
    hex += digits[byte & 15];
  }
  return hex.empty() ? "." : hex;
}

std::string line_of(const StateRecord& record) {
  return "record " + hex_of(record.key) + " " + (record.value ? hex_of(*record.value) : "-");
}

class History {
 public:
  // What the machine answers and writes, in the words of the file.
  std::vector<std::string> run(const std::vector<std::string_view>& step) {
    const std::string_view what = step.at(0);
    if (what == "topic" || what == "untopic" || what == "image") {
      change_cluster(step);
      return {};
    }
    if (what == "load") return {};
    if (!is_loaded_) machine_.on_loaded(image_, now_);
    is_loaded_ = true;
    if (what == "describe") return {"answer " + described()};
    if (what == "time") {
      pass(Duration::from_ms(number(step[1])));
    } else if (what == "patterns") {
      for (PatternResult& result : std::exchange(resolved_, {})) machine_.on_patterns_resolved(std::move(result), now_);
    } else {
      ask(what, static_cast<std::int16_t>(number(step[1])), bytes_of(step[2]));
    }
    while (const auto job = machine_.take_pattern_job()) resolved_.push_back(resolve(*job));
    std::vector<std::string> lines;
    for (const Answered& answered : machine_.take_answers()) lines.push_back("answer " + encoded(answered.answer));
    for (const StateRecord& record : machine_.take_records()) lines.push_back(line_of(record));
    return lines;
  }

  void load(std::string_view key, std::string_view value) {
    const auto key_bytes = bytes_of(key);
    const auto value_bytes = bytes_of(value);
    coordination::StoredRecord record;
    record.key = key_bytes;
    if (value != "-") record.value = value_bytes;
    machine_.replay(record);
  }

 private:
  void change_cluster(const std::vector<std::string_view>& step) {
    if (step[0] == "image") {
      const metadata::ImageHandle before =
          std::exchange(image_, delta_->finish({.offset = number(step[1]), .epoch = 1}));
      delta_ = std::make_unique<metadata::MetadataDelta>(image_);
      if (is_loaded_) machine_.on_image(image_, now_);
      return;
    }
    const bool is_gone = step[0] == "untopic";
    const Uuid id = Uuid::from_halves(0, static_cast<std::uint64_t>(number(step[is_gone ? 1 : 2])));
    if (is_gone) {
      REQUIRE(delta_->apply({messages::RemoveTopicRecord{id}, 0}).has_value());
      return;
    }
    messages::TopicRecord topic;
    topic.name = step[1];
    topic.topic_id = id;
    REQUIRE(delta_->apply({topic, 0}).has_value());
    for (std::int32_t i = 0; i < number(step[3]); ++i) {
      messages::PartitionRecord partition;
      partition.topic_id = id;
      partition.partition_id = i;
      partition.replicas = partition.isr = {1};
      partition.leader = 1;
      partition.directories = std::vector{Uuid::from_halves(7, 7)};
      REQUIRE(delta_->apply({partition, 1}).has_value());
    }
  }

  void move_to(Instant instant) {
    now_.wall.ms += (instant - now_.instant).ms();
    now_.instant = instant;
  }
  void pass(Duration time) {
    const Instant end = now_.instant + time;
    while (machine_.next_deadline() <= end) {
      move_to(std::max(now_.instant, machine_.next_deadline()));
      machine_.tick(now_);
    }
    move_to(end);
  }

  template <class Request>
  static Request decoded(std::int16_t version, ByteView bytes) {
    wire::Reader reader(bytes);
    Request request;
    REQUIRE(decode(reader, version, request));
    return request;
  }
  void ask(std::string_view what, std::int16_t version, const std::vector<std::uint8_t>& bytes) {
    const Caller caller{"client", "/127.0.0.1", version};
    version_ = version;
    ++last_;
    if (what == "heartbeat") {
      machine_.on_consumer_heartbeat(last_, caller, decoded<messages::ConsumerGroupHeartbeatRequest>(version, bytes),
                                     now_);
    } else if (what == "join") {
      machine_.on_join(last_, caller, decoded<messages::JoinGroupRequest>(version, bytes), now_);
    } else if (what == "sync") {
      machine_.on_sync(last_, caller, decoded<messages::SyncGroupRequest>(version, bytes), now_);
    } else if (what == "beat") {
      machine_.on_heartbeat(last_, caller, decoded<messages::HeartbeatRequest>(version, bytes), now_);
    } else {
      machine_.on_leave(last_, caller, decoded<messages::LeaveGroupRequest>(version, bytes), now_);
    }
  }
  std::string described() const {
    messages::ConsumerGroupDescribeResponse response;
    response.groups.push_back(machine_.describe_consumer_group("g"));
    wire::Writer writer;
    encode(writer, response, 1);
    return hex_of(writer.flatten());
  }
  std::string encoded(const Answer& answer) const {
    wire::Writer writer;
    std::visit(
        [&]<class Message>(const Message& message) {
          if constexpr (requires { Message::message_key; }) encode(writer, message, version_);
        },
        answer);
    return hex_of(writer.flatten());
  }

  metadata::ImageHandle image_ = std::make_shared<const metadata::MetadataImage>();
  std::unique_ptr<metadata::MetadataDelta> delta_ = std::make_unique<metadata::MetadataDelta>(image_);
  GroupMachine machine_{{}, Random(1), Logger(silent_log_sink(), "group")};
  Now now_{Instant{1'000'000'000'000}, WallTime{1'000'000}};
  bool is_loaded_ = false;
  std::vector<PatternResult> resolved_;
  RequestId last_ = 0;
  std::int16_t version_ = 0;
};

bool is_outcome(std::string_view line) { return line.starts_with("answer ") || line.starts_with("record "); }

std::vector<std::string> lines_of(std::string_view text) {
  std::vector<std::string> lines;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    lines.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return lines;
}

// Of each history the first step that went otherwise; empty: none did.
std::string differences(std::string_view text) {
  const std::vector<std::string> lines = lines_of(text);
  std::string all;
  std::string name;
  std::unique_ptr<History> history;  // none: it went its own way, and the rest says nothing
  for (std::size_t at = 0; at < lines.size();) {
    const std::string& step = lines[at++];
    std::vector<std::string> expected;
    while (at < lines.size() && is_outcome(lines[at])) expected.push_back(lines[at++]);
    if (step.starts_with("history")) {
      name = step;
      history = std::make_unique<History>();
    } else if (history != nullptr && step == "load") {
      for (const std::string& record : expected) history->load(words_of(record)[1], words_of(record)[2]);
    } else if (history != nullptr) {
      const std::vector<std::string> found = history->run(words_of(step));
      if (found == expected) continue;
      all += "\n" + name + ", line " + std::to_string(at - expected.size()) + ": " + step;
      for (const std::string& line : expected) all += "\n  Kafka: " + line;
      for (const std::string& line : found) all += "\n  here:  " + line;
      history = nullptr;
    }
  }
  return all;
}

}  // namespace

TEST_CASE("consumer groups answer and write what Apache's coordinator does") { CHECK(differences(vectors()) == ""); }

// For more histories than the repository holds: CONSUMER_HISTORIES names a file of them.
TEST_CASE("consumer groups go through further histories" *
          doctest::skip(std::getenv("CONSUMER_HISTORIES") == nullptr)) {
  std::ifstream file(std::getenv("CONSUMER_HISTORIES"));
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  CHECK(differences(text) == "");
}

}  // namespace highwater::group
