// The ordered, persistent map under the stores of one task. It receives only committed state.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "streams/state/encoding.h"

namespace highwater::streams {

class Storage {
 public:
  using Visit = std::function<bool(std::string_view key, std::string_view value)>;

  virtual ~Storage() = default;
  virtual Result<bool> get(std::string_view key, std::string& value) = 0;
  // Visits the keys from `from` to `to`, both inclusive, until `visit` returns false.
  virtual Result<void> scan(std::string_view from, std::string_view to, const Visit& visit) = 0;
  // Visits the same keys, the last one first.
  virtual Result<void> scan_back(std::string_view from, std::string_view to, const Visit& visit) = 0;
  // Staged changes take effect atomically in write(). A null value deletes.
  virtual void stage(std::string_view key, NullableBytes value) = 0;
  // Of the keys from `from` to before `end`.
  virtual void stage_removal(std::string_view from, std::string_view end) = 0;
  virtual Result<void> write() = 0;
  // Allows the removal of keys with this prefix whose trailing slot is older than `time`.
  virtual void expire(std::string_view prefix, std::int64_t time) = 0;
};

}  // namespace highwater::streams
