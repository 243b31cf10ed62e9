// The rules of pipelined fetches between one core of a follower and one leader (docs/dev/decisions/0040). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/foundation/base/time.h"

namespace highwater::replica {

// Where the leader reads a partition that a pipelined fetch names. The values are those of the wire.
enum class ReadMode : std::int8_t {
  restart = 0,  // at the named offset, and then as `single`
  single = 1,   // nowhere while it has sent records beyond the named offset
  stream = 2,   // behind the records that it has sent
};

// The leader's limit for the records of one response, so that all responses in flight stay within `window`. Without a
// value it sends none, not even one batch.
std::optional<std::size_t> window_left(std::size_t window, std::uint64_t bytes_in_flight);

// Whether a follower pipelines, when it then sends a fetch, and how many bytes may be in flight.
class FetchPipeline {
 public:
  static constexpr std::size_t in_flight_max = 32;

  // A request and its response.
  struct Sample {
    Duration took;
    Duration held = {};         // by the leader
    std::size_t bytes = 0;      // of its records
    std::size_t delivered = 0;  // of all records that arrived meanwhile, including its own
  };
  void on_response(Instant now, const Sample& sample);
  bool is_link_long() const { return is_long_; }
  // The fetch size of a partition, unless replica.fetch.max.bytes is set.
  std::int32_t partition_bytes() const;
  // What the link carries in two round trips, and at least one fetch size. More would only queue before other records.
  std::int32_t window() const;
  // A compacted log needs a whole fetch size in one response, whatever else is in flight.
  void on_response_too_short();
  // While the link is never idle, a longer route looks like a queue. Then fetches ask for no records until one has
  // measured the round trip again.
  bool is_probing() const { return is_probing_; }

  // What the next fetch would tell the leader.
  enum class News : std::uint8_t {
    none,
    change,  // nothing that a producer waits for
    report,  // a committed end, or a new position
  };
  Instant next_fetch(std::size_t in_flight, News news) const;
  void on_request(Instant now, News news);
  void on_records(Instant now, std::size_t bytes);

 private:
  static constexpr Duration round_trip_max = Duration::from_seconds(1);

  Duration interval() const;
  void update_round_trip(Instant now, Duration time, std::size_t delivered);
  void update_window(const Sample& sample, Duration time);

  // Queues only ever add to a sample, so the estimate is the minimum of this period of samples and the previous one.
  Duration round_trip_ = round_trip_max;
  Duration period_min_ = round_trip_max;  // never below round_trip_
  std::uint32_t period_samples_ = 0;
  std::uint64_t samples_ = 0;
  bool is_long_ = false;
  Instant confirmed_at_;  // when a sample last showed no queue
  bool is_probing_ = false;

  // Each sample is a lower bound, so this is the maximum of two periods. Only samples that show a queue end a period.
  std::int64_t window_ = 0;
  std::int64_t period_window_ = 0;  // never above window_
  std::uint32_t queued_samples_ = 0;

  Instant sent_at_;
  Instant reported_at_;
  std::optional<Instant> records_at_;
  Instant busy_until_;
};

}  // namespace highwater::replica
