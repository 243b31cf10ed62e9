// Parses JSON from a client. A document can take 100 times the size of its text, so its memory is reserved first.
// Errors: 400 with the parser's message, or those of Reservation::resize().
#pragma once

#include "common/foundation/json/json.h"
#include "common/http/server/request.h"

namespace highwater::http {

// The position of the quote that ends the string, or the size of the text.
std::size_t json_string_end(std::string_view text, std::size_t opening);

// An upper bound of the memory for parsing `text`, which has no comments, and for two further copies of its strings.
std::size_t json_memory_bytes(std::string_view text, const Json::ParseOptions& options = {});

// The memory stays reserved until the request ends.
Result<Json, Rejection> parse_json_body(const Request& request, const Json::ParseOptions& options = {});
// For one of many documents: resizes `memory` for this one.
Result<Json, Rejection> parse_json(std::string_view text, Reservation& memory, const Json::ParseOptions& options = {});

}  // namespace highwater::http
