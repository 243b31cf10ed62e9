// Whether the settings of a cluster let a share group write its dead letters (KIP-1191).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/admin/client.h"

namespace highwater::client::admin {

inline constexpr std::string_view dead_letter_topic_key = "errors.deadletterqueue.topic.name";     // of a group
inline constexpr std::string_view dead_letter_enable_key = "errors.deadletterqueue.group.enable";  // of a topic
inline constexpr std::string_view dead_letter_prefix_key = "errors.deadletterqueue.topic.name.prefix";
inline constexpr std::string_view dead_letter_creation_key = "errors.deadletterqueue.auto.create.topics.enable";

// An empty field is unknown, for example because the client may not describe it.
struct DeadLetterSetup {
  std::string topic;  // empty: the group has none
  std::optional<std::int16_t> share_version;
  std::optional<std::string> prefix;
  std::optional<bool> creates_topics;
  std::optional<bool> topic_exists;
  std::optional<bool> topic_is_enabled;

  // Why no dead letter can be written, as a clause with the remedy. Empty if no reason is known.
  std::string problem() const;
};

io::Task<DeadLetterSetup> describe_dead_letter_topic(Client client, std::string topic);
// Fails if the group's settings cannot be read.
io::Task<Result<DeadLetterSetup>> describe_dead_letters(Client client, std::string group);

}  // namespace highwater::client::admin
