#include "connect/runtime/config/capture_advice.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/json/json.h"
#include "connect/runtime/config/connector_classes.h"
#include "service/host/work_problem.h"

namespace highwater::connect {
namespace {

std::string_view value_of(const Properties& config, std::string_view key, std::string_view fallback = {}) {
  const std::string_view given = trimmed_value(config, key);
  return given.empty() ? fallback : given;
}

bool captures_postgres(const Properties& config) {
  const ConnectorClass* type = find_connector_class(value_of(config, "connector.class"));
  return type != nullptr && type->name.ends_with(".PostgresConnector");
}

std::string enclosed(std::string_view text, const std::string& quote) {
  return quote + replace_all(text, quote, quote + quote) + quote;
}

// The signal takes patterns. A backslash would need different quoting in each database.
std::string signal_data(std::string_view table) {
  if (table == "*") return "{}";
  std::string pattern(table);
  std::ranges::replace_if(pattern, [](char c) { return std::string_view(R"(\"^$|?*+()[]{})").contains(c); }, '.');
  return Json::object({{"data-collections", Json::array({pattern})}}).dump();
}

}  // namespace

std::optional<ReplicationSlot> slot_of(const Properties& config) {
  if (!captures_postgres(config) || value_of(config, "snapshot.mode") == "initial_only") return std::nullopt;
  return ReplicationSlot{value_of(config, "database.hostname"), value_of(config, "database.port", "5432"),
                         value_of(config, "slot.name", "debezium")};
}

std::string deletion_note(const Properties& config, std::span<const ReplicationSlot> others) {
  const auto slot = slot_of(config);
  if (!slot) return "";
  if (std::ranges::count(others, *slot) > 0)
    return fmt::format(
        "The replication slot {} stays in PostgreSQL at {}:{}. Do not drop it: another connector uses it, and would "
        "lose changes.",
        slot->name, slot->host, slot->port);
  // A server may have several addresses.
  const bool may_be_shared = std::ranges::count(others, slot->name, &ReplicationSlot::name) > 0;
  return fmt::format(
      "The replication slot {} stays in PostgreSQL at {}:{}, and retains the server's log until the disk is full. "
      "{}Unless a connector will continue with it, run in the database {}: SELECT pg_drop_replication_slot({});",
      slot->name, slot->host, slot->port,
      may_be_shared ? "Another connector uses a slot of this name at another address; if that is the same server, do "
                      "not drop the slot. "
                    : "",
      value_of(config, "database.dbname"), enclosed(slot->name, "'"));
}

std::string how_to_close_gaps(const Properties& config, std::string_view table) {
  const auto is_on = [channels = split_at(value_of(config, "signal.enabled.channels", "source"), ",")](
                         std::string_view channel) { return std::ranges::count(channels, channel, trim) > 0; };
  const std::string data = signal_data(table);
  if (const std::string_view tables = value_of(config, "signal.data.collection"); is_on("source") && !tables.empty()) {
    const bool is_postgres = captures_postgres(config);
    std::string name;
    for (const std::string_view part : split_at(trim(tables.substr(0, tables.find(','))), "."))
      name += (name.empty() ? "" : ".") +
              (part.starts_with('`') ? std::string(part) : enclosed(part, is_postgres ? "\"" : "`"));
    return fmt::format("run in the database: INSERT INTO {} VALUES ({}, 'close-gaps', {});", name,
                       is_postgres ? "gen_random_uuid()" : "uuid()", enclosed(data, "'"));
  }
  const std::string prefix(value_of(config, "topic.prefix", value_of(config, "database.server.name")));
  const std::string topic(value_of(config, "signal.kafka.topic"));
  return fmt::format("{}run: echo {} | highwater produce {} --keys =",
                     is_on("kafka") ? "" : "set signal.enabled.channels=source,kafka in the connector, and then ",
                     services::name_in_command(fmt::format(R"({}={{"type":"close-gaps","data":{}}})", prefix, data)),
                     services::name_in_command(topic.empty() ? prefix + "-signal" : topic));
}

}  // namespace highwater::connect
