#include "client/library/runtime_body.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "client/library/errors.h"
#include "client/library/task_pool.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/resolver.h"
#include "common/io/linux/resource_limits.h"
#include "common/io/linux/start_thread.h"

namespace highwater::kafka {
namespace {

constexpr std::size_t event_loops_max = 64;
constexpr std::size_t default_event_loops_max = 8;
constexpr std::size_t pool_threads_max = 65'536;

std::unexpected<Error> no_thread_left() {
  return error_of(Error::Kind::config,
                  "Cannot create a thread for the client: raise the limit of processes (ulimit -u)");
}

Result<void> check_options(const RuntimeOptions& options) {
  if (options.event_loops > event_loops_max)
    return error_of(Error::Kind::config, fmt::format("A runtime's event_loops must be at most {}", event_loops_max));
  if (options.max_threads == 0 || options.max_threads > pool_threads_max)
    return error_of(Error::Kind::config, fmt::format("A runtime's max_threads must be from 1 to {}", pool_threads_max));
  if (options.active_threads > options.max_threads)
    return error_of(Error::Kind::config, "A runtime's active_threads must be at most its max_threads");
  return {};
}

std::shared_ptr<io::Resolver> make_resolver() {
  const auto warn = [](const std::string& text) { std::fprintf(stderr, "highwater client: %s\n", text.c_str()); };
  return std::make_shared<io::Resolver>(io::Resolver::Options{.warn = warn});
}

}  // namespace

Result<std::unique_ptr<io::ReactorThread>> start_event_loop(std::shared_ptr<io::Resolver> resolver) {
  // Nothing here reads or writes files.
  auto reactor = io::make_linux_reactor({.file_engine = io::FileEngineKind::thread});
  if (!reactor) return error_of(Error::Kind::config, reactor.error().text);
  io::set_resolver(**reactor, resolver != nullptr ? std::move(resolver) : make_resolver());
  auto thread = io::ReactorThread::start(std::move(*reactor), "hw-client");
  if (thread == nullptr) return no_thread_left();
  return thread;
}

std::shared_ptr<client::SharedCluster> SharedLoop::cluster_for(const client::ClusterOptions& options) {
  if (options.identity.empty()) return nullptr;
  KnownCluster& entry = clusters[options.identity];
  std::shared_ptr<client::SharedCluster> shared = entry.shared.lock();
  if (shared != nullptr) return shared;
  shared = client::share_cluster(thread->reactor(), options);
  entry = {options.bootstrap, shared};
  return shared;
}

void SharedLoop::forget_unused_clusters() {
  std::erase_if(clusters, [](const auto& each) { return each.second.shared.expired(); });
}

Result<std::shared_ptr<RuntimeBody>> RuntimeBody::start(const RuntimeOptions& options) {
  HW_TRY(check_options(options));
  const auto cores = static_cast<std::size_t>(io::usable_cpus());
  const std::size_t loops = options.event_loops != 0 ? options.event_loops : std::min(cores, default_event_loops_max);
  const std::size_t active = options.active_threads != 0 ? options.active_threads : std::max<std::size_t>(cores, 2);
  std::shared_ptr<RuntimeBody> body(new RuntimeBody(loops), destroy);
  const auto resolver = make_resolver();
  for (SharedLoop& loop : body->loops_) {
    HW_ASSIGN(loop.thread, start_event_loop(resolver));
  }
  body->pool_ =
      TaskPool::start({.active_threads = std::min(active, options.max_threads), .max_threads = options.max_threads});
  if (body->pool_ == nullptr) return no_thread_left();
  return body;
}

RuntimeBody::~RuntimeBody() {
  if (pool_ != nullptr) pool_->shut_down();
}

// A thread cannot join itself, so another one does. If there is none left, the idle threads remain.
void RuntimeBody::destroy(RuntimeBody* body) {
  const auto delete_body = [](void* unused) -> void* {
    delete static_cast<RuntimeBody*>(unused);
    return nullptr;
  };
  if (body->pool_ == nullptr || (!body->is_on_a_loop() && !body->pool_->is_own_thread())) {
    delete_body(body);
  } else if (pthread_t thread{}; io::start_thread(thread, delete_body, body)) {
    pthread_detach(thread);
  }
}

SharedLoop& RuntimeBody::least_used_loop() {
  return *std::ranges::min_element(loops_, {}, [](const SharedLoop& loop) { return loop.clients.load(); });
}

bool RuntimeBody::is_on_a_loop() const {
  return std::ranges::any_of(loops_, [](const SharedLoop& loop) { return loop.thread->is_current(); });
}

std::size_t RuntimeBody::clients() const {
  std::size_t count = 0;
  for (const SharedLoop& loop : loops_) count += loop.clients;
  return count;
}

}  // namespace highwater::kafka
