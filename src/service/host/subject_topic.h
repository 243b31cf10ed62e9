// The topic whose ACLs give the rights on a subject of the Schema Registry.
#pragma once

#include <string_view>

namespace highwater::services {

// T-key and T-value belong to the topic T, and any other subject to the topic of its own name, which need not exist.
inline std::string_view topic_of_subject(std::string_view subject) {
  for (const std::string_view suffix : {"-key", "-value"})
    if (subject.ends_with(suffix) && subject != suffix) return subject.substr(0, subject.size() - suffix.size());
  return subject;
}

}  // namespace highwater::services
