#include "toolkit/records/coordinator_record.h"

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "common/protocol/api/internal_topics.h"
#include "toolkit/formats/record_json.h"

namespace highwater::decoding {
namespace {

Result<std::string> coordinator_member(std::string_view topic, std::string_view key, records::Nullable value) {
  using enum tools::CoordinatorLog;
  const auto log = topic == api::group_offsets_topic       ? groups
                   : topic == api::transaction_state_topic ? transactions
                                                           : shares;
  const auto text = tools::coordinator_json({log}, {.key = records::Nullable::of(as_bytes(key)), .value = value});
  if (!text) return failure(text.error());
  if (text->empty()) return failure("the type of the record is unknown");
  HW_ASSIGN(const Json both, Json::parse(*text));
  return both[value.present ? "value" : "key"].dump();
}

}  // namespace

Result<std::string> coordinator_key_json(std::string_view topic, std::string_view key) {
  return coordinator_member(topic, key, records::Nullable::none());
}

Result<std::string> coordinator_value_json(std::string_view topic, std::string_view key, std::string_view value) {
  return coordinator_member(topic, key, records::Nullable::of(as_bytes(value)));
}

}  // namespace highwater::decoding
