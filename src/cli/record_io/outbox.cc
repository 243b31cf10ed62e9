#include "cli/record_io/outbox.h"

#include <fmt/format.h>

#include <algorithm>

namespace highwater::tools {
namespace {

constexpr std::size_t waiting_max = 50'000;
constexpr std::size_t bytes_between_turns = 64 * 1024;

Refusal refusal_by(const client::ClientError& error) {
  if (error.origin == client::ClientError::Origin::broker) return refused_by_broker(error);
  return error.detail.empty() ? refused_by_broker(client::code_of(error))
                              : refused_by_broker(client::code_of(error), error.detail);
}

Refusal not_delivered(const client::DeliveryReport& report, const Outbox::Sent& sent, const std::string& topic,
                      const ProducerSettings& settings) {
  if (sent.serialized_bytes > settings.limits.record_bytes_max)
    return refused_by_broker(
        report.code,
        fmt::format("The message is {} bytes when serialized which is larger than {}, which is the value of the "
                    "max.request.size configuration.",
                    sent.serialized_bytes, settings.limits.record_bytes_max));
  if (!report.reason.empty()) return refused_by_broker(report.code, report.reason);
  if (report.code != api::ErrorCode::none) return refused_by_broker(report.code);
  return {.type = "org.apache.kafka.common.errors.TimeoutException",
          .text = fmt::format("Expiring record(s) for {}-{}:{} ms has passed since batch creation", topic,
                              report.partition, settings.delivery_timeout.ms()),
          .cause = {},
          .suppressed = {}};
}

}  // namespace

Outbox::Outbox(Session& session, std::string topic, const ProducerSettings& settings, Listener& listener)
    : session_(&session),
      cluster_(&session.cluster()),
      topic_(std::move(topic)),
      listener_(&listener),
      producer_(session.cluster(), settings) {}

io::Task<Outcome<void>> Outbox::find_topic() {
  const client::Producer::ErrorObserver warn = [this](const client::ClientError& error) {
    if (error.origin == client::ClientError::Origin::link) session_->tell_trouble(no_node, error.link);
  };
  const client::ClientResult<void> found = co_await producer_.wait_for_topic(topic_, warn);
  topic_known_ = found.has_value();
  if (found) co_return Outcome<void>{};
  const client::ClientError& error = found.error();
  warn(error);
  if (error.is(api::ErrorCode::invalid_topic_exception))
    co_return std::unexpected(refused_by_broker(error.code, fmt::format("Invalid topics: [{}]", topic_)));
  if (error.is(api::ErrorCode::topic_authorization_failed))
    co_return std::unexpected(
        refused_by_broker(error.code, fmt::format("Not authorized to access topics: [{}]", topic_)));
  if (!client::is_retriable(client::classify(api::ApiKey::metadata, error)))
    co_return std::unexpected(refusal_by(error));
  co_return thrown(
      "org.apache.kafka.common.errors.TimeoutException",
      fmt::format("Topic {} not present in metadata after {} ms.", topic_, producer_.options().block_max.ms()));
}

io::Task<void> Outbox::send(client::Message message, std::int32_t partition, ZeroTime zero) {
  const std::size_t bytes = client::serialized_size(message);
  tell_ready();
  while (!waiting_.empty() && (waiting_.size() >= waiting_max || !producer_.has_memory(bytes))) co_await tell_oldest();
  Outcome<void> known;
  if (!topic_known_) known = co_await find_topic();
  const Sent sent{.key_bytes = message.key ? message.key->size() : 0,
                  .value_bytes = message.value ? message.value->size() : 0,
                  .serialized_bytes = bytes,
                  .at = cluster_->reactor().now(),
                  .number = count_++};
  if (!known) {
    listener_->ended(sent, std::unexpected(session_->explain(known.error(), "produce", topic_)));
    co_return;
  }
  message.topic = topic_;
  message.partition = partition;
  if (message.timestamp == 0 && zero == ZeroTime::now) message.timestamp = cluster_->reactor().wall_now().ms;
  io::Future<client::DeliveryReport> report = producer_.send(message);
  // A refused message is reported at once, as in Java.
  if (report.is_ready()) {
    const client::DeliveryReport refusal = co_await std::move(report);
    co_return tell(sent, refusal);
  }
  waiting_.push_back({sent, std::move(report)});
  bytes_of_turn_ += message.payload_size();
  if (bytes_of_turn_ < bytes_between_turns) co_return;
  // The producer sends between two turns of the loop.
  bytes_of_turn_ = 0;
  co_await cluster_->reactor().sleep_until(cluster_->reactor().now());
}

io::Task<void> Outbox::tell_oldest() {
  Waiting oldest = std::move(waiting_.front());
  waiting_.pop_front();
  const client::DeliveryReport report = co_await std::move(oldest.report);
  tell(oldest.sent, report);
}

void Outbox::tell_ready() {
  while (!waiting_.empty() && waiting_.front().report.is_ready()) {
    Waiting oldest = std::move(waiting_.front());
    waiting_.pop_front();
    tell(oldest.sent, std::move(oldest.report).operator co_await().await_resume());
  }
}

void Outbox::tell(Sent sent, const client::DeliveryReport& report) {
  sent.partition = report.partition;
  if (report.status == client::DeliveryStatus::delivered) {
    listener_->ended(sent, report.offset);
  } else {
    listener_->ended(sent, std::unexpected(session_->explain(not_delivered(report, sent, topic_, producer_.options()),
                                                             "produce", topic_)));
  }
}

Refusal Outbox::not_done(const client::ClientError& error, std::string_view what) const {
  if (error.origin == client::ClientError::Origin::broker)
    return session_->explain(refusal_by(error), "produce", topic_);
  return {.type = "org.apache.kafka.common.errors.TimeoutException",
          .text = fmt::format("Timeout expired after {}ms while awaiting {}", producer_.options().block_max.ms(), what),
          .cause = {},
          .suppressed = {}};
}

io::Task<Outcome<void>> Outbox::need_transaction() {
  if (producer_.options().transactions.id.empty() || transaction_begun_) co_return Outcome<void>{};
  if (!has_id_) {
    const client::ClientResult<void> taken = co_await producer_.take_over();
    if (!taken) co_return std::unexpected(not_done(taken.error(), "InitProducerId"));
    has_id_ = true;
  }
  if (const client::ClientResult<void> begun = producer_.begin_transaction(); !begun)
    co_return std::unexpected(not_done(begun.error(), "a transaction"));
  transaction_begun_ = cluster_->reactor().now();
  co_return Outcome<void>{};
}

io::Task<Outcome<void>> Outbox::commit_after(Duration longest) {
  if (!transaction_begun_ || cluster_->reactor().now() - *transaction_begun_ < longest) co_return Outcome<void>{};
  Outcome<void> committed = co_await commit();
  co_return committed;
}

io::Task<Outcome<void>> Outbox::commit() {
  if (!transaction_begun_) co_return Outcome<void>{};
  co_await drain();
  const client::ClientResult<void> ended = co_await producer_.end_transaction(client::Transactions::End::commit);
  transaction_begun_.reset();
  if (!ended) {
    // Why a record was refused, only the coordinator knows: the producer may be fenced.
    const client::ClientResult<void> aborted = co_await producer_.end_transaction(client::Transactions::End::abort);
    const client::ClientError& why = aborted ? ended.error() : aborted.error();
    co_return std::unexpected(not_done(why, "EndTxn(COMMIT)"));
  }
  co_return Outcome<void>{};
}

io::Task<void> Outbox::abort() {
  if (!transaction_begun_) co_return;
  transaction_begun_.reset();
  // Whatever is wrong with it, the coordinator aborts it when its time is over.
  [[maybe_unused]] const client::ClientResult<void> ended =
      co_await producer_.end_transaction(client::Transactions::End::abort);
}

io::Task<void> Outbox::drain() {
  co_await producer_.drained();
  while (!waiting_.empty()) co_await tell_oldest();
}

}  // namespace highwater::tools
