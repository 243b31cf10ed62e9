#include "broker/engine/replication/partition/validation_thread.h"

#include <utility>

#include "common/foundation/compress/context_shelf.h"
#include "common/io/on_worker.h"

namespace highwater::engine {

namespace {

// The sizes are those of compressed batches. The budget is about a twentieth of the loop's time with zstd.
constexpr Duration loop_budget_period = Duration::from_ms(10);
constexpr std::size_t loop_budget_bytes = std::size_t{64} << 10;
constexpr std::size_t offloaded_bytes_min = std::size_t{2} << 10;
constexpr std::size_t group_bytes_max = std::size_t{128} << 10;
constexpr std::size_t offloaded_work_max = std::size_t{16} << 20;  // decompressed
// The loop gains no speed from more of them at once. One larger window is admitted too.
constexpr std::size_t window_pool_bytes = std::size_t{16} << 20;
constexpr Duration context_period = Duration::from_seconds(10);

}  // namespace

struct ValidationThread::Group {
  std::shared_ptr<compress::ContextShelf> contexts;
  std::vector<std::weak_ptr<OffloadedBatch>> batches;

  void validate() {
    for (const auto& wanted : std::exchange(batches, {})) {
      const std::shared_ptr<OffloadedBatch> one = wanted.lock();
      if (one == nullptr) continue;
      one->terms.partition = one->partition;
      one->terms.shelf = contexts.get();
      records::BatchValidation validation(one->records.view(), one->rules, one->terms);
      if (validation.step(offloaded_work_max) == records::Progress::more) continue;
      if (!validation.verdict().reject) one->batch = validation.batch().bytes();
      one->verdict = validation.take_verdict();
    }
  }
};

ValidationThread::ValidationThread(io::Reactor& reactor, RunOnThread run, const MemoryGauge& memory)
    : reactor_(reactor),
      run_(std::move(run)),
      memory_(memory),
      windows_(reactor.ready(), window_pool_bytes),
      contexts_(std::make_shared<compress::ContextShelf>()),
      tasks_(reactor.ready()) {}

ValidationThread::~ValidationThread() = default;

bool ValidationThread::should_offload(ByteView records, const records::TopicRules& rules) {
  if (records.size() < offloaded_bytes_min) return false;
  const records::Codec codec = records::BatchView(records).codec();
  // LZ4 and Snappy cost little more than the transfer to another CPU.
  if (codec != records::Codec::zstd && codec != records::Codec::gzip) return false;
  if (rules.compression.value_or(codec) != codec) return false;
  if (reactor_.now() - budget_renewed_ >= loop_budget_period) {
    // zstd's buffers stay as large as the largest batch has made them.
    if (reactor_.now().nanoseconds / context_period.nanoseconds !=
        budget_renewed_.nanoseconds / context_period.nanoseconds)
      contexts_ = std::make_shared<compress::ContextShelf>();
    budget_renewed_ = reactor_.now();
    loop_bytes_ = 0;
  }
  if (loop_bytes_ + records.size() > loop_budget_bytes) return true;
  loop_bytes_ += records.size();
  return false;
}

OffloadedValidation ValidationThread::start(OffloadedBatch batch) {
  auto shared = std::make_shared<OffloadedBatch>(std::move(batch));
  auto [promise, future] = reactor_.make_future<io::Done>();
  collected_.push_back(shared);
  waiters_.push_back(std::move(promise));
  collected_bytes_ += shared->records.size();
  collected_bytes_ >= group_bytes_max ? at_turn_end() : reactor_.request_turn_end(*this);
  return {std::move(shared), std::move(future)};
}

void ValidationThread::at_turn_end() {
  if (collected_.empty()) return;
  collected_bytes_ = 0;
  auto group = std::make_shared<Group>(Group{contexts_, std::exchange(collected_, {})});
  tasks_.spawn(validate(std::move(group), std::exchange(waiters_, {})));
}

io::Task<void> ValidationThread::validate(std::shared_ptr<Group> group, std::vector<io::Promise<io::Done>> waiters) {
  if (run_) {
    std::move_only_function<void()> job = [group] { group->validate(); };
    co_await run_(reactor_, std::move(job));
  } else {
    co_await io::on_worker(reactor_, group, &Group::validate);
  }
  for (io::Promise<io::Done>& waiter : waiters) waiter.complete({});
}

}  // namespace highwater::engine
