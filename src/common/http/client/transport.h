// The connections behind a Client. Code that moves large bodies uses it directly, to limit the time without progress
// instead of the whole request. Blocking and thread-safe.
#pragma once

#include <functional>
#include <memory>

#include "common/http/client/client.h"

namespace highwater::http {

// A request makes progress when bytes of either body move.
struct ProgressOptions {
  Duration idle_timeout;              // zero: none
  std::function<void()> on_progress;  // called on the sender's thread
};

class Transport {
 public:
  explicit Transport(ClientOptions options);
  ~Transport();

  // As those of Client.
  Result<Response, ClientError> send(const ClientRequest& request, const ProgressOptions& progress = {}) const;
  void cancel();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::http
