// A producer that keeps a few small requests in flight, and sends the next one only after a response, is limited by the
// time of a sync. Started as they arrive, its requests split into groups that wait for each other's syncs on every
// replica. This recognizes such a producer on one connection, and holds its requests until the whole window has
// arrived. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/foundation/base/time.h"

namespace highwater::server {

class ProduceWindow {
 public:
  static constexpr std::size_t requests_max = 8;
  // Larger windows keep the disk busy by themselves.
  static constexpr std::size_t bytes_max = std::size_t{128} << 10;
  // Below this, a sync costs less than the producer needs to send its window.
  static constexpr Duration service_min = Duration::from_us(800);
  // For the rest of a window. Requests that arrive behind unanswered ones first wait for those, up to merge_max.
  static constexpr Duration hold_max = Duration::from_ms(2);
  static constexpr Duration merge_max = Duration::from_ms(20);

  // Of the connection, whose requests in flight are all Produce requests.
  struct Load {
    std::size_t waiting = 0;  // at least 1
    std::size_t in_flight = 0;
    std::size_t bytes = 0;  // of both
    bool may_grow = true;   // the connection is being read, and nothing else waits
  };

  // Until when the waiting requests are held. Nothing: they start now. Ask again after each request and response.
  std::optional<Instant> hold_until(Instant now, const Load& load);
  void note_response(Instant now);

 private:
  static constexpr int credit_max = 8;
  static constexpr int steady_rounds_min = 4;
  static constexpr int pause_min = 16;
  static constexpr int pause_max = 4096;

  void note_start(Instant now, const Load& load);
  void charge(int cost);

  // A round lasts from a start until the responses to all that was then in flight.
  Instant round_begun_;
  std::size_t round_responses_ = 0;  // that are still due
  std::size_t round_peak_ = 0;       // of the unanswered requests
  std::size_t previous_peak_ = 0;
  int steady_rounds_ = 0;
  int rounds_to_pause_ = 0;
  int next_pause_ = pause_min;  // doubles whenever holding proves useless
  Duration service_;            // of the last round

  std::size_t size_ = 0;  // of the window; 0 while nothing is held
  int credit_ = 0;        // rises with each whole window, and falls with each hold in vain
  std::optional<Instant> held_since_;
  Instant last_response_;
};

}  // namespace highwater::server
