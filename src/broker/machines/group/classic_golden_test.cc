// Random histories of a classic group, step by step against what Apache's group coordinator answered and wrote
// (golden/group/classic_histories.txt, made by tests/common/golden/ClassicGroupVectors.java).
#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <set>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/test_classic.h"
#include "broker/machines/group/test_history.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/protocol/messages/group_metadata_key.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

using history::hex;
using history::number;
using history::unhex;
using Words = std::vector<std::string_view>;

std::string golden() {
  // Other histories than those of the repository, made with more arguments.
  if (const char* path = std::getenv("CLASSIC_HISTORIES")) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wc23-extensions"
  static constexpr unsigned char text[] = {
#embed "../../../../golden/group/classic_histories.txt"
  };
#pragma clang diagnostic pop
  return {reinterpret_cast<const char*>(text), sizeof(text)};
}

template <class Request>
Request decoded(std::string_view what, std::int16_t version, ByteView bytes) {
  CAPTURE(what);
  wire::Reader reader(bytes);
  Request request;
  REQUIRE(decode(reader, version, request));
  return request;
}

class Coordinator {
 public:
  // `answered`: the requests that Apache ever answers.
  Coordinator(std::int32_t size_max, std::set<RequestId> answered)
      : settings_{.classic_size_max = size_max, .generation_block = 0}, answered_(std::move(answered)) {
    bench_->now.wall.ms = 1'000'000;
  }

  // What is answered and written in the words of the file.
  std::vector<std::string> run(const Words& step) {
    const std::string_view what = step.at(0);
    if (what == "random") {
      bench_->book.random = Random(static_cast<std::uint64_t>(number(step[1])));
    } else if (what == "time") {
      bench_->pass_ms(number(step[1]));
    } else if (what == "load") {
      load();
    } else if (what == "describe") {
      return {};
    } else {
      ask(what, static_cast<RequestId>(number(step[1])), static_cast<std::int16_t>(number(step[2])), unhex(step[3]));
    }
    return lines();
  }

  std::string description() const {
    messages::DescribeGroupsResponse response;
    response.groups.push_back(bench_->group()->describe());
    return encoded(response, 6);
  }
  bool has_group() const { return bench_->group() != nullptr; }

 private:
  template <class Message>
  static std::string encoded(const Message& message, std::int16_t version) {
    wire::Writer writer;
    if constexpr (requires { Message::message_key; }) encode(writer, message, version);
    return hex(writer.flatten());
  }

  void ask(std::string_view what, RequestId id, std::int16_t version, const std::vector<std::uint8_t>& bytes) {
    versions_[id] = version;
    const Caller caller{"c", "/127.0.0.1", version};
    ClassicGroups& groups = bench_->groups;
    const Now now = bench_->now;
    const EventCheck check(bench_->book, "g");
    if (what == "join") groups.on_join(id, caller, decoded<messages::JoinGroupRequest>(what, version, bytes), now);
    if (what == "sync") groups.on_sync(id, caller, decoded<messages::SyncGroupRequest>(what, version, bytes), now);
    if (what == "beat") groups.on_heartbeat(id, caller, decoded<messages::HeartbeatRequest>(what, version, bytes), now);
    if (what == "leave") groups.on_leave(id, caller, decoded<messages::LeaveGroupRequest>(what, version, bytes), now);
  }

  void load() {
    auto next = std::make_unique<test::Bench>(settings_);
    next->now = bench_->now;
    for (const StateRecord& record : log_) {
      messages::GroupMetadataKey key;
      messages::GroupMetadataValue value;
      REQUIRE((decode_key(record.key, key) && decode_value(*record.value, value)));
      next->groups.replay(key, &value);
    }
    next->groups.on_loaded(next->now);
    bench_ = std::move(next);
  }

  std::vector<std::string> lines() {
    std::map<RequestId, std::string> answers;
    for (const Answered& one : bench_->book.answers) {
      const std::string text =
          std::visit([&](const auto& answer) { return encoded(answer, versions_[one.request]); }, one.answer);
      // Apache forgets a request when the same member asks again, or is sent away while it waits for its assignment.
      if (answered_.contains(one.request)) answers[one.request] = text;
    }
    bench_->book.answers.clear();
    std::vector<std::string> lines;
    for (const auto& [request, text] : answers) lines.push_back("answer " + std::to_string(request) + " " + text);
    for (const StateRecord& record : bench_->book.records) lines.push_back(history::line_of(record));
    std::ranges::move(bench_->book.records, std::back_inserter(log_));
    bench_->book.records.clear();
    return lines;
  }

  GroupSettings settings_;
  std::set<RequestId> answered_;
  std::map<RequestId, std::int16_t> versions_;
  std::unique_ptr<test::Bench> bench_ = std::make_unique<test::Bench>(settings_);
  std::vector<StateRecord> log_;
};

bool is_outcome(std::string_view line) { return line.starts_with("answer ") || line.starts_with("record "); }

void check(std::span<const std::string_view> lines) {
  std::set<RequestId> answered;
  for (const std::string_view line : lines) {
    if (line.starts_with("answer ")) answered.insert(static_cast<RequestId>(number(history::split(line, ' ')[1])));
  }
  const auto size_max = static_cast<std::int32_t>(number(history::split(lines[0], ' ')[2]));
  Coordinator coordinator(size_max, std::move(answered));
  for (std::size_t at = 1; at < lines.size();) {
    const std::string_view step = lines[at];
    CAPTURE(lines[0]);
    CAPTURE(step);
    const Words words = history::split(step, ' ');
    const std::vector<std::string> ours = coordinator.run(words);
    if (words[0] == "describe" && coordinator.has_group()) REQUIRE(coordinator.description() == words[1]);
    std::vector<std::string> apache;
    for (++at; at < lines.size() && is_outcome(lines[at]); ++at) apache.emplace_back(lines[at]);
    REQUIRE(ours == apache);
  }
}

TEST_CASE("a classic group answers and writes what Apache's does") {
  const std::string text = golden();
  const Words lines = history::split(text, '\n');
  const auto begins = [](std::string_view line) { return line.starts_with("history "); };
  for (auto from = lines.begin(); from != lines.end();) {
    const auto to = std::find_if(from + 1, lines.end(), begins);
    check({from, to});
    from = to;
  }
}

}  // namespace
}  // namespace highwater::group
