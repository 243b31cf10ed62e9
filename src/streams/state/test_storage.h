// For tests: a Storage in memory.
#pragma once

#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>

#include "streams/state/storage.h"

namespace highwater::streams {

class MemoryStorage final : public Storage {
 public:
  Result<bool> get(std::string_view key, std::string& value) override {
    const auto found = entries_.find(key);
    if (found != entries_.end()) value = found->second;
    return found != entries_.end();
  }
  Result<void> scan(std::string_view from, std::string_view to, const Visit& visit) override {
    for (auto entry = entries_.lower_bound(from); entry != entries_.end() && entry->first <= to; ++entry)
      if (!visit(entry->first, entry->second)) break;
    return {};
  }
  Result<void> scan_back(std::string_view from, std::string_view to, const Visit& visit) override {
    for (auto entry = std::reverse_iterator(entries_.upper_bound(to)); entry != entries_.rend(); ++entry)
      if (entry->first < from || !visit(entry->first, entry->second)) break;
    return {};
  }
  void stage(std::string_view key, NullableBytes value) override {
    entries_[std::string(key)] = value.value_or("");
    if (!value) entries_.erase(std::string(key));
  }
  void stage_removal(std::string_view from, std::string_view end) override {
    entries_.erase(entries_.lower_bound(from), entries_.lower_bound(end));
  }
  Result<void> write() override { return {}; }
  void expire(std::string_view prefix, std::int64_t time) override {
    std::erase_if(entries_, [&](const auto& entry) {
      return entry.first.starts_with(prefix) && trailing_slot(entry.first).time < time;
    });
  }

 private:
  std::map<std::string, std::string, std::less<>> entries_;
};

}  // namespace highwater::streams
