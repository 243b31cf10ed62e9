// A blocking Store as an io::ObjectStore of one reactor. Reads, writes and computations each have threads of their own,
// which start when they are needed. A thread that hangs delays only requests of its kind, and those time out.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "common/foundation/base/time.h"
#include "common/io/object_store.h"
#include "common/object_store/connection.h"
#include "common/object_store/store.h"

namespace highwater::object_store {

struct ThreadedOptions {
  // Called on a thread, before each request until it has succeeded. It gets `connection`, with the functions that
  // report progress and end a request.
  std::function<StoreResult<std::unique_ptr<Store>>(const ConnectionOptions&)> open;
  ConnectionOptions connection;
  // What messages add to an error, such as the setting at fault. Called on any thread.
  std::function<std::string(const Error&)> advise;
  std::string location;                           // precedes keys in messages
  std::string masked_prefix;                      // of keys; messages do not show it
  Duration timeout = Duration::from_seconds(60);  // without progress, also in the queue
  std::size_t read_threads = 10;
  std::size_t write_threads = 10;  // also for removals and listings
  std::size_t compute_threads = 1;
};

// Destroying it cancels what is under way, and waits at most 300 ms for its threads.
std::unique_ptr<io::ObjectStore> make_threaded_store(io::Reactor& reactor, ThreadedOptions options);

}  // namespace highwater::object_store
