// What __remote_log_metadata says, beside what the store holds. It decodes the records itself, so that it shares no
// mistake with the server.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/foundation/base/uuid.h"

namespace highwater::sim {

class RemoteSegments {
 public:
  // The value of a record, in the order of its partition. False if it is malformed.
  bool apply(std::string_view value);
  // At rest, the store holds exactly the objects of the finished segments of topics that exist, and those topics have
  // no segment that is being copied or deleted. Those in `lost` may be absent. Returns the first difference.
  std::optional<std::string> difference(const std::set<Uuid>& topics, std::set<std::string> objects,
                                        const std::set<std::string>& lost) const;

 private:
  struct Segment {
    Uuid topic;
    std::string path;  // its objects' key, without the suffix
    std::uint64_t state = 0;
  };
  std::map<Uuid, Segment> segments_;  // until their deletion has finished
};

}  // namespace highwater::sim
