#include "connect/connectors/mysql/source/history.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/read_to_end.h"
#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/schema/table_changes.h"

namespace highwater::connect::mysql_source {
namespace {

constexpr Milliseconds wait_step{200};
constexpr Milliseconds topic_check_interval{1000};
constexpr int max_idle_steps = 150;
constexpr std::size_t max_described_bytes = 900'000;  // a larger record leaves out tableChanges, to fit into the topic

}  // namespace

History::~History() {
  if (producer_) producer_->close(Milliseconds(0));
}

std::unexpected<TaskError> History::error_of(std::string_view action, const kafka::Error& error) const {
  return kafka_error(fmt::format("{} the schema history topic {}", action, options_.history_topic), error);
}

std::unexpected<TaskError> History::unusable(std::string_view problem) const {
  return fatal(
      fmt::format("The schema history topic {} {}. It must be kept without a limit on time or size. Rebuild "
                  "it with snapshot.mode=recovery, which keeps the offset",
                  options_.history_topic, problem));
}

TaskResult<> History::create_topic() {
  return context_.create_topic(
      {.name = options_.history_topic,
       .partitions = 1,
       .settings = {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}}});
}

// Two passes, so that memory does not grow with the statements.
TaskResult<> History::recover(const Offset& offset, mysql_schema::Catalog& catalog,
                              mysql_schema::StatedCascades& cascades) {
  HW_TRY(create_topic());
  HW_ASSIGN(kafka::Consumer consumer, context_.open_consumer());
  HistoryChain chain(offset);
  HW_TRY(read(consumer, [&](const kafka::Received& received, const HistoryRecord& record) -> TaskResult<> {
    chain.add(received.offset, history_id(*received.value), record);
    return {};
  }));
  const auto selection = chain.select();
  if (!selection) return unusable(selection.error().text);
  const int release = catalog.server().version;
  std::size_t applied = 0;
  HW_TRY(read(consumer, [&](const kafka::Received& received, const HistoryRecord& record) -> TaskResult<> {
    if (!std::ranges::binary_search(selection->numbers, received.offset)) return {};
    ++applied;
    catalog.set_version(record.release == 0 ? release : record.release);
    const auto effect = catalog.apply(record.ddl, record.session);
    if (effect) cascades.follow(record.ddl, catalog.server(), record.session, *effect);
    if (effect || options_.skips_unreadable_ddl) return {};
    return unusable(
        fmt::format("has a statement at offset {} that cannot be applied: {}", received.offset, effect.error().text));
  }));
  catalog.set_version(release);
  if (applied != selection->numbers.size()) return unusable("lost records while it was read");
  head_ = selection->head;
  return {};
}

TaskResult<> History::read(kafka::Consumer& consumer, const OnRecord& on_record) {
  const kafka::Partition partition{options_.history_topic, 0};
  const auto first = consumer.offsets_for({partition}, kafka::earliest);
  const auto last = first ? consumer.offsets_for({partition}, kafka::latest) : first;
  if (!last) return error_of("Reading", last.error());
  if (first->empty() || last->empty()) return retriable("The offsets of the schema history topic are not known yet");
  const std::int64_t end = last->begin()->second;
  kafka::TopicRead history{.ranges = {{partition, {first->begin()->second, end}}},
                           .should_stop = [this] { return context_.is_cancelled(); }};
  const auto visit = [&](const kafka::Received& received) -> TaskResult<> {
    if (!received.value) return {};
    const auto record = HistoryRecord::parse(*received.value);
    if (!record)
      return unusable(fmt::format("has an unreadable record at offset {}: {}", received.offset, record.error().text));
    return record->prefix == options_.prefix && !record->ddl.empty() ? on_record(received, *record) : TaskResult<>();
  };
  TaskResult<> visited;
  const auto done = kafka::read_to_end(consumer, history, [&](const kafka::Received& received) {
    visited = visit(received);
    return visited ? kafka::AfterRecord::go_on : kafka::AfterRecord::stop;
  });
  HW_TRY(visited);
  if (!done) return error_of("Reading", done.error());
  if (!history.is_done()) return retriable("The task was stopped while it read the schema history topic");
  const std::lock_guard lock(mutex_);
  end_ = end;
  return {};
}

TaskResult<> History::append(HistoryRecord record, std::span<const mysql_schema::TableChange> changes) {
  // If the topic was deleted, a broker would create it with its default retention.
  const std::int64_t now_ms = wall_clock_us() / 1000;
  if (!producer_ || (!record.is_snapshot && now_ms >= topic_check_due_ms_)) {
    HW_TRY(create_topic());
    if (!record.is_snapshot) topic_check_due_ms_ = now_ms + topic_check_interval.count();
  }
  if (!producer_) {
    HW_ASSIGN(producer_, context_.open_producer());
  }
  record.prefix = options_.prefix;
  record.previous = head_;
  std::string text =
      record.text(now_ms, table_changes_json(changes, mysql_schema::Comments{options_.types.includes_comments}));
  if (text.size() > max_described_bytes) text = record.text(now_ms, Json::array());
  const auto sent = producer_->send({.topic = options_.history_topic, .value = text, .partition = 0},
                                    [this](const auto& result) { on_delivery(result); });
  if (!sent) return error_of("Writing to", sent.error());
  head_ = history_id(text);
  return {};
}

void History::on_delivery(const kafka::Result<kafka::Delivered>& result) {
  const std::lock_guard lock(mutex_);
  if (result) {
    was_recreated_ = was_recreated_ || result->offset < end_;
    end_ = result->offset + 1;
  } else if (!failure_) {
    failure_ = result.error();
  }
}

TaskResult<> History::flush() {
  for (int steps = 0; producer_ && !producer_->flush(wait_step); ++steps)
    if (context_.is_cancelled() || steps > max_idle_steps)
      return retriable("Kafka has not acknowledged the records of the schema history topic " + options_.history_topic);
  const std::lock_guard lock(mutex_);
  if (failure_) return error_of("Writing to", *failure_);
  // A failure here would leave the offset before this statement, and the history could then not be rebuilt.
  if (std::exchange(was_recreated_, false))
    context_.log().error(
        "The schema history topic {} has lost its records, as after a deletion. The task continues, but its next start "
        "needs snapshot.mode=recovery; if the task stops, restart it in that mode before any captured table is altered",
        options_.history_topic);
  return {};
}

}  // namespace highwater::connect::mysql_source
