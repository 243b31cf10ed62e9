// Brokers do not say which right a client lacks. This adds it to the error, with the client's user, because whoever
// reads the error of a service's client must grant the right to that user, not to the caller.
#pragma once

#include <highwater/types.h>

#include <string>
#include <string_view>
#include <utility>

namespace highwater::kafka {

class Denials {
 public:
  explicit Denials(const Config& config);

  // The operations that a call needs, and the names as far as it knows them. Empty ones are not explained.
  struct Needs {
    std::string_view on_topic = {};  // "READ"
    std::string_view topic = {};
    std::string_view on_group = {};
    std::string_view group = {};  // group.id unless it is given
    std::string_view on_cluster = {};
  };

  // Other errors stay as they are.
  Error explain(Error error, const Needs& needs) const;
  template <class T>
  Result<T> explain(Result<T> result, const Needs& needs) const {
    if (!result) result.error() = explain(std::move(result.error()), needs);
    return result;
  }

 private:
  std::string user_;
  std::string group_;
  std::string transactional_id_;
};

inline constexpr Denials::Needs consumer_needs{.on_topic = "READ", .on_group = "READ"};

}  // namespace highwater::kafka
