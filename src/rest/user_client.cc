#include "rest/user_client.h"

#include <span>
#include <utility>

#include "common/protocol/api/error_code.h"

namespace highwater::rest {
namespace {

constexpr std::size_t record_framing_bytes = 90;  // at most, in a batch of its own
constexpr std::size_t header_framing_bytes = 10;
constexpr std::size_t record_overhead_bytes = 400;  // the message, its view, its callback and its result

// Messages, and the views of them that the producer reads until it is done.
struct PendingRecords {
  explicit PendingRecords(std::vector<Message> owned);

  std::vector<Message> messages;
  std::vector<kafka::Header> headers;
  std::vector<kafka::Record> records;
};

PendingRecords::PendingRecords(std::vector<Message> owned) : messages(std::move(owned)) {
  for (const Message& message : messages)
    for (const auto& [key, value] : message.headers) headers.push_back({key, value});
  records.reserve(messages.size());
  std::span<const kafka::Header> rest = headers;
  for (const Message& message : messages) {
    records.push_back({message.topic, message.key, message.value, rest.first(message.headers.size()),
                       message.partition == any_partition ? std::nullopt : std::optional(message.partition),
                       message.timestamp});
    rest = rest.subspan(message.headers.size());
  }
}

std::unexpected<ApiError> refuse_records(const kafka::Error& error) {
  if (error.kind == kafka::Error::Kind::config) {
    if (error.code == api::wire_code(api::ErrorCode::unknown_topic_or_partition))
      return refuse(Code::partition_not_found, error.text + ".");
    if (error.code == api::wire_code(api::ErrorCode::message_too_large))
      return refuse(Code::too_large, error.text + " (producer.max.request.size).");
  }
  return refuse(error);
}

Outcome<Stored> result_of(const kafka::Result<kafka::Delivered>& delivered) {
  if (delivered) return *delivered;
  const kafka::Error& cause = delivered.error();
  ApiError error = refuse_records(cause).error();
  if (cause.kind == kafka::Error::Kind::timed_out && cause.code == 0)
    error.message = "No broker acknowledged the record within delivery.timeout.ms";
  if (cause.maybe_done) error.message += "; it may have been stored";
  return refuse(std::move(error));
}

Deliveries count_results(const kafka::Deliveries& delivered, const std::vector<Message>& messages,
                         ProduceCounters& counters) {
  if (!delivered) {
    counters.failures += messages.size();
    return refuse_records(delivered.error());
  }
  std::vector<Outcome<Stored>> results;
  results.reserve(messages.size());
  for (std::size_t i = 0; i < messages.size(); ++i) {
    const bool is_stored = results.emplace_back(result_of((*delivered)[i])).has_value();
    ++(is_stored ? counters.records : counters.failures);
    if (is_stored) counters.bytes += messages[i].payload_bytes();
  }
  return results;
}

}  // namespace

std::size_t Message::memory_bytes() const {
  std::size_t bytes = record_framing_bytes + payload_bytes();
  for (const MessageHeader& header : headers)
    bytes += header_framing_bytes + header.key.size() + (header.value ? header.value->size() : 0);
  return bytes;
}

Outcome<ClientPtr> UserClient::open(const Options& options, const kafka::Runtime& runtime, ProduceCounters& counters) {
  auto producer = kafka::Producer::open(options.producer, runtime);
  if (!producer) return refuse(Code::kafka_error, producer.error().text);
  auto admin = kafka::Admin::open(options.admin, runtime);
  if (!admin) return refuse(Code::kafka_error, admin.error().text);
  return std::make_shared<UserClient>(options, std::move(*producer), std::move(*admin), counters);
}

UserClient::UserClient(const Options& options, kafka::Producer producer, kafka::Admin admin, ProduceCounters& counters)
    : schemas_(options.registry, options.schemas),
      counters_(counters),
      admin_(std::move(admin)),
      producer_(std::move(producer)) {}

// Records are pending here only at shutdown, when nobody waits for them any more.
UserClient::~UserClient() { producer_.close(kafka::Milliseconds(0)); }

void UserClient::produce(std::vector<Message> records, kafka::BadRecord policy, OnDeliveries done) {
  std::size_t bytes = 0;
  for (const Message& record : records) bytes += record.memory_bytes() + record_overhead_bytes;
  if (counters_.pending_bytes.fetch_add(bytes) > counters_.max_pending_bytes) {
    counters_.pending_bytes -= bytes;
    counters_.failures += records.size();
    return done(
        refuse(Code::unavailable, "Too many records are waiting for the brokers (highwater.rest.max.pending.bytes)."));
  }
  ++pending_;
  const auto pending = std::make_shared<const PendingRecords>(std::move(records));
  producer_.send_all(pending->records, policy,
                     [this, bytes, pending, done = std::move(done)](const kafka::Deliveries& delivered) {
                       counters_.pending_bytes -= bytes;
                       done(count_results(delivered, pending->messages, counters_));
                       --pending_;
                     });
}

}  // namespace highwater::rest
