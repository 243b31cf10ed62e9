// Parses HTTP/1.x requests with Boost.Beast, and refuses framing that a proxy could read differently (RFC 9112).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "common/foundation/base/result.h"
#include "common/http/server/request.h"

namespace highwater::http {

inline constexpr std::size_t header_fields_max = 500;

class Http1Parser {
 public:
  struct Head {
    Request request;
    bool is_http11 = true;
    bool keep_alive = false;
    std::optional<std::uint64_t> body_bytes;  // unknown if chunked
  };
  struct BodyPart {
    std::size_t consumed = 0;  // zero: more input is needed
    std::string_view bytes;    // within the input
  };

  Http1Parser();
  ~Http1Parser();

  // Starts a request. `text` ends with the empty line.
  Result<Head> parse_head(std::string_view text);
  // Only while !is_done().
  Result<BodyPart> parse_body(std::string_view input);
  bool is_done() const;

 private:
  class Beast;
  std::unique_ptr<Beast> beast_;
};

}  // namespace highwater::http
