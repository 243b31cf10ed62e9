#include "services/connectors/postgres_source/source.h"

#include <fmt/core.h>

#include <tuple>

#include "services/connectors/postgres_source/catalog.h"
#include "services/connectors/postgres_source/change_stream.h"
#include "services/connectors/postgres_source/snapshot.h"

namespace highwater::connect::postgres_source {
namespace {

class ChangeSource final : public SourceTask {
 public:
  ChangeSource(Config config, SourceContext& context)
      : options_(config), context_(context), partition_(Json::object({{"server", options_.prefix}})) {}

  TaskResult<> start() {
    const auto stored = Position::from_json(context_.offset(partition_));
    if (options_.snapshot_mode == "initial_only") return stored ? TaskResult<>() : begin_snapshot("");
    auto connection = postgres::Connection::open(options_.connection, context_);
    if (!connection) return std::unexpected(connection.error());
    const auto level = connection->query("SHOW wal_level");
    if (!level) return std::unexpected(level.error());
    if (level->text(0, 0) != "logical") return fatal("PostgreSQL needs wal_level=logical for change data capture");
    if (auto prepared = prepare_publication(*connection, options_, context_.log()); !prepared) return prepared;
    const auto found = find_slot(*connection, options_);
    if (!found) return std::unexpected(found.error());
    const std::optional<Slot>& slot = *found;

    if (slot && slot->is_lost) {
      return fatal(fmt::format(
          "the replication slot {} was invalidated and changes are lost; drop it and reset the connector's offsets",
          options_.slot));
    }
    const bool may_repeat = options_.snapshot_mode == "when_needed";
    const bool is_foreign = stored && slot && stored->lsn > slot->log_end;
    if (is_foreign && !may_repeat) {
      return fatal(
          fmt::format("the connector's offset {} is beyond the end of this server's log, {}, so it is of another "
                      "server; reset the connector's offsets, or set snapshot.mode=when_needed",
                      format_lsn(stored->lsn), format_lsn(slot->log_end)));
    }
    // Debezium confirms positions beyond its offset, but so does the slot that an interrupted snapshot has created.
    const bool has_gap = stored && (!slot || is_foreign ||
                                    (stored->is_own || may_repeat ? slot->confirmed : slot->restart) > stored->lsn);
    if (has_gap && !may_repeat) {
      return fatal(
          fmt::format("the replication slot {} no longer has the changes after {}; reset the connector's offsets, "
                      "or set snapshot.mode=when_needed",
                      options_.slot, format_lsn(stored->lsn)));
    }
    if (!slot) return create_slot(*connection);
    position_ = stored && !has_gap ? *stored : Position{.lsn = slot->confirmed};
    const bool needs_snapshot = !stored || has_gap || options_.snapshot_mode == "always";
    return needs_snapshot && options_.snapshot_mode != "no_data" ? begin_snapshot("") : begin_stream();
  }

  TaskResult<> poll(SourceBatch& batch) override {
    if (snapshot_) return poll_snapshot(batch);
    if (options_.snapshot_mode == "initial_only") {
      batch.idle_time = Milliseconds::max();
      return {};
    }
    if (!stream_) return begin_stream();
    const auto position = stream_->read(batch);
    if (!position) return std::unexpected(position.error());
    if (*position) batch.offsets.push_back({partition_, (*position)->to_json()});
    return {};
  }

  TaskResult<> committed(std::span<const SourceOffset> offsets) override {
    const auto position = offsets.empty() ? std::nullopt : Position::from_json(offsets.back().offset);
    return stream_ && position ? stream_->confirm(position->lsn) : TaskResult<>();
  }

  // The next poll() notices a lost connection.
  void keep_alive() override {
    if (stream_) std::ignore = stream_->send_status();
  }

 private:
  TaskResult<> create_slot(postgres::Connection& catalog) {
    // The exported snapshot lasts while this connection is idle.
    auto connection = open_replication(options_, context_);
    if (!connection) return std::unexpected(connection.error());
    const auto created = connection->query(fmt::format("CREATE_REPLICATION_SLOT {} LOGICAL pgoutput EXPORT_SNAPSHOT",
                                                       postgres::quote_name(options_.slot)));
    if (!created)
      return created.error().text.ends_with("42710)") ? retriable(created.error().text)
                                                      : std::unexpected(created.error());
    const auto slot = find_slot(catalog, options_);
    if (!slot) return std::unexpected(slot.error());
    position_ = {.lsn = slot->value_or(Slot()).confirmed};
    return options_.snapshot_mode == "no_data" ? TaskResult<>() : begin_snapshot(created->text(0, 2));
  }

  TaskResult<> begin_snapshot(const std::string& exported) {
    auto snapshot = Snapshot::begin(exported, position_.lsn, options_, context_);
    if (!snapshot) return std::unexpected(snapshot.error());
    snapshot_ = std::move(*snapshot);
    return {};
  }

  TaskResult<> begin_stream() {
    auto stream = ChangeStream::start(position_, options_, context_);
    if (!stream) return std::unexpected(stream.error());
    stream_ = std::move(*stream);
    return {};
  }

  TaskResult<> poll_snapshot(SourceBatch& batch) {
    const auto is_complete = snapshot_->read(batch.records);
    if (!is_complete) return std::unexpected(is_complete.error());
    if (!*is_complete) return {};
    snapshot_.reset();
    batch.offsets.push_back({partition_, position_.to_json()});
    batch.ends_transaction = true;
    context_.request_commit();
    context_.log().info("The snapshot is complete");
    return {};
  }

  Options options_;
  SourceContext& context_;
  Json partition_;
  Position position_;  // where the stream starts
  std::optional<Snapshot> snapshot_;
  std::optional<ChangeStream> stream_;
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_source(const Config& config, SourceContext& context) {
  auto source = std::make_unique<ChangeSource>(config, context);
  if (auto started = source->start(); !started) return std::unexpected(started.error());
  return source;
}

}  // namespace highwater::connect::postgres_source
