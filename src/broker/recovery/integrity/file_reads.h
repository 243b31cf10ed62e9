// What the fetches of one core share about segment files. The StoreShared must outlive it.
#pragma once

#include <cstddef>

#include "broker/recovery/integrity/checked_ranges.h"
#include "broker/recovery/integrity/disk_reader.h"
#include "broker/recovery/integrity/page_cache_share.h"

namespace highwater::engine {

class FileReads final : private OpenFiles::CloseListener {
 public:
  FileReads(io::Reactor& reactor, StoreShared& shared, StoreCounters& store_counters, std::size_t cores)
      : counters(store_counters),
        share(reactor, cores),
        checked(reactor, share),
        direct(reactor, share),
        disk(reactor, counters, share, checked, direct),
        shared_(shared) {
    shared_.files.set_close_listener(this);
    shared_.read_ahead = &direct;
  }
  ~FileReads() override {
    shared_.files.set_close_listener(nullptr);
    shared_.read_ahead = nullptr;
  }
  FileReads(const FileReads&) = delete;
  FileReads& operator=(const FileReads&) = delete;

  StoreCounters& counters;
  PageCacheShare share;
  CheckedRanges checked;
  DirectReads direct;
  DiskReader disk;

 private:
  bool wants_open(const PooledFile& file) const override { return checked.has_ranges_in(file); }
  void on_close(PooledFile& file) override {
    checked.forget(file);
    disk.forget(file);
  }

  StoreShared& shared_;
};

}  // namespace highwater::engine
