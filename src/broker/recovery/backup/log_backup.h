// A backup's copy of one log's folder, taken without the node's help.
//
//   refresh(), any number of times ─► read_end() ─► extend() ─► scan() ─► cut()
//
// After refresh() the copy is the folder as it was at some instant, and all of that stays. extend() only appends, so a
// later compaction or retention, which may depend on records behind the cut, never gets into the copy.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/recovery/backup/log_cut.h"
#include "broker/recovery/backup/manifest.h"
#include "broker/recovery/backup/segment_copy.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/uuid.h"

namespace highwater::node::backup {

struct CopyError {
  CopyError(Failure failure) : text(std::move(failure.text)) {}

  std::string text;
  bool may_pass = false;  // the node changed something meanwhile, so another attempt may succeed
};
template <class T>
using CopyResult = Result<T, CopyError>;
inline std::unexpected<CopyError> changed(std::string text) {
  CopyError error(Failure{std::move(text)});
  error.may_pass = true;
  return std::unexpected(std::move(error));
}

class LogBackup {
 public:
  LogBackup(io::Host& host, std::string source, std::string target)
      : host_(host), source_(std::move(source)), target_(std::move(target)) {}

  // These two return false if the folder is gone.
  CopyResult<bool> refresh(Copier& copier);
  CopyResult<bool> read_end();
  // Instead of the three first steps, for a log that was created after the others were refreshed. All of it may be cut.
  CopyResult<bool> copy_new(Copier& copier);
  CopyResult<void> extend(Copier& copier);
  // Of a log that has grown.
  CopyResult<LogCut> scan(std::string topic, std::int32_t index, WallTime moment) const;
  Result<void> cut(const LogPlace& end);

  bool has_grown() const { return end_ != kept_; }
  bool has_segments() const { return !segments_.empty(); }
  // The segment in which the part ends that stays.
  Offset kept_segment() const { return kept_.first; }
  const std::map<Offset, SegmentCopy>& segments() const { return segments_; }
  const std::optional<Uuid>& topic_id() const { return topic_id_; }
  // Appends the copy's files, as those of `folder` in that directory.
  Result<void> list_files(std::size_t directory, const std::string& folder, Copier& copier,
                          std::vector<StoredFile>& files) const;

 private:
  struct Listing {
    std::map<Offset, io::FileStatus> segments;
    std::map<std::string, io::FileStatus> others;
    bool is_changing = false;

    bool operator==(const Listing&) const = default;
  };
  struct OtherFile {
    io::FileStatus facts;
    std::uint32_t crc = 0;
  };
  enum class Closed : std::uint8_t { link, copy };    // what is done with closed segments
  using Position = std::pair<Offset, std::uint64_t>;  // a segment and a byte

  Result<std::optional<Listing>> list_source() const;
  CopyResult<bool> copy_folder(Copier& copier, Closed closed);
  // These three return false if the source no longer fits the listing.
  Result<bool> copy_others(const Listing& listing, Copier& copier);
  Result<bool> copy_segments(const Listing& listing, Copier& copier, Closed closed);
  Result<bool> extend_segment(Offset base, Copier& copier);
  SegmentCopy& segment(Offset base);
  Result<void> drop_segment(Offset base);
  std::string segment_source(Offset base) const;

  io::Host& host_;
  std::string source_;
  std::string target_;
  std::map<Offset, SegmentCopy> segments_;
  std::map<std::string, OtherFile> others_;
  std::optional<Uuid> topic_id_;
  Position kept_;                 // the end of the part that stays
  std::uint64_t kept_batch_ = 0;  // the position of a batch that begins at or before it
  WallTime read_after_;
  WallTime read_before_;
  Position end_;  // as read_end() found it
  std::uint64_t end_inode_ = 0;
  std::vector<Offset> later_bases_;  // behind the kept segment, up to end_
};

}  // namespace highwater::node::backup
