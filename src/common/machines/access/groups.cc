#include "common/machines/access/groups.h"

#include <algorithm>
#include <utility>

#include "common/foundation/crypto/secrets.h"

namespace highwater::access {

Groups::Groups(std::optional<std::vector<std::string>> principals) : known_(principals.has_value()) {
  if (principals) principals_ = std::move(*principals);
  std::ranges::sort(principals_);
  principals_.erase(std::ranges::unique(principals_).begin(), principals_.end());
  const auto is_invalid = [](const std::string& each) {
    return each.size() > principal_bytes_max || !each.starts_with(group_prefix);
  };
  if (principals_.size() > count_max || std::ranges::any_of(principals_, is_invalid)) known_ = false;
  if (!known_) principals_ = {};
  std::string text = known_ ? "+" : "?";
  for (const std::string& each : principals_) text.append(std::to_string(each.size())).append(each);
  std::ranges::copy_n(crypto::hash_of(crypto::Hash::sha_256, text).begin(), std::ssize(digest_.bytes),
                      digest_.bytes.begin());
}

GroupsHandle Groups::named(std::vector<std::string> names) {
  for (std::string& name : names) name.insert(0, group_prefix);
  return std::make_shared<const Groups>(std::move(names));
}

GroupsHandle Groups::unknown() { return std::make_shared<const Groups>(std::nullopt); }

}  // namespace highwater::access
