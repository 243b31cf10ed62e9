// Whether a server's log continues a stored position without a gap. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "connect/connectors/postgres/source/position.h"

namespace highwater::connect::postgres_source {

struct Slot {
  Lsn confirmed = 0;
  Lsn restart = 0;  // it has no change before this
};

struct Server {
  Timeline timeline;
  std::map<std::int64_t, Lsn> timeline_ends;  // of the timeline's ancestors, by number
  Lsn log_end = 0;
  std::optional<Slot> slot;
};

// From the text of TIMELINE_HISTORY.
std::map<std::int64_t, Lsn> parse_timeline_history(std::string_view text);

// Why the server cannot continue at the position, with both sides' positions; empty if it can.
std::string find_gap(const Position& position, const Server& server, std::string_view slot_name);

// A server that was restored from a copy of its files keeps its identifier, timeline and slots, and its log grows past
// our position again. So the stream starts at the last transaction of the position: that must come again, unless the
// slot is beyond it, and no other may precede the position.
class ReplayCheck {
 public:
  ReplayCheck(const Position& position, Lsn confirmed);

  Lsn start() const { return start_; }
  bool is_done() const { return !awaited_ && reached_ >= end_; }
  // Both return false if the log differs from the one that was read.
  bool on_begin(Lsn commit, std::int64_t time_us);
  // Every transaction that commits before `lsn` was sent.
  bool on_progress(Lsn lsn);

 private:
  Lsn start_;
  Lsn reached_;
  Lsn end_;
  std::optional<LastTransaction> awaited_;
};

}  // namespace highwater::connect::postgres_source
