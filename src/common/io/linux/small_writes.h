// The small writes of one core to the page cache of one volume. Those of a turn are made together: by the loop's own
// thread while the volume is quick, because waking another costs more than the writes, and otherwise by a thread of
// the volume. The number that wait is limited by their callers, who await one at a time.
#pragma once

#include <memory>
#include <vector>

#include "common/io/linux/file_operation.h"
#include "common/io/linux/job_pool.h"
#include "common/io/linux/standby_thread.h"
#include "common/io/reactor.h"

namespace highwater::io {

class SmallWrites final : private TurnEndHook {
 public:
  // Without `standby`, the volume's thread makes all writes.
  SmallWrites(Reactor& reactor, Inbox& inbox, StandbyThread* standby)
      : reactor_(&reactor), standby_(standby), thread_(inbox, "hw-writes", 1) {}

  void add(std::unique_ptr<WriteOperation> write);
  // Makes the writes that wait.
  void stop();

 private:
  void at_turn_end() override;

  Reactor* reactor_;
  StandbyThread* standby_;
  JobPool thread_;
  std::vector<std::unique_ptr<WriteOperation>> waiting_;
  Instant slow_until_;
};

}  // namespace highwater::io
