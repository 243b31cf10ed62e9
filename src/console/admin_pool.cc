#include "console/admin_pool.h"

#include <algorithm>

#include "common/foundation/base/cache_capacity.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"

namespace highwater::console {
namespace {

constexpr std::size_t idle_clients_max = 32;
constexpr Duration client_idle_time = Duration::from_seconds(60);

}  // namespace

kafka::Result<AdminPtr> AdminPool::acquire(const std::string& user_id, const kafka::Config& config) {
  std::unique_ptr<kafka::Admin> client = take(user_id);
  if (!client) {
    HW_ASSIGN(kafka::Admin opened, kafka::Admin::open(config, runtime_));
    client = std::make_unique<kafka::Admin>(std::move(opened));
  }
  return AdminPtr(client.release(), [this, user_id](kafka::Admin* used) {
    release({user_id, std::unique_ptr<kafka::Admin>(used), io::read_monotonic()});
  });
}

void AdminPool::close_idle() {
  std::list<Idle> closing;  // destroyed after the lock is released
  const Instant now = io::read_monotonic();
  const std::lock_guard lock(mutex_);
  while (!idle_.empty() &&
         (idle_.size() > cache_capacity(idle_clients_max) || now - idle_.back().since > client_idle_time))
    closing.splice(closing.end(), idle_, std::prev(idle_.end()));
}

void AdminPool::close_unused() {
  std::list<Idle> closing;  // destroyed after the lock is released
  const std::lock_guard lock(mutex_);
  closing.swap(idle_);
}

std::unique_ptr<kafka::Admin> AdminPool::take(const std::string& user_id) {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find(idle_, user_id, &Idle::user_id);
  if (found == idle_.end()) return nullptr;
  auto client = std::move(found->client);
  idle_.erase(found);
  return client;
}

void AdminPool::release(Idle idle) {
  {
    const std::lock_guard lock(mutex_);
    idle_.push_front(std::move(idle));
  }
  close_idle();
}

}  // namespace highwater::console
