// Prints what the broker will make of a log and the bucket when it next leads (broker/machines/restore/resumption.h).
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/machines/restore/history_plan.h"
#include "common/io/reactor.h"

namespace highwater::node {

// open_remote_store(), whose module depends on this one.
using StoreOpener = Result<engine::RemoteStorageDeps> (*)(const configs::ConfigMap& broker, std::size_t cores);

// Only reads the store. A store that fails is named once, and left out of the plans: the broker waits for it.
class LogPlanner {
 public:
  LogPlanner(io::Reactor& reactor, const configs::ConfigMap& broker, StoreOpener open_store);

  // `folder` is TOPIC-PARTITION. Fails if the bucket's copy is of another cluster.
  io::Task<Result<void>> print(std::string folder, restore::Copy log, Offset log_end);

 private:
  io::Task<Result<restore::Copy>> read_bucket(tiering::NamedPartition name);
  void give_up_store(const std::string& cause);

  io::Reactor& reactor_;
  std::string prefix_;
  engine::RemoteStorageDeps deps_;
  std::unique_ptr<engine::RemoteStorage> storage_;  // null without a usable store
};

}  // namespace highwater::node
