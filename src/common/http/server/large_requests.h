// While memory is short, requests with a large body or response take turns, in the order of their arrival. The body of
// one that waits is not read. A response is expected to be as large as the recent ones of its route. Used on the event
// loop.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "common/http/server/stream.h"

namespace highwater::http {

class LargeRequests {
 public:
  // Whether the request may go on. Otherwise, its stream's listener is called when it may. `body_bytes_max` stands for
  // a body whose length is unknown.
  bool take_turn(const StreamPtr& stream, std::size_t body_bytes_max);
  void on_response(Stream& stream, const Stream::Status& status);

 private:
  std::size_t expected_bytes(Stream& stream, std::size_t body_bytes_max) const;
  void end_turn(Stream& stream);
  void start_turns();

  std::deque<StreamPtr> waiting_;            // open streams
  std::size_t running_bytes_ = 0;            // the sum of Progress::turn_bytes of the streams that have their turn
  std::vector<std::size_t> response_bytes_;  // by Route::index
};

}  // namespace highwater::http
