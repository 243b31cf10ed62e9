// Blocking admin calls about groups, with the wording of Apache's tools.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/admin/groups.h"
#include "client/admin/offsets.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {

using admin::GroupDescription;
using admin::GroupFilter;
using admin::GroupOffsets;
using admin::ListedGroup;
using admin::MemberDescription;

// Types are capitalized: "Classic", "Consumer".
Outcome<std::vector<ListedGroup>> list_groups(Session& session, const GroupFilter& filter);
// Refuses a group whose members are not consumers.
Outcome<GroupDescription> describe_group(Session& session, const std::string& group);
// The last committed offsets, without waiting for open transactions.
Outcome<GroupOffsets> committed_offsets(Session& session, const std::string& group);
// The same two for many groups, with requests per coordinator.
template <class Value>
using ByGroup = std::map<std::string, Outcome<Value>>;
ByGroup<GroupDescription> describe_each_group(Session& session, const std::vector<std::string>& groups);
ByGroup<GroupOffsets> committed_offsets_of_each(Session& session, const std::vector<std::string>& groups);
Outcome<void> delete_group(Session& session, const std::string& group);

// Runs an admin call about many groups. `name` is as for Session::call().
template <class Value>
ByGroup<Value> call_for_groups(Session& session, std::string_view name,
                               io::Task<admin::Results<std::string, Value>> task) {
  ByGroup<Value> outcomes;
  for (auto& [group, result] : session.wait(std::move(task)))
    outcomes.emplace(
        group, result ? Outcome<Value>(std::move(*result)) : std::unexpected(session.refusal(result.error(), name)));
  return outcomes;
}

}  // namespace highwater::tools
