#include "connect/connectors/postgres/source/history.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <ranges>

#include "common/foundation/base/whole_number.h"

namespace highwater::connect::postgres_source {
namespace {

// `reach` is the end of the log that the position depends on.
std::string find_fork(const Timeline& ours, Lsn reach, const Server& server) {
  if (ours.number == 0 || server.timeline.number == 0) return "";
  const auto& ends = server.timeline_ends;
  const auto later = ends.lower_bound(ours.number);
  const Lsn start = later == ends.begin() ? 0 : std::prev(later)->second;
  const bool is_known = ours.number == server.timeline.number || ends.contains(ours.number);
  if (!is_known || start != ours.start)
    return fmt::format(
        "is on timeline {} (which starts at {}), and that timeline is not in the history of this server's timeline {} "
        "(which ends at {})",
        ours.number, format_lsn(ours.start), server.timeline.number, format_lsn(server.log_end));
  if (later == ends.end() || reach <= later->second) return "";
  return fmt::format("is on timeline {}, which this server left at {}", ours.number, format_lsn(later->second));
}

}  // namespace

std::map<std::int64_t, Lsn> parse_timeline_history(std::string_view text) {
  std::map<std::int64_t, Lsn> ends;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view line(part);
    const std::size_t tab = line.find('\t');
    const std::string_view rest = line.substr(tab + 1);
    const auto number = whole_number<std::int64_t>(line.substr(0, tab));
    if (const auto end = parse_lsn(rest.substr(0, rest.find('\t'))); number && end) ends[*number] = *end;
  }
  return ends;
}

std::string find_gap(const Position& position, const Server& server, std::string_view slot_name) {
  const std::string offset = "the connector's offset " + format_lsn(position.lsn);
  const std::string log_end = format_lsn(server.log_end);
  const Lsn reach = std::max(position.lsn, position.last ? position.last->commit : 0);
  if (!position.timeline.system.empty() && position.timeline.system != server.timeline.system)
    return fmt::format("{} is from the database system {}, but this server is {}, and its log ends at {}", offset,
                       position.timeline.system, server.timeline.system, log_end);
  if (const std::string fork = find_fork(position.timeline, reach, server); !fork.empty()) return offset + " " + fork;
  if (reach > server.log_end)
    return fmt::format("{} is beyond the end of this server's log, {}, so it is from another server", offset, log_end);
  // Debezium confirms positions beyond its offset.
  if (server.slot && (position.is_own ? server.slot->confirmed : server.slot->restart) <= position.lsn) return "";
  return fmt::format("the replication slot {} no longer has the changes after {}: {}", slot_name, offset,
                     server.slot ? "it is at " + format_lsn(server.slot->confirmed)
                                 : "it does not exist on this server, whose log ends at " + log_end);
}

ReplayCheck::ReplayCheck(const Position& position, Lsn confirmed)
    : start_(position.last ? std::min(std::max(confirmed, position.last->commit), position.lsn) : position.lsn),
      reached_(start_),
      end_(position.lsn) {
  if (position.last && position.last->time_us != 0 && position.last->commit >= confirmed) awaited_ = position.last;
}

bool ReplayCheck::on_begin(Lsn commit, std::int64_t time_us) {
  if (!awaited_) return commit >= end_ && on_progress(commit);
  if (commit != awaited_->commit || time_us != awaited_->time_us) return false;
  awaited_.reset();
  return on_progress(commit);
}

bool ReplayCheck::on_progress(Lsn lsn) {
  reached_ = std::max(reached_, lsn);
  return !awaited_ || lsn <= awaited_->commit;
}

}  // namespace highwater::connect::postgres_source
