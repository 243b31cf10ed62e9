// The object behind every key and value that SQL passes through the operators of the streams library.
#pragma once

#include <highwater/serde/value.h>
#include <highwater/streams/graph.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace highwater::sql {

using Row = std::vector<serde::Value>;
using CodecPtr = std::shared_ptr<const streams::Codec>;

inline const Row& row_at(const void* object) { return *static_cast<const Row*>(object); }

class RowCodec : public streams::Codec {
 public:
  void* create() const final { return new Row; }
  void destroy(void* object) const final { delete static_cast<Row*>(object); }
};

// An error of one record, as opposed to one of the cluster or the registry.
inline std::unexpected<streams::Error> bad_record(std::string text) {
  return std::unexpected(streams::Error{.kind = streams::Error::Kind::damaged, .text = std::move(text)});
}

}  // namespace highwater::sql
