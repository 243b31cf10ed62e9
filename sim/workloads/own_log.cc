#include "workloads/own_log.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/consumer/fetcher.h"
#include "client/producer/producer.h"
#include "workloads/reading.h"

namespace highwater::sim {

namespace {

constexpr int idle_polls_max = 12;

}  // namespace

OwnLog::OwnLog(AdminClient& client, client::admin::NewTopic topic) : client_(&client), topic_(std::move(topic)) {
  topic_.partitions = 1;
}

io::Task<bool> OwnLog::is_there() {
  if (!there_) {
    client::admin::NewTopic topic = topic_;
    co_await client_->create(std::move(topic));
  }
  const TopicSight sight = co_await client_->look_at(topic_.name);
  there_ = there_ || sight.exists();
  co_return sight.exists();
}

io::Task<void> OwnLog::write() {
  client::ProducerOptions options;
  options.delivery_timeout = Duration::from_seconds(5);
  client::Producer producer(client_->cluster(), options);
  std::vector<std::pair<Sent, io::Future<client::DeliveryReport>>> waiting;
  const std::uint64_t count = 1 + client_->random().below(20);
  for (std::uint64_t i = 0; i < count; ++i) {
    std::string value = fmt::format("{}:{}", next_number_++, std::string(client_->random().below(500), 'd'));
    client::Message message{.topic = topic_.name, .partition = 0, .timestamp = client_->reactor().wall_now().ms};
    message.value = value;
    waiting.emplace_back(Sent{std::move(value), client_->now()}, producer.send(message));
  }
  for (auto& [sent, future] : waiting) {
    const client::DeliveryReport report = co_await std::move(future);
    if (report.certainty == client::Certainty::not_written) continue;
    if (report.certainty == client::Certainty::unknown || report.offset == no_offset) {
      bytes_in_doubt_ += sent.value.size();
      continue;
    }
    acked_[report.offset] = std::move(sent);
    client_->workload().history->count_acknowledged();
  }
}

io::Task<bool> OwnLog::read() {
  Rising& bounds = client_->workload().bounds;
  const Offset floor = bounds.floor(start_key());
  client::Fetcher consumer(client_->cluster(), {.wait_ms_max = 50});
  const auto start = co_await consumer.offset_for(topic_.name, 0, client::earliest_timestamp);
  if (!start.has_value()) co_return false;
  saw_start(*start, floor);
  const auto end = co_await consumer.offset_for(topic_.name, 0, client::latest_timestamp);
  if (!end.has_value()) co_return false;
  // The start may move in the middle of this.
  Offset begins = *start;
  const std::map<Offset, Sent> expected = acked_;
  std::map<Offset, std::string> found;
  bool was_reset = false;
  consumer.assign(topic_.name, 0, *start);
  for (int idle = 0; consumer.position(topic_.name, 0) < *end && idle < idle_polls_max;) {
    const Offset floor_then = bounds.floor(start_key());
    const client::FetchResult result = co_await consumer.poll();
    // The records it asked for were deleted while it waited. With all of them gone no fetch tells where the log begins.
    for (const auto& trouble : result.problems)
      if (trouble.kind == client::FetchProblem::Kind::reset) was_reset = true;
    for (const auto& fetched : result.fetched) {
      if (fetched.log_start != no_offset) saw_start(fetched.log_start, floor_then);
      begins = std::max(begins, fetched.log_start);
      for (ReadRecord& record : records_of(client_->workload(), fetched))
        found[record.offset] = std::move(record.value);
    }
    idle = result.fetched.empty() ? idle + 1 : 0;
  }
  if (was_reset) {
    const Offset floor_then = bounds.floor(start_key());
    const auto moved = co_await consumer.offset_for(topic_.name, 0, client::earliest_timestamp);
    if (!moved.has_value()) co_return false;
    saw_start(*moved, floor_then);
    begins = std::max(begins, *moved);
  }
  const bool whole = consumer.position(topic_.name, 0) >= *end;
  compare(expected, found, whole ? begins : *end);
  co_return whole;
}

io::Task<void> OwnLog::read_at_last() {
  bool whole = false;
  for (int attempt = 0; attempt < final_attempts_max && !whole && there_; ++attempt) {
    const bool told = co_await is_there();
    if (told) whole = co_await read();
    if (!whole) co_await client_->between_attempts();
  }
  if (there_ && !whole) client_->check("in a healed world: " + topic_.name + " cannot be read", Checker::answered);
}

void OwnLog::compare(const std::map<Offset, Sent>& expected, const std::map<Offset, std::string>& found, Offset from) {
  for (const auto& [offset, sent] : expected) {
    const auto record = found.find(offset);
    if (record == found.end() ? offset < from : record->second == sent.value) continue;
    client_->check(fmt::format("{} offset {}, acknowledged and not deleted, {}", topic_.name, offset,
                               record == found.end() ? "is gone" : "holds something else"),
                   Checker::acked);
  }
}

}  // namespace highwater::sim
