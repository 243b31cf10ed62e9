#include "broker/engine/replication/replica_manager/log_flusher.h"

#include <utility>

namespace highwater::engine {

namespace {

constexpr std::size_t logs_per_slice = 1000;  // between yields (rule L1)
// Per log. Less than this is quick to recover and not worth a sync.
constexpr std::uint64_t unsynced_bytes_max = std::uint64_t{1} << 20;

}  // namespace

LogFlusher::LogFlusher(io::Reactor& reactor, HostedPartitions& partitions, WrittenBytes& written)
    : reactor_(reactor), partitions_(partitions), written_(written), tasks_(reactor.ready()) {}

void LogFlusher::when_written(std::uint64_t bytes, Reply<io::Done> reply) {
  reply_.emplace(std::move(reply));
  written_.when_more(bytes, *this);
}

void LogFlusher::on_written() {
  Reply<io::Done> reply = std::move(*reply_);
  reply_.reset();
  tasks_.spawn(sync_logs(std::move(reply)));
}

io::Task<void> LogFlusher::sync_logs(Reply<io::Done> reply) {
  const auto& all = partitions_.all();
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end();) {
    const TopicPartition id = at->first;
    HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
    if (hosted != nullptr && hosted->is_online() &&
        hosted->partition->store().segments().unsynced_bytes() > unsynced_bytes_max &&
        !hosted->partition->store().disk().is_stalled) {
      hosted->users.begin();
      co_await hosted->partition->store().sync_behind();
      hosted->users.end();
    }
    if (++visited == logs_per_slice) {
      co_await reactor_.sleep_until(reactor_.now());
      visited = 0;
    }
    at = all.upper_bound(id);
  }
  reply.complete({});
}

}  // namespace highwater::engine
