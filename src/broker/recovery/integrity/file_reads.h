// What the fetches of one core share about segment files. The OpenFiles must outlive it.
#pragma once

#include <cstddef>

#include "broker/recovery/integrity/checked_ranges.h"
#include "broker/recovery/integrity/disk_reader.h"
#include "broker/recovery/integrity/page_cache_share.h"

namespace highwater::engine {

class FileReads final : private OpenFiles::CloseListener {
 public:
  FileReads(io::Reactor& reactor, OpenFiles& files, StoreCounters& store_counters, std::size_t cores)
      : counters(store_counters),
        share(reactor, cores),
        checked(reactor, share),
        disk(reactor, counters, share, checked),
        files_(files) {
    files_.set_close_listener(this);
  }
  ~FileReads() override { files_.set_close_listener(nullptr); }
  FileReads(const FileReads&) = delete;
  FileReads& operator=(const FileReads&) = delete;

  StoreCounters& counters;
  PageCacheShare share;
  CheckedRanges checked;
  DiskReader disk;

 private:
  bool wants_open(const PooledFile& file) const override { return checked.has_ranges_in(file); }
  void on_close(PooledFile& file) override {
    checked.forget(file);
    disk.forget(file);
  }

  OpenFiles& files_;
};

}  // namespace highwater::engine
