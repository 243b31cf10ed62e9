#include "console/topic_use.h"

#include <fmt/core.h>

#include <set>
#include <utility>

#include "console/confirmation.h"
#include "service/host/cluster_user.h"
#include "toolkit/usage/admin/survey.h"

namespace highwater::console {
namespace {

constexpr std::size_t neighbours_max = 3;  // for each use

Outcome<usage::UseMap> survey_topic(const std::vector<Upstream>& upstreams, const Call& call,
                                    const std::string& topic) {
  return checked(usage::survey(call.admin(), services_of(upstreams, call.caller), topic));
}

Json neighbours_json(const usage::Use& use, const std::string& topic) {
  const usage::Role wanted = use.role == usage::Role::writes ? usage::Role::reads : usage::Role::writes;
  std::set<std::string_view> names;
  for (const usage::TopicRole& other : use.dependent->topics)
    if (other.role == wanted && other.topic != topic) names.insert(other.topic);
  Json first = Json::array();
  for (const std::string_view name : names)
    if (first.size() < neighbours_max) first.push(name);
  return Json::object({{"kind", usage::name_of(use.dependent->kind)},
                       {"name", use.dependent->name},
                       {"role", usage::name_of(use.role)},
                       {"topics", first},
                       {"count", names.size()}});
}

}  // namespace

Reply get_topic_uses(const std::vector<Upstream>& upstreams, Call& call) {
  HW_ASSIGN(const kafka::TopicFacts topic, call.topic(call.request.parameter("name")));
  HW_ASSIGN(const usage::UseMap map, survey_topic(upstreams, call, topic.name));
  Json reply = map.to_json(topic.name);
  Json& neighbours = reply.add("neighbours", Json::array());
  for (const usage::Use& use : map.uses_of(topic.name))
    if (use.role != usage::Role::needs && !use.dependent->is_hidden) neighbours.push(neighbours_json(use, topic.name));
  return reply;
}

Outcome<void> require_unused_or_confirmed(const std::vector<Upstream>& upstreams, const Call& call,
                                          const std::string& topic, api::AclOperation right, std::string_view loss) {
  const bool must_be_unused = call.request.query_flag("if_unused");
  if (is_confirmed(call.request) && !must_be_unused) return {};
  HW_TRY(call.topic(topic));
  const auto allowed = call.caller.user->may({right, api::AclResource::topic, topic});
  if (allowed && !*allowed)
    return refuse(403,
                  fmt::format("Not authorized: this needs {} on topic '{}'.", services::operation_name(right), topic));
  HW_ASSIGN(const usage::UseMap map, survey_topic(upstreams, call, topic));
  const usage::Verdict verdict = map.verdict_on(topic);
  if (verdict.is_unused()) return {};
  const std::string use = fmt::format("Topic '{}' {} in use: {}.", topic,
                                      verdict.state == usage::Verdict::State::in_use ? "is" : "may be", verdict.reason);
  if (must_be_unused) return refuse(409, use);
  return require_confirmation(call.request, fmt::format("{} {}", use, loss));
}

}  // namespace highwater::console
