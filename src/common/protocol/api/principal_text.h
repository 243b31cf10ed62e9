// Converts between "Type:name", as records hold a principal, and the two fields of the delegation token messages.
#pragma once

#include <string>
#include <string_view>

namespace highwater::api {

inline std::string principal_text(std::string_view type, std::string_view name) {
  return std::string(type).append(":").append(name);
}
inline std::string_view principal_type(std::string_view text) { return text.substr(0, text.find(':')); }
inline std::string_view principal_name(std::string_view text) { return text.substr(text.find(':') + 1); }

// The owner that a CreateDelegationToken request names, or else its sender.
std::string token_owner(const auto& request, std::string_view requester) {
  if (!request.owner_principal_name || request.owner_principal_name->empty()) return std::string(requester);
  return principal_text(request.owner_principal_type.value_or("").view(), request.owner_principal_name->view());
}

void set_token_principals(auto& token, std::string_view owner, std::string_view requester) {
  token.principal_type = principal_type(owner);
  token.principal_name = principal_name(owner);
  token.token_requester_principal_type = principal_type(requester);
  token.token_requester_principal_name = principal_name(requester);
}

}  // namespace highwater::api
