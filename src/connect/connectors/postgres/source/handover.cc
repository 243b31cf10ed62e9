#include "connect/connectors/postgres/source/handover.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "connect/connectors/postgres/source/log_end.h"
#include "connect/connectors/postgres/source/obstacles.h"
#include "connect/connectors/postgres/source/position.h"
#include "connect/connectors/postgres/source/publication.h"
#include "connect/connectors/postgres/source/replication.h"

namespace highwater::connect::postgres_source {
namespace {

using postgres::quote_literal;

// The transactions up to the barrier with a captured change that the offset does not cover. Debezium's lsn_commit
// precedes the transaction of its last event, so that one is recognized by the position of its last change.
constexpr std::string_view undelivered_query = R"(
SELECT FROM pg_logical_slot_peek_changes({slot}, '{barrier}', NULL, 'skip-empty-xacts', '1') GROUP BY xid::text
HAVING max(lsn - '0/0') > {commit} AND CASE xid::text WHEN '{xid}' THEN {change} ELSE 0 END
  <> max(lsn - '0/0') FILTER (WHERE substring(data FROM '^table (.*?: [A-Z]+?):') IN (
  SELECT format('%I.%I: %s', nspname, relname, operation)
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, unnest(ARRAY[''{operations}]) operation WHERE c.oid IN (0{tables})))
LIMIT 1)";

// The last position of a transaction whose changes are all among its first ones. D, I, T and U are the changes.
constexpr std::string_view sent_query = R"(
WITH changes AS (SELECT lsn, row_number() OVER () AS number
  FROM pg_logical_slot_peek_binary_changes({slot}, '{end}', NULL, 'proto_version', '1', 'publication_names', {publication})
  WHERE xid::text = '{xid}' AND chr(get_byte(data, 0)) IN ('D', 'I', 'T', 'U'))
SELECT max(lsn - '0/0') FROM changes WHERE lsn < coalesce((SELECT lsn FROM changes WHERE number = {count} + 1), '{end}'))";

class SlotHandover {
 public:
  SlotHandover(postgres::Connection& connection, const Options& options, const TaskContext& context, Handover& handover)
      : connection_(connection),
        options_(options),
        context_(context),
        handover_(handover),
        spare_(fmt::format("highwater_move_{:08x}", crypto::crc32c(as_bytes(options.slot)))) {
    for (SourceOffset& entry : handover.offsets)
      if (entry.partition["server"] == options.prefix) offset_ = &entry.offset;
  }

  TaskResult<> run() {
    HW_ASSIGN(slot_, postgres_catalog::find_slot(connection_, options_.slot));
    const std::string old_plugin = mark("plugin").text();
    switch (handover_.step) {
      case Handover::Step::check:
        return check();
      case Handover::Step::prepare:
        return has_other_plugin() ? prepare() : TaskResult<>();
      case Handover::Step::take_over:
        return old_plugin.empty() ? advance_offset() : take_over();
      case Handover::Step::release:
        return old_plugin.empty() ? TaskResult<>() : convert(old_plugin);
      case Handover::Step::hand_back:
        return handover_.is_from_apache ? reduce_offset() : TaskResult<>();
      case Handover::Step::idle:
        if (slot_ && slot_->is_active) handover_.awaited = "the reader of the slot " + options_.slot + " to disconnect";
        break;
    }
    return {};
  }

 private:
  const Json& mark(std::string_view key) const { return handover_.mark[key]; }
  Lsn barrier() const { return mark("barrier").as_int().value_or(0); }
  bool has_other_plugin() const { return slot_ && slot_->has_other_plugin(); }
  std::optional<Position> position() const { return offset_ != nullptr ? Position::from_json(*offset_) : std::nullopt; }

  TaskResult<> check() {
    if (slot_ ? slot_->is_lost || !slot_->is_in_database : position().has_value()) {
      handover_.obstacles.push_back(
          fmt::format("The database that the new worker reaches has no usable slot {}.", options_.slot));
      return {};
    }
    if (offset_ == nullptr && options_.snapshot_mode != "no_data")
      handover_.notes.emplace_back(
          "The connector has no committed offset. Unless it commits an offset when it stops, it will take a snapshot "
          "after the migration.");
    // The validation of the configuration reports the risks.
    Findings findings;
    Options resumed = options_;
    if (position() && resumed.snapshot_mode != "always") resumed.snapshot_mode = "no_data";
    HW_TRY(find_obstacles(resumed, context_, findings));
    for (const std::string& text : findings.obstacles) handover_.obstacles.push_back(text + ".");
    if (findings.obstacles.empty()) HW_TRY(check_position());
    if (!has_other_plugin()) return {};
    handover_.notes.push_back(
        fmt::format("The migration sets up the publication {}, and converts the slot {} from {} to pgoutput.",
                    options_.publication, options_.slot, slot_->plugin));
    return check_conversion();
  }

  TaskResult<> check_position() {
    Options without_slot = options_;
    without_slot.slot.clear();
    HW_ASSIGN(Replication replication, open_replication(without_slot, context_));
    const auto stored = position();
    if (!stored) return {};
    // A reader advances its slot. Without one, a slot beyond the offset may have been dropped and created again.
    replication.server.slot = slot_->is_active ? Slot() : Slot{slot_->confirmed, slot_->restart};
    const std::string gap = find_gap(*stored, replication.server, options_.slot);
    const bool is_passed = !stored->is_own && stored->lsn < slot_->restart;
    if (gap.empty() && is_passed)
      handover_.notes.emplace_back(
          "The connector will continue at the position of its replication slot, which is beyond its offset. This is "
          "normal for idle tables, but if the slot was recreated while the tables changed, those changes are missing.");
    if (gap.empty()) return {};
    std::string& text = handover_.obstacles.emplace_back(
        fmt::format("The connector would be unable to resume from its offset, because {}.", gap));
    if (is_passed)
      text += fmt::format(
          R"( If its tables were only idle in between, stop it and set its offset to {{"lsn": {}, "ts_usec": 0}}.)",
          slot_->confirmed);
    return {};
  }

  // The other plugins send every column.
  TaskResult<> check_columns(CapturedTable table, bool has_publication) {
    if (!has_publication) table.has_published_generated_columns = publishes_generated_columns(connection_);
    HW_ASSIGN(const Attributes attributes, list_attributes(connection_, table.relation));
    const Relation published = table.published(attributes);
    for (const Attribute& attribute : attributes) {
      const std::string column = full_name(table.relation) + "." + attribute.column.name;
      if (options_.columns.admits(column) &&
          std::ranges::count(published.columns, attribute.column.name, &RelationColumn::name) == 0)
        handover_.obstacles.push_back(fmt::format(
            "Events would lose the column {}. {}, or exclude it from the connector's columns.", column,
            attribute.is_generated ? "It is generated: use PostgreSQL 18 and publish_generated_columns = stored"
                                   : "Add it to the publication"));
    }
    return {};
  }

  TaskResult<> check_conversion() {
    HW_ASSIGN(const auto publication, postgres_catalog::find_publication(connection_, options_.publication));
    if (!publication && options_.publication_mode == "all_tables")
      handover_.obstacles.emplace_back(
          "The connector would publish all tables; set publication.autocreate.mode=filtered.");
    const bool adds_tables = options_.publication_mode == "filtered";
    HW_ASSIGN(const std::vector<CapturedTable> tables, list_tables(connection_, options_));
    for (const CapturedTable& table : tables)
      if (table.is_logged && !table.is_published && (!table.stays_writable() || (publication && !adds_tables)))
        handover_.obstacles.push_back(
            table.has_identity ? describe_unpublished(table, options_) + "."
                               : fmt::format("PostgreSQL would refuse updates of {} once it is published; give it a "
                                             "primary key or REPLICA IDENTITY FULL, or exclude it.",
                                             full_name(table.relation)));
    for (const CapturedTable& table : tables) HW_TRY(check_columns(table, publication.has_value()));
    HW_ASSIGN(const auto full, connection_.query("SELECT count(*) >= current_setting('max_replication_slots')::int "
                                                 "FROM pg_replication_slots"));
    if (full.flag(0, 0))
      handover_.obstacles.emplace_back(
          "The conversion to pgoutput needs a free replication slot; raise max_replication_slots.");
    return {};
  }

  TaskResult<> prepare() {
    if (mark("xid").is_null()) {
      HW_TRY(prepare_publication(connection_, options_, Start::later, context_.log()));
      HW_ASSIGN(const auto id, connection_.query("SELECT txid_current()"));
      handover_.mark = Json::object({{"plugin", slot_->plugin}, {"xid", id.integer(0, 0)}});
    }
    if (barrier() == 0) {
      HW_ASSIGN(const auto oldest, connection_.query("SELECT txid_snapshot_xmin(txid_current_snapshot())"));
      if (oldest.integer(0, 0) < mark("xid").as_int()) {
        handover_.awaited = fmt::format("the end of PostgreSQL's transaction {}, which is older than the publication",
                                        static_cast<std::uint32_t>(oldest.integer(0, 0)));
        return {};
      }
      HW_ASSIGN(const Lsn end, LogEnd().read(connection_));
      handover_.mark.set("barrier", end);
    }
    HW_ASSIGN(const bool is_durable, is_flushed(connection_, barrier()));
    if (is_durable) return await_delivery();
    handover_.awaited = "PostgreSQL to flush its log";
    return {};
  }

  // The offset of an idle connector does not move, so the log must show that it has nothing left to deliver.
  TaskResult<> await_delivery() {
    const Lsn commit = position().value_or(Position()).lsn;
    if (commit >= barrier()) return {};
    HW_ASSIGN(const std::vector<CapturedTable> tables, list_tables(connection_, options_));
    std::string ids;
    for (const CapturedTable& table : tables)
      for (const std::uint32_t id : table.ids()) ids += fmt::format(", {}", id);
    std::string operations;
    for (const auto& [letter, name] : {std::pair{'c', "INSERT"}, {'u', "UPDATE"}, {'d', "DELETE"}})
      if (!options_.skips(letter)) operations += fmt::format(", '{}'", name);
    // The bounds of a transaction can have the position of a change that has not been sent.
    const Json offset = offset_ != nullptr ? *offset_ : Json();
    const Lsn change = offset["messageType"] == "BEGIN" ? 0 : offset["lsn_proc"].as_int().value_or(0);
    const auto transaction = static_cast<std::uint32_t>(offset["txId"].as_int().value_or(0));
    const std::string probe = fmt::format("highwater_probe_{}", PQbackendPID(connection_.native()));
    HW_TRY(copy_slot(options_.slot, probe, "true, 'test_decoding'"));
    HW_ASSIGN(const auto undelivered,
              connection_.query(fmt::format(undelivered_query, fmt::arg("slot", quote_literal(probe)),
                                            fmt::arg("barrier", format_lsn(barrier())), fmt::arg("commit", commit),
                                            fmt::arg("xid", transaction), fmt::arg("change", change),
                                            fmt::arg("operations", operations), fmt::arg("tables", ids))));
    if (undelivered.size() > 0)
      handover_.awaited =
          "the old connector to commit the changes that are older than the publication. That connector must be "
          "running, and commits every offset.flush.interval.ms. If a transform dropped its last event, change a row of "
          "a captured table to produce a new event";
    return drop(probe);
  }

  TaskResult<> take_over() {
    if (has_other_plugin()) HW_TRY(await_delivery());
    if (!handover_.awaited.empty()) return {};
    HW_TRY(convert("pgoutput"));
    if (position()) return advance_offset();
    if (slot_->confirmed >= barrier()) return {};
    return connection_.execute(fmt::format("SELECT pg_replication_slot_advance({}, '{}')", quote_literal(options_.slot),
                                           format_lsn(barrier())));
  }

  // While the tables are idle, Debezium advances the slot but not its offset. Our task would take that for a gap.
  TaskResult<> advance_offset() {
    const auto stored = position();
    if (!stored) return {};
    if (!slot_) return fatal(fmt::format("the slot {} is missing", options_.slot));
    const Lsn start = stored->is_own ? barrier() : std::max(barrier(), slot_->confirmed);
    // Debezium would refuse an lsn_proc that its slot no longer has.
    const bool may_come_again = stored->sent && stored->sent->lsn >= slot_->restart;
    if (stored->lsn < start) set_offset(start, may_come_again ? stored->sent : std::nullopt);
    return {};
  }

  // Slots cannot be renamed. At every moment, the slot or the spare one holds the changes.
  TaskResult<> convert(const std::string& plugin) {
    // The request of an interrupted command may still be at work. The lock ends with the connection.
    HW_TRY(connection_.execute(fmt::format("SELECT pg_advisory_lock(hashtextextended('{}', 0))", spare_)));
    HW_ASSIGN(slot_, postgres_catalog::find_slot(connection_, options_.slot));
    const std::string kind = "false, " + quote_literal(plugin);
    if (slot_ && slot_->plugin != plugin) {
      if (slot_->is_active) return retriable(fmt::format("the slot {} is active", options_.slot));
      HW_TRY(drop(spare_));
      HW_TRY(copy_slot(options_.slot, spare_, kind));
      HW_TRY(drop(options_.slot));
      slot_.reset();
    }
    if (!slot_) {
      HW_TRY(copy_slot(spare_, options_.slot, kind));
      HW_ASSIGN(slot_, postgres_catalog::find_slot(connection_, options_.slot));
    }
    return slot_ ? drop(spare_) : retriable(fmt::format("the slot {} is missing", options_.slot));
  }

  // `kind` is whether the copy is temporary, and its plugin.
  TaskResult<> copy_slot(const std::string& from, const std::string& to, std::string_view kind) {
    return connection_.execute(fmt::format("SELECT pg_copy_logical_replication_slot({}, {}, {})", quote_literal(from),
                                           quote_literal(to), kind));
  }

  TaskResult<> drop(const std::string& name) {
    return connection_.execute(
        "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = " +
        quote_literal(name));
  }

  // With only the members that Debezium knows. Given lsn_commit between two transactions, releases before 2.6.2 take a
  // change at `lsn` for one that they have sent, and skip its transaction up to there (WalPositionLocator).
  void set_offset(Lsn lsn, std::optional<SentChange> sent) {
    *offset_ = sent ? Position{.lsn = lsn, .sent = sent}.to_json()
                    : Json::object({{"lsn", lsn}, {"ts_usec", (*offset_)["ts_usec"].as_int().value_or(0)}});
  }

  // We count the delivered changes of an open transaction, whereas Debezium needs the position of the last one.
  TaskResult<std::optional<SentChange>> find_sent_change(const Position& stored) {
    if (stored.changes == 0 || !stored.last || stored.last->commit != stored.open_commit || !slot_) return std::nullopt;
    HW_ASSIGN(const auto found,
              connection_.query(
                  fmt::format(sent_query, fmt::arg("slot", quote_literal(options_.slot)),
                              fmt::arg("end", format_lsn(stored.open_commit + 1)), fmt::arg("xid", stored.last->id),
                              fmt::arg("count", stored.changes),
                              fmt::arg("publication", quote_literal(postgres::quote_name(stored.last->publication))))));
    return found.is_null(0, 0) ? std::nullopt : std::optional(SentChange{stored.last->id, found.integer(0, 0)});
  }

  TaskResult<> reduce_offset() {
    if (const auto stored = position(); stored && stored->is_own) {
      // A failure must not block the way back.
      const auto sent = find_sent_change(*stored);
      if (!sent)
        handover_.notes.push_back(
            "Debezium will send the start of a transaction again, because that transaction cannot be read: " +
            sent.error().text);
      set_offset(stored->lsn, sent.value_or(std::nullopt));
    }
    std::erase_if(handover_.offsets, [](const SourceOffset& entry) { return entry.partition.contains("tables_of"); });
    return {};
  }

  postgres::Connection& connection_;
  const Options& options_;
  const TaskContext& context_;
  Handover& handover_;
  std::string spare_;
  Json* offset_ = nullptr;  // in handover_
  std::optional<postgres_catalog::Slot> slot_;
};

}  // namespace

TaskResult<> hand_over(Config& config, const TaskContext& context, Handover& handover) {
  const Options options(config);
  if (!options.streams()) return {};
  HW_ASSIGN(postgres::Connection connection, open_database(options, context));
  return SlotHandover(connection, options, context, handover).run();
}

}  // namespace highwater::connect::postgres_source
