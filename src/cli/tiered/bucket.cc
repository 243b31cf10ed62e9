#include "cli/tiered/bucket.h"

#include <fmt/format.h>

#include <iterator>
#include <utility>

#include "common/foundation/base/try.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::tiered {
namespace {

using engine::SegmentObject;

constexpr Duration progress_interval = Duration::from_seconds(5);

}  // namespace

Bucket::Location Bucket::location_of(const engine::RemoteSegmentKey& segment) const {
  const auto fields = engine::decode_custom_metadata(segment.custom_metadata).value_or(engine::CustomMetadata{});
  return {fields.object_prefix.value_or(prefix()), fields.object_key ? *fields.object_key : engine::main_path(segment)};
}

template <class Visit>
Result<void> Bucket::list(const std::string& start, const Visit& visit) {
  Progress progress(session_.reactor());
  std::uint64_t count = 0;
  for (std::string after;;) {
    const auto page = session_.wait(store().list(start, after));
    if (!page) return failure(page.error().text);
    for (std::size_t i = 0; i < page->keys.size(); ++i)
      HW_TRY(visit(page->keys[i], page->sizes.at(i), page->archived.contains(page->keys[i])));
    if (page->is_complete || page->keys.empty()) return {};
    after = page->keys.back();
    progress.tell("Listing objects", count += page->keys.size(), std::nullopt);
  }
}

Result<std::vector<std::string>> Bucket::list_keys(const std::string& start) {
  std::vector<std::string> keys;
  HW_TRY(list(start, [&](std::string_view key, std::uint64_t, bool) -> Result<void> {
    if (keys.size() == segments_max)
      return failure(fmt::format("{} has more than {} objects", store().name_of(start), segments_max));
    keys.emplace_back(key);
    return {};
  }));
  return keys;
}

Result<void> Bucket::load(const std::string& start) {
  const auto next = loaded_.upper_bound(start);
  if (next != loaded_.begin() && start.starts_with(*std::prev(next))) return {};
  HW_TRY(list(start, [this](std::string_view key, std::uint64_t size, bool is_archived) -> Result<void> {
    if (by_stem_.size() == segments_max)
      return failure(fmt::format("The store has more than {} segments; choose topics with --topic", segments_max));
    for (const SegmentObject object : {SegmentObject::log, SegmentObject::indexes, SegmentObject::manifest})
      if (const std::string_view suffix = engine::object_suffix(object); key.ends_with(suffix)) {
        ObjectSizes& sizes = by_stem_[std::string(key.substr(0, key.size() - suffix.size()))];
        sizes.bytes[std::to_underlying(object)] = size;
        if (is_archived) sizes.archived = object;
      }
    return {};
  }));
  for (auto at = loaded_.upper_bound(start); at != loaded_.end() && at->starts_with(start);) at = loaded_.erase(at);
  loaded_.insert(start);
  return {};
}

Result<std::vector<ListedSegment>> Bucket::segments(const std::string& key_prefix, const std::string& start) {
  const std::string first = key_prefix + start;
  HW_TRY(load(first));
  std::vector<ListedSegment> found;
  for (auto at = by_stem_.lower_bound(first); at != by_stem_.end() && at->first.starts_with(first); ++at)
    if (auto key = engine::parse_object_key(at->first.substr(key_prefix.size()) + ".log"))
      found.push_back({std::move(*key), at->second});
  return found;
}

Result<ObjectSizes> Bucket::sizes_at(const Location& location) {
  const std::size_t slash = location.path.find('/');
  HW_TRY(load(location.prefix + location.path.substr(0, slash == std::string::npos ? slash : slash + 1)));
  const auto found = by_stem_.find(location.prefix + location.path);
  return found != by_stem_.end() ? found->second : ObjectSizes();
}

Result<bool> Bucket::has_new_segment(const std::string& folder) {
  HW_ASSIGN(const std::vector<std::string> keys, list_keys(folder));
  const std::string_view suffix = engine::object_suffix(SegmentObject::manifest);
  return std::ranges::any_of(keys, [&](std::string_view key) {
    if (!key.ends_with(suffix)) return false;
    const auto listed = by_stem_.find(key.substr(0, key.size() - suffix.size()));
    return listed == by_stem_.end() || !listed->second.of(SegmentObject::manifest).has_value();
  });
}

Progress::Progress(io::Reactor& reactor) : reactor_(reactor), next_(reactor.now() + progress_interval) {}

void Progress::tell(std::string_view activity, std::uint64_t done, std::optional<std::uint64_t> all) {
  if (reactor_.now() < next_) return;
  next_ = reactor_.now() + progress_interval;
  complain("{}: {}{}\n", activity, done, all.has_value() ? fmt::format(" of {}", *all) : "");
}

}  // namespace highwater::tools::tiered
