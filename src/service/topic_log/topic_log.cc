#include "service/topic_log/topic_log.h"

#include <fmt/format.h>

#include <chrono>
#include <mutex>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/service_clients.h"
#include "service/topic_log/follower.h"
#include "service/topic_log/topic_setup.h"

namespace highwater::services {
namespace {

using Clock = LogFollower::Clock;
using namespace std::chrono_literals;

kafka::Config writer_config(const TopicLogOptions& options) {
  kafka::Config config = options.client;
  config["acks"] = "all";
  config["enable.idempotence"] = "true";
  config["linger.ms"] = "0";
  config["allow.auto.create.topics"] = "false";  // the broker's defaults would lose state
  config["max.block.ms"] = config["delivery.timeout.ms"] = std::to_string(options.timeout.count());
  config["request.timeout.ms"] = std::to_string(options.timeout.count() / 2);
  return config;
}

}  // namespace

struct TopicLog::State {
  TopicLogOptions options;
  Logger log;
  std::mutex mutex = {};  // guards the creation of the producer
  std::optional<kafka::Producer> producer = {};
  std::unique_ptr<LogFollower> follower = {};
};

kafka::Result<std::unique_ptr<TopicLog>> TopicLog::open(TopicLogOptions options, Logger log) {
  options.client.emplace("client.id", api::state_client_id);
  if (!options.runtime) {
    HW_ASSIGN(options.runtime, kafka::Runtime::open({.event_loops = 1}));
  }
  auto state = std::make_unique<State>(std::move(options), std::move(log));
  HW_ASSIGN(state->follower, LogFollower::open(state->options, state->log));
  return std::unique_ptr<TopicLog>(new TopicLog(std::move(state)));
}

TopicLog::TopicLog(std::unique_ptr<State> state) : state_(std::move(state)) {}
TopicLog::~TopicLog() { stop(); }

void TopicLog::start() { state_->follower->start(); }

void TopicLog::stop() {
  state_->follower->close();
  std::unique_lock lock(state_->mutex);
  const bool has_producer = state_->producer.has_value();
  lock.unlock();
  if (has_producer) state_->producer->close(2s);
  state_->follower->join();
}

kafka::Result<void> TopicLog::ready() const { return state_->follower->ready(); }
kafka::Result<void> TopicLog::health() const { return state_->follower->health(); }
bool TopicLog::exists() const { return state_->follower->exists(); }
std::int64_t TopicLog::position(std::int32_t partition) const { return state_->follower->position(partition); }

kafka::Result<void> TopicLog::create() {
  LogFollower& follower = *state_->follower;
  const auto deadline = Clock::now() + state_->options.timeout;
  for (bool is_created = false; Clock::now() < deadline; is_created = true) {
    HW_ASSIGN(const bool found, follower.discover());
    if (found) return {};
    if (is_created) {
      follower.pause(10ms);  // brokers learn of it later than the controller
    } else {
      HW_TRY(create_log_topic(follower.admin(), state_->options, state_->log));
    }
  }
  return std::unexpected(kafka::Error{.kind = kafka::Error::Kind::timed_out,
                                      .text = fmt::format("Timed out while creating topic {}", state_->options.topic)});
}

kafka::Result<void> TopicLog::read_to_end() { return read_to_end(state_->options.timeout); }

kafka::Result<void> TopicLog::read_to_end(kafka::Milliseconds limit) {
  LogFollower& follower = *state_->follower;
  const auto deadline = Clock::now() + limit;
  for (;;) {
    const auto ends = follower.end_offsets();
    if (ends) return follower.wait_for(*ends, deadline);
    if (!ends.error().is_transient() || Clock::now() >= deadline || !follower.pause(100ms))
      return std::unexpected(ends.error());
  }
}

kafka::Result<void> TopicLog::read_to(const kafka::Delivered& record) {
  HW_TRY(state_->follower->discover());
  return read_back({{{state_->options.topic, record.partition}, record.offset + 1}});
}

kafka::Result<void> TopicLog::read_back(const kafka::Offsets& ends) {
  auto read = state_->follower->wait_for(ends, Clock::now() + state_->options.timeout);
  if (!read) read.error().maybe_done = true;
  return read;
}

kafka::Result<kafka::Producer*> TopicLog::shared_producer() {
  HW_TRY(create());
  const std::lock_guard lock(state_->mutex);
  HW_TRY(state_->follower->is_open());
  if (!state_->producer) {
    HW_ASSIGN(state_->producer, kafka::Producer::open(writer_config(state_->options), *state_->options.runtime));
  }
  return &*state_->producer;
}

kafka::Result<kafka::Offsets> TopicLog::deliver(kafka::Producer& producer, std::span<const LogRecord> records,
                                                kafka::Delivered& last) {
  const std::string& topic = state_->options.topic;
  const std::int64_t known_end = position();
  std::vector<kafka::Result<kafka::Delivered>> results(records.size());
  for (std::size_t i = 0; i < records.size(); ++i) {
    const auto sent = producer.send({.topic = topic, .key = records[i].key, .value = records[i].value},
                                    [slot = &results[i]](const auto& result) { *slot = result; });
    if (sent) continue;
    results[i] = std::unexpected(sent.error());
    break;
  }
  [[maybe_unused]] const auto flushed = producer.flush();  // bounded by delivery.timeout.ms
  kafka::Offsets ends;
  for (const auto& result : results) {
    if (!result) {
      kafka::Error error = result.error();
      if (error.code == api::wire_code(api::ErrorCode::topic_authorization_failed) ||
          error.code == api::wire_code(api::ErrorCode::cluster_authorization_failed))
        error.text = fmt::format("Topic {}: {}", topic, error.text);
      return std::unexpected(std::move(error));
    }
    if (result->partition == 0 && result->offset >= 0 && result->offset < known_end)
      return state_->follower->fail_as_replaced();
    last = *result;
    ends[{topic, last.partition}] = last.offset + 1;
  }
  return ends;
}

kafka::Result<kafka::Delivered> TopicLog::write(std::span<const LogRecord> records) {
  kafka::Delivered last;
  HW_ASSIGN(kafka::Producer* const producer, shared_producer());
  HW_ASSIGN(const kafka::Offsets ends, deliver(*producer, records, last));
  HW_TRY(read_back(ends));
  return last;
}

kafka::Result<void> TopicLog::send(const LogRecord& record, kafka::OnDelivery done) {
  HW_ASSIGN(kafka::Producer* const producer, shared_producer());
  return producer->send({.topic = state_->options.topic, .key = record.key, .value = record.value}, std::move(done));
}

kafka::Result<FencedWriter> TopicLog::fence(const std::string& transactional_id) {
  HW_TRY(create());
  kafka::Config config = writer_config(state_->options);
  config["transactional.id"] = transactional_id;
  config["transaction.timeout.ms"] = std::to_string(state_->options.timeout.count());
  HW_ASSIGN(kafka::Producer producer, kafka::Producer::open(config, *state_->options.runtime));
  FencedWriter writer(*this, std::move(producer));
  HW_TRY(writer.run({}));
  return writer;
}

FencedWriter::FencedWriter(TopicLog& log, kafka::Producer producer) : log_(&log), producer_(std::move(producer)) {}

kafka::Result<kafka::Delivered> FencedWriter::write(std::span<const LogRecord> records) {
  if (records.empty()) return kafka::Delivered{};
  protocol_.begin_write();
  return run(records);
}

kafka::Result<kafka::Delivered> FencedWriter::run(std::span<const LogRecord> records) {
  using enum WriteProtocol::Step;
  kafka::Delivered last;
  kafka::Offsets ends;
  const auto send_records = [&] -> kafka::Result<void> {
    HW_TRY(producer_.begin_transaction());
    HW_ASSIGN(ends, log_->deliver(producer_, records, last));
    return {};
  };
  for (;;) {
    kafka::Result<void> result;
    switch (protocol_.step()) {
      case idle:
        return last;
      case failed:
        return std::unexpected(protocol_.error());
      case fence:
        result = producer_.init_transactions();
        break;
      case read_to_end:
        result = log_->read_to_end();
        break;
      case verify_topic:
      case verify_write:
        result = log_->state_->follower->verify_topic();
        break;
      case send:
        result = send_records();
        break;
      case commit:
        result = producer_.commit_transaction();
        break;
      case read_back:
        result = log_->read_back(ends);
        break;
    }
    protocol_.on_result(result);
  }
}

}  // namespace highwater::services
