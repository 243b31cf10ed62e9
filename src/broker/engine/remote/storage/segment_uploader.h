// Turns a closed segment into its three objects.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/engine/remote/storage/segment_objects.h"

namespace highwater::engine {

class SegmentUploader {
 public:
  // `objects` outlives this.
  SegmentUploader(const SegmentObjects& objects, std::optional<std::int64_t> bytes_per_second)
      : objects_(objects), bytes_per_second_(bytes_per_second) {}

  io::Task<io::ObjectResult<UploadedSegment>> upload(SegmentUpload upload);
  std::uint64_t bytes_uploaded() const { return bytes_uploaded_; }

 private:
  class Encoder;

  io::Task<io::ObjectResult<>> write_log(const SegmentUpload& upload, std::shared_ptr<Encoder> encoder);
  io::Task<io::ObjectResult<std::vector<Slice>>> read_local(const SegmentUpload& upload, std::uint64_t position,
                                                            std::uint64_t size);
  io::Task<io::ObjectResult<>> write_object(std::string key, io::ObjectStore::Computation content);
  io::Task<io::ObjectResult<>> append(io::ObjectWriter& writer, const std::string& key,
                                      io::ObjectStore::Computation content);

  const SegmentObjects& objects_;
  const std::optional<std::int64_t> bytes_per_second_;
  Instant next_append_;  // by that rate
  std::uint64_t bytes_uploaded_ = 0;
};

}  // namespace highwater::engine
