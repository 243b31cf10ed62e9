#include "common/machines/sasl/ldap_attributes.h"

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

constexpr std::int64_t account_disable_flag = 2;
constexpr std::int64_t ms_from_1601_to_1970 = 11'644'473'600'000;
constexpr std::size_t sid_header_bytes = 8;
constexpr std::size_t sid_part_bytes = 4;

}  // namespace

bool ldap_disables_account(std::string_view attribute, std::string_view value, WallTime now) {
  const std::int64_t number = whole_number<std::int64_t>(value).value_or(0);
  if (attribute == "userAccountControl") return (number & account_disable_flag) != 0;
  if (attribute == "accountExpires") return number > 0 && number / 10'000 - ms_from_1601_to_1970 <= now.ms;
  if (attribute == "nsAccountLock") return lower_case(value) == "true";
  return attribute == "pwdAccountLockedTime" && value == "000001010000Z";
}

std::optional<std::uint32_t> ldap_relative_id(std::string_view sid) {
  if (sid.size() < sid_header_bytes + sid_part_bytes) return std::nullopt;
  std::uint32_t id = 0;
  for (std::size_t i = 1; i <= sid_part_bytes; ++i) id = id << 8 | static_cast<unsigned char>(sid[sid.size() - i]);
  return id;
}

std::optional<std::string> ldap_primary_group_sid(std::string_view user_sid, std::string_view primary_group_id) {
  const auto id = whole_number<std::uint32_t>(primary_group_id);
  if (!id || !ldap_relative_id(user_sid)) return std::nullopt;
  std::string sid(user_sid.substr(0, user_sid.size() - sid_part_bytes));
  for (std::size_t i = 0; i < sid_part_bytes; ++i) sid += static_cast<char>(*id >> (8 * i));
  return sid;
}

Result<std::string> ldap_group_name(const LdapGroupSettings& settings, std::string_view value) {
  if (!settings.name_pattern) return std::string(value);
  HW_ASSIGN(const auto match, settings.name_pattern->full_match(value));
  return std::string(match ? match->groups[1].value_or("") : "");
}

bool ldap_members_are_names(const LdapGroupSettings& settings) {
  return lower_case(settings.member_attribute) == "memberuid";
}

}  // namespace highwater::sasl
