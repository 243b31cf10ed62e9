#include "broker/recovery/backup/segment_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/batch_view.h"

namespace highwater::node::backup {

namespace {

constexpr std::size_t copy_chunk_bytes = std::size_t{1} << 20;
constexpr std::size_t identity_bytes = records::header::attributes;
constexpr std::uint64_t spared_bytes_max = std::uint64_t{1} << 30;

}  // namespace

Result<void> Copier::add(std::uint64_t bytes) {
  progress.add(bytes);
  if (!shared_disk.has_value() || progress.bytes() < next_space_check) return {};
  next_space_check = progress.bytes() + copy_chunk_bytes;
  HW_ASSIGN(const io::DiskSpace space, host.space(*shared_disk));
  if (space.usable_bytes >= std::min(space.total_bytes / 8, spared_bytes_max)) return {};
  return failure(fmt::format("{} shares a disk with the node, which has only {} left. Choose another disk",
                             *shared_disk, size_text(space.usable_bytes)));
}

Result<bool> SegmentCopy::link(const io::FileStatus& facts) {
  HW_CHECK(!exists_);
  if (!host_.link(source_, target_)) return false;
  HW_ASSIGN(const auto linked, host_.status(target_));
  if (linked != facts) {
    HW_TRY(host_.remove_tree(target_));
    return false;
  }
  facts_ = facts;
  exists_ = is_linked_ = true;
  return true;
}

void SegmentCopy::note_headers(ByteView appended) {
  for (std::uint64_t at = next_.position + next_.bytes.size(); at < facts_.size + appended.size();
       at = next_.position + next_.bytes.size()) {
    const ByteView rest = appended.subspan(at - facts_.size);
    const ByteView part = rest.first(std::min(rest.size(), identity_bytes - next_.bytes.size()));
    next_.bytes.insert(next_.bytes.end(), part.begin(), part.end());
    if (next_.bytes.size() < identity_bytes) return;
    const std::uint64_t size =
        records::log_overhead + records::load_be<std::uint32_t>(next_.bytes.data() + records::header::length);
    std::swap(last_, next_);
    // Behind a damaged length no batch can be found.
    next_.position = size < identity_bytes ? INT64_MAX : last_.position + size;
    next_.bytes.clear();
  }
}

Result<bool> SegmentCopy::is_prefix_of(const io::BlockingFile& source) const {
  std::array<std::uint8_t, identity_bytes> buffer{};
  for (const Header* header : {&last_, &next_}) {
    HW_ASSIGN(const ByteView found, source.read(header->position, MutableBytes(buffer).first(header->bytes.size())));
    if (!std::ranges::equal(found, header->bytes)) return false;
  }
  return true;
}

Result<bool> SegmentCopy::extend(Copier& copier) {
  HW_CHECK(!is_linked_ && crc_.has_value());
  HW_ASSIGN(const auto source, host_.open_to_read(source_));
  if (source == nullptr) return false;
  HW_ASSIGN(const io::FileStatus now, source->status());
  if (exists_ && (now.inode != facts_.inode || now.size < facts_.size)) return false;
  HW_ASSIGN(const auto target, host_.open_to_write(target_));
  exists_ = true;
  facts_ = {now.inode, facts_.size, now.modified_ns, now.owner, now.device};
  copier.buffer.resize(2 * copy_chunk_bytes);
  do {
    const MutableBytes buffer(copier.buffer);
    const std::size_t length = std::min<std::uint64_t>(copy_chunk_bytes, now.size - facts_.size);
    HW_ASSIGN(const ByteView bytes, source->read(facts_.size, buffer.first(length)));
    // A follower may have truncated the file and written other batches, before or during that read.
    HW_ASSIGN(const ByteView again, source->read(facts_.size, buffer.last(length)));
    HW_ASSIGN(const bool continues, is_prefix_of(*source));
    if (!continues || bytes.size() != length || as_text(bytes) != as_text(again)) return false;
    HW_TRY(target->write(facts_.size, bytes));
    note_headers(bytes);
    crc_ = crypto::crc32c(bytes, *crc_);
    facts_.size += length;
    HW_TRY(copier.add(length));
  } while (facts_.size < now.size);
  HW_TRY(target->set_modified(now.modified_ns));
  return true;
}

Result<void> SegmentCopy::truncate(std::uint64_t size) {
  HW_CHECK(!is_linked_ && size <= facts_.size);
  if (size == facts_.size) return {};
  facts_.size = size;
  crc_.reset();
  HW_ASSIGN(const auto target, host_.open_to_write(target_));
  return target->truncate(size);
}

Result<std::unique_ptr<io::BlockingFile>> SegmentCopy::open() const {
  HW_ASSIGN(auto file, host_.open_to_read(target_));
  if (file == nullptr) return failure(target_ + " was removed");
  return file;
}

Result<std::uint32_t> SegmentCopy::checksum(Copier& copier) const {
  if (!is_linked_ && crc_.has_value()) return *crc_;
  HW_ASSIGN(const auto target, open());
  copier.buffer.resize(2 * copy_chunk_bytes);
  std::uint32_t crc = 0;
  for (std::uint64_t position = 0; position < facts_.size; position += copier.buffer.size()) {
    const std::size_t length = std::min<std::uint64_t>(copier.buffer.size(), facts_.size - position);
    HW_ASSIGN(const ByteView bytes, target->read(position, MutableBytes(copier.buffer).first(length)));
    crc = crypto::crc32c(bytes, crc);
    copier.progress.add(length);
  }
  return crc;
}

}  // namespace highwater::node::backup
