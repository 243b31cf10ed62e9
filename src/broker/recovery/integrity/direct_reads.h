// Reads segments past the page cache, and holds the bytes until their reader has fetched them. Filling the page cache
// costs more CPU than all the rest of a fetch, and a lone reader gains nothing by it. One per core; DiskReader decides
// what is read.
//
// The bytes in flight or held, and their copies in unsent responses, each stay within PageCacheShare::direct_bytes().
// Beyond that, and after any failure, reads go through the page cache.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/storage/log_store.h"
#include "broker/recovery/integrity/page_cache_share.h"

namespace highwater::engine {

struct ByteSpan {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;

  std::uint64_t size() const { return end - begin; }
  bool overlaps(ByteSpan other) const { return begin < other.end && other.begin < end; }
};

class DirectReads final : public ReadAheadBuffers {
 public:
  DirectReads(io::Reactor& reactor, PageCacheShare& share)
      : reactor_(reactor), share_(share), tasks_(reactor.ready()) {}

  // Call it for each fetch that may lead to direct reads. They become possible a moment after the first call.
  void prepare(const LogStore& store, const Segment& segment);
  bool can_read(const PooledFile& file, ByteSpan span) const;
  // Only if can_read(), and none of the span is held or being read.
  io::Future<io::IoResult<Slice>> read(const PooledFile& file, ByteSpan span);

  bool holds(const PooledFile& file, std::uint64_t position) const;
  std::optional<Slice> copy(const LogStore& store, const Segment& segment, std::uint64_t position,
                            std::size_t length) override;
  // Frees the reads that end within the span.
  void release(const PooledFile& file, ByteSpan passed);
  void forget(const PooledFile& file);

 private:
  struct Piece {
    ByteSpan span;
    Slice bytes;
    Instant read_at;
  };
  struct Source {
    // The bytes below `end` do not change while the log has this number of cuts.
    std::uint64_t cuts = 0;
    std::uint64_t end = 0;
    Instant readable_at;
    Instant prepared_at;
    std::unique_ptr<io::File> file;         // null until it is open, and for good if that fails
    std::map<std::uint64_t, Piece> pieces;  // by their ends; they do not overlap
  };

  Source* find(const PooledFile& file) const;
  io::Task<void> open(std::weak_ptr<Source> source, std::string path);
  io::Task<void> keep(std::weak_ptr<Source> source, ByteSpan span, io::Future<io::IoResult<Slice>> reading,
                      io::Promise<io::IoResult<Slice>> done);
  template <class Predicate>
  void release_if(Source& source, Predicate is_due);
  void release_sent();
  io::Task<void> expire();

  io::Reactor& reactor_;
  PageCacheShare& share_;
  std::map<const PooledFile*, std::shared_ptr<Source>> sources_;
  std::uint64_t held_bytes_ = 0;  // with the reads in flight
  std::vector<Slice> unsent_;     // large copies that a response may still have
  std::uint64_t unsent_bytes_ = 0;
  bool is_expiring_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
