#include "broker/engine/remote/storage/saved_versions.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

#include "broker/engine/remote/storage/saved_state.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"

namespace highwater::engine {
namespace {

constexpr std::string_view saved_suffix = ".json";
constexpr std::size_t removed_versions_max = 1000;
constexpr std::size_t version_digits = 20;
constexpr std::size_t version_name_bytes = 1 + version_digits + saved_suffix.size();

std::string versions_folder(std::string_view key) {
  return std::string(key.substr(0, key.size() - saved_suffix.size())) + "/";
}

std::optional<std::int64_t> version_in(std::string_view key) {
  if (key.size() <= version_name_bytes || !key.ends_with(saved_suffix)) return std::nullopt;
  key.remove_prefix(key.size() - version_name_bytes);
  const auto number = whole_number<std::int64_t>(key.substr(1, version_digits));
  if (key.front() != '/' || !(number > INT64_MAX / 2 && number < INT64_MAX)) return std::nullopt;
  return INT64_MAX - *number;
}

// 0 if there is none.
io::Task<io::ObjectResult<std::int64_t>> newest_version(io::ObjectStore& store, std::string folder) {
  const auto page = co_await store.list(std::move(folder), "");
  if (!page) co_return std::unexpected(page.error());
  for (const std::string& key : page->keys)
    if (const auto version = version_in(key)) co_return *version;
  co_return 0;
}

// Readers of the text report its damage.
std::int64_t saved_ms_in(std::string_view text) {
  const auto root = Json::parse(text, {.max_depth = 8, .max_values = saved_bytes_max / 4});
  const std::int64_t saved_ms = root.has_value() ? (*root)["savedMs"].as_int().value_or(0) : 0;
  return saved_ms > 0 && saved_ms < INT64_MAX / 2 ? saved_ms : 0;
}

// True if none from before `before_ms` is left.
io::Task<io::ObjectResult<bool>> remove_oldest_versions(io::ObjectStore& store, std::string folder,
                                                        std::int64_t before_ms) {
  std::deque<std::string> oldest;
  bool has_all = true;
  for (std::string after;;) {
    const auto page = co_await store.list(folder, after);
    if (!page) co_return std::unexpected(page.error());
    for (const std::string& key : page->keys)
      if (version_in(key).value_or(INT64_MAX) < before_ms) oldest.push_front(key);
    has_all = has_all && oldest.size() <= removed_versions_max;
    oldest.resize(std::min(oldest.size(), removed_versions_max));
    if (page->is_complete || page->keys.empty()) break;
    after = page->keys.back();
  }
  for (const std::string& key : oldest) {
    const auto removed = co_await store.remove_finished(key);
    if (!removed) co_return std::unexpected(removed.error());
  }
  co_return has_all;
}

}  // namespace

// The newest is listed first, so a reader needs one listing.
std::string saved_version_key(std::string_view key, std::int64_t saved_ms) {
  return fmt::format("{}{:0{}}{}", versions_folder(key), INT64_MAX - saved_ms, version_digits, saved_suffix);
}

std::string without_saved_version(std::string_view key) {
  if (!version_in(key).has_value()) return std::string(key);
  return std::string(key.substr(0, key.size() - version_name_bytes)).append(saved_suffix);
}

io::Task<io::ObjectResult<std::optional<SavedObject>>> read_saved_object(io::ObjectStore& store, std::string key) {
  const auto version = co_await newest_version(store, versions_folder(key));
  if (!version) co_return std::unexpected(version.error());
  auto text = co_await read_whole_object(store, key);
  if (!text) co_return std::unexpected(text.error());
  const std::int64_t saved_ms = text->has_value() ? saved_ms_in(**text) : 0;
  if (*version <= saved_ms) {
    if (!text->has_value()) co_return std::nullopt;
    co_return SavedObject{std::move(key), std::move(**text), saved_ms};
  }
  key = saved_version_key(key, *version);
  text = co_await read_whole_object(store, key);
  if (!text) co_return std::unexpected(text.error());
  if (text->has_value()) co_return SavedObject{std::move(key), std::move(**text), *version};
  co_return std::unexpected(
      io::ObjectError{io::ObjectError::Kind::unavailable, store.name_of(key) + " was removed after it was listed"});
}

io::Task<io::ObjectResult<>> remove_saved_versions(io::ObjectStore& store, std::string key, std::int64_t saved_ms) {
  const auto removed = co_await remove_oldest_versions(store, versions_folder(key), saved_ms);
  if (!removed) co_return std::unexpected(removed.error());
  co_return io::ObjectResult<>();
}

io::Task<io::ObjectResult<>> remove_saved_object(io::ObjectStore& store, std::string key) {
  auto removed = co_await store.remove_finished(key);
  for (bool is_done = false; removed && !is_done;) {
    const auto page = co_await remove_oldest_versions(store, versions_folder(key), INT64_MAX);
    if (!page) co_return std::unexpected(page.error());
    is_done = *page;
  }
  co_return removed;
}

}  // namespace highwater::engine
