#include "broker/engine/replication/replica_manager/deadlines.h"

#include <utility>

namespace highwater::engine {

void Deadline::withdraw() {
  if (set_in_ != nullptr) std::exchange(set_in_, nullptr)->remove(*this);
}

void Deadlines::set(Instant at, Deadline& deadline) {
  deadline.withdraw();
  if (at == Instant::never()) return;
  Deadline::Bucket& bucket = newest_ != nullptr && newest_->at_ == at ? *newest_->bucket_ : waiting_[at];
  newest_ = &deadline;
  deadline.set_in_ = this;
  deadline.bucket_ = &bucket;
  deadline.at_ = at;
  deadline.previous_ = bucket.last;
  deadline.next_ = nullptr;
  (bucket.last == nullptr ? bucket.first : bucket.last->next_) = &deadline;
  bucket.last = &deadline;
  arm(at);
}

void Deadlines::arm(Instant at) {
  if (!armed_.empty() && armed_.back() <= at) return;
  armed_.push_back(at);
  tasks_.spawn(wait_until(at));
}

void Deadlines::remove(Deadline& deadline) {
  if (newest_ == &deadline) newest_ = nullptr;
  Deadline::Bucket& bucket = *deadline.bucket_;
  (deadline.previous_ == nullptr ? bucket.first : deadline.previous_->next_) = deadline.next_;
  (deadline.next_ == nullptr ? bucket.last : deadline.next_->previous_) = deadline.previous_;
  if (bucket.first == nullptr) waiting_.erase(deadline.at_);
}

io::Task<void> Deadlines::wait_until(Instant deadline) {
  co_await reactor_.sleep_until(deadline);
  // A timer that was superseded by an earlier one may find nothing to do.
  while (!waiting_.empty() && waiting_.begin()->first <= reactor_.now()) {
    Deadline& passed = *waiting_.begin()->second.first;
    passed.withdraw();
    passed.on_deadline();
  }
  std::erase(armed_, deadline);
  if (!waiting_.empty()) arm(waiting_.begin()->first);
}

}  // namespace highwater::engine
