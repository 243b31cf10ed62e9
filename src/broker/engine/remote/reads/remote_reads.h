// One core's reads of remote segments, for fetches, share fetches and lookups by time. It is the core's RemoteReader
// for as long as it exists. Destroy it before its dependencies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "broker/engine/remote/reads/range_loader.h"
#include "broker/engine/replication/partition/remote_reader.h"

namespace highwater::engine {

class RemoteReads final : public RemoteReader {
 public:
  struct Deps {
    io::Reactor& reactor;
    Logger logger;
    HostedPartitions& partitions;
    const tiering::IndexSource& indexes;
    IndexCatchUp catch_up;
    RemoteStorage& storage;
    RemoteFetchQuota& quota;
    std::size_t cores = 1;
  };
  RemoteReads(Deps deps, const configs::TieringSettings& settings);
  ~RemoteReads();
  RemoteReads(const RemoteReads&) = delete;
  RemoteReads& operator=(const RemoteReads&) = delete;

  void configure(const configs::TieringSettings& settings);
  const RemoteReadCounters& counters() const { return counters_; }

  Result<RemoteRead, ErrorCode> try_read(const Partition& partition, const ReadLimits& limits,
                                         Isolation isolation) override;
  io::Future<OffsetResult> find_by_time(OffsetQuery query, Isolation isolation) override;
  std::optional<std::uint64_t> remote_bytes(const TopicPartition& partition) const override;
  bool has_failed_read(const TopicPartition& partition) const override { return failed_.has_any(partition); }
  Duration fetch_max_wait() const override { return fetch_max_wait_; }

 private:
  using Searched = Result<RemoteLog::TimeSearch, ErrorCode>;
  class SearchSlot;

  io::Task<void> answer_lookup(OffsetQuery query, Isolation isolation, io::Promise<OffsetResult> promise);
  io::Task<OffsetResult> look_up(OffsetQuery query, Isolation isolation, Instant deadline);
  io::Task<OffsetResult> look_up_largest(OffsetQuery query, Isolation isolation, Instant deadline);
  io::Task<Searched> search_until(OffsetQuery query, Offset from, Instant deadline);
  io::Task<void> search(OffsetQuery query, Offset from, io::Promise<Searched>& promise);
  io::Task<void> expire(Instant deadline, io::Promise<Searched>& promise);

  Deps deps_;
  Duration fetch_max_wait_;
  Duration lookup_timeout_;
  std::size_t searches_max_ = 1;
  std::size_t searches_ = 0;
  std::deque<io::Promise<io::Done>> waiting_searches_;
  RemoteReadCounters counters_;
  FaultLog faults_;
  RemoteLog log_;
  FailedReads failed_;
  RangeLoader ranges_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
