#include "client/consumer/read_turn.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/mutex.h"
#include "common/foundation/base/reader_share.h"

namespace highwater::client {
namespace {

// Each turn that runs out doubles the next one, so that a reader that is slow to fill its queues gets beyond that.
constexpr Duration shortest_turn = Duration::from_seconds(4);
constexpr Duration longest_turn = Duration::from_seconds(64);
// While readers wait, the number of turns grows slowly, since a turn's memory is measured only after a while.
constexpr Duration extra_turn_interval = Duration::from_ms(20);
constexpr std::int64_t limit_per_turn = 128 << 20;  // twice the queues, fetches and output of one reader

}  // namespace

// TurnQueue's mutex guards all but `state`, which is only written under it.
struct ReadTurn::Reader {
  std::string name;
  std::atomic<State> state = State::none;
  std::int32_t needs = 0;    // of its parts; 0 exactly in State::none
  std::uint64_t ticket = 0;  // its key among the waiting or the granted readers
  Instant granted_at = {};
  Duration length = shortest_turn;
};

namespace {

class TurnQueue {
 public:
  using Reader = ReadTurn::Reader;
  using State = ReadTurn::State;

  static TurnQueue& of_process() {
    static TurnQueue queue;
    return queue;
  }

  std::shared_ptr<Reader> join(const std::string& name) {
    const MutexLock lock(mutex_);
    std::shared_ptr<Reader> reader = name.empty() ? nullptr : named_[name].lock();
    if (reader == nullptr) reader = std::make_shared<Reader>(name);
    if (!name.empty()) named_[name] = reader;
    return reader;
  }

  void leave(std::shared_ptr<Reader> reader, std::int32_t needs) {
    const MutexLock lock(mutex_);
    add_needs(*reader, -needs);
    if (reader.use_count() == 1) named_.erase(reader->name);
    reader.reset();  // under the lock, so that the last part sees that it is the last
  }

  State update(Reader& reader, std::int32_t added_needs, Instant now) {
    const MutexLock lock(mutex_);
    if (waiting_.empty()) turns_ = granted_.size() + 1;
    add_needs(reader, added_needs);
    schedule(now);
    return reader.state;
  }

  void give_way(Reader& reader, Instant now) {
    const MutexLock lock(mutex_);
    if (reader.state != State::granted || waiting_.empty()) return;
    end_turn(reader, shortest_turn);
    schedule(now);
  }

  bool is_anyone_waiting() {
    const MutexLock lock(mutex_);
    return !waiting_.empty();
  }

  Duration check_interval(const Reader& reader) {
    constexpr Duration step = Duration::from_ms(10);
    constexpr std::int64_t steps_max = 100;
    const MutexLock lock(mutex_);
    if (reader.state != State::waiting) return waiting_.empty() ? Duration::from_ms(250) : step;
    std::int64_t steps = 1;
    for (auto ahead = waiting_.begin(); ahead->second != &reader && steps < steps_max; ++ahead) ++steps;
    return step * steps;
  }

 private:
  using Readers = std::map<std::uint64_t, Reader*>;

  static bool has_room() {
    return service_gauge().limit() == 0 || service_gauge().used() < service_gauge().limit() / 2;
  }
  // The number of turns that do not depend on free memory.
  static std::size_t assured_turns() {
    const MemoryGauge& gauge = service_gauge();
    if (gauge.has_reached(MemoryPressure::throttle)) return 1;
    return static_cast<std::size_t>(std::max<std::int64_t>(gauge.limit() / limit_per_turn, 1));
  }

  void move(Reader& reader, State state) HW_REQUIRES(mutex_) {
    if (reader.state != State::none) (reader.state == State::granted ? granted_ : waiting_).erase(reader.ticket);
    if (state != State::none) (state == State::granted ? granted_ : waiting_).emplace(reader.ticket, &reader);
    reader.state = state;
  }

  void enqueue(Reader& reader) HW_REQUIRES(mutex_) {
    reader.ticket = ++last_ticket_;
    move(reader, State::waiting);
  }

  void add_needs(Reader& reader, std::int32_t count) HW_REQUIRES(mutex_) {
    reader.needs += count;
    HW_CHECK(reader.needs >= 0);
    if (reader.needs == 0) {
      move(reader, State::none);
      reader.length = shortest_turn;
    } else if (reader.state == State::none) {
      enqueue(reader);
    }
  }

  void end_turn(Reader& reader, Duration next_length) HW_REQUIRES(mutex_) {
    reader.length = next_length;
    granted_.erase(reader.ticket);
    enqueue(reader);
  }

  void schedule(Instant now) HW_REQUIRES(mutex_) {
    const std::size_t assured = assured_turns();
    // These keep their tickets, so they are the next to get a turn.
    if (service_gauge().has_reached(MemoryPressure::shrink_caches))
      while (granted_.size() > assured) move(*granted_.rbegin()->second, State::waiting);
    if (waiting_.empty()) return;
    const bool may_grow = has_room();
    turns_ = may_grow ? std::max(turns_, assured) : assured;
    if (may_grow && granted_.size() >= turns_ && now >= next_extra_at_) {
      turns_ = granted_.size() + 1;
      next_extra_at_ = now + extra_turn_interval;
    }
    if (!may_grow && granted_.size() >= turns_) {
      const auto is_over = [now](const auto& entry) { return now >= entry.second->granted_at + entry.second->length; };
      if (const auto over = std::ranges::find_if(granted_, is_over); over != granted_.end())
        end_turn(*over->second, std::min(over->second->length * 2, longest_turn));
    }
    while (!waiting_.empty() && granted_.size() < turns_) {
      Reader& next = *waiting_.begin()->second;
      next.granted_at = now;
      move(next, State::granted);
    }
  }

  Mutex mutex_;
  std::map<std::string, std::weak_ptr<Reader>> named_ HW_GUARDED_BY(mutex_);
  Readers waiting_ HW_GUARDED_BY(mutex_);
  Readers granted_ HW_GUARDED_BY(mutex_);
  std::uint64_t last_ticket_ HW_GUARDED_BY(mutex_) = 0;
  std::size_t turns_ HW_GUARDED_BY(mutex_) = 0;  // that may be granted at once
  Instant next_extra_at_ HW_GUARDED_BY(mutex_);
};

}  // namespace

ReadTurn::ReadTurn(const std::string& name) : reader_(TurnQueue::of_process().join(name)) {}

ReadTurn::~ReadTurn() { TurnQueue::of_process().leave(std::move(reader_), std::to_underlying(need_)); }

ReadTurn::State ReadTurn::update(Need need, Instant now) {
  const std::int32_t added = std::to_underlying(need) - std::to_underlying(std::exchange(need_, need));
  if (added == 0 && reader_->state == State::none) return State::none;
  return TurnQueue::of_process().update(*reader_, added, now);
}

Duration ReadTurn::check_interval() const { return TurnQueue::of_process().check_interval(*reader_); }

void ReadTurn::give_way(Instant now) { TurnQueue::of_process().give_way(*reader_, now); }

bool ReadTurn::is_anyone_waiting() { return TurnQueue::of_process().is_anyone_waiting(); }

}  // namespace highwater::client
