// Random lives of a cluster, step by step against what the control managers of Apache's controller answered and wrote
// (golden/controller/cluster_histories.txt, made by tests/common/golden/ClusterVectors.java).
#include <doctest/doctest.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <iterator>
#include <span>

#include "broker/machines/controller/controller.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/machines/metadata/loader.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"
#include "common/protocol/messages/assign_replicas_to_dirs_request.h"
#include "common/protocol/messages/assign_replicas_to_dirs_response.h"
#include "common/protocol/messages/broker_heartbeat_request.h"
#include "common/protocol/messages/broker_heartbeat_response.h"
#include "common/protocol/messages/broker_registration_request.h"
#include "common/protocol/messages/broker_registration_response.h"
#include "common/protocol/messages/create_partitions_request.h"
#include "common/protocol/messages/create_partitions_response.h"
#include "common/protocol/messages/elect_leaders_request.h"
#include "common/protocol/messages/elect_leaders_response.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"
#include "common/protocol/messages/unregister_broker_request.h"
#include "common/protocol/messages/unregister_broker_response.h"

namespace highwater::controller {
namespace {

using Bytes = std::vector<std::uint8_t>;
using Words = std::vector<std::string_view>;

std::string golden() {
  // Other histories than those of the repository, made with more arguments.
  if (const char* path = std::getenv("CLUSTER_HISTORIES")) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wc23-extensions"
  static constexpr unsigned char text[] = {
#embed "../../../../golden/controller/cluster_histories.txt"
  };
#pragma clang diagnostic pop
  return {reinterpret_cast<const char*>(text), sizeof(text)};
}

Words split(std::string_view text, char at) {
  Words parts;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(at), text.size());
    parts.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

std::int64_t number(std::string_view word) {
  std::int64_t value = 0;
  std::from_chars(word.data(), word.data() + word.size(), value);
  return value;
}

Bytes unhex(std::string_view hex) {
  Bytes bytes;
  for (std::size_t i = 0; i + 1 < hex.size(); i += 2) {
    std::uint8_t byte = 0;
    std::from_chars(hex.data() + i, hex.data() + i + 2, byte, 16);
    bytes.push_back(byte);
  }
  return bytes;
}

std::string hex(ByteView bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const std::uint8_t byte : bytes) {
    text += digits[byte >> 4];
    text += digits[byte & 15];
  }
  return text;
}

ControllerSettings settings() {
  ControllerSettings settings;
  settings.node = 100;
  settings.cluster_id = "cluster";
  settings.balance_interval.reset();
  settings.rescue_interval = {INT64_MAX};
  return settings;
}

// What was asked, what is answered and what is written, in the words of the file.
class Replayed {
 public:
  Replayed() { controller_.activate(image_, now_); }

  // The answer, or nothing when the file has none; the records are in wanted().
  std::string run(const Words& step) {
    wanted_.clear();
    const std::string_view what = step.at(0);
    if (what == "time") return pass_ms(number(step[1]));
    if (what == "balance") return want(controller_.balance_leaders());
    if (what == "rescue") return want(controller_.rescue_partitions());
    if (what == "given") return {};
    now_ = now_ + Duration::from_ms(1);
    version_ = static_cast<std::int16_t>(number(step[1]));
    bytes_.push_back(unhex(step[2]));
    return ask(what);
  }

  const std::vector<std::string>& wanted() const { return wanted_; }

  // Apache's records, which the next step stands on.
  void apply(const std::vector<std::string>& frames) {
    metadata::Records records;
    for (const std::string& frame : frames) {
      bytes_.push_back(unhex(frame));
      auto record = metadata::decode_record(bytes_.back());
      REQUIRE(record.has_value());
      records.push_back(std::move(*record));
    }
    if (records.empty()) return;
    next_ += static_cast<Offset>(records.size());
    REQUIRE(loader_.on_batch(records, {next_ - 1, 1, 0}).has_value());
    auto publication = loader_.publish();
    image_ = publication->image;
    controller_.on_image(image_, *publication->delta);
  }

 private:
  std::string want(const metadata::Records& records) {
    for (const auto& record : records) wanted_.push_back(hex(metadata::encode_record(record)));
    return {};
  }

  // Every session ends in its own time, on the ground that the ends before it have left.
  std::string pass_ms(std::int64_t ms) {
    const Instant until = now_ + Duration::from_ms(ms);
    while (controller_.next_deadline() < until) {
      now_ = std::max(now_, controller_.next_deadline() + Duration::from_us(1));
      const metadata::Records records = controller_.tick(now_);
      want(records);
      if (records.empty()) continue;
      std::vector<std::string> frames;
      for (const auto& record : records) frames.push_back(hex(metadata::encode_record(record)));
      apply(frames);
      applied_ = true;
    }
    now_ = until;
    return {};
  }

 public:
  bool take_applied() { return std::exchange(applied_, false); }

 private:
  template <class Request>
  Request decoded() const {
    wire::Reader reader(bytes_.back());
    Request request;
    REQUIRE(decode(reader, version_, request));
    return request;
  }

  template <class Message>
  std::string encoded(const Message& message) const {
    wire::Writer writer;
    encode(writer, message, version_);
    return hex(writer.flatten());
  }

  template <class Response>
  std::string answer(Decision<Response> decision) {
    want(decision.records);
    return encoded(decision.answer);
  }

  static std::string error(std::int16_t code) { return "error " + std::to_string(code); }

  std::string ask(std::string_view what) {
    const Moment moment{now_, next_};
    if (what == "register") {
      const auto decision = controller_.register_broker(decoded<messages::BrokerRegistrationRequest>(), moment);
      want(decision.records);
      const auto& reply = decision.answer;
      return reply.error_code != 0 ? error(reply.error_code) : std::to_string(reply.broker_epoch);
    }
    if (what == "heartbeat") {
      auto decision = controller_.heartbeat(decoded<messages::BrokerHeartbeatRequest>(), moment);
      // A deliberate difference: Apache does not mark the clean stop of a broker that leads nothing.
      for (metadata::MetadataRecord& record : decision.records) {
        auto* const change = std::get_if<messages::BrokerRegistrationChangeRecord>(&record.value);
        if (change == nullptr || change->fenced != 1 || !decision.answer.should_shut_down) continue;
        change->in_controlled_shutdown = 0;
        record.version = 0;
      }
      want(decision.records);
      const auto& reply = decision.answer;
      if (reply.error_code != 0) return error(reply.error_code);
      const auto digit = [](bool set) { return std::string(set ? "1" : "0"); };
      return digit(reply.is_caught_up) + " " + digit(reply.is_fenced) + " " + digit(reply.should_shut_down);
    }
    if (what == "alter") {
      auto decision = controller_.alter_partition(decoded<messages::AlterPartitionRequest>());
      if (decision.answer.error_code != 0) return error(decision.answer.error_code);
      return answer(std::move(decision));
    }
    if (what == "elect") {
      const auto decision = controller_.elect_leaders(decoded<messages::ElectLeadersRequest>());
      want(decision.records);
      std::string codes;
      for (const auto& result : decision.answer.replica_election_results.at(0).partition_result) {
        codes += (codes.empty() ? "" : " ") + std::to_string(result.error_code);
      }
      return codes;
    }
    if (what == "move") {
      return answer(controller_.alter_reassignments(decoded<messages::AlterPartitionReassignmentsRequest>()));
    }
    if (what == "assign") {
      return answer(controller_.assign_replicas_to_dirs(decoded<messages::AssignReplicasToDirsRequest>()));
    }
    if (what == "configure") {
      want(controller_.alter_configs(decoded<messages::IncrementalAlterConfigsRequest>()).records);
      return {};
    }
    if (what == "grow") {
      Random random(1);
      const auto decision = controller_.create_partitions(decoded<messages::CreatePartitionsRequest>(), random);
      want(decision.records);
      return std::to_string(decision.answer.results.at(0).error_code);
    }
    REQUIRE(what == "unregister");
    want(controller_.unregister_broker(decoded<messages::UnregisterBrokerRequest>()).records);
    return {};
  }

  metadata::MetadataLoader loader_{std::make_shared<const metadata::MetadataImage>()};
  metadata::ImageHandle image_ = std::make_shared<const metadata::MetadataImage>();
  Controller controller_{settings()};
  Instant now_{1'000'000'000'000};
  Offset next_ = 0;
  std::int16_t version_ = 0;
  std::deque<Bytes> bytes_;  // decoded messages borrow them
  std::vector<std::string> wanted_;
  bool applied_ = false;
};

// One a line. Apache keeps the partitions of a broker by hash.
std::string sorted(std::vector<std::string> frames) {
  std::ranges::sort(frames);
  std::string text;
  for (const std::string& frame : frames) text += frame + '\n';
  return text;
}

void check(std::span<const std::string_view> lines) {
  Replayed cluster;
  for (std::size_t at = 1; at < lines.size();) {
    const std::string_view step = lines[at];
    CAPTURE(lines[0]);
    CAPTURE(at);
    CAPTURE(step);
    const std::string answer = cluster.run(split(step, ' '));
    std::string apaches_answer;
    std::vector<std::string> apaches_records;
    for (++at; at < lines.size(); ++at) {
      if (lines[at].starts_with("answer ")) {
        apaches_answer = lines[at].substr(7);
      } else if (lines[at].starts_with("record ")) {
        apaches_records.emplace_back(lines[at].substr(7));
      } else {
        break;
      }
    }
    if (step == "given") {
      cluster.apply(apaches_records);
      continue;
    }
    REQUIRE(answer == apaches_answer);
    REQUIRE(sorted(cluster.wanted()) == sorted(apaches_records));
    if (!cluster.take_applied()) cluster.apply(apaches_records);
  }
}

}  // namespace

TEST_CASE("a controller answers and writes what Apache's does") {
  const std::string text = golden();
  const Words lines = split(text, '\n');
  const auto begins = [](std::string_view line) { return line.starts_with("history "); };
  for (auto from = lines.begin(); from != lines.end();) {
    const auto to = std::find_if(from + 1, lines.end(), begins);
    check({from, to});
    from = to;
  }
}

}  // namespace highwater::controller
