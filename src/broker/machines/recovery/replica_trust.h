// Whether one replica may lead, may discard its damaged segments, and what the controller must be told about it. Pure.
// A replica that is not Sound is suspect. It is reported as lying in a lost directory, so that no controller elects it.
//
//            refused              another broker leads              no repair in time
//   Sound ───────────► Refused ◄────────────────────────► Repairing ─────────────────► Refetching
//    │ ▲                  └─── opened without a marker ───────┘                            │
//    │ ├───────────────────────────────┘                                                   │ discarded
//    │ └── back in the ISR ── Rejoining ◄──────────────────────────────────────────────────┘
//    └─────── marked ────────────┘
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "common/foundation/base/time.h"

namespace highwater::recovery {

// The replica's place in its partition, as the metadata and its fetches show it now.
struct Membership {
  enum class Leader : std::uint8_t { none, self, other };
  // `being_added`: by a reassignment. Such a replica has nothing that this one lacks.
  enum class Peers : std::uint8_t { none, being_added, some };

  Leader leader = Leader::none;
  Peers peers = Peers::none;
  bool is_in_sync = false;
  bool is_reported_lost = false;
  bool has_caught_up = false;  // with the high watermark of the leader that it follows or has just followed
};

class ReplicaTrust {
 public:
  // A repair keeps the sound batches of a damaged segment, so it gets this long before the segment is fetched again.
  static constexpr Duration repair_time = Duration::from_seconds(10);

  // What helps a refused log once another broker leads.
  enum class Remedy : std::uint8_t {
    none,
    reopen,   // the verdict is another one then
    discard,  // at once
    repair,   // and discard if that takes too long
  };
  enum class Report : std::uint8_t { nothing, lost_directory, real_directory };
  enum class Change : std::uint8_t { none, became_suspect, became_sound };

  // -- Events. The first reason stays until the replica is sound.

  // Its folder has the suspect marker, or is about to get it.
  void on_marked(std::string reason);
  void on_refused(std::string reason, Remedy remedy);
  // The damaged part is set aside, after the marker was written.
  void on_discarded();
  // The log is open without a marker: it was repaired, or has_rejoined() and the marker is removed.
  void on_cleared();
  // Call before the replica takes its new role, and after each attempt to open its log.
  void on_metadata(const Membership& membership, Instant now);
  // While the log is closed. True if it is to be opened again now.
  bool on_time(Instant now);

  // -- Answers

  bool may_lead() const { return std::holds_alternative<Sound>(state_); }
  // Only while another broker leads: otherwise the closed log may hold the only copy of its records.
  bool may_discard() const;
  // Whether the marker may be removed.
  bool has_rejoined(const Membership& membership) const;
  // Call once for each request to the controller.
  Report take_report(const Membership& membership);
  // For the operator; each change is returned once.
  Change take_change();
  // It is sound, and nobody has to be told.
  bool is_settled() const;
  const std::string& reason() const { return reason_; }

 private:
  struct Sound {
    std::uint8_t reports_due = 0;
  };
  // Closed. No other broker leads, or there is no remedy.
  struct Refused {
    Remedy remedy = Remedy::none;
  };
  // Closed, and another broker leads. The remedy is never `none`, here and in Refetching.
  struct Repairing {
    Remedy remedy = Remedy::repair;
    Instant since;
  };
  // Being opened again, and another broker leads.
  struct Refetching {
    Remedy remedy = Remedy::discard;
  };
  // Open or being opened, with the marker. It follows, but serves nobody.
  struct Rejoining {};

  void suspect(std::string reason);
  Remedy remedy() const;
  void check_invariants() const;

  std::variant<Sound, Refused, Repairing, Refetching, Rejoining> state_ = Sound{0};
  std::string reason_;             // empty if and only if Sound
  bool has_left_isr_ = false;      // as the metadata has shown since the loss; false while Sound
  bool is_known_suspect_ = false;  // to the operator
};

}  // namespace highwater::recovery
