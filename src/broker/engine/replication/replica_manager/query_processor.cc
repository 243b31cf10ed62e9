#include "broker/engine/replication/replica_manager/query_processor.h"

#include <algorithm>
#include <utility>

#include "broker/engine/replication/partition/remote_reader.h"
#include "broker/engine/replication/replica_manager/deferred_logs.h"
#include "broker/engine/replication/replica_manager/recovery_query.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

QueryProcessor::QueryProcessor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions,
                               LogDirsProxy& log_dirs, LeaderLease& lease, const DeferredLogs& deferred)
    : reactor_(reactor),
      logger_(std::move(logger)),
      partitions_(partitions),
      log_dirs_(log_dirs),
      lease_(lease),
      deferred_(deferred),
      tasks_(reactor.ready()) {}

void QueryProcessor::find_offsets(std::vector<OffsetQuery> queries, Isolation isolation,
                                  Reply<std::vector<OffsetResult>> reply) {
  tasks_.spawn(find_all(std::move(queries), isolation, std::move(reply)));
}

io::Task<void> QueryProcessor::find_all(std::vector<OffsetQuery> queries, Isolation isolation,
                                        Reply<std::vector<OffsetResult>> reply) {
  std::vector<OffsetResult> results(queries.size());
  bool has_lease = lease_.is_held();
  if (!has_lease && std::ranges::any_of(queries, [this](const OffsetQuery& query) { return needs_lease(query); }))
    has_lease = co_await lease_.wait();
  // These wait for the store side by side.
  std::vector<std::pair<std::size_t, io::Future<OffsetResult>>> tiered;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    if (const auto known = deferred_.find_offset(queries[i])) {
      results[i] = *known;
      continue;
    }
    co_await partitions_.wait_until_created(reactor_, queries[i].partition);
    const auto serving = partitions_.serving(queries[i].partition);
    if (!serving.has_value()) {
      results[i].error = serving.error();
      continue;
    }
    HostedPartition& hosted = **serving;
    RemoteReader* const remote = partitions_.remote_reader();
    const bool is_by_time = queries[i].timestamp >= 0 || queries[i].timestamp == max_timestamp;
    if (remote != nullptr && is_by_time && hosted.partition->store().is_tiered()) {
      tiered.emplace_back(i, remote->find_by_time(queries[i], isolation));
      continue;
    }
    hosted.users.begin();
    results[i] = co_await hosted.partition->find_offset(queries[i], isolation);
    if (results[i].error == ErrorCode::kafka_storage_error && hosted.is_online())
      partitions_.report_suspect(queries[i].partition, no_offset);
    hosted.users.end();
  }
  for (auto& [i, lookup] : tiered) results[i] = co_await std::move(lookup);
  for (std::size_t i = 0; i < queries.size() && !has_lease; ++i)
    if (results[i].error == ErrorCode::none && needs_lease(queries[i]))
      results[i] = {.error = ErrorCode::offset_not_available};
  reply.complete(std::move(results));
}

// A successor may have taken more records, or deleted some.
bool QueryProcessor::needs_lease(const OffsetQuery& query) const {
  const auto serving = partitions_.serving(query.partition);
  return query.replica == no_node && serving.has_value() && (*serving)->partition->may_be_replaced();
}

void QueryProcessor::delete_records(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply) {
  tasks_.spawn(delete_all(std::move(queries), std::move(reply)));
}

namespace {

constexpr Duration poll_interval = Duration::from_ms(10);

}  // namespace

// Without this wait the records could reappear after a leader change. Followers report their start offsets in fetches;
// polling is enough because DeleteRecords is not latency-sensitive.
io::Task<void> QueryProcessor::wait_for_followers(DeleteQuery query, DeleteResult& result) {
  const Offset start = result.log_start;
  for (;;) {
    const auto serving = partitions_.serving(query.partition);
    result.error = serving.has_value() ? (*serving)->partition->check_leader(no_epoch) : serving.error();
    if (result.error != ErrorCode::none) co_return;
    result.log_start = (*serving)->partition->lowest_start();
    if (result.log_start >= start) co_return;
    if (reactor_.now() >= query.deadline) break;
    const Instant next_poll = std::min(query.deadline, reactor_.now() + poll_interval);
    co_await reactor_.sleep_until(next_poll);
  }
  result.error = ErrorCode::request_timed_out;
}

// The new start offsets are durable before they are visible (rule W7); Kafka may lose them in a crash. As in Kafka, the
// next retention check deletes the files.
io::Task<void> QueryProcessor::delete_all(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply) {
  std::vector<DeleteResult> results(queries.size());
  std::vector<HostedPartition*> touched(queries.size(), nullptr);
  std::vector<Offset> starts(queries.size(), no_offset);
  std::vector<LogPosition> moved;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const auto serving = partitions_.serving(queries[i].partition);
    if (!serving.has_value()) {
      results[i].error = serving.error();
      continue;
    }
    HostedPartition& hosted = **serving;
    const auto start = hosted.partition->start_without(queries[i].before);
    results[i].error = start.has_value() ? ErrorCode::none : start.error();
    if (!start.has_value()) continue;
    hosted.users.begin();  // so that the name is not given to another topic meanwhile
    touched[i] = &hosted;
    starts[i] = *start;
    moved.push_back(position_of(*hosted.partition));
    moved.back().log_start = *start;
  }
  Result<void> checkpointed;
  if (!moved.empty() && !HW_PLANTED("log_start_not_kept"))
    checkpointed = co_await log_dirs_.raise_log_starts(std::move(moved));
  if (!checkpointed.has_value())
    logger_.error("Cannot checkpoint the log start offsets: {}", checkpointed.error().text);
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (touched[i] == nullptr) continue;
    Partition& partition = *touched[i]->partition;
    results[i].error =
        checkpointed.has_value() ? partition.move_start(starts[i], queries[i].reason) : ErrorCode::kafka_storage_error;
    touched[i]->users.end();
    if (results[i].error != ErrorCode::none) continue;
    results[i].log_start = partition.store().start();
    co_await wait_for_followers(queries[i], results[i]);
  }
  reply.complete(std::move(results));
}

void QueryProcessor::find_epoch_ends(std::vector<EpochQuery> queries, Reply<std::vector<EpochResult>> reply) {
  std::vector<EpochResult> results(queries.size());
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const auto serving = partitions_.serving(queries[i].partition);
    if (queries[i].is_for_recovery) {
      results[i] = answer_recovery_query(serving.value_or(nullptr), queries[i]);
    } else if (serving.has_value()) {
      results[i] = (*serving)->partition->find_epoch_end(queries[i]);
    } else {
      results[i].error = serving.error();
    }
  }
  reply.complete(std::move(results));
}

void QueryProcessor::describe_producers(std::vector<ProducersQuery> queries,
                                        Reply<std::vector<ProducersResult>> reply) {
  tasks_.spawn(describe_all(std::move(queries), std::move(reply)));
}

io::Task<void> QueryProcessor::describe_all(std::vector<ProducersQuery> queries,
                                            Reply<std::vector<ProducersResult>> reply) {
  std::vector<ProducersResult> results(queries.size());
  std::size_t listed = 0;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const auto serving = partitions_.serving(queries[i].partition);
    if (!serving.has_value()) {
      results[i].error = serving.error();
      continue;
    }
    HostedPartition& hosted = **serving;
    hosted.users.begin();
    while (hosted.partition->add_producers(results[i], listed)) co_await reactor_.sleep_until(reactor_.now());
    listed += results[i].producers.size();
    hosted.users.end();
  }
  reply.complete(std::move(results));
}

std::vector<LogDescription> QueryProcessor::describe_logs() const {
  std::vector<LogDescription> logs;
  for (const auto& [id, hosted] : partitions_.all()) {
    if (hosted.closed.has_value() && hosted.found.log.has_value() && !hosted.is_being_removed())
      logs.push_back({hosted.found.log->directory, hosted.assignment.topic, id.index, hosted.closed->bytes});
    if (!hosted.has_open_log() || !hosted.partition->online()) continue;
    const Partition& partition = *hosted.partition;
    LogDescription log;
    log.directory = partition.identity().directory;
    log.topic = partition.identity().topic;
    log.index = id.index;
    log.size_bytes = partition.store().segments().size_bytes();
    log.lag = std::max<Offset>(partition.high_watermark() - partition.store().end(), 0);
    if (hosted.future.has_value()) {
      LogDescription copy = log;
      copy.directory = hosted.future->directory;
      copy.size_bytes = hosted.future->copied_bytes;
      copy.lag = partition.store().end() - hosted.future->copied_end;
      copy.role = LogRole::future;
      logs.push_back(std::move(copy));
    }
    const RemoteReader* const remote = partitions_.remote_reader();
    log.is_tiered = remote != nullptr && partition.store().is_tiered();
    if (log.is_tiered) log.remote_bytes = remote->remote_bytes(id);
    logs.push_back(std::move(log));
  }
  return logs;
}

}  // namespace highwater::engine
