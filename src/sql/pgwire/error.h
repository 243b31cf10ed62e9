// Errors with PostgreSQL's SQLSTATE codes.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::sql::pg {

namespace sqlstate {
inline constexpr std::string_view success = "00000";
inline constexpr std::string_view warning = "01000";
inline constexpr std::string_view protocol_violation = "08P01";
inline constexpr std::string_view not_supported = "0A000";
inline constexpr std::string_view data_exception = "22000";
inline constexpr std::string_view datetime_overflow = "22008";
inline constexpr std::string_view invalid_limit = "2201W";
inline constexpr std::string_view invalid_offset = "2201X";
inline constexpr std::string_view invalid_encoding = "22021";
inline constexpr std::string_view invalid_parameter_value = "22023";
inline constexpr std::string_view invalid_text = "22P02";
inline constexpr std::string_view invalid_binary = "22P03";
inline constexpr std::string_view untranslatable_character = "22P05";
inline constexpr std::string_view active_transaction = "25001";
inline constexpr std::string_view read_only_transaction = "25006";
inline constexpr std::string_view no_transaction = "25P01";
inline constexpr std::string_view failed_transaction = "25P02";
inline constexpr std::string_view unknown_statement = "26000";
inline constexpr std::string_view invalid_authorization = "28000";
inline constexpr std::string_view invalid_password = "28P01";
inline constexpr std::string_view unknown_portal = "34000";
inline constexpr std::string_view unknown_savepoint = "3B001";
inline constexpr std::string_view serialization_failure = "40001";
inline constexpr std::string_view rule_violation = "42000";
inline constexpr std::string_view insufficient_privilege = "42501";
inline constexpr std::string_view syntax_error = "42601";
inline constexpr std::string_view undefined_column = "42703";
inline constexpr std::string_view undefined_object = "42704";
inline constexpr std::string_view type_mismatch = "42804";
inline constexpr std::string_view undefined_function = "42883";
inline constexpr std::string_view undefined_table = "42P01";
inline constexpr std::string_view undefined_parameter = "42P02";
inline constexpr std::string_view duplicate_portal = "42P03";
inline constexpr std::string_view duplicate_statement = "42P05";
inline constexpr std::string_view duplicate_table = "42P07";
inline constexpr std::string_view out_of_memory = "53200";
inline constexpr std::string_view too_many_connections = "53300";
inline constexpr std::string_view configured_limit = "53400";
inline constexpr std::string_view program_limit = "54000";
inline constexpr std::string_view wrong_state = "55000";
inline constexpr std::string_view canceled = "57014";
inline constexpr std::string_view shutdown = "57P01";
inline constexpr std::string_view system_error = "58000";
inline constexpr std::string_view snapshot_too_old = "72000";
inline constexpr std::string_view internal_error = "XX000";
}  // namespace sqlstate

struct PgError {
  std::string_view code;
  std::string text;
  std::optional<std::size_t> offset = {};  // in the statement, in bytes
  std::string_view routine = {};           // of PostgreSQL, where drivers recognize an error by it
};

template <class T>
using PgResult = std::expected<T, PgError>;

inline std::unexpected<PgError> pg_error(std::string_view code, std::string text,
                                         std::optional<std::size_t> offset = {}) {
  return std::unexpected(PgError{code, std::move(text), offset});
}

}  // namespace highwater::sql::pg
