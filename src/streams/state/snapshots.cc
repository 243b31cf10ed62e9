#include "streams/state/snapshots.h"

#include <algorithm>
#include <iterator>

#include "common/foundation/base/try.h"

namespace highwater::streams {
namespace {

// How long a stop is kept after a later one is shown. The first is the time in which a reader must have leased it.
constexpr std::int64_t firm_stop_ms = 1'000;
constexpr std::int64_t recent_stop_ms = 5'000;
constexpr std::int64_t older_stop_ms = 300'000;
// Beyond this, the versions are thinned, and then only firm stops stay.
constexpr std::size_t spare_version_bytes = 1 << 20;
constexpr std::int64_t busy_trim_interval_ms = 250;
constexpr std::int64_t idle_trim_interval_ms = 30'000;

std::size_t charge_of(const Snapshots::Version& version) { return sizeof version + 32 + version.bytes.size(); }

Snapshots::Version version_of(Snapshots::Place place, std::int64_t age, NullableBytes value, std::int64_t timestamp) {
  Snapshots::Version version{
      {}, place.second, age, timestamp, static_cast<std::uint32_t>(place.first.size()), value.has_value()};
  version.bytes.reserve(place.first.size() + value.value_or("").size());
  version.bytes.append(place.first).append(value.value_or(""));
  return version;
}

}  // namespace

void Snapshots::mark(std::int64_t number, std::int64_t horizon) {
  while (!stops_.empty() && stops_.back().number >= number) stops_.pop_back();
  if (!stops_.empty()) stops_.back().until = std::min(stops_.back().until, number - 1);
  stops_.push_back({.number = number, .age = ++age_, .horizon = horizon, .bytes_before = remembered_bytes_});
  due_ = std::min(due_, trimmed_at_ + busy_trim_interval_ms);
}

void Snapshots::clear() {
  stops_.clear();
  drop_unreachable();
}

const Snapshots::Stop* Snapshots::find(std::int64_t number) const {
  const auto found = std::ranges::lower_bound(stops_, number, {}, &Stop::number);
  return found != stops_.end() && found->number == number ? &*found : nullptr;
}

std::optional<std::int64_t> Snapshots::horizon_at(std::int64_t number) const {
  const Stop* stop = find(number);
  return stop != nullptr ? std::optional(stop->horizon) : std::nullopt;
}

std::vector<std::int64_t> Snapshots::unchanged_stops() const {
  std::vector<std::int64_t> numbers;
  for (const Stop& stop : stops_)
    if (stop.bytes_before == remembered_bytes_) numbers.push_back(stop.number);
  return numbers;
}

void Snapshots::remember(Place place, NullableBytes value, std::int64_t timestamp) {
  const std::size_t charge = charge_of(log_.emplace_back(version_of(place, age_, value, timestamp)));
  bytes_ += charge;
  remembered_bytes_ += charge;
}

// Of two versions with the same place and age, the first one is right.
void Snapshots::sort_log(std::int64_t from_age, std::int64_t before_age) {
  const auto first = std::ranges::lower_bound(log_, from_age, {}, &Version::age);
  const auto last = std::ranges::lower_bound(first, log_.end(), before_age, {}, &Version::age);
  for (auto version = first; version != last; ++version) {
    const std::size_t charge = charge_of(*version);
    sorted_age_ = std::max(sorted_age_, version->age);
    if (!sorted_.insert(std::move(*version)).second) bytes_ -= charge;
  }
  log_.erase(first, last);
}

// An entry that has no version for this age is listed with an earlier one, so that the work for a page is bounded.
std::vector<const Snapshots::Version*> Snapshots::sorted_page(const Cursor& cursor, std::int64_t age) const {
  using Key = ByPlace::Key;
  const Place first(cursor.from, cursor.from_slot);
  const std::optional<Place> last = cursor.to ? std::optional(Place(*cursor.to, cursor.to_slot)) : std::nullopt;
  std::vector<const Version*> page;
  auto next = sorted_.end();
  if (!cursor.descends) next = sorted_.lower_bound(Key(first, min_time));
  if (cursor.descends && last) next = sorted_.lower_bound(Key(*last, max_time));
  while (page.size() < cursor.page_entries && next != (cursor.descends ? sorted_.begin() : sorted_.end())) {
    const Version& any = cursor.descends ? *std::prev(next) : *next;
    const Place place = any.place();
    if (place < first || (last && *last < place)) break;
    const auto found = sorted_.lower_bound(Key(place, age));
    page.push_back(found != sorted_.end() && found->place() == place ? &*found : &any);
    next = sorted_.lower_bound(Key(place, cursor.descends ? min_time : max_time));
  }
  return page;
}

std::string Snapshots::storage_key(Place place, std::int64_t age) const {
  std::string key = prefix_;
  append_escaped(key, place.first);
  append_slot(key, place.second);
  append_slot(key, {age, 0});  // so that Storage::expire() removes by age
  return key;
}

std::string Snapshots::storage_end() const {
  std::string end = prefix_;
  ++end.back();
  return end;
}

// As sorted_page(), into loaded_.
Result<void> Snapshots::load_page(const Cursor& cursor, std::int64_t age) {
  const Storage::Visit add = [&](std::string_view key, std::string_view value) {
    const std::int64_t its_age = trailing_slot(key).time;
    key = key.substr(prefix_.size(), key.size() - prefix_.size() - slot_bytes);
    const std::string position = unescape(key.substr(0, key.size() - slot_bytes));
    const Place place(position, trailing_slot(key));
    if (loaded_.empty() || loaded_.back().place() != place) {
      if (loaded_.size() == cursor.page_entries) return false;
      loaded_.emplace_back();
    } else if (its_age < age || (loaded_.back().age >= age && loaded_.back().age < its_age)) {
      return true;
    }
    loaded_.back() = value.empty() ? version_of(place, its_age, std::nullopt, 0)
                                   : version_of(place, its_age, value.substr(8), int64_at(value, 0));
    return true;
  };
  const std::string begin = storage_key({cursor.from, cursor.from_slot}, min_time);
  const std::string end = cursor.to ? storage_key({*cursor.to, cursor.to_slot}, max_time) : storage_end();
  return cursor.descends ? storage_->scan_back(begin, end, add) : storage_->scan(begin, end, add);
}

Result<Snapshots::Page> Snapshots::page(const Cursor& cursor) {
  const std::int64_t age = find(cursor.stop)->age;
  if (!log_.empty() && log_.back().age >= age) sort_log(age, max_time);
  const auto precedes = [&](const Place& first, const Place& second) {
    return cursor.descends ? second < first : first < second;
  };
  Page page;
  if (sorted_age_ >= age) page.versions = sorted_page(cursor, age);
  if (page.versions.size() == cursor.page_entries) page.limit = page.versions.back()->place();
  loaded_.clear();
  if (spilled_age_ >= age) HW_TRY(load_page(cursor, age));
  if (loaded_.size() == cursor.page_entries && (!page.limit || precedes(loaded_.back().place(), *page.limit)))
    page.limit = loaded_.back().place();
  for (const Version& version : loaded_) page.versions.push_back(&version);
  std::erase_if(page.versions, [age](const Version* version) { return version->age < age; });
  if (loaded_.empty()) return page;
  std::ranges::sort(page.versions, [&](const Version* first, const Version* second) {
    return first->place() != second->place() ? precedes(first->place(), second->place()) : first->age < second->age;
  });
  page.versions.erase(std::ranges::unique(page.versions, {}, &Version::place).begin(), page.versions.end());
  return page;
}

Snapshots::Need Snapshots::need_of(const Stop& stop, const NeededStops& needed, std::int64_t now_ms) {
  const std::int64_t hidden_ms = now_ms - stop.hidden_at.value_or(now_ms);
  const auto lease = needed.leased.lower_bound(stop.number);
  if (hidden_ms < firm_stop_ms || (lease != needed.leased.end() && *lease <= stop.until)) return Need::firm;
  if (needed.older.contains(stop.number)) {
    if (needed.leased.contains(NeededStops::any_older)) return Need::firm;
    if (hidden_ms < older_stop_ms) return Need::older;
  }
  return hidden_ms < recent_stop_ms ? Need::recent : Need::none;
}

bool Snapshots::drop_stops(Need highest) {
  const bool has_dropped = std::erase_if(stops_, [highest](const Stop& stop) { return stop.need <= highest; }) > 0;
  drop_unreachable();
  return has_dropped;
}

// Those that are older than all stops, as far as that needs no search.
void Snapshots::drop_unreachable() {
  const std::int64_t oldest = stops_.empty() ? max_time : stops_.front().age;
  for (; !log_.empty() && log_.front().age < oldest; log_.pop_front()) bytes_ -= charge_of(log_.front());
  if (sorted_age_ < oldest) {
    for (const Version& version : sorted_) bytes_ -= charge_of(version);
    sorted_.clear();
    sorted_age_ = 0;
  }
  if (spilled_age_ < oldest) {
    spilled_age_ = 0;
    loaded_ = std::vector<Version>();
  }
  thinned_bytes_ = std::min(thinned_bytes_, bytes_);
  if (stops_.capacity() > 4 * (stops_.size() + 4)) stops_.shrink_to_fit();
}

// Leaves each entry at most one version for each stop. The later part of the log stays as it is.
void Snapshots::thin(std::int64_t before_age) {
  sort_log(min_time, before_age);
  for (auto version = sorted_.begin(); version != sorted_.end();) {
    const bool is_first = version == sorted_.begin() || std::prev(version)->place() != version->place();
    const auto stop = std::ranges::upper_bound(stops_, is_first ? 0 : std::prev(version)->age, {}, &Stop::age);
    if (stop != stops_.end() && stop->age <= version->age) {
      ++version;
    } else {
      bytes_ -= charge_of(*version);
      version = sorted_.erase(version);
    }
  }
  thinned_bytes_ = bytes_;
}

void Snapshots::trim(const NeededStops& needed, std::int64_t now_ms) {
  if (stops_.empty()) return;
  // A stage has one order at a time, so no stop before the last two can come to be shown.
  const std::int64_t shown =
      needed.shown != 0 ? needed.shown : stops_[stops_.size() - std::min<std::size_t>(stops_.size(), 2)].number;
  Stop fresh{.age = max_time, .bytes_before = remembered_bytes_};  // the first one that is firm without a reader
  std::int64_t interval = idle_trim_interval_ms;
  for (Stop& stop : stops_) {
    stop.hidden_at = stop.number >= shown ? std::nullopt : std::optional(stop.hidden_at.value_or(now_ms));
    stop.need = need_of(stop, needed, now_ms);
    const std::int64_t hidden_ms = now_ms - stop.hidden_at.value_or(now_ms);
    if (hidden_ms < firm_stop_ms && stop.age < fresh.age) fresh = stop;
    if (stop.hidden_at && hidden_ms < recent_stop_ms) interval = firm_stop_ms;
    if (stop.need == Need::firm && &stop != &stops_.back()) interval = std::min(interval, recent_stop_ms);
  }
  // Sorting the changes of a busy store would cost much, and would not bring them within the limit.
  drop_stops(remembered_bytes_ - fresh.bytes_before > spare_version_bytes ? Need::older : Need::none);
  if (bytes_ > std::max(spare_version_bytes, 2 * thinned_bytes_)) {
    drop_stops(Need::recent);
    thin(fresh.age);
    if (bytes_ > spare_version_bytes && drop_stops(Need::older)) thin(fresh.age);
  }
  trimmed_at_ = now_ms;
  due_ = now_ms + interval;
}

Result<void> Snapshots::stage_cleanup() {
  if (storage_ == nullptr || !may_have_spilled_) return {};
  if (spilled_age_ > 0) {
    storage_->expire(prefix_, stops_.front().age);
    return {};
  }
  may_have_spilled_ = false;
  bool has_any = false;
  HW_TRY(storage_->scan(prefix_, storage_end(), [&](std::string_view, std::string_view) {
    has_any = true;
    return false;
  }));
  if (has_any) storage_->stage_removal(prefix_, storage_end());
  return {};
}

Result<void> Snapshots::spill() {
  drop_stops(Need::older);
  thin(max_time);
  if (storage_ == nullptr || sorted_.empty()) return {};
  HW_TRY(stage_cleanup());
  std::string value;
  for (const Version& version : sorted_) {
    value.clear();
    if (version.exists) append_int64(value, version.timestamp);
    storage_->stage(storage_key(version.place(), version.age), value.append(version.value()));
  }
  may_have_spilled_ = true;
  HW_TRY(storage_->write());
  sorted_.clear();
  spilled_age_ = std::max(spilled_age_, std::exchange(sorted_age_, 0));
  bytes_ = thinned_bytes_ = 0;
  ++age_;  // so that a later version of one of these entries does not overwrite it
  return {};
}

}  // namespace highwater::streams
