#include <string>
#include <utility>

#include "client/consumer/fetched_records.h"
#include "client/consumer/fetcher.h"
#include "workloads/workload.h"

namespace highwater::sim {

namespace {

// Follows the topics of transactors while their transactions come and end. Small fetches: many begin in the middle of a
// transaction.
class CommittedReader : public io::sim::Program {
 public:
  CommittedReader(io::sim::Process& process, Workload& workload, Random random)
      : reactor_(&process.reactor(0)),
        workload_(&workload),
        cluster_(*reactor_, cluster_options(workload, Duration::from_seconds(3))),
        consumer_(cluster_, options(random)),
        tasks_(reactor_->ready()) {
    tasks_.spawn(run());
  }

 private:
  static client::FetchOptions options(Random& random) {
    client::FetchOptions options;
    options.wait_ms_max = static_cast<std::int32_t>(random.between(10, 1'000));
    options.partition_bytes_max = static_cast<std::int32_t>(random.between(100, 2'000));
    options.isolation = client::Isolation::read_committed;
    return options;
  }

  io::Task<void> run() {
    while (workload_->transacted.empty()) co_await reactor_->sleep_until(reactor_->now() + Duration::from_ms(100));
    for (const Place& place : workload_->transacted) consumer_.assign(place.topic, place.partition, 0);
    while (!workload_->audited) {
      const client::FetchResult result = co_await consumer_.poll();
      for (const auto& fetched : result.fetched) take(fetched);
    }
  }

  void take(const client::FetchedBatches& fetched) {
    const Place place{fetched.topic, fetched.partition};
    client::FetchedRecords reader(fetched, &workload_->shelf);
    for (;;) {
      const auto next = reader.next();
      if (!next.has_value() || !next->has_value()) return;
      const records::Record& record = (*next)->record;
      const std::string value(record.value.bytes.begin(), record.value.bytes.end());
      const auto wrong = workload_->atomic.read(place, record.offset, value);
      if (wrong.has_value()) workload_->history->violation(Checker::transactions, "at once: " + *wrong);
    }
  }

  io::sim::SimReactor* reactor_;
  Workload* workload_;
  client::Cluster cluster_;
  client::Fetcher consumer_;
  io::TaskGroup tasks_;
};

}  // namespace

std::unique_ptr<io::sim::Program> make_committed_reader(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<CommittedReader>(process, workload, random);
}

}  // namespace highwater::sim
