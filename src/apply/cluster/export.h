// Reads a cluster into a state, with references in place of secrets.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "apply/cluster/targets.h"
#include "apply/file/findings.h"
#include "apply/file/state.h"

namespace highwater::declared {

struct Exporter {
  Targets& targets;
  State state = {};  // only what its scope covers
  Findings findings = {};

  // Notes "WHAT are left out, because WHY: NAMES", unless there are no names.
  void leave_out(std::string_view what, std::string_view why, const std::vector<std::string>& names);
  // Whether the user lacks the right to read `what`, which is then noted.
  template <class T, class E>
  bool is_denied(const std::expected<T, E>& result, std::string_view what) {
    if (result || !is_denial(result.error())) return false;
    findings.note("", std::string(what) + " are left out, because you may not describe them");
    return true;
  }
};

Result<void> export_defaults(Exporter& exporter);
Result<void> export_topics(Exporter& exporter);
Result<void> export_groups(Exporter& exporter);
Result<void> export_users(Exporter& exporter);
Result<void> export_acls(Exporter& exporter);
Result<void> export_quotas(Exporter& exporter);
// These need their service.
Result<void> export_schemas(Exporter& exporter);
Result<void> export_connectors(Exporter& exporter);
Result<void> export_sql(Exporter& exporter);

// A user who created something on one cluster need not exist on another, so only groups are exported as owners.
inline constexpr std::string_view user_owners_reason =
    "those owners are individual users, and only groups are exported as owners; whoever applies the file becomes the "
    "owner";

}  // namespace highwater::declared
