#include "sql/execution/timer_queue.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "sql/execution/keyed_state.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

// No key of a KeyedState begins with it.
constexpr char timer_tag = '\xfe';
constexpr std::string_view after_all_timers = "\xfe\xff";
constexpr std::size_t timer_prefix_size = 10;
constexpr std::size_t timers_per_scan = 256;
// A sweep of a key with steady input is worth its cost only after this part of the time to live.
constexpr std::int64_t sweeps_per_ttl = 8;

std::int64_t time_of_timer(std::string_view key) {
  std::uint64_t bits = 0;
  for (const char byte : key.substr(2, 8)) bits = bits << 8 | static_cast<std::uint8_t>(byte);
  return static_cast<std::int64_t>(bits & std::numeric_limits<std::int64_t>::max());
}

}  // namespace

std::string_view TimerQueue::key_of(std::int64_t time, std::string_view name) {
  append_ordered(key_.assign(1, timer_tag), Value::int64(time), {});
  return key_.append(name);
}

std::string_view TimerQueue::get(std::int64_t time, std::string_view name) {
  const std::string_view key = key_of(time, name);
  return text_at(store_.get(&key));
}

void TimerQueue::put(std::int64_t time, std::string_view name, std::string_view value) {
  const std::string_view key = key_of(time, name);
  store_.put(&key, value.empty() ? nullptr : &value);
  if (!value.empty() && key <= first_) set_first(key);
  if (value.empty() && key == first_) is_exact_ = false;
}

void TimerQueue::set_first(std::string_view key) {
  first_ = key;
  earliest_ = key == after_all_timers ? std::numeric_limits<std::int64_t>::max() : time_of_timer(key);
  is_exact_ = true;
}

std::vector<std::pair<std::string, std::string>> TimerQueue::take_due(std::int64_t now) {
  const std::string from = first_;
  const std::string_view first = from;
  std::vector<std::pair<std::string, std::string>> due;
  set_first(after_all_timers);
  store_.scan(&first, &after_all_timers, [&](const streams::Event& entry) {
    const bool is_taken = time_of_timer(text_at(entry.key)) <= now && due.size() < timers_per_scan;
    if (is_taken) {
      due.emplace_back(text_at(entry.key), text_at(entry.value));
    } else {
      set_first(text_at(entry.key));
    }
    return is_taken;
  });
  return due;
}

std::int64_t TimerQueue::earliest() {
  if (!is_exact_) take_due(-1);
  return earliest_;
}

void TimerQueue::fire(std::int64_t now, const Visitor& visit, const std::function<bool()>& may_go_on) {
  while (earliest_ <= now) {
    for (const auto& [text, value] : take_due(now)) {
      const std::string_view key = text;
      if (may_go_on && !may_go_on()) return set_first(key);
      store_.put(&key, nullptr);
      visit(time_of_timer(key), key.substr(timer_prefix_size), value);
    }
  }
}

void KeyTimers::start(const Row& key, std::int64_t time) {
  if (!ttl_) return;
  std::string name;
  encode_internal(key, name);
  queue_.put(time + *ttl_, name, "\1");
}

void KeyTimers::sweep_keys(std::int64_t time, const Sweep& sweep) {
  const std::int64_t now = std::min(time, context_.watermark());
  Row key;
  queue_.fire(now, [&](std::int64_t, std::string_view name, std::string_view value) {
    if (const auto decoded = decode_internal(name, key_width_, key); !decoded)
      return context_.fail(decoded.error().text);
    if (const std::optional<std::int64_t> oldest = sweep(key, now - *ttl_))
      queue_.put(std::max(*oldest + *ttl_, now + 1 + *ttl_ / sweeps_per_ttl), name, value);
  });
}

}  // namespace highwater::sql
