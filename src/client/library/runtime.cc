// The public handles of a runtime and its tasks.
#include <highwater/runtime.h>

#include <utility>

#include "client/library/runtime_body.h"
#include "client/library/task_pool.h"
#include "common/foundation/base/try.h"

namespace highwater::kafka {

class TaskBody {
 public:
  TaskBody(std::shared_ptr<RuntimeBody> owner, Task::Step step)
      : runtime(std::move(owner)), id(runtime->pool()->add(std::move(step))) {}

  std::shared_ptr<RuntimeBody> runtime;
  TaskPool::TaskId id;
};

Task::Task() = default;
Task::Task(std::shared_ptr<TaskBody> body) : body_(std::move(body)) {}
Task::Task(Task&&) noexcept = default;
Task::~Task() { stop(); }

Task& Task::operator=(Task&& other) noexcept {
  if (this == &other) return *this;
  stop();
  body_ = std::move(other.body_);
  return *this;
}

void Task::wake() const {
  if (body_ != nullptr) body_->runtime->pool()->wake(body_->id);
}

std::function<void()> Task::waker() const {
  if (body_ == nullptr) return [] {};
  return [pool = body_->runtime->pool(), id = body_->id] { pool->wake(id); };
}

void Task::stop() {
  // A copy, because the step may own this object, and is destroyed here.
  if (const std::shared_ptr<TaskBody> body = body_) body->runtime->pool()->stop(body->id);
}

BlockingScope::BlockingScope() { TaskPool::enter_blocking(); }
BlockingScope::~BlockingScope() { TaskPool::leave_blocking(); }

Runtime::Runtime(std::shared_ptr<RuntimeBody> body) : body_(std::move(body)) {}

Result<Runtime> Runtime::open(const RuntimeOptions& options) {
  HW_ASSIGN(auto body, RuntimeBody::start(options));
  return Runtime(std::move(body));
}

Task Runtime::create_task(Task::Step step) const { return Task(std::make_shared<TaskBody>(body_, std::move(step))); }

RuntimeCounters Runtime::counters() const {
  RuntimeCounters counters = body_->pool()->counters();
  counters.clients = body_->clients();
  return counters;
}

}  // namespace highwater::kafka
