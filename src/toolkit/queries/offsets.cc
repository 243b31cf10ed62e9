#include "toolkit/queries/offsets.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/admin/offsets.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {

Outcome<FoundOffsets> ask_offsets(Session& session, const PartitionNames& partitions, std::int64_t time) {
  const auto results = session.wait(admin::list_offsets(session.admin(), partitions, time, admin::Leaderless::fail));
  FoundOffsets found;
  bool reached = results.empty();
  for (const auto& [partition, offset] : results) {
    reached = reached || offset || offset.error().from_broker();
    found[partition] = offset ? Outcome<Offset>(*offset)
                              : std::unexpected(session.refusal(offset.error(), "listOffsets", partition.topic));
  }
  if (!reached) return std::unexpected(found.begin()->second.error());
  return found;
}

Outcome<Offsets> ask_all_offsets(Session& session, const PartitionNames& partitions, std::int64_t time) {
  const auto results = session.wait(admin::list_offsets(session.admin(), partitions, time, admin::Leaderless::wait));
  const Outcome<void> status = session.check("listOffsets", results);
  if (!status) return std::unexpected(status.error());
  Offsets offsets;
  for (const auto& [partition, offset] : results) offsets[partition] = *offset;
  return offsets;
}

Outcome<Offsets> available_offsets(Session& session, const PartitionNames& partitions, OffsetTime time) {
  const Outcome<FoundOffsets> found = ask_offsets(session, partitions, std::to_underlying(time));
  if (!found) return std::unexpected(found.error());
  Offsets offsets;
  std::map<std::string, std::vector<std::string>> by_cause;
  for (const auto& [partition, offset] : *found) {
    if (offset) {
      offsets[partition] = *offset;
    } else {
      const bool leaderless = offset.error().code == api::ErrorCode::leader_not_available;
      by_cause[leaderless ? "no leader" : offset.error().text].push_back(partition.text());
    }
  }
  for (const auto& [cause, names] : by_cause)
    complain("The log offsets of {} are unknown: {}\n", fmt::join(names, ", "), cause);
  return offsets;
}

}  // namespace highwater::tools
