// The queries and tasks of a service take turns to work off their backlogs. A reader asks for a turn while it holds, or
// is about to hold, more than a little input. With ample memory it gets one at once. When memory is short, only a few
// readers keep theirs, and the others drop their input and read it again later. At least one reader always has a turn,
// and a turn ends if others wait, so no reader depends on another one's progress. Without a governor, nobody waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"

namespace highwater::client {

// A consumer with this key takes turns. The value is the name of its ReadTurn. Not for users.
inline constexpr std::string_view read_turn_key = "highwater.read.turn";

// One object is for one thread. Objects with the same name, unless it is empty, are parts of one reader: it keeps its
// turn, or its place in the queue, while any of them needs it.
class ReadTurn {
 public:
  enum class State : std::uint8_t { none, waiting, granted };
  enum class Need : std::uint8_t { no, yes };
  struct Reader;

  explicit ReadTurn(const std::string& name = {});
  ReadTurn(const ReadTurn&) = delete;
  ReadTurn& operator=(const ReadTurn&) = delete;
  ~ReadTurn();

  State update(Need need, Instant now);
  // Nothing announces a change. This is the time until the next update() is due, unless the state is State::none.
  Duration check_interval() const;
  // For a reader that waits for another one: its turn ends now if others want one.
  void give_way(Instant now);
  // Whether any reader of this process waits for its turn.
  static bool is_anyone_waiting();

 private:
  std::shared_ptr<Reader> reader_;
  Need need_ = Need::no;
};

}  // namespace highwater::client
