#include "client/producer/producer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/producer/sender.h"

namespace highwater::client {
namespace {

struct ReportPromise {
  io::Promise<DeliveryReport> promise;
  void operator()(const DeliveryReport& report) { promise.complete(report); }
};

records::Nullable nullable(const std::optional<std::string>& text) {
  return text.has_value() ? records::Nullable::of(as_bytes(*text)) : records::Nullable::none();
}

records::NewRecord record_of(const Message& message, std::vector<records::Header>& headers) {
  for (const MessageHeader& header : message.headers) headers.push_back({as_bytes(header.key), nullable(header.value)});
  return {message.timestamp, nullable(message.key), nullable(message.value), headers};
}

std::unique_ptr<RecordAccumulator> make_accumulator(io::Reactor& reactor, const ProducerOptions& options) {
  return std::make_unique<RecordAccumulator>(options.limits, options.partitioning, reactor.random().below(UINT32_MAX),
                                             RecordAccumulator::Hooks{.now = [&reactor] { return reactor.now(); }});
}

}  // namespace

std::size_t serialized_size(const Message& message) {
  std::vector<records::Header> headers;
  return serialized_size(record_of(message, headers));
}

Producer::Producer(Cluster& cluster, ProducerOptions options)
    : cluster_(&cluster),
      options_(std::move(options)),
      own_accumulator_(make_accumulator(cluster.reactor(), options_)),
      accumulator_(own_accumulator_.get()) {
  start();
}

Producer::Producer(Cluster& cluster, ProducerOptions options, RecordAccumulator& accumulator)
    : cluster_(&cluster), options_(std::move(options)), accumulator_(&accumulator) {
  start();
}

Producer::~Producer() = default;

void Producer::start() {
  HW_CHECK(options_.idempotence == Idempotence::off || (options_.acks == -1 && options_.limits.in_flight_max <= 5));
  if (!options_.transactions.id.empty()) {
    HW_CHECK(options_.idempotence == Idempotence::on);
    transactions_ = std::make_unique<Transactions>(*cluster_, options_.transactions);
  }
  sender_ = std::make_unique<Sender>(*cluster_, options_, *accumulator_, transactions_.get());
}

io::Task<ClientResult<void>> Producer::wait_for_topic(std::string topic, ErrorObserver on_retry) {
  io::Reactor& reactor = cluster_->reactor();
  const Instant deadline = reactor.now() + options_.block_max;
  const std::vector<std::string> wanted(1, topic);
  for (;;) {
    const ClientResult<void> refreshed = co_await cluster_->refresh(wanted);
    const ClientError error = refreshed ? ClientError::of(sender_->publish_partitions(topic)) : refreshed.error();
    const ErrorAction action = classify(api::ApiKey::metadata, error);
    if (action == ErrorAction::none) co_return ClientResult<void>{};
    if (!is_retriable(action) || reactor.now() >= deadline || accumulator_->is_closed())
      co_return std::unexpected(error);
    if (on_retry) on_retry(error);
    co_await reactor.sleep_until(reactor.now() + std::max(options_.backoff_min, Duration::from_ms(1)));
  }
}

io::Future<DeliveryReport> Producer::send(const Message& message) {
  HW_CHECK(own_accumulator_ != nullptr);
  RecordAccumulator::Destination to{.topic = message.topic, .unchecked = true};
  if (message.partition != any_partition) to.partition = message.partition;
  auto [promise, future] = cluster_->reactor().make_future<DeliveryReport>();
  ReportPromise callback{std::move(promise)};
  const auto refuse = [&](api::ErrorCode code) {
    if (transactions_ != nullptr) transactions_->fail(code);
    callback({.certainty = Certainty::not_written, .code = code, .partition = message.partition});
  };
  std::vector<records::Header> headers;
  switch (accumulator_->append(to, record_of(message, headers), &callback)) {
    case Appended::accepted:
      break;
    case Appended::accepted_wake_producer:
      wake();
      break;
    case Appended::unknown_topic:
    case Appended::no_partition:
      refuse(api::ErrorCode::unknown_topic_or_partition);
      break;
    case Appended::too_large:
      refuse(api::ErrorCode::message_too_large);
      break;
    case Appended::sealed:  // not part of the transaction, so it does not fail it
      callback({.certainty = Certainty::not_written, .code = transactions().refusal(), .partition = message.partition});
      break;
    case Appended::no_memory:
    case Appended::closed:
      refuse(api::ErrorCode::operation_not_attempted);
      break;
  }
  return std::move(future);
}

bool Producer::has_memory(std::size_t serialized_bytes) {
  if (accumulator_->has_memory(serialized_bytes)) return true;
  wake();
  return false;
}

void Producer::wake() { sender_->wake(); }

io::Future<io::Done> Producer::drained() { return sender_->drained(); }

Transactions& Producer::transactions() {
  HW_CHECK(transactions_ != nullptr);
  return *transactions_;
}

io::Task<ClientResult<void>> Producer::take_over() {
  ClientResult<void> taken = co_await transactions().take_over();
  sender_->set_identity(transactions().identity());
  co_return taken;
}

ClientResult<void> Producer::begin_transaction() {
  ClientResult<void> begun = transactions().begin();
  if (begun.has_value()) accumulator_->unseal();
  return begun;
}

io::Task<ClientResult<void>> Producer::send_offsets(std::string group, MemberIdentity who,
                                                    std::map<GroupPartition, OffsetToCommit> offsets) {
  ClientResult<void> sent = co_await transactions().add_offsets(std::move(group), std::move(who), std::move(offsets));
  if (!sent.has_value()) wake();  // to fail the unsent records
  co_return sent;
}

io::Task<ClientResult<void>> Producer::end_transaction(Transactions::End end) {
  if (end == Transactions::End::abort) transactions().fail(api::ErrorCode::operation_not_attempted);
  // A record that is appended before the seal still belongs to this transaction.
  do {
    co_await sender_->idle();
  } while (!accumulator_->try_seal());
  ClientResult<void> ended = co_await transactions().end(end);
  sender_->set_identity(transactions().identity());
  co_return ended;
}

}  // namespace highwater::client
