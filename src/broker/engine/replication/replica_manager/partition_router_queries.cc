// Routes administrative and transaction queries to the cores that own their partitions.
#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_faults.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/replication/replica_manager/scatter_gather.h"

namespace highwater::engine {

namespace {

// A hung disk holds up the measurement of its space, also before it counts as stalled.
constexpr Duration space_wait = Duration::from_seconds(2);
constexpr Duration space_wait_beside_stall = Duration::from_ms(500);

struct SpaceQueries {
  std::size_t left = 0;
  io::Promise<io::Done> ended;
};

io::Task<void> describe_space(io::FileSystem& files, const DiskBudget* budget, DirectoryDescription& directory,
                              SpaceQueries& queries) {
  const auto space = co_await files.space(directory.path);
  if (space.has_value()) {
    directory.total_bytes = static_cast<std::int64_t>(std::min<std::uint64_t>(space->total_bytes, INT64_MAX));
    directory.usable_bytes = static_cast<std::int64_t>(std::min<std::uint64_t>(space->usable_bytes, INT64_MAX));
    if (budget != nullptr) directory.usable_bytes = budget->usable_bytes(directory.usable_bytes);
  } else {
    directory.error = ErrorCode::kafka_storage_error;
  }
  if (--queries.left == 0 && queries.ended.pending()) queries.ended.complete({});
}

io::Task<void> end_space_queries(io::Reactor& reactor, Duration wait, SpaceQueries& queries) {
  co_await reactor.sleep_until(reactor.now() + wait);
  if (queries.ended.pending()) queries.ended.complete({});
}

// The space of a directory that does not answer stays unknown.
io::Task<std::vector<DirectoryDescription>> describe_spaces(io::Reactor& reactor, ReplicaManager& manager,
                                                            const Faults& faults) {
  std::vector<DirectoryDescription> all(manager.directories().size());
  SpaceQueries queries;
  io::TaskGroup tasks(reactor.ready());
  Duration wait = space_wait;
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i].path = manager.directories()[i].path;
    if (manager.directory_failed(i)) {
      all[i].error = ErrorCode::kafka_storage_error;
    } else if (faults.directories[i] == api::DirectoryFault::stalled) {
      wait = space_wait_beside_stall;
    } else {
      ++queries.left;
      tasks.spawn(describe_space(reactor.files(), manager.disk_activity(i).budget, all[i], queries));
    }
  }
  if (queries.left == 0) co_return all;
  auto [promise, ended] = reactor.make_future<io::Done>();
  queries.ended = std::move(promise);
  tasks.spawn(end_space_queries(reactor, wait, queries));
  co_await std::move(ended);
  co_return all;
}

}  // namespace

template <class Query, class Outcome>
io::Task<std::vector<Outcome>> PartitionRouter::scatter(std::vector<Query> queries,
                                                        QueryMethod<Query, Outcome> method) {
  const auto serve = [method](ReplicaManager& manager, std::vector<Query> share, Reply<std::vector<Outcome>> reply) {
    (manager.*method)(std::move(share), std::move(reply));
  };
  std::vector<SubRequest> sub_requests = split(queries);
  return gather<Outcome>(std::move(sub_requests), std::move(queries), serve);
}

io::Task<std::vector<TransactionResult>> PartitionRouter::begin_transactions(std::vector<TransactionQuery> queries) {
  return scatter(std::move(queries), &ReplicaManager::begin_transactions);
}

bool PartitionRouter::is_open_here(const AppendCall& call, ProducerId producer, std::int16_t epoch) const {
  return std::ranges::all_of(call.parts, [&](const AppendCall::Part& part) {
    const Partition* const partition = managers_[self_]->find(part.id);
    return partition != nullptr && partition->has_open_transaction(producer, epoch);
  });
}

io::Task<std::vector<DeleteResult>> PartitionRouter::delete_records(std::vector<DeleteQuery> queries) {
  return scatter(std::move(queries), &ReplicaManager::delete_records);
}

io::Task<std::vector<EpochResult>> PartitionRouter::find_epoch_ends(std::vector<EpochQuery> queries) {
  return scatter(std::move(queries), &ReplicaManager::find_epoch_ends);
}

io::Task<std::vector<ProducersResult>> PartitionRouter::describe_producers(std::vector<ProducersQuery> queries) {
  return scatter(std::move(queries), &ReplicaManager::describe_producers);
}

io::Task<std::vector<ErrorCode>> PartitionRouter::move_logs(std::vector<MoveQuery> queries) {
  return scatter(std::move(queries), &ReplicaManager::move_logs);
}

std::optional<std::size_t> PartitionRouter::find_directory(std::string_view path) const {
  const std::vector<LogDirs::Directory>& directories = managers_[self_]->directories();
  const auto found = std::ranges::find(directories, path, &LogDirs::Directory::path);
  if (found == directories.end()) return std::nullopt;
  return static_cast<std::size_t>(found - directories.begin());
}

bool PartitionRouter::directory_failed(std::size_t number) const { return managers_[self_]->directory_failed(number); }

void PartitionRouter::prefer_directory(std::string_view topic, std::int32_t index, std::size_t directory) {
  managers_[self_]->preferred_directories().set(topic, index, directory);
}

void PartitionRouter::clear_preferred_directory(std::string_view topic, std::int32_t index) {
  managers_[self_]->preferred_directories().take(topic, index);
}

io::Task<std::vector<DirectoryDescription>> PartitionRouter::describe_directories() {
  using Logs = std::vector<LogDescription>;
  const Faults faults = co_await find_faults();
  std::vector<DirectoryDescription> all = co_await describe_spaces(cores_.reactor(self_), *managers_[self_], faults);
  for (CoreIndex core = 0; core < cores_.count(); ++core) {
    auto asked = cores_.call<Logs>(
        self_, core, [manager = managers_[core]](Reply<Logs> reply) { reply.complete(manager->describe_logs()); });
    Logs logs = co_await std::move(asked);
    for (LogDescription& log : logs) all[log.directory].logs.push_back(std::move(log));
  }
  for (DirectoryDescription& one : all) {
    if (one.error != ErrorCode::none) one.logs.clear();
    std::ranges::sort(one.logs, {}, [](const LogDescription& log) { return std::tie(log.topic, log.index, log.role); });
  }
  co_return all;
}

}  // namespace highwater::engine
