#include "connect/runtime/tasks/member_remover.h"

#include <utility>

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_members = 100'000;
constexpr std::int64_t max_age_ms = 86'400'000;
constexpr Milliseconds retry_delay{250};

}  // namespace

MemberRemover::MemberRemover(kafka::Runtime runtime)
    : runtime_(std::move(runtime)), task_(runtime_.create_task([this] { return step(); })) {}

void MemberRemover::remove(kafka::Config client, std::string group, std::string member_id) {
  const std::lock_guard lock(mutex_);
  if (members_.size() == max_members) members_.pop_front();
  members_.push_back({std::move(client), std::move(group), std::move(member_id), monotonic_ms() + max_age_ms});
  task_.wake();
}

Milliseconds MemberRemover::step() {
  std::unique_lock lock(mutex_);
  if (members_.empty()) return kafka::Task::until_woken;
  Member member = std::move(members_.front());
  members_.pop_front();
  lock.unlock();
  auto admin = open_task_admin(member.client, runtime_, probe_timeout);
  if (!admin) return kafka::Task::at_once;
  const auto removed = admin->remove_group_member(member.group, member.id);
  if (removed || !removed.error().is_transient() || monotonic_ms() >= member.deadline_ms) return kafka::Task::at_once;
  lock.lock();
  members_.push_back(std::move(member));
  return retry_delay;
}

}  // namespace highwater::connect
