// The small writes of one core to the page cache of one volume. Those of a turn are made together: by the loop's own
// thread while the volume is quick, because waking another costs more than the writes, and otherwise by a thread of
// the volume. The number that wait is limited by their callers, who await one at a time.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "common/io/linux/file_operation.h"
#include "common/io/linux/job_pool.h"
#include "common/io/linux/standby_thread.h"
#include "common/io/reactor.h"

namespace highwater::io {

class SmallWrites final : private TurnEndHook {
 public:
  // Without `standby`, the volume's thread makes all writes. `before_writes` hands the operations that wait to the
  // disk, so that it works meanwhile.
  SmallWrites(Reactor& reactor, Inbox& inbox, StandbyThread* standby, std::move_only_function<void()> before_writes)
      : reactor_(&reactor),
        standby_(standby),
        before_writes_(std::move(before_writes)),
        thread_(inbox, "hw-writes", 1) {}

  void add(std::unique_ptr<WriteOperation> write);
  // Makes the writes that wait.
  void stop();

 private:
  void at_turn_end() override;

  Reactor* reactor_;
  StandbyThread* standby_;
  std::move_only_function<void()> before_writes_;
  JobPool thread_;
  std::vector<std::unique_ptr<WriteOperation>> waiting_;
  Instant slow_until_;
  bool is_deferred_ = false;
};

}  // namespace highwater::io
