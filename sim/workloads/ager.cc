#include <fmt/core.h>

#include "client/consumer/fetcher.h"
#include "workloads/own_log.h"

namespace highwater::sim {

namespace {

// How wrong the wall clock of a client may be beside the node's, which decides what is old.
constexpr Duration clocks_apart = Duration::from_ms(3'200);
// What a record of one batch takes beside its value, at most.
constexpr std::uint64_t overhead_max = 100;

// Has its log cut by retention, by size or by age: no record goes that is young enough, or without which the log would
// be smaller than it may be; what went never comes back; and in a healed world the log comes to its bound.
class Ager : public io::sim::Program, private OwnLog {
 public:
  Ager(io::sim::Process& process, Workload& workload, Random random)
      : Ager(process, workload, random, Limits{random}) {}

 private:
  struct Limits {
    explicit Limits(Random& random)
        : by_size(random.below(2) == 0),
          bytes(random.between(1'000, 30'000)),
          age(Duration::from_ms(random.between(4'000, 10'000))),
          segment_bytes(random.between(1'000, 8'000)),
          delete_delay_ms(random.below(2) == 0 ? 0 : random.between(0, 5'000)) {}

    std::vector<std::pair<std::string, std::string>> configs() const {
      return {{by_size ? "retention.bytes" : "retention.ms", fmt::format("{}", by_size ? bytes : age.ms())},
              {"internal.segment.bytes", fmt::format("{}", segment_bytes)},
              {"file.delete.delay.ms", fmt::format("{}", delete_delay_ms)}};
    }

    bool by_size;
    std::int64_t bytes;
    Duration age;
    std::int64_t segment_bytes;
    std::int64_t delete_delay_ms;
  };

  Ager(io::sim::Process& process, Workload& workload, Random random, Limits limits)
      : OwnLog(client_, {.name = fmt::format("o{}", workload.agers++), .configs = limits.configs()}),
        limits_(limits),
        client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(1, 250);
      const bool there = co_await is_there();
      if (!there) continue;
      const std::uint64_t what = client_.random().below(8);
      if (what < 6) {
        co_await write();
      } else {
        co_await read();
      }
    }
    co_await read_at_last();
    if (was_there()) co_await see_it_within_bounds();
    client_.finished();
  }

  void saw_start(Offset start, Offset floor_then) override {
    client_.check(client_.workload().bounds.watch(start_key(), start, floor_then), Checker::acked);
    if (start == 0) return;
    if (limits_.by_size) {
      const std::uint64_t left = bytes_from(start, overhead_max) + bytes_in_doubt();
      if (left >= static_cast<std::uint64_t>(limits_.bytes)) return;
      return client_.check(fmt::format("{} begins at {} and has {} bytes left, of {} that it may keep", topic(), start,
                                       left, limits_.bytes),
                           Checker::acked);
    }
    const auto after = acknowledged().lower_bound(start);
    if (after == acknowledged().begin()) return;
    const auto& [offset, sent] = *std::prev(after);
    const Duration age = client_.now() - sent.at;
    if (age + clocks_apart > limits_.age) return;
    client_.check(fmt::format("{} offset {} is gone after {} ms, of {} that it may stay", topic(), offset, age.ms(),
                              limits_.age.ms()),
                  Checker::acked);
  }

  std::uint64_t bytes_from(Offset start, std::uint64_t overhead) const {
    std::uint64_t sum = 0;
    for (auto at = acknowledged().lower_bound(start); at != acknowledged().end(); ++at)
      sum += at->second.value.size() + overhead;
    return sum;
  }

  io::Task<void> see_it_within_bounds() {
    bool bounded = false;
    for (int attempt = 0; attempt < final_attempts_max && !bounded; ++attempt) {
      client::Fetcher consumer(client_.cluster(), {.wait_ms_max = 50});
      const Offset floor = client_.workload().bounds.floor(start_key());
      const auto start = co_await consumer.offset_for(topic(), 0, client::earliest_timestamp);
      if (start.has_value()) {
        saw_start(*start, floor);
        const std::int64_t most = limits_.by_size ? limits_.bytes + limits_.segment_bytes : 0;
        bounded = static_cast<std::int64_t>(bytes_from(*start, 0)) <= most;
      }
      if (!bounded) co_await client_.between_attempts();
    }
    if (!bounded) client_.check("in a healed world: " + topic() + " keeps what is due", Checker::answered);
  }

  Limits limits_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_ager(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Ager>(process, workload, random);
}

}  // namespace highwater::sim
