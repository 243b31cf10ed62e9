// Chooses the cut at which a pull query reads its views (docs/sql/sql-consistency.md).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "sql/server/session.h"

namespace highwater::sql {

struct CutRequest {
  std::span<const PersistentQuery* const> stores;  // may have nulls and repetitions
  std::span<const SourcePtr> topics;               // that it scans
  bool is_short = false;                           // it ends before it could need a lease
  bool reads_standbys = false;                     // it prefers any answer to none
  Instant deadline;
  std::function<bool()> goes_on;
};

struct ReadCut {
  std::optional<streams::SharedCut> shared;     // nothing if no store is read at a cut
  std::vector<const PersistentQuery*> queries;  // in the order of its stops
  streams::Ends ends;                           // of the scanned topics, as far as they are known
  bool is_held = false;                         // an earlier statement has chosen it
  std::shared_ptr<void> lease;

  // 0 for a store that is read as it is.
  streams::CutNumber stop_of(const PersistentQuery& query) const;
};

// The query of a view that alone writes the source's topic; otherwise null.
const PersistentQuery* sole_view_query(const Session& session, const Source& source);

// Blocks while a cut can still come. Raises the session's floor.
SqlResult<ReadCut> choose_cut(const Session& session, const CutRequest& request);

// Repeats a read of which a store has lacked the snapshot.
class CutRetry {
 public:
  // Waits a moment and returns true if the read can choose again. Otherwise it may add the cause to the error.
  bool prepare(const Session& session, const ReadCut& lost, Instant deadline, Error& error);

 private:
  std::shared_ptr<void> lease_;
  int count_ = 0;
};

}  // namespace highwater::sql
