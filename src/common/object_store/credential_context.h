// What a search for credentials depends on. Tests replace it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "common/object_store/connection.h"
#include "common/object_store/error.h"

namespace highwater::object_store {

using Sender = std::function<Result<http::Response, http::ClientError>(http::ClientRequest)>;

struct CredentialContext {
  Variables variable;
  Sender send;          // to token services
  Sender send_locally;  // to the metadata of the container or instance, which no proxy may see
  std::function<std::int64_t()> now_ms;
  // The output of a shell command that has succeeded. The failure quotes neither. As with a request, `is_cancelled`
  // replaces that of the context unless it is null.
  std::function<Result<std::string>(const std::string& command, const std::function<bool()>& is_cancelled)> run;
};

// The process's environment, clock and network. A command may take a minute and print 64 KiB.
CredentialContext system_context(const ConnectionOptions& options);

// Without the white space around it.
StoreResult<std::string> read_token_file(const std::string& path);

}  // namespace highwater::object_store
