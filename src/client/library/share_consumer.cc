// The public share consumer: client::ShareConsumer on a loop.
#include "client/share/share_consumer.h"

#include <highwater/share_consumer.h>

#include <mutex>
#include <utility>

#include "client/library/consumer_types.h"
#include "client/library/errors.h"
#include "client/library/loop.h"
#include "client/library/share_settings.h"
#include "common/foundation/base/try.h"

namespace highwater::kafka {
namespace {

struct AcquiredCollector final : client::ShareSink {
  void begin(const client::FetchedBatches& source) override { memory->begin(source); }
  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& record,
              const client::ShareDelivery& delivery) override {
    memory->accept(source, record);
    records.push_back({memory->records.back(), delivery.count});
    memory->records.clear();
    return true;
  }

  std::unique_ptr<RecordsMemory> memory = std::make_unique<RecordsMemory>();
  std::vector<Acquired> records;
};

Result<void> acknowledgement_status(const client::GroupPartition& partition, const client::ClientResult<void>& result) {
  if (result) return {};
  return std::unexpected(failed(result.error(), "Acknowledging records of " + partition.text()));
}

}  // namespace

AcquiredRecords::AcquiredRecords() = default;
AcquiredRecords::AcquiredRecords(AcquiredRecords&&) noexcept = default;
AcquiredRecords& AcquiredRecords::operator=(AcquiredRecords&&) noexcept = default;
AcquiredRecords::~AcquiredRecords() = default;

class ShareConsumerBody {
 public:
  static Result<std::unique_ptr<ShareConsumerBody>> open(const Config& config, OnAcknowledged listener,
                                                         const Runtime* runtime);
  ShareConsumerBody(const ShareSettings& settings, OnAcknowledged listener, std::unique_ptr<Loop> loop)
      : listener_(std::move(listener)), loop_(std::move(loop)) {
    loop_->call([&] {
      consumer_ = std::make_unique<client::ShareConsumer>(loop_->cluster(), settings.consumer);
      if (listener_) consumer_->on_acknowledged([this](const auto& result) { keep(result); });
    });
  }
  ~ShareConsumerBody() { [[maybe_unused]] const Result<void> closed = close(); }
  ShareConsumerBody(const ShareConsumerBody&) = delete;
  ShareConsumerBody& operator=(const ShareConsumerBody&) = delete;

  // Calls `work(consumer)` on the loop.
  template <class Work>
  Result<void> call(Work work) {
    const std::lock_guard lock(turn_);
    if (consumer_ == nullptr) return closed_error();
    loop_->call([&] { work(*consumer_); });
    return {};
  }

  // Runs the task that `start(consumer)` returns on the loop, then the listener on this thread.
  template <class T, class Start>
  Result<T> run(Start start) {
    const std::lock_guard lock(turn_);
    if (consumer_ == nullptr) return closed_error();
    Result<T> result(std::in_place, loop_->wait(start(*consumer_)));
    call_listener();
    return result;
  }

  Result<AcquiredRecords> poll(Milliseconds limit) {
    AcquiredCollector collector;
    const auto count = run<client::ConsumerResult<std::size_t>>(
        [&](client::ShareConsumer& consumer) { return consumer.poll(collector, poll_deadline(limit)); });
    if (!count) return std::unexpected(count.error());
    if (!*count) return std::unexpected(to_program(count->error()));
    AcquiredRecords records;
    records.records_ = std::move(collector.records);
    records.memory_ = std::move(collector.memory);
    return records;
  }

  // Without a thread switch for each record: between calls, the loop does not touch the deliveries.
  Result<void> acknowledge(const client::GroupPartition& partition, Offset offset, client::AcknowledgeType type) {
    const std::lock_guard lock(turn_);
    if (consumer_ == nullptr) return closed_error();
    return to_program(consumer_->acknowledge(partition, offset, type));
  }

  Result<void> commit_async() {
    const Result<void> started = call([](client::ShareConsumer& consumer) { consumer.commit_async(); });
    const std::lock_guard lock(turn_);
    call_listener();
    return started;
  }

  void wakeup() {
    loop_->post([this] {
      if (consumer_ != nullptr) consumer_->wakeup();
    });
  }

  Result<void> unsubscribe() {
    const auto left =
        run<client::ConsumerResult<void>>([](client::ShareConsumer& consumer) { return consumer.close(); });
    return left ? to_program(*left) : std::unexpected(left.error());
  }

  Result<void> close() {
    wakeup();
    const Result<void> left = unsubscribe();
    const std::lock_guard lock(turn_);
    if (consumer_ == nullptr) return {};
    loop_->call([this] {
      consumer_.reset();
      loop_->cluster().disconnect();
    });
    return left;
  }

 private:
  static std::unexpected<Error> closed_error() { return error_of(Error::Kind::closed, "The share consumer is closed"); }

  void keep(const client::AcknowledgementResult& result) {
    const std::lock_guard lock(results_mutex_);
    results_.push_back(result);
  }

  void call_listener() {
    std::unique_lock lock(results_mutex_);
    const std::vector<client::AcknowledgementResult> results = std::exchange(results_, {});
    lock.unlock();
    for (const auto& [partition, acknowledgements, result, node] : results) {
      std::vector<std::int64_t> offsets;
      for (const auto& [first, run] : acknowledgements.runs())
        if (run.type != client::AcknowledgeType::gap)
          for (Offset offset = first; offset <= run.last; ++offset) offsets.push_back(offset);
      if (!offsets.empty()) listener_(to_program(partition), offsets, acknowledgement_status(partition, result));
    }
  }

  OnAcknowledged listener_;
  std::mutex turn_;  // held by every call but wakeup()
  std::mutex results_mutex_;
  std::vector<client::AcknowledgementResult> results_;
  std::unique_ptr<client::ShareConsumer> consumer_;  // lives on the loop
  std::unique_ptr<Loop> loop_;                       // last: its thread uses all of the above
};

ShareConsumer::ShareConsumer(std::unique_ptr<ShareConsumerBody> body) : body_(std::move(body)) {}
ShareConsumer::ShareConsumer(ShareConsumer&&) noexcept = default;
ShareConsumer& ShareConsumer::operator=(ShareConsumer&&) noexcept = default;
ShareConsumer::~ShareConsumer() = default;

Result<std::unique_ptr<ShareConsumerBody>> ShareConsumerBody::open(const Config& config, OnAcknowledged listener,
                                                                   const Runtime* runtime) {
  HW_ASSIGN(ShareSettings settings, read_share_settings(config));
  HW_ASSIGN(auto loop, Loop::attach(std::move(settings.cluster), runtime));
  return std::make_unique<ShareConsumerBody>(settings, std::move(listener), std::move(loop));
}

Result<ShareConsumer> ShareConsumer::open(const Config& config, OnAcknowledged listener) {
  HW_ASSIGN(auto body, ShareConsumerBody::open(config, std::move(listener), nullptr));
  return ShareConsumer(std::move(body));
}

Result<ShareConsumer> ShareConsumer::open(const Config& config, const Runtime& runtime, OnAcknowledged listener) {
  HW_ASSIGN(auto body, ShareConsumerBody::open(config, std::move(listener), &runtime));
  return ShareConsumer(std::move(body));
}

Result<void> ShareConsumer::subscribe(const std::vector<std::string>& topics) {
  if (topics.empty()) return error_of(Error::Kind::config, "subscribe() needs a topic");
  return body_->call([&](client::ShareConsumer& consumer) { consumer.subscribe(topics); });
}

Result<void> ShareConsumer::unsubscribe() { return body_->unsubscribe(); }
Result<AcquiredRecords> ShareConsumer::poll(Milliseconds limit) { return body_->poll(limit); }
void ShareConsumer::wakeup() { body_->wakeup(); }

std::optional<Error> ShareConsumer::trouble() const {
  std::optional<client::ConsumerError> error;
  if (!body_->call([&](const client::ShareConsumer& consumer) { error = consumer.transient_error(); }) || !error)
    return std::nullopt;
  return to_program(*error);
}

Result<void> ShareConsumer::acknowledge(const Received& record, Acknowledgement type) {
  return body_->acknowledge({std::string(record.topic), record.partition}, record.offset,
                            static_cast<client::AcknowledgeType>(type));
}

Result<CommitResults> ShareConsumer::commit() {
  const auto committed =
      body_->run<client::ShareCommitResults>([](client::ShareConsumer& consumer) { return consumer.commit(); });
  if (!committed) return std::unexpected(committed.error());
  CommitResults results;
  for (const auto& [partition, result] : *committed)
    results.emplace(to_program(partition), acknowledgement_status(partition, result));
  return results;
}

Result<void> ShareConsumer::commit_async() { return body_->commit_async(); }

std::optional<Milliseconds> ShareConsumer::lock_timeout() const {
  std::optional<Duration> timeout;
  if (!body_->call([&](const client::ShareConsumer& consumer) { timeout = consumer.lock_timeout(); }) || !timeout)
    return std::nullopt;
  return Milliseconds(timeout->ms());
}

Result<void> ShareConsumer::close() { return body_->close(); }

}  // namespace highwater::kafka
