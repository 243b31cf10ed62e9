// A request as a handler receives it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/http/message.h"
#include "common/http/server/reservation.h"

namespace highwater::http {

// The caller, as established by the server's Authenticator.
class Identity {
 public:
  virtual ~Identity() = default;
};

struct Peer {
  std::string address;
  bool uses_tls = false;
  std::optional<std::string> certificate_subject;  // verified
};

struct Request {
  std::string method;  // a GET route also receives HEAD
  std::string target;  // path and query, not decoded
  Headers headers;     // HTTP/2's :authority appears as Host
  std::string body;    // empty with Body::streamed
  // Decoded once, and valid UTF-8.
  std::vector<Field> path_parameters;
  std::vector<Field> query_parameters;
  std::shared_ptr<const Peer> peer;
  std::shared_ptr<const Identity> identity;
  bool is_http2 = false;
  std::shared_ptr<RequestUsage> usage;  // null outside a server

  // Counts memory that the handler is about to allocate, until the request ends. Errors: see Reservation::resize().
  Result<void, Rejection> reserve(std::size_t bytes) const;
  // An empty reservation in the name of this request.
  Reservation reservation() const { return Reservation(usage); }

  std::string_view path() const;  // not decoded
  // The value of {name} in the route's pattern; empty if the pattern has none.
  const std::string& parameter(std::string_view name) const;
  std::optional<std::string_view> query(std::string_view name) const;
  std::vector<std::string> query_all(std::string_view name) const;
  // Whether the query has name=true, in any letter case.
  bool query_flag(std::string_view name) const;
  std::optional<std::string_view> header(std::string_view name) const { return find_header(headers, name); }
  std::optional<std::string_view> cookie(std::string_view name) const;
  // The media type alone. `curl -d` sends application/x-www-form-urlencoded.
  std::string content_type() const;
  // scheme://host:port as the client addressed this server, for links.
  std::string base_url() const;
};

}  // namespace highwater::http
