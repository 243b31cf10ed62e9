#include "broker/server/handlers/describe_diagnostics.h"

#include <utility>

#include "broker/server/network/authorizer.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/node_status.h"
#include "common/io/on_worker.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/activity/report_json.h"
#include "common/protocol/activity/trim.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"

namespace highwater::server {
namespace {

constexpr std::size_t reported_clients_max = 1000;
// The log matters most when a core hangs, so it is sent without the metrics then.
constexpr Duration scrape_time_max = Duration::from_seconds(4);
constexpr Duration scrape_poll_interval = Duration::from_ms(10);

// Runs on the worker, so it owns all that it reads.
class ActivityEncoder {
 public:
  ActivityEncoder(ActivityParts parts, const RequestContext& context)
      : parts_(std::move(parts)),
        image_(context.image),
        principal_(context.peer.principal.text()),
        host_(acl_host(context.peer)),
        groups_(context.peer.principal.groups) {
    const int percent = context.doors.status != nullptr ? context.doors.status->host().throttled_percent->load() : 0;
    if (percent >= activity::throttled_percent_min) throttled_.push_back({context.doors.settings->node_id, percent});
    if (context.doors.authorizer == nullptr) return;
    policy_ = context.doors.authorizer->policy();
    groups_grant_ = context.doors.authorizer->node_without_groups() == no_node;
  }

  void run() {
    activity::Report report;
    report.throttled_brokers = throttled_;
    for (const auto& part : std::exchange(parts_, {})) {
      report += *part;
      if (report.clients.size() > 4 * reported_clients_max) activity::trim(report, 2 * reported_clients_max);
    }
    activity::trim(report, reported_clients_max);
    if (policy_ != nullptr) hide_names(report);
    text = activity::to_json(report).dump();
  }

  std::string text;

 private:
  void hide_names(activity::Report& report) const {
    const access::Subject subject{principal_, host_, groups_.get(), groups_grant_};
    const auto hides = [&](Resource resource, std::string_view name) {
      // The ACLs of a name that was cut are unknown.
      const bool is_hidden =
          name.size() >= ClientUsage::name_bytes_max ||
          !access::decide(*policy_, image_->acl_index(), subject, {Operation::describe, resource, name}).allowed;
      report.has_hidden_names |= is_hidden;
      return is_hidden;
    };
    const auto hides_partition = [&](const auto& each) { return hides(Resource::topic, each.first.topic); };
    std::erase_if(report.partitions, hides_partition);
    for (auto& [key, client] : report.clients) {
      std::erase_if(client.partitions, hides_partition);
      std::erase_if(client.topics, [&](const auto& each) { return hides(Resource::topic, each.first); });
      const auto hides_group = [&](const auto& each) { return hides(Resource::group, each.first); };
      std::erase_if(client.groups, hides_group);
      std::erase_if(client.rebalances, hides_group);
    }
    for (activity::SlowRequest& request : report.slow_requests)
      if (!request.partition.topic.empty() && hides(Resource::topic, request.partition.topic)) request.partition = {};
  }

  ActivityParts parts_;
  std::vector<activity::ThrottledBroker> throttled_;
  metadata::ImageHandle image_;
  std::string principal_;
  std::string host_;
  access::GroupsHandle groups_;
  std::shared_ptr<const access::Policy> policy_;  // null: everything is allowed
  bool groups_grant_ = false;
};

io::Task<void> add_process_report(ProcessSource& process, io::Reactor& reactor,
                                  messages::DescribeClusterResponse& response) {
  const auto scrape = process.scrape();
  const Instant deadline = reactor.now() + scrape_time_max;
  while (!scrape->is_done && reactor.now() < deadline)
    co_await reactor.sleep_until(reactor.now() + scrape_poll_interval);
  response.release = wire::Text(process.release());
  response.log = wire::Blob(as_bytes(process.recent_log()));
  response.metrics =
      wire::Blob(as_bytes(scrape->is_done ? std::string_view(scrape->text) : "# The scrape timed out.\n"));
}

}  // namespace

io::Task<api::ErrorCode> describe_diagnostics(const messages::DescribeClusterRequest& request, RequestContext& context,
                                              messages::DescribeClusterResponse& response) {
  const Duration window = Duration::from_ms(request.activity_window_ms);
  CoreActivity* const core = context.doors.activity;
  if (core == nullptr || (window == Duration{} && !request.include_diagnostics)) co_return api::ErrorCode::none;
  if (window < Duration{}) co_return api::ErrorCode::invalid_request;
  const Operation needed = request.include_diagnostics ? Operation::alter : Operation::describe;
  if (!context.allows(needed, Resource::cluster, cluster_resource))
    co_return api::ErrorCode::cluster_authorization_failed;
  context.requested_wait = unlimited_wait;
  if (window > Duration{}) {
    ActivityParts parts = co_await core->node().read_activity(core->core(), context.peer.listener->kind, window);
    const auto encoder = std::make_shared<ActivityEncoder>(std::move(parts), context);
    co_await io::on_worker(*context.doors.reactor, encoder, &ActivityEncoder::run);
    response.activity = wire::Blob(as_bytes(encoder->text));
  }
  ProcessSource* const process = core->node().process;
  if (request.include_diagnostics && process != nullptr)
    co_await add_process_report(*process, *context.doors.reactor, response);
  co_return api::ErrorCode::none;
}

}  // namespace highwater::server
