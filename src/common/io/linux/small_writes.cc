#include "common/io/linux/small_writes.h"

#include <algorithm>
#include <utility>

namespace highwater::io {

namespace {

// After slower writes the volume's thread takes over for a multiple of their time. So a slow volume takes at most
// that fraction of the loop's time.
constexpr Duration quick_writes_max = Duration::from_ms(5);
constexpr std::int64_t slow_period_factor = 50;
constexpr Duration slow_period_max = Duration::from_seconds(5);

class WriteBatch final : public Job {
 public:
  explicit WriteBatch(std::vector<std::unique_ptr<WriteOperation>> writes) : writes_(std::move(writes)) {}
  void run() override {
    for (const auto& write : writes_) write->run();
  }
  void finish() override {
    for (const auto& write : writes_) write->finish();
  }

 private:
  std::vector<std::unique_ptr<WriteOperation>> writes_;
};

}  // namespace

void SmallWrites::add(std::unique_ptr<WriteOperation> write) {
  waiting_.push_back(std::move(write));
  reactor_->request_turn_end(*this);
}

// A journal defers its block once too. It was asked first, so its block leaves before these writes.
void SmallWrites::at_turn_end() {
  is_deferred_ = !is_deferred_;
  if (is_deferred_) return reactor_->request_turn_end(*this);
  before_writes_();
  auto batch = std::make_unique<WriteBatch>(std::exchange(waiting_, {}));
  const Instant began = reactor_->precise_now();
  const bool is_quick = standby_ != nullptr && began >= slow_until_ && thread_.under_way() == 0;
  if (!is_quick || !standby_->run_outside_loop(*batch)) return thread_.submit(std::move(batch));
  const Instant ended = reactor_->precise_now();
  const Duration taken = ended - began;
  if (taken > quick_writes_max) slow_until_ = ended + std::min(taken * slow_period_factor, slow_period_max);
  batch->finish();
}

void SmallWrites::stop() {
  thread_.stop();
  WriteBatch(std::exchange(waiting_, {})).run();
}

}  // namespace highwater::io
