// The public consumer: client::Consumer on an event loop. Records are decoded on the thread that polls.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <shared_mutex>
#include <utility>

#include "client/library/consumer_types.h"
#include "client/library/denials.h"
#include "client/library/errors.h"
#include "client/library/loop.h"
#include "client/library/settings.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"

namespace highwater::kafka {

namespace {

// A runtime's consumers are long-lived services, which should not wait for metadata.max.age.ms to see new partitions.
constexpr Duration runtime_topic_check_interval = Duration::from_seconds(15);
// Of one poll, since a small response can hold any amount of compressed records.
constexpr std::size_t decompressed_bytes_max = 4 << 20;

}  // namespace

Records::Records() = default;
Records::Records(Records&&) noexcept = default;
Records& Records::operator=(Records&&) noexcept = default;
Records::~Records() = default;

class ConsumerBody {
 public:
  static Result<std::unique_ptr<ConsumerBody>> open(const Config& config, const std::vector<Assignor>& assignors,
                                                    const Runtime* runtime);
  ConsumerBody(client::ConsumerOptions options, Denials denials, std::unique_ptr<Loop> loop)
      : options_(std::move(options)), denials_(std::move(denials)), loop_(std::move(loop)) {
    loop_->call([this] {
      core_ = std::make_unique<Core>(loop_->cluster(), options_);
      core_->consumer.on_ready([this] { signal_ready(); });
    });
  }
  ~ConsumerBody() { [[maybe_unused]] const Result<void> closed = close(); }
  ConsumerBody(const ConsumerBody&) = delete;
  ConsumerBody& operator=(const ConsumerBody&) = delete;

  // Calls `work(consumer)` on the loop. Returns false if the consumer is closed.
  template <class Work>
  bool call(Work work) {
    const std::shared_lock lock(core_used_);
    if (core_ != nullptr) loop_->call([&] { work(core_->consumer); });
    return core_ != nullptr;
  }
  // The same for work that can fail.
  template <class Work>
  Result<void> attempt(Work work) {
    client::ConsumerResult<void> result;
    if (!call([&](client::Consumer& consumer) { result = work(consumer); })) return closed_error();
    return to_program(result);
  }
  // Runs one of the consumer's tasks on the loop.
  template <class T, class Start, class... Arguments>
  Result<T> run(Start start, Arguments... arguments) {
    const std::shared_lock lock(core_used_);
    if (core_ == nullptr) return closed_error();
    return denials_.explain(to_program(loop_->wait(std::invoke(start, core_->consumer, std::move(arguments)...))),
                            consumer_needs);
  }
  // Reads from the thread-safe buffer without involving the loop.
  template <class T, class... Arguments>
  T read(T (client::FetchBuffer::*getter)(const Arguments&...) const, T if_closed, const Arguments&... arguments) {
    const std::shared_lock lock(core_used_);
    return core_ == nullptr ? if_closed : (core_->consumer.buffer().*getter)(arguments...);
  }

  Result<void> subscribe(client::TopicSelection selection, OnRebalance listener);
  Result<void> assign(const Partitions& partitions);
  Result<void> unsubscribe();
  Result<Records> poll(Milliseconds limit);
  void wakeup();
  std::optional<Error> trouble();
  void on_ready(std::function<void()> ready);
  void on_topic_event(OnTopicEvent listener);
  Result<void> commit(client::OffsetsToCommit offsets);
  Result<void> commit_async(client::OffsetsToCommit offsets, OnCommit done);
  Membership membership();
  Result<void> close();

 private:
  struct Core {
    Core(client::Cluster& cluster, const client::ConsumerOptions& options)
        : consumer(cluster, options), async_commits(cluster.reactor().ready()) {}
    client::Consumer consumer;
    io::TaskGroup async_commits;
  };
  struct FinishedCommit {
    OnCommit done;
    Offsets offsets;
    Result<void> result;
  };

  static std::unexpected<Error> closed_error() { return error_of(Error::Kind::closed, "The consumer is closed"); }
  static io::Task<client::ConsumerResult<void>> await_commit(client::Consumer& consumer,
                                                             client::OffsetsToCommit offsets);
  io::Task<void> finish_commit(client::OffsetsToCommit offsets, OnCommit done);
  void run_commit_callbacks();
  Result<void> handle_event();
  Result<void> handle_topic_event(const client::TopicEvent& event);
  Result<Records> poll_until(Instant deadline);
  void signal_ready();  // on the loop
  // Arranges the next call of ready_.
  void become_idle();
  // Returns false at the deadline and after wakeup().
  bool wait_until_ready(Instant deadline);

  client::ConsumerOptions options_;
  Denials denials_;
  std::mutex polling_;  // held by poll() and close()
  std::mutex mutex_;    // guards the members up to finished_commits_
  std::condition_variable signalled_;
  bool is_ready_ = false;  // something may have happened since the last drain began
  bool is_woken_ = false;
  bool is_idle_ = false;  // the application waits for ready_; implies that it is set, and !is_ready_
  std::function<void()> ready_;
  std::optional<client::ConsumerError> trouble_;
  OnRebalance listener_;
  OnTopicEvent topic_listener_;
  std::deque<FinishedCommit> finished_commits_;
  std::shared_mutex core_used_;  // exclusive only to destroy it
  std::unique_ptr<Core> core_;   // lives on the loop
  std::unique_ptr<Loop> loop_;   // last: its thread uses all of the above
};

Result<std::unique_ptr<ConsumerBody>> ConsumerBody::open(const Config& config, const std::vector<Assignor>& assignors,
                                                         const Runtime* runtime) {
  HW_ASSIGN(const client::Assignors adapted, adapt_assignors(assignors));
  Config known = config;
  const auto turn = known.extract(std::string(client::read_turn_key));
  HW_ASSIGN(ConsumerSettings settings, read_consumer_settings(known, adapted));
  if (turn) settings.consumer.turn = turn.mapped();
  if (runtime != nullptr) settings.consumer.topic_check_interval = runtime_topic_check_interval;
  HW_ASSIGN(std::unique_ptr<Loop> loop, Loop::attach(std::move(settings.cluster), runtime));
  return std::make_unique<ConsumerBody>(std::move(settings.consumer), Denials(config), std::move(loop));
}

void ConsumerBody::signal_ready() {
  std::optional<client::ConsumerError> trouble = core_->consumer.transient_error();
  {
    const std::lock_guard lock(mutex_);
    trouble_ = std::move(trouble);
    is_ready_ = true;
    if (std::exchange(is_idle_, false)) {
      core_->consumer.end_idle();
      ready_();
    }
  }
  signalled_.notify_one();
}

void ConsumerBody::become_idle() {
  const std::lock_guard lock(mutex_);
  if (!ready_) return;
  if (is_ready_) return ready_();
  is_idle_ = true;
  core_->consumer.begin_idle();
}

void ConsumerBody::on_ready(std::function<void()> ready) {
  const std::shared_lock used(core_used_);
  const std::lock_guard lock(mutex_);
  std::swap(ready_, ready);
  if (std::exchange(is_idle_, false) && core_ != nullptr) core_->consumer.end_idle();
  if (ready_) ready_();
}

void ConsumerBody::on_topic_event(OnTopicEvent listener) {
  const auto reporting = listener ? client::Consumer::Reporting::on : client::Consumer::Reporting::off;
  {
    const std::lock_guard lock(mutex_);
    std::swap(topic_listener_, listener);
  }
  call([reporting](client::Consumer& consumer) { consumer.report_topic_events(reporting); });
}

std::optional<Error> ConsumerBody::trouble() {
  const std::lock_guard lock(mutex_);
  return trouble_ ? std::optional(denials_.explain(to_program(*trouble_), consumer_needs)) : std::nullopt;
}

void ConsumerBody::wakeup() {
  {
    const std::lock_guard lock(mutex_);
    is_woken_ = true;
  }
  signalled_.notify_one();
}

bool ConsumerBody::wait_until_ready(Instant deadline) {
  const std::chrono::nanoseconds left((deadline - io::read_monotonic()).nanoseconds);
  std::optional<BlockingScope> blocking;
  if (left.count() > 0) blocking.emplace();
  std::unique_lock lock(mutex_);
  const bool in_time = left.count() > 0 && signalled_.wait_for(lock, left, [this] { return is_ready_ || is_woken_; });
  return !std::exchange(is_woken_, false) && in_time;
}

Result<void> ConsumerBody::subscribe(client::TopicSelection selection, OnRebalance listener) {
  if (!options_.group) return error_of(Error::Kind::config, "subscribe() needs a group: set group.id, or use assign()");
  if (const Result<void> left = unsubscribe(); !left) return left;
  {
    const std::lock_guard lock(mutex_);
    listener_ = std::move(listener);
  }
  if (!call([&](client::Consumer& consumer) { consumer.subscribe(std::move(selection)); })) return closed_error();
  return {};
}

Result<void> ConsumerBody::assign(const Partitions& partitions) {
  if (const Result<void> left = unsubscribe(); !left) return left;
  if (!call([&](client::Consumer& consumer) { consumer.assign(from_program(partitions)); })) return closed_error();
  return {};
}

Result<void> ConsumerBody::unsubscribe() {
  const Result<void> committed = run<void>(&client::Consumer::auto_commit);
  std::unique_lock lock(mutex_);
  const OnRebalance listener = std::exchange(listener_, {});
  lock.unlock();
  const Partitions owned = to_program(read(&client::FetchBuffer::assignment, {}));
  if (!owned.empty() && listener.revoked) listener.revoked(owned);
  const Result<void> left = run<void>(&client::Consumer::unsubscribe);
  run_commit_callbacks();
  return committed ? left : committed;
}

Result<Records> ConsumerBody::poll(Milliseconds limit) {
  const std::lock_guard lock(polling_);
  if (core_ == nullptr) return closed_error();
  Result<Records> records = poll_until(poll_deadline(limit));
  if (records && !records->empty()) return records;
  // There may be no other poll for a long time, and the position may have passed transaction markers.
  core_->consumer.buffer().mark_processed();
  become_idle();
  return records;
}

Result<Records> ConsumerBody::poll_until(Instant deadline) {
  const std::size_t records_max = options_.poll_records_max;
  Records records;
  records.memory_ = std::make_unique<RecordsMemory>(std::min<std::size_t>(records_max, 1'000), decompressed_bytes_max);
  const client::Consumer::PollScope scope(core_->consumer);
  for (;;) {
    {
      const std::lock_guard lock(mutex_);
      is_ready_ = false;
      if (std::exchange(is_idle_, false)) core_->consumer.end_idle();
    }
    run_commit_callbacks();
    const client::FetchBuffer::Drained drained = core_->consumer.buffer().drain(*records.memory_, records_max);
    if (drained.made_room)
      loop_->post([this] {
        if (core_ != nullptr) core_->consumer.resume_fetching();
      });
    if (drained.records > 0) break;
    if (drained.has_event) {
      HW_TRY(handle_event());
    } else if (!wait_until_ready(deadline)) {
      break;
    }
  }
  records.records_ = std::move(records.memory_->records);
  return records;
}

Result<void> ConsumerBody::handle_event() {
  using Kind = client::ConsumerEvent::Kind;
  const client::ConsumerEvent event = loop_->wait(core_->consumer.take_event());
  if (event.kind == Kind::error) return std::unexpected(denials_.explain(to_program(event.error), consumer_needs));
  if (event.kind == Kind::topic) return handle_topic_event(event.topic);
  std::unique_lock lock(mutex_);
  const auto callback = event.kind == Kind::assigned  ? listener_.assigned
                        : event.kind == Kind::revoked ? listener_.revoked
                                                      : listener_.lost;
  lock.unlock();
  // Also if the callback throws.
  const auto acknowledge = [this](client::Consumer* consumer) {
    loop_->call([consumer] { consumer->acknowledge_event(); });
  };
  const std::unique_ptr<client::Consumer, decltype(acknowledge)> at_exit(&core_->consumer, acknowledge);
  if (event.kind != Kind::none && callback) callback(to_program(event.partitions));
  return {};
}

Result<void> ConsumerBody::handle_topic_event(const client::TopicEvent& event) {
  using Decision = client::Consumer::Decision;
  std::unique_lock lock(mutex_);
  const OnTopicEvent listener = topic_listener_;
  lock.unlock();
  Decision decision = Decision::repeat;  // if the listener throws
  const auto decide = [&](client::Consumer* consumer) { loop_->call([&] { consumer->decide(decision); }); };
  const std::unique_ptr<client::Consumer, decltype(decide)> at_exit(&core_->consumer, decide);
  Result<void> result = listener ? listener(to_program(event)) : Result<void>();
  decision = result ? Decision::proceed : Decision::halt;
  return result;
}

io::Task<client::ConsumerResult<void>> ConsumerBody::await_commit(client::Consumer& consumer,
                                                                  client::OffsetsToCommit offsets) {
  client::ConsumerResult<void> result = co_await consumer.commit(std::move(offsets));
  co_return result;
}

Result<void> ConsumerBody::commit(client::OffsetsToCommit offsets) {
  const Result<void> result = run<void>(&await_commit, std::move(offsets));
  run_commit_callbacks();
  return result;
}

Result<void> ConsumerBody::commit_async(client::OffsetsToCommit offsets, OnCommit done) {
  if (!options_.group) return error_of(Error::Kind::config, "commit_async() needs a group: set group.id");
  if (!call([&](client::Consumer&) { core_->async_commits.spawn(finish_commit(std::move(offsets), std::move(done))); }))
    return closed_error();
  return {};
}

io::Task<void> ConsumerBody::finish_commit(client::OffsetsToCommit offsets, OnCommit done) {
  const client::ConsumerResult<void> result = co_await core_->consumer.commit(offsets);
  if (!done) co_return;
  FinishedCommit finished{.done = std::move(done), .result = denials_.explain(to_program(result), consumer_needs)};
  for (const auto& [partition, offset] : offsets) finished.offsets.emplace(to_program(partition), offset.offset);
  {
    const std::lock_guard lock(mutex_);
    finished_commits_.push_back(std::move(finished));
  }
  signal_ready();
}

void ConsumerBody::run_commit_callbacks() {
  for (std::unique_lock lock(mutex_); !finished_commits_.empty(); lock.lock()) {
    const FinishedCommit finished = std::move(finished_commits_.front());
    finished_commits_.pop_front();
    lock.unlock();
    finished.done(finished.offsets, finished.result);
  }
}

Membership ConsumerBody::membership() {
  Membership membership;
  if (!options_.group) return membership;
  call([&](client::Consumer& consumer) {
    const client::MemberIdentity identity = consumer.identity();
    membership = {options_.group->group, identity.member_id, identity.generation, identity.instance_id.value_or("")};
    for (const client::GroupPartition& partition : consumer.buffer().assignment())
      if (const client::FetchPosition limit = consumer.commit_limit(partition); !limit.topic_id.is_zero())
        membership.limits[to_program(partition)] = {limit.topic_id.to_text(), limit.offset};
  });
  return membership;
}

Result<void> ConsumerBody::close() {
  wakeup();
  const std::lock_guard lock(polling_);
  if (core_ == nullptr) return {};
  on_ready({});
  const Result<void> left = unsubscribe();
  const std::lock_guard exclusive(core_used_);
  loop_->call([this] {
    core_.reset();
    loop_->cluster().disconnect();
  });
  return left;
}

Consumer::Consumer(std::unique_ptr<ConsumerBody> body) : body_(std::move(body)) {}
Consumer::Consumer(Consumer&&) noexcept = default;
Consumer& Consumer::operator=(Consumer&&) noexcept = default;
Consumer::~Consumer() = default;

Result<Consumer> Consumer::open(const Config& config) { return open_with_assignors(config, {}); }

Result<Consumer> Consumer::open(const Config& config, const Runtime& runtime) {
  return open_with_assignors(config, {}, runtime);
}

Result<Consumer> Consumer::open_with_assignors(const Config& config, const std::vector<Assignor>& assignors) {
  HW_ASSIGN(auto body, ConsumerBody::open(config, assignors, nullptr));
  return Consumer(std::move(body));
}

Result<Consumer> Consumer::open_with_assignors(const Config& config, const std::vector<Assignor>& assignors,
                                               const Runtime& runtime) {
  HW_ASSIGN(auto body, ConsumerBody::open(config, assignors, &runtime));
  return Consumer(std::move(body));
}

Result<void> Consumer::subscribe(const std::vector<std::string>& topics, OnRebalance listener) {
  if (topics.empty()) return error_of(Error::Kind::config, "subscribe() needs a topic");
  return body_->subscribe({.topics = topics}, std::move(listener));
}

Result<void> Consumer::subscribe_pattern(const std::string& pattern, OnRebalance listener) {
  if (pattern.empty()) return error_of(Error::Kind::config, "subscribe_pattern() needs a pattern");
  const auto regex = Regex::compile(pattern);
  if (!regex)
    return error_of(Error::Kind::config,
                    fmt::format("'{}' is not a regular expression: {}", pattern, regex.error().text));
  return body_->subscribe({.pattern = *regex}, std::move(listener));
}

Result<void> Consumer::assign(const Partitions& partitions) { return body_->assign(partitions); }
Result<void> Consumer::unsubscribe() { return body_->unsubscribe(); }
Partitions Consumer::assignment() const { return to_program(body_->read(&client::FetchBuffer::assignment, {})); }
std::string Consumer::member_id() const {
  std::string id;
  body_->call([&](const client::Consumer& consumer) { id = consumer.identity().member_id; });
  return id;
}
void Consumer::request_rebalance() {
  body_->call([](client::Consumer& consumer) { consumer.request_rebalance(); });
}
Result<Records> Consumer::poll(Milliseconds limit) { return body_->poll(limit); }
void Consumer::wakeup() { body_->wakeup(); }
std::optional<Error> Consumer::trouble() const { return body_->trouble(); }
void Consumer::on_ready(std::function<void()> ready) { body_->on_ready(std::move(ready)); }
void Consumer::on_topic_event(OnTopicEvent listener) { body_->on_topic_event(std::move(listener)); }

Result<void> Consumer::commit() { return body_->commit(body_->read(&client::FetchBuffer::positions, {})); }
Result<void> Consumer::commit(const Offsets& offsets) { return body_->commit(offsets_to_commit(offsets)); }
Result<void> Consumer::commit_with_metadata(const CommittedOffsets& offsets) {
  client::OffsetsToCommit converted;
  for (const auto& [partition, committed] : offsets) {
    client::OffsetToCommit& each = converted[from_program(partition)];
    each.offset = committed.offset;
    each.metadata = committed.metadata;
  }
  return body_->commit(std::move(converted));
}
Result<void> Consumer::commit_async(OnCommit done) {
  return body_->commit_async(body_->read(&client::FetchBuffer::positions, {}), std::move(done));
}
Result<void> Consumer::commit_async(const Offsets& offsets, OnCommit done) {
  return body_->commit_async(offsets_to_commit(offsets), std::move(done));
}
Membership Consumer::membership() const { return body_->membership(); }
Result<Offsets> Consumer::committed(const Partitions& partitions) {
  return body_->run<Offsets>(&client::Consumer::committed, from_program(partitions));
}

Result<std::int64_t> Consumer::position(const Partition& partition) {
  const auto known = body_->read(&client::FetchBuffer::position, {no_offset}, from_program(partition));
  if (known && *known != no_offset) return *known;
  return body_->run<std::int64_t>(&client::Consumer::position, from_program(partition));
}

Result<void> Consumer::seek(const Partition& partition, std::int64_t offset) {
  if ((offset == earliest || offset == latest) &&
      body_->read(&client::FetchBuffer::contains, false, from_program(partition))) {
    const Result<Offsets> end = offsets_for({partition}, offset);
    if (!end) return std::unexpected(end.error());
    if (end->contains(partition)) offset = end->at(partition);
  }
  return body_->attempt([&](client::Consumer& consumer) { return consumer.seek(from_program(partition), offset); });
}

Result<void> Consumer::seek_to(const Partition& partition, const Position& position) {
  if (position.topic_id.empty()) return seek(partition, position.offset);
  const std::optional<Uuid> id = Uuid::from_text(position.topic_id);
  if (!id) return error_of(Error::Kind::config, fmt::format("'{}' is not a topic id", position.topic_id));
  return body_->attempt(
      [&](client::Consumer& consumer) { return consumer.seek(from_program(partition), position.offset, *id); });
}

std::string Consumer::topic_id(const Partition& partition) const {
  return to_program(body_->read(&client::FetchBuffer::delivered, {}, from_program(partition)).topic_id);
}

std::optional<std::int64_t> Consumer::lag(const Partition& partition) const {
  return body_->read(&client::FetchBuffer::lag, {}, from_program(partition));
}

Result<void> Consumer::pause(const Partitions& partitions) {
  return body_->attempt([&](client::Consumer& consumer) { return consumer.pause(from_program(partitions)); });
}
Result<void> Consumer::resume(const Partitions& partitions) {
  return body_->attempt([&](client::Consumer& consumer) { return consumer.resume(from_program(partitions)); });
}
Partitions Consumer::paused() const {
  Partitions partitions;
  body_->call([&](const client::Consumer& consumer) { partitions = to_program(consumer.paused()); });
  return partitions;
}
Result<Offsets> Consumer::offsets_for(const Partitions& partitions, std::int64_t timestamp) {
  return body_->run<Offsets>(&client::Consumer::offsets_for, from_program(partitions), timestamp);
}
Result<std::int32_t> Consumer::partition_count(const std::string& topic) {
  return body_->run<std::int32_t>(&client::Consumer::partition_count, topic);
}
Result<void> Consumer::close() { return body_->close(); }

}  // namespace highwater::kafka
