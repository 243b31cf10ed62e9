#include <fmt/core.h>

#include <string>
#include <utility>
#include <vector>

#include "client/admin/configs.h"
#include "workloads/own_log.h"
#include "workloads/tiering.h"

namespace highwater::sim {

namespace {

// Disables and enables tiering of a log whose records are all local, and then has local retention remove them. Since
// nothing was remote only while tiering was disabled, the log must start at 0 for ever.
class Switcher : public io::sim::Program, private OwnLog {
 public:
  Switcher(io::sim::Process& process, Workload& workload, Random random)
      : OwnLog(client_,
               {.name = fmt::format("w{}", workload.switchers++), .configs = {{"local.retention.bytes", "-2"}}}),
        client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  using Changes = std::vector<client::admin::ConfigChange>;

  void saw_start(Offset start, Offset /*floor_then*/) override {
    if (start > 0 && !may_be_disabled_late_)
      client_.check(fmt::format("{} begins at {}, although no record was deleted", topic(), start), Checker::acked);
  }

  io::Task<void> run() {
    std::int64_t switches = client_.random().between(1, 3);
    while (client_.writing()) {
      co_await client_.pause(1, 250);
      const bool there = co_await is_there();
      if (!there) continue;
      co_await write();
      if (switches == 0) {
        co_await read();
      } else if (client_.random().below(10) == 0) {
        co_await switch_off_and_on(--switches == 0);
      }
    }
    co_await read_at_last();
    client_.finished();
  }

  io::Task<void> switch_off_and_on(bool is_last) {
    Changes changes{{.key = "remote.storage.enable", .value = "false"},
                    {.key = "remote.log.delete.on.disable", .value = "true"}};
    const client::Certainty disabled = co_await change(changes);
    if (disabled == client::Certainty::unknown) may_be_disabled_late_ = true;
    co_await client_.pause(1, 2'000);
    changes = {{.key = "remote.storage.enable", .value = "true"}};
    if (is_last) changes.push_back({.key = "local.retention.bytes", .value = "1"});
    for (int attempt = 0; attempt < final_attempts_max; ++attempt) {
      const client::Certainty enabled = co_await change(changes);
      if (enabled == client::Certainty::written) break;
      co_await client_.between_attempts();
    }
  }

  io::Task<client::Certainty> change(const Changes& changes) {
    const client::admin::ConfigResource owner{client::admin::ConfigKind::topic, topic()};
    const auto answer = co_await client::admin::alter_config(client_.admin(), owner, changes);
    const client::Certainty certainty = certainty_of_change(answer);
    client_.after(certainty);
    co_return certainty;
  }

  bool may_be_disabled_late_ = false;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_switcher(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Switcher>(process, workload, random);
}

}  // namespace highwater::sim
