#include <fmt/core.h>

#include "workloads/own_log.h"

namespace highwater::sim {

namespace {

// Deletes records from the beginning of its log: what was acknowledged as deleted stays deleted, and what nobody asked
// to delete stays there.
class Trimmer : public io::sim::Program, private OwnLog {
 public:
  Trimmer(io::sim::Process& process, Workload& workload, Random random)
      : OwnLog(client_, {.name = fmt::format("d{}", workload.trimmers++)}), client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  void saw_start(Offset start, Offset floor_then) override {
    client_.check(client_.workload().bounds.glimpse(start_key(), start, floor_then));
  }

  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(1, 250);
      const bool there = co_await is_there();
      if (!there) continue;
      const std::uint64_t what = client_.random().below(8);
      if (what < 4) {
        co_await write();
      } else if (what < 6) {
        co_await trim();
      } else {
        co_await read();
      }
    }
    co_await read_at_last();
    client_.finished();
  }

  io::Task<void> trim() {
    if (acknowledged().empty()) co_return;
    Rising& bounds = client_.workload().bounds;
    const Offset floor = bounds.floor(start_key());
    const Offset last = acknowledged().rbegin()->first;
    if (last <= floor) co_return;
    const Offset target = client_.random().between(floor, last);
    bounds.asked(start_key(), target);
    const std::map<client::GroupPartition, Offset> below{{{topic(), 0}, target}};
    const auto start = co_await client::admin::single(
        client::admin::delete_records(client_.admin(), below, client::admin::Leaderless::fail));
    if (!start) {
      if (!start.error().from_broker() && !start.error().is_unsupported()) client_.after(client::Certainty::unknown);
      co_return;
    }
    client_.workload().history->count_acknowledged();
    if (*start < target) {
      client_.check(
          fmt::format("{}: records below {} were deleted, the log is said to start at {}", topic(), target, *start));
    }
    client_.check(bounds.read(start_key(), *start, floor));
  }

  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_trimmer(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Trimmer>(process, workload, random);
}

}  // namespace highwater::sim
