// The bytes of a stored segment, for commands.
#pragma once

#include <algorithm>
#include <utility>

#include "broker/engine/remote/storage/remote_storage.h"
#include "common/io/host.h"

namespace highwater::tools::tiered {

class SegmentContent : public io::ByteSource {
 public:
  static constexpr std::size_t read_bytes = std::size_t{4} << 20;

  // Whether a checksum of the whole segment shows damage that its batches do not. It may read all of it.
  virtual Result<bool> may_have_wrong_offsets() const { return false; }
};

// `Waiter` runs a task to its end, as Session does. Both references must outlive it.
template <class Waiter>
class BucketContent final : public SegmentContent {
 public:
  BucketContent(Waiter& waiter, engine::RemoteStorage& storage, engine::RemoteSegmentKey key)
      : waiter_(waiter), storage_(storage), key_(std::move(key)) {}

  // In aligned steps, so that a damaged chunk does not take the bytes before it along.
  Result<ByteView> read(std::uint64_t position, MutableBytes into) const override {
    std::size_t filled = 0;
    for (std::size_t asked = 0; filled == asked && filled < into.size();) {
      asked += std::min<std::uint64_t>(into.size() - filled, read_bytes - (position + filled) % read_bytes);
      const auto slices = waiter_.wait(storage_.read(key_, position + filled, asked - filled));
      if (!slices && engine::is_lost(slices.error())) break;
      if (!slices) return failure(slices.error().text);
      for (const Slice& slice : *slices) {
        const ByteView bytes = slice.view().first(std::min(slice.size(), asked - filled));
        std::ranges::copy(bytes, into.subspan(filled).begin());
        filled += bytes.size();
      }
    }
    return into.first(filled);
  }

 private:
  Waiter& waiter_;
  engine::RemoteStorage& storage_;
  engine::RemoteSegmentKey key_;
};

}  // namespace highwater::tools::tiered
