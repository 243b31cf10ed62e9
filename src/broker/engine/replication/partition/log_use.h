// Keeps a log open while a task uses it, also if the task is destroyed.
#pragma once

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/io/wait_group.h"

namespace highwater::engine {

class LogUse {
 public:
  explicit LogUse(HostedPartition& hosted) : users_(hosted.users) { users_.begin(); }
  ~LogUse() { users_.end(); }
  LogUse(const LogUse&) = delete;
  LogUse& operator=(const LogUse&) = delete;

 private:
  io::WaitGroup& users_;
};

}  // namespace highwater::engine
