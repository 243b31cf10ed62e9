// The secret with which the servers of one ksql.service.id sign their commands (docs/dev/formats/sql.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "service/topic_log/topic_log.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

struct CommandKey {
  std::string secret;
  bool adopts = false;  // the topic had records when the key was made: they count up to the first signed one

  // `object` is a JSON object with members.
  std::string sign(std::string_view record_key, std::string_view object) const;
  bool verify(std::string_view record_key, std::string_view value) const;
};

// Empty unless the value begins as those of CommandKey::sign() do.
std::string_view signature_of(std::string_view value);

// Both block for some seconds at most. The first key in the key topic counts, so servers that race agree on it.
kafka::Result<std::optional<CommandKey>> read_command_key(const ServerSettings& settings, const Logger& log);
kafka::Result<CommandKey> create_command_key(const ServerSettings& settings, const Logger& log,
                                             std::int64_t command_end_offset);

}  // namespace highwater::sql
