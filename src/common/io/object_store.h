// An object store as one core sees it. Implemented by object_store/threaded_store.h and io/sim/object_store.h.
// A request fails after the store's time-out without progress, and none occupies a thread that files or sockets need. A
// write or a removal that failed or timed out may take effect all the same, also later.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/base/slice.h"
#include "common/io/future.h"

namespace highwater::io {

class Reactor;

struct ObjectError {
  enum class Kind : std::uint8_t {
    unavailable,   // no answer, a time-out or overload; a later attempt may succeed
    refused,       // credentials, permissions, bucket or keys: an operator must act
    missing,       // the object does not exist
    damaged,       // the object is not what was written
    source_error,  // of an upload: the local file cannot be read, or its batches are damaged
  };
  // Why it was refused.
  enum class Cause : std::uint8_t {
    other,
    denied,    // a permission is missing
    locked,    // the object exists, and a retention policy or a hold forbids replacing or removing it
    archived,  // its storage class cannot be read before it is restored
    no_key,    // no key pair decrypts it
  };
  Kind kind = Kind::unavailable;
  std::string text;  // names the object, the cause and, if one is at fault, the setting; has no secret
  Cause cause = Cause::other;
};

template <class T = void>
using ObjectResult = Result<T, ObjectError>;

// Writes one object from start to end, one call at a time. After a failure it may only be destroyed. Destroying it
// before finish() discards what was written.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;

  virtual Future<ObjectResult<>> append(std::vector<Slice> bytes) = 0;
  // The object appears as a whole, and is durable when this succeeds.
  virtual Future<ObjectResult<>> finish() = 0;
};

struct ObjectListing {
  std::vector<std::string> keys;        // in byte order; at most 1,000
  bool is_complete = true;              // otherwise continue after the last key
  std::vector<std::uint64_t> sizes;     // in bytes, one for each key
  std::set<std::string> archived = {};  // the keys whose storage class cannot be read
};

class ObjectStore {
 public:
  static constexpr std::size_t get_bytes_max = 64 << 20;
  using Computation = std::move_only_function<ObjectResult<Slice>()>;

  // Does not wait for requests under way. Their futures are never completed.
  virtual ~ObjectStore() = default;

  // `size` bytes (1 to get_bytes_max) from `position` on; fewer only at the object's end.
  virtual Future<ObjectResult<Slice>> get(std::string key, std::uint64_t position, std::size_t size) = 0;
  // Sends nothing yet.
  virtual std::unique_ptr<ObjectWriter> create(std::string key) = 0;
  // Succeeds if the object does not exist. Also discards what a crashed writer of the key left behind.
  virtual Future<ObjectResult<>> remove(std::string key) = 0;
  // For a key whose only writer has finished. Saves the search for what a writer left behind.
  virtual Future<ObjectResult<>> remove_finished(std::string key) { return remove(std::move(key)); }
  // The keys that begin with `prefix` and are greater than `after`.
  virtual Future<ObjectResult<ObjectListing>> list(std::string prefix, std::string after) = 0;

  // Runs checksums, compression and encryption of objects on a thread of the store, because they would delay appends
  // on the reactor's worker. `work` must own what it uses: it may run and be destroyed on that thread after its caller
  // is gone.
  virtual Future<ObjectResult<Slice>> compute(Computation work) = 0;

  // The key as messages show it, such as s3://bucket/key.
  virtual std::string name_of(std::string_view key) const = 0;
};

// Called once on each core. The store is used and destroyed there, before the reactor.
using ObjectStoreFactory = std::function<std::unique_ptr<ObjectStore>(Reactor&)>;

}  // namespace highwater::io
