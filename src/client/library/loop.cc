#include "client/library/loop.h"

#include "client/library/errors.h"

namespace highwater::kafka {

Result<std::unique_ptr<Loop>> Loop::start() {
  // Nothing here reads or writes files.
  auto reactor = io::make_linux_reactor({.file_engine = io::FileEngineKind::thread});
  if (!reactor) return error_of(Error::Kind::config, reactor.error().text);
  auto thread = io::ReactorThread::start(std::move(*reactor), "hw-client");
  if (thread == nullptr)
    return error_of(Error::Kind::config, "There is no thread for the client: raise the limit of processes (ulimit -u)");
  return std::unique_ptr<Loop>(new Loop(std::move(thread)));
}

Loop::Loop(std::unique_ptr<io::ReactorThread> thread) : thread_(std::move(thread)) {
  thread_->call([this] { tasks_ = std::make_unique<io::TaskGroup>(reactor().ready()); });
}

Result<std::unique_ptr<Loop>> Loop::attach(client::ClusterOptions cluster, const Runtime*) {
  Result<std::unique_ptr<Loop>> started = start();
  if (!started) return started;
  Loop& loop = **started;
  loop.call([&] { loop.cluster_ = std::make_unique<client::Cluster>(loop.reactor(), std::move(cluster)); });
  return started;
}

Loop::~Loop() {
  call([this] {
    *is_attached_ = false;
    tasks_.reset();
    cluster_.reset();
  });
}

bool Loop::is_current() const { return thread_->is_current(); }

void Loop::post(Work work) {
  reactor().post([is_attached = is_attached_, work = std::move(work)]() mutable {
    if (*is_attached) work();
  });
}

void Loop::call(Work work) { thread_->call(std::move(work)); }

static io::Task<void> signal_after(io::Task<void> task, std::binary_semaphore& done) {
  co_await std::move(task);
  done.release();
}

void Loop::run(io::Task<void> task) {
  std::binary_semaphore done(0);
  reactor().post([&] { tasks_->spawn(signal_after(std::move(task), done)); });
  done.acquire();
}

}  // namespace highwater::kafka
