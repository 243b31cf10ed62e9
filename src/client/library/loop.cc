#include "client/library/loop.h"

#include <cerrno>

#include "client/library/runtime_body.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"

namespace highwater::kafka {
namespace {

io::Task<void> signal_after(io::Task<void> task, std::binary_semaphore& done) {
  co_await std::move(task);
  done.release();
}

}  // namespace

Result<std::unique_ptr<Loop>> Loop::attach(client::ClusterOptions cluster, const Runtime* runtime) {
  std::unique_ptr<Loop> loop(new Loop());
  if (runtime == nullptr) {
    HW_ASSIGN(loop->own_thread_, start_event_loop(nullptr));
    loop->thread_ = loop->own_thread_.get();
  } else {
    loop->runtime_ = RuntimeBody::of(*runtime);
    if (cluster.channel.client_id.empty() && loop->runtime_->names_clients)
      cluster.channel.client_id = program_invocation_short_name;
    loop->shared_ = &loop->runtime_->least_used_loop();
    ++loop->shared_->clients;
    loop->thread_ = loop->shared_->thread.get();
  }
  loop->call([&] {
    auto shared = loop->shared_ != nullptr ? loop->shared_->cluster_for(cluster) : nullptr;
    loop->cluster_ = std::make_unique<client::Cluster>(loop->reactor(), std::move(cluster), std::move(shared));
    loop->tasks_ = std::make_unique<io::TaskGroup>(loop->reactor().ready());
  });
  return loop;
}

Loop::~Loop() {
  if (thread_ == nullptr) return;
  call([this] {
    *is_attached_ = false;
    tasks_.reset();
    cluster_.reset();
    if (shared_ != nullptr) shared_->forget_unused_clusters();
  });
  if (shared_ != nullptr) --shared_->clients;
}

bool Loop::is_current() const { return runtime_ != nullptr ? runtime_->is_on_a_loop() : thread_->is_current(); }

void Loop::post(Work work) {
  reactor().post([is_attached = is_attached_, work = std::move(work)]() mutable {
    if (*is_attached) work();
  });
}

void Loop::call(Work work) {
  if (thread_->is_current()) return work();
  const BlockingScope blocking;
  thread_->call(std::move(work));
}

void Loop::run(io::Task<void> task) {
  // A callback that waits for its own loop would stop all clients of that loop for good.
  HW_CHECK(!thread_->is_current());
  const BlockingScope blocking;
  std::binary_semaphore done(0);
  reactor().post([&] { tasks_->spawn(signal_after(std::move(task), done)); });
  done.acquire();
}

}  // namespace highwater::kafka
