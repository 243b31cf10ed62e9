// The public producer: the program's threads append to the accumulator of a client::Producer that runs on the loop.
#include "client/producer/producer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <semaphore>
#include <shared_mutex>
#include <utility>

#include "client/consumer/consumer.h"
#include "client/library/bulk_sender.h"
#include "client/library/consumer_types.h"
#include "client/library/denials.h"
#include "client/library/errors.h"
#include "client/library/loop.h"
#include "client/library/partitions.h"
#include "client/library/settings.h"
#include "client/producer/producer_settings.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"

namespace highwater::kafka {
namespace {

constexpr Milliseconds forever = Milliseconds::max();
constexpr std::size_t headers_on_the_stack = 8;
constexpr const char* transaction_ending =
    "The transaction is ending: finish its commit or abort, then call begin_transaction()";

records::Nullable nullable(const std::optional<std::string_view>& text) {
  return text ? records::Nullable::of(as_bytes(*text)) : records::Nullable::none();
}

Error delivery_error(const client::DeliveryReport& report) {
  Error error = refused(report.code, "Sending a record");
  if (report.status == client::DeliveryStatus::closed) {
    error = {.kind = Error::Kind::closed, .text = "The producer was closed before the record was delivered"};
  } else if (report.code == api::ErrorCode::none) {
    error = {.kind = Error::Kind::timed_out,
             .text = "The record was not delivered within delivery.timeout.ms: no broker acknowledged it"};
  } else if (report.code == api::ErrorCode::operation_not_attempted) {
    error.text = "The record was not sent: its transaction had failed, or was aborted";
  } else if (report.code == api::ErrorCode::network_exception) {
    error.kind = Error::Kind::unreachable;
  } else if (!report.reason.empty()) {
    error.text = fmt::format("Sending a record: {} ({})", report.reason, api::error_name(report.code));
  }
  error.maybe_done = report.certainty == client::Certainty::unknown;
  return error;
}

struct DeliveryCallback {
  OnDelivery done;
  const Denials* denials;  // the producer's

  void operator()(const client::DeliveryReport& report) const {
    if (report.status != client::DeliveryStatus::delivered)
      return done(std::unexpected(denials->explain(delivery_error(report), {"WRITE"})));
    done(Delivered{.partition = report.partition, .offset = report.offset});
  }
};

io::Task<client::ClientResult<void>> begin_on(client::Producer& producer) { co_return producer.begin_transaction(); }

}  // namespace

class ProducerBody {
 public:
  static Result<std::unique_ptr<ProducerBody>> open(const Config& config, const Runtime* runtime);
  ProducerBody(client::ProducerOptions options, Denials denials, std::unique_ptr<Loop> loop)
      : options_(std::move(options)),
        denials_(std::move(denials)),
        accumulator_(options_.limits, options_.partitioning,
                     static_cast<std::uint64_t>(io::read_monotonic().nanoseconds),
                     {.now = io::read_monotonic, .on_progress = [this] { notify_progress(); }}),
        loop_(std::move(loop)) {
    loop_->call([this] { core_ = std::make_unique<client::Producer>(loop_->cluster(), options_, accumulator_); });
  }
  ~ProducerBody() {
    close(forever);
    destroy_core();  // close() does nothing in a callback of another client of the runtime
  }
  ProducerBody(const ProducerBody&) = delete;
  ProducerBody& operator=(const ProducerBody&) = delete;

  Result<void> send(const Record& record, OnDelivery done);
  void send_all(std::span<const Record> records, BadRecord policy, std::function<void(Deliveries)> done);
  Result<void> flush(Milliseconds limit);
  std::size_t waiting() const { return accumulator_.incomplete_records(); }
  void close(Milliseconds limit);
  Result<void> init_transactions();
  Result<void> begin_transaction();
  Result<void> send_offsets(const CommittedOffsets& offsets, const Membership& reader);
  Result<void> end_transaction(client::Transactions::End end);
  bool is_loop() const { return loop_->is_current(); }

 private:
  void destroy_core();
  Result<void> append(const Record& record, const records::NewRecord& encoded, DeliveryCallback* callback);
  Result<void> check_transactions();
  // Runs `task(producer)` on the loop and waits for it.
  template <class Task>
  Result<void> ask(std::string_view what, Task task, const Denials::Needs& needs = {"WRITE"});
  Result<void> wait_for_topic(std::string_view topic);
  Result<void> wait_for_memory(std::size_t bytes);
  template <class Condition>
  bool wait_for_progress(Milliseconds limit, Condition condition) {
    constexpr Milliseconds longest = std::chrono::hours(24 * 365);  // nanoseconds must not overflow
    const BlockingScope blocking;
    std::unique_lock lock(progress_mutex_);
    return progress_.wait_for(lock, std::min(limit, longest), condition);
  }
  void notify_progress() {
    const std::lock_guard lock(progress_mutex_);
    progress_.notify_all();
  }
  void wake_producer() {
    loop_->post([this] {
      if (core_ != nullptr) core_->wake();
    });
  }

  client::ProducerOptions options_;
  Denials denials_;
  std::mutex progress_mutex_;
  std::condition_variable progress_;
  client::RecordAccumulator accumulator_;
  std::unique_ptr<client::Producer> core_;  // read on the loop, or with core_used_ held
  std::shared_mutex core_used_;             // shared during a call, exclusive for closing
  std::unique_ptr<BulkSender> bulk_;        // on the loop; uses core_
  std::atomic<bool> in_transaction_ = false;
  std::atomic<bool> ending_ = false;  // during end_transaction()
  std::unique_ptr<Loop> loop_;        // last: its thread uses all of the above
};

Result<void> ProducerBody::send(const Record& record, OnDelivery done) {
  if (!options_.transactions.id.empty() && !in_transaction_)
    return error_of(Error::Kind::config,
                    "With a transactional.id, records must be sent in a transaction: call begin_transaction()");
  // Other threads could delay the end forever. Delivery callbacks may add records until all are delivered.
  if (ending_ && !is_loop()) return error_of(Error::Kind::config, transaction_ending);
  std::array<records::Header, headers_on_the_stack> few;
  std::vector<records::Header> many(record.headers.size() > few.size() ? record.headers.size() : 0);
  const std::span<records::Header> headers(many.empty() ? few.data() : many.data(), record.headers.size());
  for (std::size_t i = 0; i < headers.size(); ++i)
    headers[i] = {as_bytes(record.headers[i].key), nullable(record.headers[i].value)};
  const std::int64_t timestamp = record.timestamp ? *record.timestamp : io::read_wall().ms;
  DeliveryCallback callback{std::move(done), &denials_};
  return append(record, {timestamp, nullable(record.key), nullable(record.value), headers},
                callback.done ? &callback : nullptr);
}

void ProducerBody::send_all(std::span<const Record> records, BadRecord policy, std::function<void(Deliveries)> done) {
  auto call = std::make_shared<BulkSend>(records, policy, std::move(done));
  if (records.empty()) return call->report({});
  if (!options_.transactions.id.empty())
    return call->report(error_of(Error::Kind::config, "send_all() cannot be used in transactions: use send()"));
  if (!std::ranges::all_of(records, [&](const Record& record) { return record.topic == records.front().topic; }))
    return call->report(error_of(Error::Kind::config, "All records passed to send_all() must be for one topic"));
  loop_->post([this, call = std::move(call)] {
    if (core_ == nullptr) return;
    if (bulk_ == nullptr)
      bulk_ = std::make_unique<BulkSender>(loop_->cluster(), *core_, std::bind_front(&ProducerBody::send, this));
    bulk_->start(call);
  });
}

Result<void> ProducerBody::append(const Record& record, const records::NewRecord& encoded, DeliveryCallback* callback) {
  using client::Appended;
  const bool can_wait = !is_loop();
  for (bool refreshed = false;;) {
    Result<void> ready;
    switch (accumulator_.append({.topic = record.topic, .partition = record.partition, .can_wait = can_wait}, encoded,
                                callback)) {
      case Appended::accepted:
        return {};
      case Appended::accepted_wake_producer:
        wake_producer();
        return {};
      case Appended::no_partition:
        if (refreshed || is_loop())
          return error_of(Error::Kind::config,
                          fmt::format("Topic '{}' has no partition {}", record.topic, record.partition.value_or(0)));
        [[fallthrough]];  // the topic may have grown
      case Appended::unknown_topic:
        ready = wait_for_topic(record.topic);
        refreshed = true;
        break;
      case Appended::no_memory:
        ready = wait_for_memory(client::serialized_size(encoded));
        break;
      case Appended::too_large:
        return std::unexpected(
            Error{.kind = Error::Kind::config,
                  .code = api::wire_code(api::ErrorCode::message_too_large),
                  .text = fmt::format("The record has {} bytes when serialized, and max.request.size is {}",
                                      client::serialized_size(encoded), options_.limits.record_bytes_max)});
      case Appended::sealed:
        return error_of(Error::Kind::config, transaction_ending);
      case Appended::closed:
        return error_of(Error::Kind::closed, "The producer is closed");
    }
    if (!ready) return ready;
  }
}

Result<void> ProducerBody::wait_for_topic(std::string_view topic) {
  if (is_loop())
    return error_of(
        Error::Kind::config,
        fmt::format("OnDelivery may only send to topics whose metadata the producer has; it has none for '{}' yet",
                    topic));
  Result<void> found = ask(fmt::format("Looking for topic '{}'", topic),
                           [topic](client::Producer& producer) { return producer.wait_for_topic(std::string(topic)); },
                           {"WRITE", topic});
  if (!found && found.error().code == api::wire_code(api::ErrorCode::topic_authorization_failed) &&
      loop_->cluster().options().auto_create == client::ClusterOptions::Creation::allowed)
    found.error().text += ", and CREATE if the topic does not exist";
  return found;
}

Result<void> ProducerBody::wait_for_memory(std::size_t bytes) {
  const auto has_memory = [&] {
    if (accumulator_.has_memory(bytes)) return true;
    wake_producer();  // lingering batches are sent now
    return false;
  };
  if (!is_loop() && wait_for_progress(Milliseconds(options_.block_max.ms()), has_memory)) return {};
  return error_of(Error::Kind::timed_out,
                  fmt::format("buffer.memory ({} bytes) is full of records that are not delivered yet",
                              options_.limits.memory_bytes));
}

Result<void> ProducerBody::flush(Milliseconds limit) {
  if (is_loop()) return error_of(Error::Kind::config, "OnDelivery must not block: call flush() outside the callback");
  const std::uint64_t generation = accumulator_.begin_flush();
  wake_producer();
  if (wait_for_progress(limit, [&] { return accumulator_.is_flushed(generation); })) return {};
  return error_of(Error::Kind::timed_out,
                  fmt::format("After {} ms, {} records are not delivered yet", limit.count(), waiting()));
}

Result<void> ProducerBody::check_transactions() {
  if (options_.transactions.id.empty())
    return error_of(Error::Kind::config, "Transactions need a transactional ID: set transactional.id");
  if (is_loop())
    return error_of(Error::Kind::config, "OnDelivery must not block: end transactions outside the callback");
  return {};
}

template <class Task>
Result<void> ProducerBody::ask(std::string_view what, Task task, const Denials::Needs& needs) {
  const std::shared_lock lock(core_used_);
  if (core_ == nullptr) return error_of(Error::Kind::closed, "The producer is closed");
  const client::ClientResult<void> answer = loop_->wait(task(*core_));
  if (answer) return {};
  Error error = failed(answer.error(), what);
  if (error.kind == Error::Kind::fenced)
    error.text = fmt::format("{}: another producer has taken over transactional.id={}", what, options_.transactions.id);
  return std::unexpected(denials_.explain(std::move(error), needs));
}

Result<void> ProducerBody::init_transactions() {
  if (const Result<void> checked = check_transactions(); !checked) return checked;
  return ask("Taking over the transactional.id", [](client::Producer& producer) { return producer.take_over(); });
}

Result<void> ProducerBody::begin_transaction() {
  if (const Result<void> checked = check_transactions(); !checked) return checked;
  const Result<void> begun =
      ask("Beginning a transaction", [](client::Producer& producer) { return begin_on(producer); });
  if (begun) in_transaction_ = true;
  return begun;
}

Result<void> ProducerBody::send_offsets(const CommittedOffsets& offsets, const Membership& reader) {
  if (const Result<void> checked = check_transactions(); !checked) return checked;
  if (reader.group.empty()) return error_of(Error::Kind::config, "The offsets have no consumer group: set group.id");
  client::MemberIdentity who{.member_id = reader.member, .generation = reader.generation, .instance_id = {}};
  if (!reader.instance.empty()) who.instance_id = reader.instance;
  std::map<client::GroupPartition, client::OffsetToCommit> wanted;
  for (const auto& [partition, committed] : offsets) {
    client::OffsetToCommit& each = wanted[from_program(partition)];
    const std::int64_t offset = each.offset = committed.offset;
    each.metadata = committed.metadata;
    const auto limit = reader.limits.find(partition);
    if (limit == reader.limits.end()) continue;
    if (offset > limit->second.offset)
      return std::unexpected(to_program(client::outdated_offset_error(from_program(partition), offset)));
    each.topic_id = Uuid::from_text(limit->second.topic_id).value_or(Uuid());
  }
  return ask(fmt::format("Sending offsets of group '{}'", reader.group),
             [&](client::Producer& producer) { return producer.send_offsets(reader.group, who, wanted); },
             {"READ", "", "READ", reader.group});
}

Result<void> ProducerBody::end_transaction(client::Transactions::End end) {
  if (const Result<void> checked = check_transactions(); !checked) return checked;
  const bool commits = end == client::Transactions::End::commit;
  if (!in_transaction_) return error_of(Error::Kind::config, "No transaction is open: call begin_transaction()");
  ending_ = true;
  const Result<void> ended = ask(commits ? "Committing the transaction" : "Aborting the transaction",
                                 [end](client::Producer& producer) { return producer.end_transaction(end); });
  ending_ = false;
  const bool was_committed =
      !commits && !ended && ended.error().code == api::wire_code(api::ErrorCode::invalid_txn_state);
  if (ended || was_committed) in_transaction_ = false;
  if (was_committed)
    return error_of(Error::Kind::refused,
                    "The transaction is already committed: only the response to the commit was lost");
  return ended;
}

void ProducerBody::close(Milliseconds limit) {
  if (is_loop()) return;
  if (in_transaction_ && !accumulator_.is_closed()) {
    [[maybe_unused]] const Result<void> aborted = end_transaction(client::Transactions::End::abort);
  }
  accumulator_.close();
  // What is late ends as closed.
  [[maybe_unused]] const Result<void> flushed = flush(limit);
  destroy_core();
}

void ProducerBody::destroy_core() {
  const BlockingScope blocking;
  const std::lock_guard lock(core_used_);
  if (core_ == nullptr) return;
  loop_->call([this] {
    bulk_.reset();
    core_.reset();
    loop_->cluster().disconnect();
  });
}

Result<std::unique_ptr<ProducerBody>> ProducerBody::open(const Config& config, const Runtime* runtime) {
  Config known = config;
  const bool compresses_refused = known.erase(std::string(client::compress_refused_key)) > 0;
  HW_ASSIGN(ProducerSettings settings, read_producer_settings(known));
  settings.producer.compresses_refused = compresses_refused && settings.producer.codec == records::Codec::none;
  HW_ASSIGN(auto loop, Loop::attach(std::move(settings.cluster), runtime));
  return std::make_unique<ProducerBody>(std::move(settings.producer), Denials(config), std::move(loop));
}

Producer::Producer(std::unique_ptr<ProducerBody> body) : body_(std::move(body)) {}
Producer::Producer(Producer&&) noexcept = default;
Producer& Producer::operator=(Producer&&) noexcept = default;
Producer::~Producer() = default;

Result<Producer> Producer::open(const Config& config) {
  HW_ASSIGN(auto body, ProducerBody::open(config, nullptr));
  return Producer(std::move(body));
}

Result<Producer> Producer::open(const Config& config, const Runtime& runtime) {
  HW_ASSIGN(auto body, ProducerBody::open(config, &runtime));
  return Producer(std::move(body));
}

Result<void> Producer::send(const Record& record, OnDelivery done) { return body_->send(record, std::move(done)); }

void Producer::send_all(std::span<const Record> records, BadRecord policy, std::function<void(Deliveries)> done) {
  body_->send_all(records, policy, std::move(done));
}

Result<Delivered> Producer::deliver(const Record& record) {
  if (body_->is_loop())
    return error_of(Error::Kind::config, "OnDelivery must not block: use send() instead of deliver() in the callback");
  Result<Delivered> result;
  std::binary_semaphore done(0);
  const Result<void> taken = send(record, [&](const Result<Delivered>& delivered) {
    result = delivered;
    done.release();
  });
  if (!taken) return std::unexpected(taken.error());
  const BlockingScope blocking;
  done.acquire();
  return result;
}

Result<void> Producer::flush(Milliseconds limit) { return body_->flush(limit); }
std::size_t Producer::waiting() const { return body_->waiting(); }
Result<void> Producer::init_transactions() { return body_->init_transactions(); }
Result<void> Producer::begin_transaction() { return body_->begin_transaction(); }
Result<void> Producer::send_offsets(const Offsets& offsets, const Membership& reader) {
  CommittedOffsets plain;
  for (const auto& [partition, offset] : offsets) plain[partition].offset = offset;
  return body_->send_offsets(plain, reader);
}
Result<void> Producer::send_offsets_with_metadata(const CommittedOffsets& offsets, const Membership& reader) {
  return body_->send_offsets(offsets, reader);
}
Result<void> Producer::commit_transaction() { return body_->end_transaction(client::Transactions::End::commit); }
Result<void> Producer::abort_transaction() { return body_->end_transaction(client::Transactions::End::abort); }
void Producer::close(Milliseconds limit) { body_->close(limit); }

}  // namespace highwater::kafka
