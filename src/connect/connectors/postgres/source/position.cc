#include "connect/connectors/postgres/source/position.h"

#include "connect/api/clocks.h"

namespace highwater::connect::postgres_source {

std::optional<Position> Position::from_json(const Json& offset) {
  const auto lsn = offset[offset["lsn_commit"].is_number() ? "lsn_commit" : "lsn"].as_int();
  const std::string& snapshot = offset["snapshot"].text();
  const bool is_in_snapshot = offset.contains("snapshot") && snapshot != "false" && snapshot != "INCREMENTAL" &&
                              offset["snapshot_completed"].text() != "true" &&
                              offset["last_snapshot_record"].text() != "true";
  if (!lsn || *lsn < 0 || is_in_snapshot) return std::nullopt;
  const auto number = [&](std::string_view name) { return offset[name].as_int().value_or(0); };
  Position position{*lsn, number("open_commit"), number("open_changes"), offset.contains("open_changes")};
  // The bounds of a transaction can have the position of a change that has not been sent.
  if (const Json& type = offset["messageType"];
      type == "INSERT" || type == "UPDATE" || type == "DELETE" || type == "TRUNCATE")
    position.sent = {static_cast<std::uint32_t>(number("txId")), number("lsn_proc")};
  // A user who moves the position may leave the other members, which then say nothing about it.
  if (offset["history_lsn"].as_int() != lsn) return position;
  position.timeline = {offset["system_id"].text(), number("timeline"), number("timeline_start")};
  if (offset.contains("last_commit"))
    position.last = {number("last_commit"), number("last_commit_usec"), static_cast<std::uint32_t>(number("last_xid")),
                     offset["publication"].text()};
  return position;
}

// Debezium takes lsn_proc for a change that it has sent. If a change began at our position, it would skip that
// transaction up to there (WalPositionLocator). It treats the types of all changes alike.
Json Position::to_json() const {
  if (sent)
    return Json::object({{"lsn", lsn},
                         {"lsn_commit", lsn},
                         {"ts_usec", wall_clock_us()},
                         {"lsn_proc", sent->lsn},
                         {"txId", sent->transaction},
                         {"messageType", "INSERT"}});
  Json offset = Json::object({{"lsn", lsn},
                              {"lsn_commit", lsn},
                              {"ts_usec", wall_clock_us()},
                              {"open_commit", open_commit},
                              {"open_changes", changes},
                              {"history_lsn", lsn},
                              {"system_id", timeline.system},
                              {"timeline", timeline.number},
                              {"timeline_start", timeline.start}});
  if (!last) return offset;
  offset.add("last_commit", last->commit);
  offset.add("last_commit_usec", last->time_us);
  offset.add("last_xid", last->id);
  offset.add("publication", last->publication);
  return offset;
}

}  // namespace highwater::connect::postgres_source
