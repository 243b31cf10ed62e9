// Runs File::read_on_thread for one core and volume. Reads of cached pages have threads of their own, so that they
// never wait behind those from a slow disk. All run at a low priority, because the loop's other requests are more
// urgent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "common/foundation/base/mutex.h"
#include "common/io/linux/file_operation.h"
#include "common/io/linux/job_pool.h"
#include "common/io/linux/read_pacer.h"

namespace highwater::io {

class ReadThreads {
 public:
  explicit ReadThreads(Inbox& inbox);

  // `owner` keeps `fd` open.
  bool submit(int fd, std::shared_ptr<const void> owner, Cached cached, File::ThreadRead work,
              std::move_only_function<void()> done);
  void stop();

 private:
  class Read;

  std::size_t read_from_disk(int fd, std::uint64_t offset, MutableBytes buffer);
  bool load_paced(int fd, std::uint64_t offset, std::size_t length);

  Mutex mutex_;  // held during a paced read, so that only one is in flight
  ReadPacer pacer_ HW_GUARDED_BY(mutex_);
  JobPool cached_;
  JobPool loading_;
};

}  // namespace highwater::io
