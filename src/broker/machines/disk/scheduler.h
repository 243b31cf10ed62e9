// Decides when and how the logs on one disk make their writes durable while it has a backlog. Writes wait in the order
// of their arrival and grow meanwhile. They leave in rounds: the largest of a round are written once, to their
// segments, and synced as a group; the others go to the journal. A log has at most one write here.
// See docs/dev/decisions/0025-a-scheduler-for-each-disk.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "broker/machines/disk/disk_load.h"
#include "common/foundation/base/time.h"

namespace highwater::disk {

using WriteId = std::uint64_t;

enum class Route : std::uint8_t { journal, segment };

struct Grant {
  WriteId id = 0;
  std::size_t owner = 0;
  std::uint64_t bytes = 0;
  Route route = Route::journal;
};

struct Round {
  std::vector<Grant> grants;
  Instant ask_again = Instant::never();  // or after the next add(), resize() or remove()
};

// The times come from several cores, so they may decrease a little.
class Scheduler {
 public:
  explicit Scheduler(Sizes sizes) : sizes_(sizes), load_(sizes) {}

  // For all writes, also those that did not wait here.
  void observe(Instant now, const Finished& finished);
  // Without a backlog, writes do not come here.
  bool has_backlog() const { return load_.has_backlog(); }

  // `owner` comes back in the grant.
  WriteId add(Instant now, std::size_t owner, std::uint64_t bytes);
  // Does nothing once the write is in a round.
  void resize(Instant now, WriteId id, std::uint64_t bytes);
  // The write is durable, has failed or is withdrawn.
  void remove(Instant now, WriteId id);
  Round next_round(Instant now);

  // When background work may transfer `bytes`. They count against its share.
  Instant admit_background(Instant now, std::uint64_t bytes);

 private:
  struct Waiting {
    std::size_t owner = 0;
    std::uint64_t bytes = 0;
    Instant since;
  };

  void advance(Instant now);
  bool may_begin_round() const;
  Instant quiet_at() const;
  Instant next_round_due() const;
  std::uint64_t round_bytes() const;
  void choose_routes(std::vector<Grant>& grants, std::uint64_t bytes);

  Sizes sizes_;
  DiskLoad load_;
  Instant now_;
  WriteId next_id_ = 1;
  std::map<WriteId, Waiting> waiting_;
  std::uint64_t waiting_bytes_ = 0;
  Instant last_arrival_;
  std::vector<std::map<WriteId, std::uint64_t>> rounds_;  // under way, with the bytes of their unfinished writes
  std::uint64_t granted_bytes_ = 0;
  Instant background_free_at_;
};

}  // namespace highwater::disk
