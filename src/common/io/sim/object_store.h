// A bucket that all simulated nodes share, with the faults of a real one. It survives their crashes, and a request that
// has left a node takes effect even if the node dies meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/random.h"
#include "common/foundation/base/slice.h"
#include "common/foundation/base/time.h"
#include "common/io/object_store.h"

namespace highwater::io::sim {

class World;

// `append` is a part of an unfinished object; `finish` makes the object appear.
enum class ObjectOperation : std::uint8_t { get, append, finish, remove, list };

enum class ObjectFault : std::uint8_t {
  none,
  fail,         // no effect; `unavailable`
  refuse,       // no effect; `refused`, as with wrong credentials
  slow,         // succeeds after up to ObjectFaults::slow_max
  hang,         // no effect; the client times out
  lose_answer,  // takes effect; the client times out
  late,         // the client times out; takes effect up to one more time-out later
  corrupt,      // of a get: one bit of the answer is flipped; the object stays sound
  hide,         // of a get: `missing`, although the object exists
};

// Chances are per request, in parts of a million.
struct ObjectFaults {
  std::uint64_t fail_ppm = 0;
  std::uint64_t refuse_ppm = 0;
  std::uint64_t slow_ppm = 0;
  std::uint64_t hang_ppm = 0;
  std::uint64_t lose_answer_ppm = 0;
  std::uint64_t late_ppm = 0;
  std::uint64_t corrupt_ppm = 0;
  std::uint64_t hide_ppm = 0;
  Duration latency_min = Duration::from_ms(1);
  Duration latency_max = Duration::from_ms(20);
  Duration slow_max = Duration::from_seconds(5);
};

class Bucket {
 public:
  using Objects = std::map<std::string, Slice, std::less<>>;
  // Sees each request when it is sent. Nothing: ObjectFaults decide.
  using Script = std::function<std::optional<ObjectFault>(ObjectOperation, std::string_view key)>;
  // Called after an object appeared (finish) or disappeared (remove).
  using Observer = std::function<void(ObjectOperation, std::string_view key)>;

  struct Counters {
    std::uint64_t gets = 0;
    std::uint64_t bytes_read = 0;
    std::uint64_t objects_written = 0;
    std::uint64_t removals = 0;
    std::uint64_t listings = 0;
    std::uint64_t faults = 0;
  };

  // May be destroyed before or after the world and the nodes.
  explicit Bucket(World& world, Duration timeout = Duration::from_seconds(10));

  // For NodeDeps. The reactors must be SimReactors.
  ObjectStoreFactory factory();

  // Checkers read these; scenarios erase or replace them.
  Objects& objects();
  // Flips one bit of an existing, non-empty object, at `position` modulo its size.
  void damage(std::string_view key, std::uint64_t position);

  ObjectFaults& faults();
  void set_script(Script script);
  void set_observer(Observer observer);
  const Counters& counters() const;

  struct State;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace highwater::io::sim
