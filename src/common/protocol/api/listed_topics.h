// Which topics Highwater's listings show only on request. The kafka-* tools show what Apache's do.
#pragma once

#include <algorithm>
#include <string_view>

#include "common/protocol/api/service_topics.h"

namespace highwater::api {

// By its name alone, so unlike holds_platform_state(), this must not decide what may be done with a topic.
constexpr bool is_hidden_in_listings(std::string_view topic) {
  if (holds_platform_state(topic) || topic.starts_with("__") || topic.starts_with("_confluent") ||
      topic.ends_with(".__highwater_captures"))
    return true;
  // A streams application's are APPLICATION-NAME-SUFFIX, which a user's orders-changelog is not.
  constexpr std::string_view suffixes[] = {"-changelog", "-repartition", "-subscription-registration-topic",
                                           "-subscription-response-topic"};
  return topic.contains("-KTABLE-FK-JOIN-SUBSCRIPTION-") ||
         std::ranges::any_of(suffixes, [topic](std::string_view end) {
           return topic.ends_with(end) && topic.substr(0, topic.size() - end.size()).contains('-');
         });
}

}  // namespace highwater::api
