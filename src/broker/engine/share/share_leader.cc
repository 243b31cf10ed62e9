#include "broker/engine/share/share_leader.h"

#include "broker/engine/replication/replica_manager/replica_manager.h"

namespace highwater::engine {
namespace {

struct ShareKeyView {
  const std::string& group;
  TopicPartition partition;
};

void count_acknowledged(const std::vector<share::AckBatch>& batches, ShareCounters& counters) {
  for (const share::AckBatch& batch : batches) {
    const std::uint64_t each =
        batch.types.size() == 1 ? static_cast<std::uint64_t>(batch.last) - static_cast<std::uint64_t>(batch.first) + 1
                                : 1;
    for (const std::int8_t type : batch.types) counters.acknowledged_records[static_cast<std::uint8_t>(type)] += each;
  }
}

}  // namespace

struct ShareLeader::Watch final : ShareWaiter {
  void wake() override {
    if (on_ready) std::exchange(on_ready, nullptr)();
  }
  bool is_awake() const override { return !on_ready; }

  std::move_only_function<void()> on_ready;
  std::vector<std::shared_ptr<ShareDriver>> drivers;
};

ShareLeader::ShareLeader(const Deps& deps)
    : deadlines_(deps.reactor),
      dead_letters_(
          {deps.reactor, deps.image, deps.replicas, deps.partitions, deps.dead_letter_topics, counters_, deps.logger}),
      deps_{deps.reactor, deps.replicas, deps.partitions, deps.persister, deps.image, dead_letters_,
            deadlines_,   tasks_,        counters_,       *this,          deps.logger},
      tasks_(deps.reactor.ready()) {}

ShareLeader::~ShareLeader() = default;

Result<std::shared_ptr<ShareDriver>, ErrorCode> ShareLeader::find(const share::Member& member,
                                                                  const TopicPartition& id) {
  if (const auto found = drivers_.find(ShareKeyView{member.group, id}); found != drivers_.end()) {
    std::shared_ptr<ShareDriver> driver = found->second;
    if (driver->check_leadership()) return driver;
  }
  const Partition* partition = deps_.replicas.find(id);
  const ErrorCode error = partition == nullptr ? ErrorCode::not_leader_or_follower : partition->check_leader(no_epoch);
  if (error != ErrorCode::none) return std::unexpected(error);
  return nullptr;
}

Result<std::shared_ptr<ShareDriver>, ErrorCode> ShareLeader::join(const ShareCaller& caller, const TopicPartition& id) {
  // A session is marked as closed before its leave() is sent, so no member stays behind.
  if (caller.member->closed) return nullptr;
  auto driver = find(*caller.member, id);
  if (!driver) return driver;
  if (*driver == nullptr) {
    share_state::Key key{caller.member->group, id};
    *driver = std::make_shared<ShareDriver>(deps_, key, deps_.replicas.find(id)->leader_epoch());
    drivers_.emplace(std::move(key), *driver);
  }
  (*driver)->join(caller);
  return driver;
}

void ShareLeader::acquire(ShareCaller caller, std::vector<TopicPartition> parts, ShareBudget budget,
                          Reply<std::vector<ShareFetchOutcome>> reply) {
  tasks_.spawn(acquire_each(std::move(caller), std::move(parts), budget, std::move(reply)));
}

io::Task<void> ShareLeader::acquire_each(ShareCaller caller, std::vector<TopicPartition> parts, ShareBudget budget,
                                         Reply<std::vector<ShareFetchOutcome>> reply) {
  std::vector<ShareFetchOutcome> outcomes(parts.size());
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const auto driver = join(caller, parts[i]);
    if (!driver) outcomes[i].error = driver.error();
    if (!driver || *driver == nullptr) continue;
    outcomes[i] = co_await (*driver)->acquire(caller, budget);
    budget.spend(outcomes[i]);
  }
  reply.complete(std::move(outcomes));
}

void ShareLeader::acknowledge(const ShareCaller& caller, std::vector<ShareAcks> parts,
                              Reply<std::vector<ShareError>> reply) {
  std::vector<io::Future<ShareError>> writes;
  writes.reserve(parts.size());
  for (const ShareAcks& part : parts) {
    const auto driver = find(*caller.member, part.partition);
    if (driver && *driver != nullptr) {
      writes.push_back((*driver)->acknowledge(caller, part.batches));
    } else {
      writes.push_back(
          io::Future<ShareError>::ready({driver ? ErrorCode::unknown_topic_or_partition : driver.error()}));
    }
  }
  tasks_.spawn(await_writes(std::move(parts), std::move(writes), std::move(reply)));
}

io::Task<void> ShareLeader::await_writes(std::vector<ShareAcks> parts, std::vector<io::Future<ShareError>> writes,
                                         Reply<std::vector<ShareError>> reply) {
  std::vector<ShareError> errors(parts.size());
  for (std::size_t i = 0; i < parts.size(); ++i) {
    errors[i] = co_await std::move(writes[i]);
    if (errors[i].code == ErrorCode::none) count_acknowledged(parts[i].batches, counters_);
  }
  reply.complete(std::move(errors));
}

void ShareLeader::leave(const share::Member& member) {
  std::vector<std::shared_ptr<ShareDriver>> of_group;
  for (auto at = drivers_.lower_bound(ShareKeyView{member.group, {Uuid(), INT32_MIN}});
       at != drivers_.end() && at->first.group == member.group; ++at)
    of_group.push_back(at->second);
  for (const auto& driver : of_group)
    if (driver->check_leadership()) driver->leave(member);
}

void ShareLeader::watch(WatchId id, const ShareCaller& caller, const std::vector<Watched>& parts,
                        std::move_only_function<void()> on_ready) {
  Watch& added = *(watches_[id] = std::make_unique<Watch>());
  added.on_ready = std::move(on_ready);
  for (const auto& [partition, awaits_load] : parts) {
    const auto driver = join(caller, partition);
    if (!driver || *driver == nullptr) return added.wake();
    added.drivers.push_back(*driver);
    (*driver)->add_waiter(added);
    if (awaits_load && (*driver)->is_loaded()) added.wake();
    if (added.is_awake()) return;
  }
}

void ShareLeader::unwatch(WatchId id) {
  const auto ended = watches_.extract(id);
  if (ended.empty()) return;
  for (const auto& driver : ended.mapped()->drivers) driver->remove_waiter(*ended.mapped());
}

}  // namespace highwater::engine
