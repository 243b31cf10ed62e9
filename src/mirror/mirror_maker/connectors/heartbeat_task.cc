// Writes a record to the target's topic `heartbeats` at each interval, even if the connector is not enabled.
#include <utility>

#include "common/foundation/base/try.h"
#include "mirror/clusters/topics.h"
#include "mirror/mirror_maker/connectors/formats.h"
#include "mirror/mirror_maker/connectors/tasks.h"

namespace highwater::connect::mirror_maker {
namespace {

class HeartbeatTask final : public SourceTask {
 public:
  HeartbeatTask(const Config& config, Schedule schedule) : policy_(config), schedule_(schedule) {}

  TaskResult<> poll(SourceBatch& batch) override {
    if (schedule_.is_due()) {
      schedule_.restart();
      const std::int64_t time_ms = io::read_wall().ms;
      batch.records.push_back(to_record(std::string(heartbeats_topic),
                                        encode_heartbeat(policy_.source(), policy_.target(), time_ms), time_ms));
    }
    batch.idle_time = schedule_.time_left();
    return {};
  }

 private:
  ReplicationPolicy policy_;
  Schedule schedule_;
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_heartbeat_task(const Config& config, SourceContext& context) {
  const Schedule schedule(config, "emit.heartbeats");
  if (!schedule.is_enabled()) return std::make_unique<IdleTask>();
  HW_ASSIGN(kafka::Admin admin, mirroring::open_admin(config, kafka_context(context), Side::target));
  const auto created = mirroring::ensure_compacted_topic(admin, std::string(heartbeats_topic),
                                                         config.integer("heartbeats.topic.replication.factor"));
  if (!created) return mirroring::cluster_error(Side::target, created.error());
  return std::make_unique<HeartbeatTask>(config, schedule);
}

}  // namespace highwater::connect::mirror_maker
