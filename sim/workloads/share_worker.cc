#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <vector>

#include "client/share/share_consumer.h"
#include "workloads/admin_client.h"
#include "workloads/share_and_streams.h"

namespace highwater::sim {
namespace {

using client::AcknowledgeType;

constexpr Offset poison_every = 97;  // these records are always released
constexpr Duration clock_drift_max = Duration::from_ms(20);

class ShareWorker : public io::sim::Program, private client::ShareSink {
 public:
  ShareWorker(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  using Position = std::pair<client::GroupPartition, Offset>;

  Sharing& sharing() { return client_.workload().sharing; }

  io::Task<void> run() {
    while (!sharing().is_configured) co_await client_.pause(50, 500);
    while (!sharing().is_finished) {
      co_await live();
      co_await client_.pause(10, 1'000);
    }
    client_.finished();
  }

  void start_consumer() {
    Random& random = client_.random();
    consumer_ = std::make_unique<client::ShareConsumer>(
        client_.cluster(), client::ShareOptions{.group = share_group,
                                                .acknowledgement = client::AcknowledgementMode::explicit_calls,
                                                .acquire = static_cast<client::AcquireMode>(random.below(2)),
                                                .poll_records_max = static_cast<std::int32_t>(random.between(5, 200)),
                                                .wait_ms_max = static_cast<std::int32_t>(random.between(20, 400)),
                                                .call_timeout = Duration::from_seconds(5)});
    consumer_->on_acknowledged([this](const client::AcknowledgementResult& result) { record_result(result); });
    std::vector<std::string> topics;
    for (const Place& place : client_.workload().places) topics.push_back(place.topic);
    consumer_->subscribe(std::move(topics));
  }

  // The group must still get every record afterwards.
  bool reports_injected_damage(api::ErrorCode code) {
    return code == api::ErrorCode::corrupt_message &&
           std::ranges::count(client_.workload().scenario->faults, FaultKind::store_damage, &FaultRule::kind) > 0;
  }

  io::Task<void> live() {
    start_consumer();
    const Instant end = client_.now() + Duration::from_ms(client_.random().between(1'000, 15'000));
    const auto is_over = [&] { return sharing().is_finished || (client_.writing() && client_.now() >= end); };
    while (!is_over()) {
      polled_.clear();
      const auto count = co_await consumer_->poll(*this, client_.reactor().now() + Duration::from_ms(300));
      if (!count && !reports_injected_damage(count.error().cause.code))
        client_.check(fmt::format("a share consumer failed: {} ({})", count.error().text,
                                  api::error_name(count.error().cause.code)),
                      Checker::groups);
      if (!count || is_over()) break;
      if (!polled_.empty()) co_await process_records();
    }
    // Otherwise it crashes, with records in hand and acknowledgements in flight.
    if (sharing().is_finished || client_.random().below(2) == 0) (void)co_await consumer_->close();
    consumer_.reset();
  }

  io::Task<void> process_records() {
    const bool stalls = client_.writing() && client_.random().below(60) == 0;
    const std::int64_t longest_ms = stalls ? 2 * sharing().lock_duration.ms() : 20;
    co_await client_.pause(0, longest_ms);
    for (const auto& [partition, offset] : polled_) {
      const AcknowledgeType type = draw_type(offset);
      if (is_final(type)) sharing().history.settling(partition, offset, verdict_of(type));
      if (const auto taken = consumer_->acknowledge(partition, offset, type); !taken)
        client_.check(taken.error().text, Checker::groups);
    }
    // In the third case the next fetch takes them along.
    const std::uint64_t how = client_.random().below(3);
    if (how == 0) consumer_->commit_async();
    if (how == 1) co_await consumer_->commit();
  }

  static bool is_final(AcknowledgeType type) {
    return type == AcknowledgeType::accept || type == AcknowledgeType::reject;
  }

  static ShareHistory::Verdict verdict_of(AcknowledgeType type) {
    return type == AcknowledgeType::accept ? ShareHistory::Verdict::accept : ShareHistory::Verdict::reject;
  }

  AcknowledgeType draw_type(Offset offset) {
    if (offset % poison_every == 0) return AcknowledgeType::release;
    constexpr std::array rare = {AcknowledgeType::release, AcknowledgeType::reject, AcknowledgeType::renew};
    const std::uint64_t draw = client_.random().below(40);
    if (sharing().has_dead_letters && draw >= 30) return AcknowledgeType::reject;
    return draw < rare.size() ? rare[draw] : AcknowledgeType::accept;
  }

  bool accept(const client::FetchedBatches& source, const client::FetchedRecord& fetched,
              const client::ShareDelivery& delivery) override {
    const Position position{{source.topic, source.partition}, fetched.record.offset};
    client_.workload().history->read({source.topic, source.partition}, position.second,
                                     as_text(fetched.record.value.bytes));
    const Duration age = client_.reactor().now() - delivery.requested + clock_drift_max;
    const Instant requested{client_.now().nanoseconds - age.nanoseconds};
    client_.check(
        sharing().history.delivered(position.first, position.second, delivery.count, requested, delivery.leader),
        Checker::groups);
    polled_.push_back(position);
    return true;
  }

  void record_result(const client::AcknowledgementResult& done) {
    using enum api::ErrorCode;
    ShareHistory& history = sharing().history;
    if (const auto leader = client_.cluster().leader(done.partition.topic, done.partition.index))
      history.saw_leader(done.partition, leader->epoch);
    const bool is_refused = !done.result && (done.result.error().is(invalid_record_state) ||
                                             done.result.error().is(share_session_not_found));
    if (!done.result && done.result.error().is(invalid_request))
      client_.check("an acknowledgement was refused as invalid", Checker::groups);
    for (const auto& [first, run] : done.acknowledgements.runs()) {
      for (Offset offset = first; is_final(run.type) && offset <= run.last; ++offset) {
        if (is_refused) history.refused(done.partition, offset, verdict_of(run.type));
        if (!done.result) continue;
        history.confirmed(done.partition, offset, done.node, client_.now());
        client_.workload().history->count_acknowledged();
      }
    }
  }

  std::vector<Position> polled_;
  std::unique_ptr<client::ShareConsumer> consumer_;
  AdminClient client_;  // last: its frames use all of the above
};

}  // namespace

std::unique_ptr<io::sim::Program> make_share_worker(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<ShareWorker>(process, workload, random);
}

void draw_share_settings(Workload& workload, configs::ConfigMap& changes, Random& draws) {
  const std::int64_t session_ms = draws.between(1'500, 6'000);
  workload.sharing.lock_duration = Duration::from_ms(draws.between(1'000, 4'000));
  changes["group.share.min.session.timeout.ms"] = "1000";
  changes["group.share.session.timeout.ms"] = std::to_string(session_ms);
  changes["group.share.min.heartbeat.interval.ms"] = "100";
  changes["group.share.heartbeat.interval.ms"] = std::to_string(session_ms / draws.between(3, 8));
  changes["group.share.min.record.lock.duration.ms"] = "1000";
  changes["group.share.record.lock.duration.ms"] = std::to_string(workload.sharing.lock_duration.ms());
  changes["group.share.delivery.count.limit"] = std::to_string(ShareHistory::delivery_limit);
  changes["group.share.partition.max.record.locks"] = std::to_string(draws.between(100, 1'000));
  changes["offsets.topic.num.partitions"] = std::to_string(draws.between(1, 3));
  changes["share.coordinator.state.topic.num.partitions"] = std::to_string(draws.between(1, 3));
  changes["share.coordinator.state.topic.replication.factor"] = std::to_string(workload.replication);
  changes["share.coordinator.state.topic.min.isr"] = "1";
  changes["share.coordinator.snapshot.update.records.per.snapshot"] = std::to_string(draws.between(1, 100));
  Sharing& sharing = workload.sharing;
  sharing.has_dead_letters = workload.scenario->dead_letters.high > 0;
  if (!sharing.has_dead_letters) return;
  sharing.copies_records = draws.below(4) != 0;
  sharing.brokers_create_topic = draws.below(2) == 0;
  changes["errors.deadletterqueue.auto.create.topics.enable"] = sharing.brokers_create_topic ? "true" : "false";
}

}  // namespace highwater::sim
