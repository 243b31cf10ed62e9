// Passes the SQL server's streamed result on to the browser: in whole lines, so that the cause of an early end can
// follow in the result's own format. Meanwhile it gives the query each new token of the session.
#pragma once

#include <highwater/runtime.h>

#include <atomic>
#include <string>
#include <string_view>

#include "console/sessions.h"

namespace highwater::console {

class QueryRelay {
 public:
  // Whether the response to a request for that path of the SQL server is such a result.
  static bool fits(std::string_view path, const http::Response& head);

  // `server` is the URL that has responded with `head`. The references outlive the relay.
  QueryRelay(http::Exchange& exchange, const Caller& caller, const http::Client& client, std::string server,
             const http::Response& head, const kafka::Runtime& runtime);

  // Blocks for a slow browser. Returns false if that has gone, or must not see the result.
  bool write(std::string_view bytes);
  void finish();
  // Drops an incomplete line, and ends the response with the cause.
  void fail(std::string cause);

 private:
  void pass_token(const std::string& authorization);

  http::Exchange& exchange_;
  const http::Client& client_;
  const std::string server_;
  const std::string query_id_;
  const bool is_text_;
  std::string incomplete_line_;
  bool is_inside_line_ = false;  // the browser has the beginning of a long line
  bool is_refused_ = false;      // PRINT has met a connector's secrets
  // Only the task uses these until it has stopped.
  std::string authorization_;  // that the query has
  std::string renewal_refusal_;
  std::atomic<bool> has_ended_ = false;
  kafka::Task renewal_;  // last: its step uses the other members
};

}  // namespace highwater::console
