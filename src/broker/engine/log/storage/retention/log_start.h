// Advances the log start offset, and removes the segments below the local start.
// Kafka: UnifiedLog.deleteSegments, LocalLog.removeAndDeleteSegments.
#pragma once

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

class LogFailures;
class RetiredSegments;
class TxnIndexCheck;

class LogStart {
 public:
  struct Deps {
    LogState& state;
    RetiredSegments& retired;
    TxnIndexCheck& txn_index_check;
    LogFailures& failures;
  };
  explicit LogStart(Deps deps)
      : state_(deps.state), retired_(deps.retired), txn_index_check_(deps.txn_index_check), failures_(deps.failures) {}

  // LogStore documents these.
  Result<void, StoreError> move_start(Offset offset);
  io::Task<Result<void, StoreError>> advance_start(Offset offset);
  io::Task<void> remove_below_start();
  io::Task<bool> drop_files_below(Offset offset);

 private:
  io::Task<Result<void, StoreError>> write_epochs();

  LogState& state_;
  RetiredSegments& retired_;
  TxnIndexCheck& txn_index_check_;
  LogFailures& failures_;
};

}  // namespace highwater::engine
