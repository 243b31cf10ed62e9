#include <fmt/core.h>

#include "client/admin/configs.h"
#include "client/admin/offsets.h"
#include "client/admin/share_groups.h"
#include "workloads/admin_client.h"
#include "workloads/dead_letter_audit.h"
#include "workloads/share_and_streams.h"

namespace highwater::sim {
namespace {

class ShareObserver : public io::sim::Program {
 public:
  ShareObserver(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  static constexpr int calm_looks = 3;  // in a row, because writers may still finish

  io::Task<void> run() {
    Sharing& sharing = client_.workload().sharing;
    co_await configure_group();
    sharing.is_configured = true;
    if (sharing.has_dead_letters && !sharing.brokers_create_topic) co_await create_dead_letter_topic(client_);
    while (client_.writing()) co_await client_.between_attempts();
    int calm = 0;
    std::optional<std::string> missing;
    for (int attempt = 0; attempt < final_attempts_max && calm < calm_looks; ++attempt) {
      missing = co_await unfinished();
      calm = missing ? 0 : calm + 1;
      co_await client_.between_attempts();
    }
    if (!missing && sharing.has_dead_letters) missing = co_await audit_dead_letters();
    if (missing) client_.check("in a healed cluster: " + *missing, Checker::groups);
    sharing.is_finished = true;
    client_.finished();
  }

  // Every broker must know the setting before a member fetches from it.
  io::Task<void> configure_group() {
    namespace admin = client::admin;
    const admin::ConfigResource group{admin::ConfigKind::group, share_group};
    std::vector<admin::ConfigChange> changes = {{"share.auto.offset.reset", "earliest"}};
    const Sharing& sharing = client_.workload().sharing;
    if (sharing.has_dead_letters) changes.push_back({"errors.deadletterqueue.topic.name", dead_letter_topic});
    if (sharing.copies_records) changes.push_back({"errors.deadletterqueue.copy.record.enable", "true"});
    for (;;) {
      const admin::Status altered = co_await admin::alter_config(client_.admin(), group, changes);
      co_await client_.between_attempts();
      if (altered) co_return;
    }
  }

  io::Task<std::optional<std::string>> unfinished() {
    namespace admin = client::admin;
    admin::Partitions partitions;
    for (const Place& place : client_.workload().places) partitions.insert({place.topic, place.partition});
    const auto ends = co_await admin::list_offsets(client_.admin(), partitions, -1, admin::Leaderless::fail);
    const std::string group = share_group;
    auto offsets = co_await admin::list_share_group_offsets(client_.admin(), group);
    if (!offsets || !admin::first_error(ends)) co_return "the offsets of the share group cannot be read";
    for (const auto& [partition, end] : ends) {
      if (auto wrong = client_.workload().sharing.history.unfinished(partition, *end)) co_return wrong;
      const std::optional<std::int64_t> lag = (*offsets)[partition].lag;
      if (*end > 0 && lag != 0) co_return fmt::format("{} has the lag {}", partition.text(), lag.value_or(-1));
    }
    co_return std::nullopt;
  }

  // The lag is 0, so no record is archiving any more.
  io::Task<std::optional<std::string>> audit_dead_letters() {
    std::optional<std::string> unread;
    for (int attempt = 0; attempt < final_attempts_max; ++attempt) {
      unread = co_await read_dead_letters(client_);
      if (!unread) co_return client_.workload().sharing.history.lost_dead_letter();
      co_await client_.between_attempts();
    }
    co_return unread;
  }

  AdminClient client_;
};

}  // namespace

std::unique_ptr<io::sim::Program> make_share_observer(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<ShareObserver>(process, workload, random);
}

}  // namespace highwater::sim
