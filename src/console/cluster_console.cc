#include "console/cluster_console.h"

#include <functional>
#include <utility>

#include "console/record_routes.h"

namespace highwater::console {
namespace {

constexpr std::size_t registry_index = 0, connect_index = 1;

std::vector<Upstream> read_upstreams(services::Context& context, const Mount& mount) {
  std::vector<Upstream> upstreams;
  upstreams.emplace_back(context, mount, "registry", "Schema Registry", "schema.registry.", "/config");
  upstreams.emplace_back(context, mount, "connect", "Connect", "connect.", "/connectors");
  upstreams.emplace_back(context, mount, "sql", "The SQL server", "ksql.", "/status");
  return upstreams;
}

}  // namespace

ClusterConsole::ClusterConsole(services::Context& context, Mount mount)
    : api_(context, std::move(mount)),
      balancing_(api_, context.runtime()),
      traffic_(context, api_.clients()),
      upstreams_(read_upstreams(context, api_.mount())),
      schemas_(context, upstreams_[registry_index]),
      background_(context.runtime().create_task([this] { return sample_and_expire(); })) {
  add_cluster_routes(api_, upstreams_);
  add_topic_routes(api_, upstreams_);
  add_partition_routes(api_);
  add_group_routes(api_);
  add_share_and_streams_routes(api_);
  add_security_routes(api_);
  add_record_routes(api_, schemas_);
  api_.add("GET", "/session", std::bind_front(&ClusterConsole::get_session, this));
  api_.add("GET", "/traffic", std::bind_front(&ClusterConsole::get_traffic, this), {.parameters = "after"});
  api_.add("GET", "/topics/{name}/traffic", std::bind_front(&ClusterConsole::get_topic_traffic, this));
  api_.add("GET", "/group/lag-history", std::bind_front(&LagHistory::get, &traffic_.lags()), {.parameters = "id"});
  // Each service checks its own parameters and members.
  for (const Upstream& upstream : upstreams_)
    context.router().add_async("*", upstream.path() + "/{path...}",
                               [this, &upstream](const http::ExchangePtr& exchange) {
                                 upstream.forward(api_.sessions(), upstreams_[connect_index], *exchange);
                               },
                               {.run = http::Run::thread, .access = http::Access::open, .accepts = {"*", "*"}});
}

void ClusterConsole::evict_idle() {
  api_.clients().close_unused();
  schemas_.clear();
}

void ClusterConsole::stop() {
  traffic_.cancel();
  background_.stop();
  balancing_.stop();
}

kafka::Milliseconds ClusterConsole::sample_and_expire() {
  traffic_.sample();
  api_.clients().close_idle();
  return kafka::Milliseconds(traffic_.interval().ms());
}

Reply ClusterConsole::get_session(Call& call) const {
  Json configured = Json::object();
  for (const Upstream& upstream : upstreams_) configured.add(upstream.name(), upstream.is_configured());
  const services::User& user = *call.caller.user;
  return Json::object({{"user", user.is_anonymous() ? Json() : Json(user.principal())},
                       {"read_only", mount().is_read_only},
                       {"services", configured}});
}

// The console collects these figures with its own credentials, so it has to check the caller's rights itself.
Reply ClusterConsole::get_traffic(Call& call) {
  const std::int64_t after = call.input.query_integer("after", non_negative).value_or(0);
  if (call.input.failed()) return call.input.error();
  const auto allowed = call.caller.user->may({api::AclOperation::describe, api::AclResource::cluster});
  if (!allowed) return refuse(503, allowed.error().text);
  if (!*allowed) return refuse(403, "The charts need DESCRIBE on the cluster.");
  return traffic_.history(after);
}

// Who may describe a topic may also see its offsets grow.
Reply ClusterConsole::get_topic_traffic(Call& call) {
  HW_ASSIGN(const kafka::TopicFacts topic, call.topic(call.request.parameter("name")));
  return traffic_.topic_history(topic.name);
}

}  // namespace highwater::console
