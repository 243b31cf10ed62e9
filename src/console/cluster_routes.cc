// The quorum, the brokers and their clients.
#include <fmt/format.h>

#include "client/internal/console.h"
#include "console/api.h"
#include "console/config_routes.h"
#include "console/health_routes.h"
#include "toolkit/activity/summary.h"

namespace highwater::console {
namespace {

Reply get_quorum(Call& call) {
  HW_ASSIGN(const auto quorum, checked(call.admin_without_retries().describe_quorum()));
  Json voters = Json::array();
  for (const auto& voter : quorum.voters) voters.push(Json::object({{"id", voter.id}, {"log_end", voter.log_end}}));
  return Json::object({{"leader", quorum.leader},
                       {"epoch", quorum.epoch},
                       {"high_watermark", quorum.high_watermark},
                       {"voters", voters}});
}

Reply get_directories(Call& call) {
  HW_ASSIGN(const NodeId id, broker_id(call.request.parameter("name")));
  HW_ASSIGN(const auto directories,
            checked(call.admin_without_retries("Describing log directories").describe_log_directories(id)));
  Json list = Json::array();
  for (const auto& directory : directories) {
    std::int64_t bytes = 0;
    for (const auto& log : directory.logs) bytes += log.bytes;
    list.push(Json::object({{"path", directory.path},
                            {"online", !directory.error},
                            {"logs", directory.error ? Json() : Json(directory.logs.size())},
                            {"bytes", directory.error ? Json() : Json(bytes)},
                            {"total_bytes", directory.total_bytes},
                            {"usable_bytes", directory.usable_bytes}}));
  }
  return list;
}

Reply get_clients(Call& call) {
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  auto summary = body.wait(activity::ask_summary(body.handle()));
  if (const std::string_view reason = summary ? "" : activity::refusal_text(summary.error()); !reason.empty())
    return refuse(summary.error().is_unsupported() ? 501 : 403, std::string(reason));
  return checked(body.convert("Listing the clients", std::move(summary)));
}

}  // namespace

void add_cluster_routes(Api& api, const std::vector<Upstream>& upstreams) {
  api.add("GET", "/clients", get_clients);
  api.add("GET", "/quorum", get_quorum);
  api.add("GET", "/brokers/{name}/directories", get_directories);
  add_config_routes(api, upstreams);
  add_health_routes(api, upstreams);
}

}  // namespace highwater::console
