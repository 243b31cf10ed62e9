// The regular expression that --topic takes. Kafka: org.apache.kafka.tools.filter.TopicFilter.IncludeList.
#pragma once

#include <string_view>
#include <utility>

#include "common/foundation/regex/regex.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

class TopicFilter {
 public:
  // Commas separate alternatives; blanks and quotes around the expression are dropped.
  static Outcome<TopicFilter> make(std::string_view expression);

  // Fails if matching exceeds the limits of Regex.
  Outcome<bool> takes(std::string_view topic) const;
  const Regex& regex() const { return regex_; }

 private:
  explicit TopicFilter(Regex regex) : regex_(std::move(regex)) {}

  Regex regex_;
};

}  // namespace highwater::tools
