// The codes of Highwater's own fields about users and groups in DescribeCluster (docs/dev/formats/wire.md).
#pragma once

#include <cstddef>
#include <cstdint>

namespace highwater::api {

inline constexpr std::size_t described_principals_max = 100;  // in one request

enum class DirectoryState : std::int8_t {
  no_directory = 0,  // none can be asked
  present = 1,
  absent = 2,
  disabled = 3,  // or excluded by ldap.user.search.filter
  unavailable = 4,
};

// Who vouches for a login.
enum class LoginSource : std::int8_t {
  other = 0,      // SCRAM, Kerberos, a certificate, a JAAS entry, or nobody
  directory = 1,  // LDAP has checked the password
  token = 2,      // OAUTHBEARER
  delegation_token = 3,
};

}  // namespace highwater::api
