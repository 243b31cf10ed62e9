// Decides which syncs of files go alone and which go together, as one sync of their file system. A few at a time go
// alone, so that nobody waits for the data of others. When many files wait, or a sync of all is under way, the next
// sync of all covers everything that came meanwhile: the more there is to do, the less each one costs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "common/io/linux/background.h"
#include "common/io/linux/file_operation.h"
#include "common/io/linux/volumes.h"

namespace highwater::io {

class SharedSyncs {
 public:
  using Start = std::move_only_function<void(std::unique_ptr<FileOperation>)>;

  // `alone` carries out a sync of one file.
  // While the machine has more dirty bytes, files are synced one by one.
  SharedSyncs(Inbox& inbox, Start alone, std::uint64_t dirty_bytes_max = std::uint64_t{128} << 20);

  void add(std::unique_ptr<SyncOperation> operation);
  // To be called at the end of each turn.
  void begin();
  // Nothing waits afterwards; later syncs go alone.
  void stop();
  std::size_t waiting() const { return waiting_; }
  std::uint64_t together() const { return together_; }

 private:
  class WholeSync;

  void begin(const std::shared_ptr<Volume>& volume);
  void start_alone(std::unique_ptr<SyncOperation> operation);

  Start alone_;
  const std::uint64_t dirty_bytes_max_;
  Background thread_;
  std::vector<std::shared_ptr<Volume>> busy_;  // volumes with something waiting
  std::size_t waiting_ = 0;
  std::uint64_t together_ = 0;
  bool stopping_ = false;
};

}  // namespace highwater::io
