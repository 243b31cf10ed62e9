// What a session has inserted and deleted: the changes that wait for its commit, and the offsets that its reads must
// see. Thread-safe, and no call blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "common/http/server/request.h"
#include "sql/runtime/row_writes.h"
#include "streams/cuts/cut_report.h"

namespace highwater::sql {

inline constexpr std::size_t max_pending_bytes = 64 << 20;

class OwnChanges {
 public:
  // Each rollback begins another one, so that a statement which the client has given up cannot act afterwards.
  using Epoch = std::uint64_t;
  struct Pending {
    std::vector<TopicWrite> changes;
    std::vector<http::Reservation> memory;  // for each
  };
  struct Written {
    std::uint64_t version = 0;
    kafka::Offsets ends;
    std::map<std::string, streams::CutNumber> floors;  // by reader: from this cut on, it has them
  };

  Epoch epoch() const;
  SqlResult<void> add(Epoch epoch, TopicWrite change, http::Reservation memory);
  SqlResult<Pending> take_pending(Epoch epoch);
  // Drops the others.
  void keep_pending(std::size_t count);
  void end_transaction();
  std::set<std::string> pending_topics() const;

  void note_written(const kafka::Offsets& ends);
  // Once there are very many topics, forgets those that the catalog no longer has.
  void forget_dropped(const Catalog& catalog);
  // Whether nothing is pending or was written.
  bool is_empty() const;
  std::optional<Written> written_to(const std::string& topic) const;
  void note_floor(const std::string& topic, std::uint64_t version, const std::string& reader, streams::CutNumber floor);

  // The readers for which the cut of a REPEATABLE READ block has all that their sources had when it began.
  void note_recent(const std::string& reader);
  bool is_recent(const std::string& reader) const;

 private:
  mutable Mutex mutex_;
  Epoch epoch_ HW_GUARDED_BY(mutex_) = 0;
  Pending pending_ HW_GUARDED_BY(mutex_);
  std::size_t pending_bytes_ HW_GUARDED_BY(mutex_) = 0;                     // the sum of its reservations
  std::map<std::string, std::size_t> first_pending_ HW_GUARDED_BY(mutex_);  // by topic: the index of its first change
  std::map<std::string, Written> written_ HW_GUARDED_BY(mutex_);            // by topic
  std::set<std::string> recent_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::sql
