#include "connect/runtime/transforms/rewriter.h"

#include "common/foundation/base/try.h"

namespace highwater::connect {

std::optional<Regex> read_regex(Config& config, std::string_view key) {
  auto regex = Regex::compile(config.text(key));
  if (regex) return std::move(*regex);
  config.reject(key, regex.error().text);
  return std::nullopt;
}

Result<std::optional<std::string>> Rewriter::rewrite(std::string_view name) {
  if (name == last_name_ || !regex_) return last_result_;
  HW_ASSIGN(const bool matches, regex_->matches(name));
  std::optional<std::string> result;
  if (matches) {
    HW_ASSIGN(result, regex_->replace_first(name, replacement_));
  }
  last_name_ = name;
  return last_result_ = std::move(result);
}

}  // namespace highwater::connect
