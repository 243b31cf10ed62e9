// A backup's copy of one segment, which the node may extend, truncate, replace or remove meanwhile.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/recovery/backup/progress.h"
#include "common/foundation/base/result.h"
#include "common/io/host.h"

namespace highwater::node::backup {

// What all copies of one backup share.
struct Copier {
  io::Host& host;
  bool may_link = true;
  Progress progress{host, "Copied"};
  std::vector<std::uint8_t> buffer = {};
  std::optional<std::string> shared_disk = {};  // the target, if it lies on a file system of the node
  std::uint64_t next_space_check = 0;           // in bytes of progress
  std::uint64_t linked_bytes = 0;               // of the files that were listed

  // Counts bytes that were copied. Fails before the backup takes the space that the node needs.
  Result<void> add(std::uint64_t bytes);
};

class SegmentCopy {
 public:
  SegmentCopy(io::Host& host, std::string source, std::string target)
      : host_(host), source_(std::move(source)), target_(std::move(target)) {}

  // Only while the copy is empty. False if no link to the file that `facts` describe can be made.
  Result<bool> link(const io::FileStatus& facts);
  // Appends what the source has got since. False if the source is gone or no longer begins with the copy, which is then
  // useless.
  Result<bool> extend(Copier& copier);
  Result<void> truncate(std::uint64_t size);
  // It reads a link, and a copy that was truncated.
  Result<std::uint32_t> checksum(Copier& copier) const;

  Result<std::unique_ptr<io::BlockingFile>> open() const;
  const std::string& target() const { return target_; }
  bool is_linked() const { return is_linked_; }
  // Of the source when it was last seen, with the size of the copy.
  const io::FileStatus& facts() const { return facts_; }
  // Where a batch begins, at most two before the end unless the file is damaged.
  std::uint64_t last_batch() const { return last_.position; }

 private:
  // A batch's bytes up to its checksum. Two logs with the same at the same position are equal up to there.
  struct Header {
    std::uint64_t position = 0;
    std::vector<std::uint8_t> bytes;
  };
  void note_headers(ByteView appended);
  Result<bool> is_prefix_of(const io::BlockingFile& source) const;

  io::Host& host_;
  std::string source_;
  std::string target_;
  io::FileStatus facts_;
  bool exists_ = false;
  bool is_linked_ = false;
  std::optional<std::uint32_t> crc_ = 0;  // unknown after a truncation
  Header last_;                           // complete, unless there is none yet
  Header next_;                           // incomplete
};

}  // namespace highwater::node::backup
