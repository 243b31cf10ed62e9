#include "common/io/sim/object_store.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/io/sim/reactor.h"
#include "common/io/sim/world.h"

namespace highwater::io::sim {

struct Bucket::State {
  ObjectFault draw_fault(ObjectOperation operation, std::string_view key) {
    if (const auto scripted = script ? script(operation, key) : std::nullopt) return *scripted;
    const bool is_get = operation == ObjectOperation::get;
    const std::pair<ObjectFault, std::uint64_t> chances[] = {{ObjectFault::fail, faults.fail_ppm},
                                                             {ObjectFault::refuse, faults.refuse_ppm},
                                                             {ObjectFault::hang, faults.hang_ppm},
                                                             {ObjectFault::lose_answer, faults.lose_answer_ppm},
                                                             {ObjectFault::late, faults.late_ppm},
                                                             {ObjectFault::corrupt, is_get ? faults.corrupt_ppm : 0},
                                                             {ObjectFault::hide, is_get ? faults.hide_ppm : 0},
                                                             {ObjectFault::slow, faults.slow_ppm}};
    for (const auto& [fault, ppm] : chances)
      if (ppm > 0 && random.chance_ppm(ppm)) return fault;
    return ObjectFault::none;
  }
  Duration draw_delay(Duration low, Duration high) { return {random.between(low.nanoseconds, high.nanoseconds)}; }
  void notify(ObjectOperation operation, std::string_view key) const {
    if (observer) observer(operation, key);
  }

  Duration timeout;
  Random random;
  Objects objects;
  ObjectFaults faults;
  Script script;
  Observer observer;
  Counters counters;
};

namespace {

using Kind = ObjectError::Kind;

constexpr std::uint64_t bucket_stream = 0xB0C4E7;
constexpr std::size_t page_keys = 1000;

std::string object_url(std::string_view key) { return std::string("sim://bucket/").append(key); }

std::unexpected<ObjectError> object_error(Kind kind, std::string_view key, std::string_view cause) {
  return std::unexpected(ObjectError{kind, object_url(key).append(": ").append(cause)});
}

Slice with_flipped_bit(const Slice& bytes, std::uint64_t position) {
  Slice copy = Slice::copy_of(bytes.view());
  copy.writable()[position % copy.size()] ^= 1;
  return copy;
}

// The requests of one core.
class Requests {
 public:
  Requests(SimReactor& reactor, std::shared_ptr<Bucket::State> bucket)
      : reactor_(&reactor), bucket_(std::move(bucket)) {}

  // `effect` runs as an event of the world, so it survives the process. The promise stays in an event of the process.
  template <class T, class Effect>
  Future<ObjectResult<T>> send(ObjectOperation operation, const std::string& key, Effect effect) const {
    using enum ObjectFault;
    const ObjectFault fault = bucket_->draw_fault(operation, key);
    if (fault != none) ++bucket_->counters.faults;
    const ObjectFaults& faults = bucket_->faults;
    const Duration timeout = bucket_->timeout;
    Duration delay = bucket_->draw_delay(faults.latency_min, faults.latency_max);
    if (fault == slow) delay = delay + bucket_->draw_delay({}, faults.slow_max);
    if (fault == late) delay = bucket_->draw_delay(timeout, timeout * 2);
    const bool times_out = fault == hang || fault == lose_answer || delay >= timeout;

    auto outcome = std::make_shared<ObjectResult<T>>(object_error(Kind::unavailable, key, "the request failed"));
    if (fault == refuse) *outcome = object_error(Kind::refused, key, "access is denied");
    World& world = reactor_->world();
    if (fault != fail && fault != refuse && fault != hang)
      world.at(world.now() + delay, [bucket = bucket_, outcome, fault, effect = std::move(effect)]() mutable {
        *outcome = effect(*bucket, fault);
      });
    if (times_out) outcome = std::make_shared<ObjectResult<T>>(object_error(Kind::unavailable, key, "timed out"));
    auto [promise, future] = reactor_->make_future<ObjectResult<T>>();
    reactor_->deliver_at(world.now() + (times_out ? timeout : delay),
                         [outcome, waiter = std::move(promise)]() mutable { waiter.complete(std::move(*outcome)); });
    return std::move(future);
  }

  SimReactor& reactor() const { return *reactor_; }

 private:
  SimReactor* reactor_;
  std::shared_ptr<Bucket::State> bucket_;
};

class SimObjectWriter final : public ObjectWriter {
 public:
  SimObjectWriter(Requests requests, std::string key) : requests_(std::move(requests)), key_(std::move(key)) {}

  Future<ObjectResult<>> append(std::vector<Slice> bytes) override {
    for (const Slice& slice : bytes) content_.append(as_text(slice.view()));
    return requests_.send<void>(ObjectOperation::append, key_,
                                [](Bucket::State& /*bucket*/, ObjectFault /*fault*/) { return ObjectResult<>(); });
  }

  Future<ObjectResult<>> finish() override {
    auto effect = [key = key_, bytes = Slice::copy_of(as_bytes(content_))](Bucket::State& bucket, ObjectFault) {
      bucket.objects[key] = bytes;
      ++bucket.counters.objects_written;
      bucket.notify(ObjectOperation::finish, key);
      return ObjectResult<>();
    };
    return requests_.send<void>(ObjectOperation::finish, key_, std::move(effect));
  }

 private:
  Requests requests_;
  std::string key_;
  std::string content_;
};

class SimObjectStore final : public ObjectStore {
 public:
  explicit SimObjectStore(Requests requests) : requests_(std::move(requests)) {}

  Future<ObjectResult<Slice>> get(std::string key, std::uint64_t position, std::size_t size) override {
    HW_CHECK(size > 0 && size <= get_bytes_max);
    auto effect = [key, position, size](Bucket::State& bucket, ObjectFault fault) -> ObjectResult<Slice> {
      ++bucket.counters.gets;
      const auto found = bucket.objects.find(key);
      if (found == bucket.objects.end() || fault == ObjectFault::hide)
        return object_error(Kind::missing, key, "the object does not exist");
      const Slice& object = found->second;
      if (position >= object.size()) return Slice();
      const Slice bytes = object.part(position, std::min<std::size_t>(size, object.size() - position));
      bucket.counters.bytes_read += bytes.size();
      return fault == ObjectFault::corrupt ? with_flipped_bit(bytes, bucket.random.next()) : bytes;
    };
    return requests_.send<Slice>(ObjectOperation::get, key, std::move(effect));
  }

  std::unique_ptr<ObjectWriter> create(std::string key) override {
    return std::make_unique<SimObjectWriter>(requests_, std::move(key));
  }

  Future<ObjectResult<>> remove(std::string key) override {
    return requests_.send<void>(ObjectOperation::remove, key, [key](Bucket::State& bucket, ObjectFault /*fault*/) {
      ++bucket.counters.removals;
      if (bucket.objects.erase(key) > 0) bucket.notify(ObjectOperation::remove, key);
      return ObjectResult<>();
    });
  }

  Future<ObjectResult<ObjectListing>> list(std::string prefix, std::string after) override {
    auto effect = [prefix, after](Bucket::State& bucket, ObjectFault /*fault*/) -> ObjectResult<ObjectListing> {
      ++bucket.counters.listings;
      ObjectListing listing;
      auto at = after < prefix ? bucket.objects.lower_bound(prefix) : bucket.objects.upper_bound(after);
      for (; at != bucket.objects.end() && at->first.starts_with(prefix); ++at) {
        listing.is_complete = listing.keys.size() < page_keys;
        if (!listing.is_complete) break;
        listing.keys.push_back(at->first);
        listing.sizes.push_back(at->second.size());
      }
      return listing;
    };
    return requests_.send<ObjectListing>(ObjectOperation::list, prefix, std::move(effect));
  }

  Future<ObjectResult<Slice>> compute(Computation work) override {
    SimReactor& reactor = requests_.reactor();
    auto [promise, future] = reactor.make_future<ObjectResult<Slice>>();
    reactor.deliver_at(reactor.world().now() + Duration::from_us(200),
                       [work = std::move(work), waiter = std::move(promise)]() mutable { waiter.complete(work()); });
    return std::move(future);
  }

  std::string name_of(std::string_view key) const override { return object_url(key); }

 private:
  Requests requests_;
};

}  // namespace

Bucket::Bucket(World& world, Duration timeout)
    : state_(std::make_shared<State>(timeout, world.stream(Purpose::faults, bucket_stream))) {}

ObjectStoreFactory Bucket::factory() {
  return [state = state_](Reactor& reactor) -> std::unique_ptr<ObjectStore> {
    return std::make_unique<SimObjectStore>(Requests(static_cast<SimReactor&>(reactor), state));
  };
}

Bucket::Objects& Bucket::objects() { return state_->objects; }

void Bucket::damage(std::string_view key, std::uint64_t position) {
  const auto found = state_->objects.find(key);
  HW_CHECK(found != state_->objects.end() && !found->second.empty());
  found->second = with_flipped_bit(found->second, position);
}

ObjectFaults& Bucket::faults() { return state_->faults; }
void Bucket::set_script(Script script) { state_->script = std::move(script); }
void Bucket::set_observer(Observer observer) { state_->observer = std::move(observer); }
const Bucket::Counters& Bucket::counters() const { return state_->counters; }

}  // namespace highwater::io::sim
