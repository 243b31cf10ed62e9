#include "connect/runtime/config/copy_topics.h"

#include "connect/runtime/config/capture_mode.h"

namespace highwater::connect {

bool holds_copied_rows(const Config& own, const std::string& topic) {
  if (!own.flag(copy_key) || !own.has("topic.prefix")) return false;
  const std::string prefix = own.text("topic.prefix");
  return topic != prefix && topic != prefix + "." + own.text("topic.transaction") &&
         topic != own.text("topic.heartbeat.name") && topic != own.text("topic.heartbeat.prefix") + "." + prefix;
}

void keep_all_events(kafka::NewTopic& topic) {
  const auto is_chosen = [&](const char* key) { return topic.settings.contains(key); };
  if (is_chosen("retention.ms") || is_chosen("retention.bytes") ||
      (is_chosen("cleanup.policy") && topic.settings["cleanup.policy"].contains("compact")))
    return;
  topic.settings["retention.ms"] = topic.settings["retention.bytes"] = "-1";
}

}  // namespace highwater::connect
