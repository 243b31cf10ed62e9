#include "toolkit/activity/slow_members.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "client/health/health.h"
#include "client/lag/lag_report.h"
#include "common/foundation/base/utf8.h"

namespace highwater::activity {
namespace {

namespace lag = client::lag;

constexpr std::int64_t late_ms_min = 10'000;
constexpr std::int64_t late_records_min = 10;
constexpr std::size_t reported_id_bytes = 256;  // the report cuts longer client ids

// A member that keeps up is still behind by the time between its commits, which is minutes for some sinks.
class CommitRates {
 public:
  CommitRates(const Report& report, const GroupLags& groups) : window_(report.window) {
    for (const auto& [key, client] : report.clients)
      for (const auto& [api, count] : client.requests)
        if (!key.is_others && api.ends_with("OffsetCommit")) clients_[key.client_id].commits += count;
    for (const auto& [id, group] : groups)
      for (const lag::Owner& member : group.members) ++clients_[reported_id(member)].members;
  }

  // An upper bound for the member that commits most often. Nothing if none has committed twice.
  std::optional<std::int64_t> interval_ms(const lag::GroupLag& group) const {
    std::uint64_t commits = 0;
    for (const lag::Owner& member : group.members) {
      const Tally& tally = clients_.at(reported_id(member));
      commits = std::max(commits, tally.commits / tally.members);
    }
    if (commits < 2) return std::nullopt;
    return static_cast<std::int64_t>(static_cast<std::uint64_t>(window_.ms()) / (commits - 1));
  }

 private:
  struct Tally {
    std::uint64_t commits = 0;
    std::uint64_t members = 0;
  };
  static std::string reported_id(const lag::Owner& member) { return member.client_id.substr(0, reported_id_bytes); }

  Duration window_;
  std::map<std::string, Tally> clients_;
};

// The count matters too, because records with event times are old as soon as they arrive.
bool is_late(const Report& report, const lag::MemberLag& member, std::int64_t late_ms) {
  double arrivals_per_second = 0;
  for (const lag::Partition& partition : member.partitions)
    if (const auto found = report.partitions.find({partition.topic, partition.index}); found != report.partitions.end())
      arrivals_per_second += per_second(found->second.records_in, report.window);
  const double arrivals = arrivals_per_second * static_cast<double>(late_ms) / 1000;
  return member.total.age_ms >= late_ms && member.total.unread >= late_records_min &&
         static_cast<double>(member.total.unread) >= arrivals / 2;
}

// In a large cluster, only the partitions with the most unread records have an age.
bool keeps_up(const lag::Total& other, const lag::Total& late, std::int64_t late_ms) {
  if (!other.is_complete || other.age_ms >= late_ms || other.age_ms > late.age_ms / 2) return false;
  return other.has_all_ages || other.unread <= late.unread / 10;
}

void find_in_group(const Report& report, const std::string& id, const lag::GroupLag& group, std::int64_t late_ms,
                   std::vector<Finding>& findings) {
  std::vector<lag::MemberLag> members = lag::totals_by_member(group);
  std::erase_if(members, [](const lag::MemberLag& member) { return member.partitions.empty(); });
  for (const lag::MemberLag& late : members) {
    if (!is_late(report, late, late_ms)) continue;
    const auto current = static_cast<std::size_t>(std::ranges::count_if(
        members, [&](const lag::MemberLag& other) { return keeps_up(other.total, late.total, late_ms); }));
    if (2 * current < members.size()) continue;
    findings.push_back(
        {"slow member",
         printable(fmt::format("member '{}' ({}) of group '{}' is {} and {} records behind in {}, while {} of the {} "
                               "members {} up.",
                               late.member.name, late.member.host, id, lag::age_text(late.total.age_ms),
                               late.total.unread, lag::partitions_text(late.partitions), current, members.size(),
                               current == 1 ? "keeps" : "keep")),
         fmt::format(
             "Unless it has a hot partition, check its log and its host. To compare the members, run: highwater "
             "group show {}",
             client::health::shell_word(id))});
  }
}

}  // namespace

std::vector<Finding> find_slow_members(const Report& report, const GroupLags& groups) {
  std::vector<Finding> findings;
  const CommitRates rates(report, groups);
  for (const auto& [id, group] : groups) {
    if (group.kind != lag::GroupKind::subscribed || group.state != "Stable") continue;
    if (const auto interval = rates.interval_ms(group))
      find_in_group(report, id, group, std::max(late_ms_min, 2 * *interval), findings);
  }
  return findings;
}

}  // namespace highwater::activity
