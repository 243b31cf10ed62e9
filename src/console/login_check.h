// A service without a login acts with its own rights, whoever asks. So the console passes a user's requests only to a
// service that demands credentials, unless that user could give herself every right anyway. Thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/foundation/base/mutex.h"
#include "common/http/client/client.h"
#include "service/host/user.h"

namespace highwater::console {

class LoginCheck {
 public:
  // `options` are those of the console's client for the service. `probe_path` is a cheap GET that needs a login.
  LoginCheck(std::string title, http::ClientOptions options, std::string probe_path);

  // The response for a user who must not be passed on to `url`; nothing if she may. Blocks.
  Result<std::optional<http::Response>, http::ClientError> refusal(const services::User& user, const std::string& url);

 private:
  struct Probe {
    int status = 0;  // of a request without credentials
    Instant expiry;
  };

  Result<int, http::ClientError> anonymous_status(const std::string& url);

  std::string title_;
  std::string probe_path_;
  http::Client anonymous_;
  Mutex mutex_;
  std::map<std::string, Probe> probes_ HW_GUARDED_BY(mutex_);  // by configured URL
};

}  // namespace highwater::console
