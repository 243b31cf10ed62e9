// Runs one search for credentials beside the requests that use the present ones.
#pragma once

#include <pthread.h>

#include <functional>
#include <optional>
#include <stop_token>

#include "common/object_store/credential_context.h"

namespace highwater::object_store {

class RenewalThread {
 public:
  // `search` owns what it uses. Its context is cancelled only by the destructor.
  RenewalThread(const CredentialContext& context, std::function<void(const CredentialContext&)> search);
  // Waits at most 300 ms, since a name lookup cannot be cancelled.
  ~RenewalThread();
  RenewalThread(const RenewalThread&) = delete;
  RenewalThread& operator=(const RenewalThread&) = delete;

  // False if the system had no thread left.
  bool has_started() const { return thread_.has_value(); }

 private:
  std::stop_source stop_;
  std::optional<pthread_t> thread_;
};

}  // namespace highwater::object_store
