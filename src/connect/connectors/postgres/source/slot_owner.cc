#include "connect/connectors/postgres/source/slot_owner.h"

#include <fmt/core.h>
#include <highwater/admin.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/io/linux/wait.h"
#include "connect/api/kafka_source.h"
#include "connect/connectors/postgres/catalog/tables.h"

namespace highwater::connect::postgres_source {
namespace {

// For the connection of an earlier task to end, or for the deletion of the connector that this one replaces.
constexpr Milliseconds release_limit{3000};
constexpr Milliseconds release_check_interval{250};

// A slot that is being created is active too, and remains so after its creator has gone, until a transaction ends.
TaskResult<bool> is_streamed_by_other(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const auto slot, postgres_catalog::find_slot(connection, options.slot));
  return slot && slot->is_in_database && !slot->has_other_plugin() && slot->is_active && slot->confirmed > 0 &&
         slot->reader != options.reader_name;
}

// An offset identifies the server under any of its addresses. There is none before the end of the first snapshot.
bool needs_slot(const SimilarConnector& other, const Server& server, const Options& options) {
  if (other.config.text("snapshot.mode") == "initial_only") return false;
  const auto own = std::ranges::find(other.offsets, Json::object({{"server", other.config.text("topic.prefix")}}),
                                     &SourceOffset::partition);
  if (const auto position = own == other.offsets.end() ? std::nullopt : Position::from_json(own->offset))
    return find_gap(*position, server, options.slot).empty();
  return other.is_running && other.config.text("database.hostname") == options.connection.at("host") &&
         other.config.text("database.port") == options.connection.at("port");
}

}  // namespace

TaskResult<std::string> reader_name_of(const Options& options, SourceContext& context) {
  constexpr std::string_view lookup = "Reading the id of the Kafka cluster";
  const KafkaSourceContext& worker = kafka_context(context);
  kafka::Config settings = worker.worker_client(ClientKind::producer);
  settings["default.api.timeout.ms"] = settings["request.timeout.ms"] = "10000";
  HW_ASSIGN(auto admin, task_result(lookup, kafka::Admin::open(settings, worker.runtime())));
  HW_ASSIGN(const auto cluster, task_result(lookup, admin.describe_cluster()));
  // PostgreSQL cuts the name at 63 bytes, and shows it to all users.
  const std::string identity =
      fmt::format("{}/{}/{}/{}", cluster.id, worker.offsets_topic(), options.prefix, context.connector_name());
  return fmt::format("highwater-connect-{:08x}", crypto::crc32c(as_bytes(identity)));
}

TaskResult<Replication> open_own_slot(postgres::Connection& connection, const std::optional<Position>& position,
                                      const Options& options, SourceContext& context) {
  for (const Instant deadline = io::deadline_after(release_limit);;) {
    HW_ASSIGN(const bool has_reader, position ? TaskResult<bool>(false) : is_streamed_by_other(connection, options));
    if (!has_reader) {
      HW_ASSIGN(Replication replication, open_replication(options, context));
      const Server& server = replication.server;
      if (!server.slot || (position && find_gap(*position, server, options.slot).empty()) ||
          std::ranges::none_of(kafka_context(context).connectors_with_same("slot.name"),
                               [&](const SimilarConnector& other) { return needs_slot(other, server, options); }))
        return replication;
    }
    // The other may be another team's, so it is not named.
    if (io::has_passed(deadline) || context.is_cancelled())
      return fatal(fmt::format(
          "the replication slot {} belongs to another connector, which {} and would lose changes; give this one its "
          "own slot.name. To replace the other connector instead, delete it and then restart this one",
          options.slot, has_reader ? "is reading it" : "is in this Connect cluster"));
    io::wait_until(io::deadline_after(release_check_interval));
  }
}

}  // namespace highwater::connect::postgres_source
