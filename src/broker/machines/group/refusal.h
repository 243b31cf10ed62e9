// Why the coordinator refuses a request of a consumer, share or streams group.
#pragma once

#include <algorithm>
#include <expected>
#include <optional>
#include <string>
#include <utility>

#include "common/foundation/wire/values.h"
#include "common/protocol/api/error_code.h"

namespace highwater::group {

// The message is Kafka's where Kafka has one, because clients show it.
struct Refusal {
  api::ErrorCode error = api::ErrorCode::none;
  std::string message;
};

inline std::unexpected<Refusal> refuse(api::ErrorCode error, std::string message) {
  return std::unexpected(Refusal{error, std::move(message)});
}

template <class Response>
Response response_to(const Refusal& refusal) {
  Response response;
  response.error_code = api::wire_code(refusal.error);
  response.error_message = refusal.message;
  return response;
}

// Kafka trims names before it checks that they are not empty.
inline bool is_blank(const std::optional<wire::Text>& text) {
  return text && std::ranges::all_of(text->view(), [](char c) { return static_cast<unsigned char>(c) <= ' '; });
}

}  // namespace highwater::group
