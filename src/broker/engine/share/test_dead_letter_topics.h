// Dead-letter topics for unit tests: keeps the appended batches, or refuses them.
#pragma once

#include <utility>
#include <vector>

#include "broker/engine/share/dead_letter_client.h"

namespace highwater::engine {

struct TestDeadLetterTopics final : DeadLetterTopics {
  const share::DeadLetterRules& rules() override { return settings; }
  io::Task<Response> append(share::DeadLetterRoute /*route*/, Slice batch) override {
    if (batch.size() > batch_bytes_max) co_return Response{refusal};
    if (error == api::ErrorCode::none) batches.push_back(std::move(batch));
    co_return Response{error};
  }
  io::Task<Response> create(std::string /*topic*/) override { co_return Response{api::ErrorCode::policy_violation}; }

  share::DeadLetterRules settings{.prefix = "dlq."};
  api::ErrorCode error = api::ErrorCode::none;
  std::size_t batch_bytes_max = SIZE_MAX;
  api::ErrorCode refusal = api::ErrorCode::message_too_large;  // of a larger batch
  std::vector<Slice> batches;
};

}  // namespace highwater::engine
