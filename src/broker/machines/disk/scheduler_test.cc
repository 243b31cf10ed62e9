#include "broker/machines/disk/scheduler.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::disk {
namespace {

constexpr std::uint64_t kib = 1024;

Instant at_ms(std::int64_t ms) { return Instant() + Duration::from_ms(ms); }

// Until `until_ms`, `logs` logs have always had one write of `bytes` under way.
void observe_steady(Scheduler& scheduler, std::int64_t until_ms, std::int64_t logs, std::uint64_t bytes,
                    Duration latency) {
  Finished finished;
  for (std::int64_t i = 0; i < logs * 100'000 / latency.us(); ++i) finished.add(bytes, latency);
  scheduler.observe(at_ms(until_ms), finished);
}

// It has a backlog at 100 ms, and collects for 10 ms.
Scheduler behind() {
  Scheduler scheduler{Sizes{}};
  observe_steady(scheduler, 100, 100, 20 * kib, Duration::from_ms(20));
  REQUIRE(scheduler.has_backlog());
  return scheduler;
}

std::size_t count_route(const Round& round, Route route) {
  return static_cast<std::size_t>(std::ranges::count(round.grants, route, &Grant::route));
}

TEST_CASE("a backlog needs several logs, many bytes and a long wait, and outlasts a short calm") {
  const auto has_backlog = [](std::int64_t logs, std::uint64_t bytes, std::int64_t latency_ms) {
    Scheduler scheduler{Sizes{}};
    observe_steady(scheduler, 100, logs, bytes, Duration::from_ms(latency_ms));
    return scheduler.has_backlog();
  };
  CHECK(has_backlog(100, 16 * kib, 10));
  CHECK_FALSE(has_backlog(1, 4096 * kib, 50));
  CHECK_FALSE(has_backlog(1000, 100, 50));
  CHECK_FALSE(has_backlog(100, 77 * kib, 2));

  Scheduler scheduler = behind();
  scheduler.observe(at_ms(400), {});
  CHECK(scheduler.has_backlog());
  scheduler.observe(at_ms(700), {});
  CHECK_FALSE(scheduler.has_backlog());
}

TEST_CASE("a write collects for a part of the latency, unless it is large enough") {
  Scheduler scheduler = behind();
  const WriteId id = scheduler.add(at_ms(100), 0, 16 * kib);
  const Round early = scheduler.next_round(at_ms(101));
  CHECK(early.grants.empty());
  CHECK(early.ask_again < at_ms(103));
  SUBCASE("while it grows it waits on") {
    for (std::int64_t ms = 102; ms <= 111; ++ms) {
      scheduler.resize(at_ms(ms), id, (16 * kib) + static_cast<std::uint64_t>(ms));
      if (ms != 110) CHECK(scheduler.next_round(at_ms(ms)).grants.empty() == (ms < 110));
    }
  }
  SUBCASE("when nothing more arrives it leaves early, and alone it goes to the journal") {
    CHECK(count_route(scheduler.next_round(early.ask_again), Route::journal) == 1);
  }
  SUBCASE("it leaves as soon as it has grown") {
    scheduler.resize(at_ms(101), id, 200 * kib);
    CHECK(count_route(scheduler.next_round(at_ms(101)), Route::segment) == 1);
  }
}

TEST_CASE("the largest of many small writes use the spare operations, and the rest is journalled") {
  Scheduler scheduler = behind();
  for (std::uint64_t i = 0; i < 60; ++i) scheduler.add(at_ms(100), 0, (16 * kib) + i);
  const Round round = scheduler.next_round(at_ms(110));
  REQUIRE(round.grants.size() == 60);
  for (const Grant& grant : round.grants) CHECK((grant.route == Route::segment) == (grant.bytes >= (16 * kib) + 40));
}

TEST_CASE("background work runs freely on an idle disk, and gets an eighth of one with a backlog") {
  Scheduler idle{Sizes{}};
  for (int i = 0; i < 100; ++i) CHECK(idle.admit_background(at_ms(1), 256 * kib) == at_ms(1));
  Scheduler busy = behind();  // 102.4 MB/s
  CHECK(busy.admit_background(at_ms(100), 1'280'000) == at_ms(100));
  const Instant next = busy.admit_background(at_ms(100), 1);
  CHECK(next > at_ms(199));
  CHECK(next < at_ms(201));
}

TEST_CASE("whatever happens, each write is granted once, and none waits without a round under way or a time to ask") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Scheduler scheduler{Sizes::with_large_writes(seed % 4 == 0 ? random.below(5000) : 0)};
    std::set<WriteId> waiting;
    std::set<WriteId> granted;
    const auto pick = [&random](const std::set<WriteId>& ids) {
      return *std::next(ids.begin(), static_cast<std::ptrdiff_t>(random.below(ids.size())));
    };
    Instant now = at_ms(1);
    bool is_right = true;
    for (int step = 0; step < 600 || (!waiting.empty() && step < 5000); ++step) {
      now = now + Duration::from_us(random.between(-200, 3000));
      const std::uint64_t bytes = random.below(std::uint64_t{1} << random.below(22));
      const std::uint64_t what = step < 600 ? random.below(8) : 7;
      if (what < 3) waiting.insert(scheduler.add(now, random.below(4), bytes));
      if (what == 3 && !waiting.empty()) scheduler.resize(now, pick(waiting), bytes);
      if (what == 4 && !waiting.empty()) scheduler.remove(now, waiting.extract(pick(waiting)).value());
      if (what > 4 && !granted.empty()) scheduler.remove(now, granted.extract(pick(granted)).value());
      Finished finished;
      finished.add(bytes, Duration::from_ms(random.between(0, 60)));
      scheduler.observe(now, finished);
      const Round round = scheduler.next_round(now);
      for (const Grant& grant : round.grants)
        is_right &= waiting.erase(grant.id) == 1 && granted.insert(grant.id).second;
      if (!waiting.empty() && granted.empty()) is_right &= round.ask_again < now + Duration::from_ms(60);
    }
    CHECK(is_right);
    CHECK(waiting.empty());
  }
}

// Clients with five requests in flight, each with one batch for every log of the client, on a disk that serves one
// queue. A journalled byte is charged with its later write-back.
class DiskModel {
 public:
  struct Setup {
    double operations_per_second = 3000;
    std::size_t logs = 99;
    std::uint64_t batch_bytes = 15'500;
    std::size_t window = 5;
  };

  DiskModel(Setup setup, std::uint64_t seed) : setup_(setup), random_(seed), logs_(setup.logs) {
    for (std::size_t i = 0; i < clients * setup.window; ++i) send_soon(i % clients);
    run_until(at_ms(2000));
    acknowledged_ = written_ = 0;
    run_until(at_ms(6000));
  }
  double megabytes_per_second() const { return acknowledged_ / 4e6; }
  double bytes_per_byte() const { return written_ / acknowledged_; }

 private:
  static constexpr std::size_t clients = 3;
  struct Log {
    std::uint64_t appended = 0;  // batches, as the next two
    std::uint64_t durable = 0;
    WriteId id = 0;
    bool is_busy = false;
    Instant began;
  };

  void run_until(Instant end) {
    while (events_.begin()->first < end) {
      auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
      dispatch();
    }
  }

  void send_soon(std::size_t client) {
    events_.emplace(now_ + Duration::from_us(random_.between(2000, 8000)), [this, client] {
      for (std::size_t i = client; i < logs_.size(); i += clients) ++logs_[i].appended;
    });
  }

  std::uint64_t pending_bytes(const Log& log) const { return (log.appended - log.durable) * setup_.batch_bytes; }

  void dispatch() {
    std::vector<Grant> grants;
    for (std::size_t i = 0; i < logs_.size(); ++i) {
      Log& log = logs_[i];
      if (log.id != 0) scheduler_.resize(now_, log.id, pending_bytes(log));
      if (log.appended == log.durable || std::exchange(log.is_busy, true)) continue;
      log.began = now_;
      if (scheduler_.has_backlog()) {
        log.id = scheduler_.add(now_, i, pending_bytes(log));
      } else {
        grants.push_back({0, i, pending_bytes(log), Route::journal});
      }
    }
    const Round round = scheduler_.next_round(now_);
    if (round.ask_again != Instant::never()) events_.emplace(round.ask_again, [] {});
    grants.insert(grants.end(), round.grants.begin(), round.grants.end());
    if (!grants.empty()) write(grants);
  }

  void write(const std::vector<Grant>& grants) {
    double bytes = 0;
    double operations = 2;
    for (const Grant& grant : grants) {
      const auto size = static_cast<double>(grant.bytes);
      bytes += grant.route == Route::segment ? size + 9000 : 2 * size;
      operations += grant.route == Route::segment ? 1.3 : size / (256 * kib);
    }
    written_ += bytes;
    const double seconds = std::max(bytes / 125e6, operations / setup_.operations_per_second);
    disk_free_at_ = std::max(disk_free_at_, now_) + Duration{static_cast<std::int64_t>(seconds * 1e9)};
    events_.emplace(disk_free_at_ + Duration::from_ms(1), [this, grants] { finish(grants); });
  }

  std::uint64_t answered(std::size_t client) const {
    std::uint64_t least = UINT64_MAX;
    for (std::size_t i = client; i < logs_.size(); i += clients) least = std::min(least, logs_[i].durable);
    return least;
  }

  void finish(const std::vector<Grant>& grants) {
    std::vector<std::uint64_t> before;
    for (std::size_t client = 0; client < clients; ++client) before.push_back(answered(client));
    Finished finished;
    for (const Grant& grant : grants) {
      Log& log = logs_[grant.owner];
      log.durable += grant.bytes / setup_.batch_bytes;
      log.is_busy = false;
      scheduler_.remove(now_, std::exchange(log.id, 0));
      finished.add(grant.bytes, now_ - log.began);
      if (grant.route == Route::journal) finished.written_back_bytes += static_cast<double>(grant.bytes);
      acknowledged_ += static_cast<double>(grant.bytes);
    }
    scheduler_.observe(now_, finished);
    for (std::size_t client = 0; client < clients; ++client)
      for (std::uint64_t i = before[client]; i < answered(client); ++i) send_soon(client);
  }

  Setup setup_;
  Random random_;
  Scheduler scheduler_{Sizes{}};
  std::vector<Log> logs_;
  std::multimap<Instant, std::function<void()>> events_;
  Instant now_;
  Instant disk_free_at_;
  double acknowledged_ = 0;
  double written_ = 0;
};

TEST_CASE("on a cloud disk, the windows of 100 logs are written once") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    const DiskModel model({}, seed);
    CHECK(model.bytes_per_byte() < 1.2);
    CHECK(model.megabytes_per_second() > 100);
  }
}

TEST_CASE("on a cloud disk, single batches for many logs are faster than with the journal or with groups alone") {
  const DiskModel model({.logs = 600, .window = 1}, 1);
  CHECK(model.megabytes_per_second() > 63);  // the journal allows 62.5, and groups 36
}

TEST_CASE("a disk with few operations keeps most of the journal's rate") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const DiskModel model({.operations_per_second = 300}, seed);
    CHECK(model.megabytes_per_second() > 45);  // groups allow 18
  }
}

}  // namespace
}  // namespace highwater::disk
