#include "sql/pgwire/settings.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "sql/pgwire/encoding.h"
#include "sql/pgwire/message.h"
#include "sql/pgwire/values.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t max_setting_bytes = 1024;

struct SettingRule {
  enum Kind : std::uint8_t {
    fixed,   // `values` are other spellings
    choice,  // of `values`
    list,    // it must have the item `values`
    any_text,
    flag,
    duration,
    encoding,
    zone,  // `values` are other spellings of the initial one
  };

  std::string_view name;
  std::string_view initial;
  Kind kind = fixed;
  std::string_view values = {};
};

constexpr std::string_view isolation_levels = "serializable, repeatable read, read committed, read uncommitted";

constexpr SettingRule setting_rules[] = {
    {"application_name", "", SettingRule::any_text},
    {"bytea_output", "hex"},
    {"client_encoding", "UTF8", SettingRule::encoding},
    {"client_min_messages", "notice", SettingRule::choice, "log, notice, warning, error"},
    {"datestyle", "ISO, MDY", SettingRule::list, "iso"},
    {"default_table_access_method", "heap"},
    {"default_transaction_deferrable", "off", SettingRule::flag},
    {"default_transaction_isolation", "read committed", SettingRule::choice, isolation_levels},
    {"default_transaction_read_only", "off", SettingRule::flag},
    {"extra_float_digits", "1", SettingRule::choice, "1, 2, 3"},
    {"idle_in_transaction_session_timeout", "0", SettingRule::duration},  // such a session blocks nobody
    {"idle_session_timeout", "0"},
    {"in_hot_standby", "off"},
    {"integer_datetimes", "on"},
    {"intervalstyle", "postgres", SettingRule::any_text},  // checked when a result is an interval
    {"is_superuser", "off"},
    {"jit", "off", SettingRule::flag},  // it changes no result
    {"lc_collate", "C"},
    {"lc_messages", "C"},
    {"lock_timeout", "0", SettingRule::duration},  // nothing waits for a lock
    {"max_identifier_length", "63"},
    {"max_index_keys", "32"},
    {"real_time_recency", "off", SettingRule::flag},
    {"role", "none"},
    {"row_security", "on", SettingRule::flag},  // there are no policies
    {"search_path", "public", SettingRule::list, "public"},
    {"server_encoding", "UTF8"},
    // Clients choose their catalog queries by it.
    {"server_version", "15.0"},
    {"server_version_num", "150000"},
    {"standard_conforming_strings", "on", SettingRule::fixed, "true"},
    {"statement_timeout", "0", SettingRule::duration},
    {"synchronous_commit", "on", SettingRule::any_text},  // no value promises more than a write does
    {"timezone", "UTC", SettingRule::zone, "utc,etc/utc,gmt,0,+00:00"},
    {"transaction_isolation", "read committed", SettingRule::choice, isolation_levels},
    {"transaction_read_only", "off", SettingRule::flag}};

constexpr std::pair<std::string_view, std::int64_t> setting_units[] = {
    {"d", 86'400'000}, {"h", 3'600'000}, {"min", 60'000}, {"s", 1000}, {"ms", 1}, {"", 1}};

const SettingRule* find_rule(std::string_view name) {
  const SettingRule* rule = std::ranges::find(setting_rules, name, &SettingRule::name);
  return rule == std::end(setting_rules) ? nullptr : rule;
}

// In milliseconds.
PgResult<std::string> check_duration(std::string_view text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  const auto count = whole_number<std::int32_t>(digits);
  for (const auto& [unit, ms] : setting_units)
    if (count && trimmed(text.substr(digits.size())) == unit && *count * ms <= INT32_MAX)
      return std::to_string(*count * ms);
  return pg_error(sqlstate::invalid_parameter_value, "Write a time such as 500, '30s' or '5min'.");
}

// "-c name=value --name=value"
void add_options(std::string_view options, Properties& startup) {
  while (!(options = trimmed(options)).empty()) {
    if (options.starts_with("-c") || options.starts_with("--")) options = trimmed(options.substr(2));
    std::string word;
    for (; !options.empty() && options[0] != ' '; options.remove_prefix(1)) {
      if (options[0] == '\\' && options.size() > 1) options.remove_prefix(1);
      word += options[0];
    }
    startup.emplace(word.substr(0, word.find('=')), word.substr(word.find('=') + 1));
  }
}

}  // namespace

bool is_setting(std::string_view name) { return find_rule(name) != nullptr; }
bool is_duration_setting(std::string_view name) {
  return is_setting(name) && find_rule(name)->kind == SettingRule::duration;
}

std::string_view setting_spelling(std::string_view name) {
  for (const std::string_view spelling : {"DateStyle", "IntervalStyle", "TimeZone"})
    if (lower_case(spelling) == name) return spelling;
  return name;
}

std::string shown_setting(std::string_view name, const std::string& value) {
  const std::int64_t length = is_duration_setting(name) ? whole_number<std::int64_t>(value).value_or(0) : 0;
  for (const auto& [unit, ms] : setting_units)
    if (length != 0 && length % ms == 0) return fmt::format("{}{}", length / ms, unit);
  return value;
}

PgResult<std::string> check_setting(std::string_view name, std::string_view value) {
  const SettingRule* rule = find_rule(name);
  if (rule == nullptr)
    return pg_error(sqlstate::undefined_object,
                    fmt::format("There is no setting {} to change. For a query property, write SET 'name' = 'value'.",
                                name.substr(0, 200)));
  if (value.size() > max_setting_bytes) return pg_error(sqlstate::program_limit, "The setting's value is too long.");
  const std::string lower = lower_case(value);
  const bool is_listed = std::ranges::count(list_items(rule->values), lower) > 0;
  switch (rule->kind) {
    case SettingRule::fixed:
      if (is_listed || lower == lower_case(rule->initial)) return std::string(rule->initial);
      break;
    case SettingRule::choice:
      if (is_listed) return lower;
      return pg_error(sqlstate::invalid_parameter_value, fmt::format("{} must be one of {}.", name, rule->values));
    case SettingRule::list:
      if (std::ranges::count(list_items(lower), rule->values) > 0) return std::string(value);
      break;
    case SettingRule::any_text:
      return std::string(value);
    case SettingRule::flag: {
      HW_ASSIGN(const Value flag, decode_value(value, oids::boolean, Format::text));
      return flag.as_bool() ? "on" : "off";
    }
    case SettingRule::duration:
      return check_duration(lower);
    case SettingRule::encoding:
      if (const std::optional<std::string> known = encoding_name(value)) return *known;
      return pg_error(sqlstate::not_supported, "client_encoding must be UTF8, LATIN1 or WIN1252.");
    case SettingRule::zone:
      if (is_listed) return std::string(rule->initial);
      // Drivers look a region up by the name that is reported to them.
      if (const std::optional<TimeZone> zone = find_session_zone(value))
        return std::string(value.contains('/') ? zone->id() : value);
      return pg_error(sqlstate::invalid_parameter_value, "Name a time zone such as 'UTC' or 'Europe/Berlin'.");
  }
  return pg_error(sqlstate::not_supported, fmt::format("On this server, {} is always {}.", name, rule->initial));
}

PgResult<Properties> initial_settings(Properties startup, std::string* notices) {
  const std::string user = startup["user"];
  if (user.empty()) return pg_error(sqlstate::invalid_authorization, "The startup message has no user name.");
  Properties settings = {{"session_authorization", user},
                         {"database", startup["database"].empty() ? user : startup["database"]}};
  for (const SettingRule& rule : setting_rules) settings.emplace(rule.name, rule.initial);
  add_options(startup["options"], startup);
  for (const auto& [written, value] : startup) {
    const std::string name = lower_case(written);
    if (name == "user" || name == "database" || name == "options" || name.starts_with("_pq_.")) continue;
    // JDBC always sends its machine's zone, so one that we lack is no reason to refuse the session.
    if (name == "timezone" && !check_setting(name, value)) {
      if (notices == nullptr) continue;
      append_report(
          *notices, Severity::warning,
          {sqlstate::invalid_parameter_value,
           fmt::format("The time zone '{}' is unknown, so this session uses UTC. Name one such as 'Europe/Berlin'.",
                       printable(value.substr(0, 80)))});
      continue;
    }
    HW_ASSIGN(settings[name], check_setting(name, value));
  }
  settings["transaction_read_only"] = settings["default_transaction_read_only"];
  settings["transaction_isolation"] = settings["default_transaction_isolation"];
  return settings;
}

void append_setting_changes(std::string& out, const Properties& before, const Properties& now) {
  for (const std::string_view name :
       {"application_name", "client_encoding", "DateStyle", "default_transaction_read_only", "in_hot_standby",
        "integer_datetimes", "IntervalStyle", "is_superuser", "server_encoding", "server_version",
        "session_authorization", "standard_conforming_strings", "TimeZone"}) {
    const std::string key = lower_case(name);
    if (!before.contains(key) || before.at(key) != now.at(key)) MessageWriter(out, 'S').text(name).text(now.at(key));
  }
}

}  // namespace highwater::sql::pg
