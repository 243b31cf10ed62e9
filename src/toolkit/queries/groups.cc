#include "toolkit/queries/groups.h"

#include <fmt/format.h>

#include "client/admin/committed_offsets.h"

namespace highwater::tools {
namespace {

Outcome<GroupDescription> if_of_consumers(const std::string& group, Outcome<GroupDescription> found) {
  if (found && !found->protocol.empty() && found->protocol != "consumer")
    return thrown("java.lang.IllegalArgumentException",
                  fmt::format("GroupId {} is not a consumer group ({}).", group, found->protocol));
  return found;
}

}  // namespace

Outcome<std::vector<ListedGroup>> list_groups(Session& session, const GroupFilter& filter) {
  auto groups = session.call("findAllBrokers", admin::list_groups(session.admin(), filter));
  if (!groups && groups.error().type != terse_type && session.cluster().brokers().empty())
    return thrown("org.apache.kafka.common.KafkaException", "Failed to find brokers to send ListGroups",
                  groups.error());
  if (!groups) return groups;
  for (ListedGroup& group : *groups)
    if (!group.type.empty() && group.type[0] >= 'a') group.type[0] = static_cast<char>(group.type[0] - 'a' + 'A');
  return groups;
}

Outcome<GroupDescription> describe_group(Session& session, const std::string& group) {
  return if_of_consumers(group, session.call("describeConsumerGroups", admin::describe_group(session.admin(), group)));
}

ByGroup<GroupDescription> describe_each_group(Session& session, const std::vector<std::string>& groups) {
  auto described = call_for_groups(session, "describeConsumerGroups",
                                   admin::describe_groups(session.admin(), {groups.begin(), groups.end()}));
  for (auto& [group, found] : described) found = if_of_consumers(group, std::move(found));
  return described;
}

ByGroup<GroupOffsets> committed_offsets_of_each(Session& session, const std::vector<std::string>& groups) {
  return call_for_groups(session, "listConsumerGroupOffsets",
                         admin::list_committed_offsets(session.admin(), {groups.begin(), groups.end()}));
}

Outcome<GroupOffsets> committed_offsets(Session& session, const std::string& group) {
  return session.call("listConsumerGroupOffsets",
                      admin::list_group_offsets(session.admin(), group, client::Stability::any));
}

Outcome<void> delete_group(Session& session, const std::string& group) {
  return session.call("deleteConsumerGroups", admin::delete_group(session.admin(), group));
}

}  // namespace highwater::tools
