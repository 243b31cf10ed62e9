#include "connect/connectors/postgres/source/table_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr Milliseconds shortest_interval{1000};
constexpr int intervals_per_check = 50;  // so that a large catalog takes little of the time
constexpr std::size_t max_gone_tables = 1000;
constexpr std::size_t max_part_bytes = 32 << 10;

// For a partition: its bounds as a condition, the transaction and command that attached it or a table above it, and
// whether that transaction is later than the one that created it.
constexpr std::string_view attachment_query = R"(
SELECT coalesce(pg_get_partition_constraintdef(c.oid), 'true'), i.xmin, i.cmin, i.xmin::text <> t.xmin::text
FROM pg_class c JOIN pg_type t ON t.oid = reltype, pg_partition_ancestors(c.oid) JOIN pg_inherits i ON inhrelid = relid
WHERE c.oid = {} ORDER BY age(i.xmin) LIMIT 1)";

// Tables with a column that a transaction changed after their creation, and possibly after the slot's position.
constexpr std::string_view altered_query = R"(
SELECT DISTINCT attrelid FROM pg_attribute a JOIN pg_type t ON typrelid = attrelid, pg_replication_slots
WHERE slot_name = {} AND attnum > 0 AND a.xmin::text <> t.xmin::text AND age(a.xmin) BETWEEN 0 AND age(catalog_xmin))";

// A lock, or a table that was dropped meanwhile.
bool may_pass(const TaskError& error) {
  return error.is_retriable() || error.sql_state == postgres::sql_states::lock_not_available ||
         error.sql_state == postgres::sql_states::undefined_table;
}

// Also if the user may not look.
TaskResult<bool> has_rows(postgres::Connection& connection, const CapturedTable& table,
                          std::string_view condition = "true") {
  const auto rows = connection.query(fmt::format("SELECT FROM {} WHERE {} LIMIT 1", table.source(), condition));
  if (!rows && may_pass(rows.error())) return retriable(rows.error().text);
  return !rows || rows->size() > 0;
}

TaskResult<bool> has_key(postgres::Connection& connection, const CapturedTable& table) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection, table.relation));
  return std::ranges::any_of(attributes, [](const Attribute& one) { return one.key_position.has_value(); });
}

// One that no longer exists.
CapturedTable table_named(const std::string& name) {
  const std::size_t dot = name.find('.');
  return {.relation = {0, name.substr(0, dot), name.substr(dot + 1)}};
}

std::uint32_t id_in(const Json& number) { return whole_number<std::uint32_t>(number.text()).value_or(0); }

}  // namespace

Json TableWatch::partition_of(std::size_t part) const {
  return Json::object({{"tables_of", options_.prefix}, {"part", part}});
}

void TableWatch::load(const Json& offset) {
  std::vector<std::string> parts{offset["table_ids"].text()};
  for (std::size_t part = 0; part < id_in(offset["table_parts"]) && (part == 0 || !parts.back().empty()); ++part)
    parts.push_back(context_.offset(partition_of(part))["table_ids"].text());
  for (const std::string& part : parts) {
    const Json stored = Json::parse(part).value_or(Json());
    for (const Json& item : stored.items()) {
      Known& known = known_[item.at(0).text()];
      known.id = *ids_.insert(id_in(item.at(1))).first;
      known.is_published = item.at(3).as_bool().value_or(true);
      known.columns = {item.at(2).as_int().value_or(0), item.at(4).as_int().value_or(0), item.at(5).text(),
                       item.at(6).text()};
      for (const Json& partition : item.at(7).items()) known.partitions.push_back(id_in(partition));
    }
  }
  newest_id_ = id_in(offset["newest_table_id"]);
}

TaskResult<> TableWatch::start_over(postgres::Connection& connection, Lsn lsn, std::vector<Record>& records) {
  std::map<std::string, Known> gone = std::exchange(known_, {});
  ids_.clear();
  newest_id_ = 0;
  if (!options_.truncates_after_gap()) return {};
  HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection, options_));
  for (const CapturedTable& table : tables) gone.erase(full_name(table.relation));
  for (const auto& [name, known] : gone)
    if (CapturedTable table = table_named(name);
        known.id != 0 && options_.captures(table.relation.schema, table.relation.name))
      tables.push_back(std::move(table));
  for (const CapturedTable& table : tables) {
    const std::string name = full_name(table.relation);
    const bool is_read = table.relation.id == 0 || options_.is_in_snapshot(name);
    HW_ASSIGN(const bool truncates, options_.truncates_after_gap(name, capture::InSnapshot{is_read}, context_.log()));
    if (truncates) HW_TRY(append_truncate(connection, table, lsn, records));
  }
  return {};
}

TaskResult<> TableWatch::start(postgres::Connection& connection) {
  std::vector<Record> none;
  HW_TRY(check(connection, std::nullopt, none));
  remember();
  if (known_.size() == ids_.size() &&
      std::ranges::all_of(known_, [&](const auto& entry) { return ids_.contains(entry.second.id); }))
    due_ = Clock::now() + std::max(options_.status_interval, shortest_interval);
  return {};
}

TaskResult<> TableWatch::require_altered_since_slot(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(altered_query, postgres::quote_text(options_.slot))));
  std::set<std::int64_t> altered;
  for (int row = 0; row < rows.size(); ++row) altered.insert(rows.integer(row, 0));
  HW_ASSIGN(const std::vector<CapturedTable> tables, list_tables(connection, options_));
  for (const CapturedTable& table : tables)
    if (altered.contains(table.relation.id) && options_.is_in_snapshot(full_name(table.relation)))
      HW_TRY(require_altered(connection, table));
  return {};
}

// An outage is left to the stream, which a server that shuts down still serves.
TaskResult<> TableWatch::advance(Lsn lsn, std::vector<Record>& records) {
  const Clock::time_point began = Clock::now();
  if (began < due_) return {};
  auto connection = open_database(options_, context_);
  TaskResult<> checked;
  if (connection && connection->execute("SET lock_timeout = 100")) checked = check(*connection, lsn, records);
  remember();
  const Clock::time_point now = Clock::now();
  due_ = now + std::max<Clock::duration>(
                   {options_.status_interval, shortest_interval,
                    std::min<Clock::duration>((now - began) * intervals_per_check, std::chrono::minutes(5))});
  return checked || checked.error().is_retriable() ? TaskResult<>() : checked;
}

// Without `streamed`, the task is starting.
TaskResult<> TableWatch::check(postgres::Connection& connection, std::optional<Lsn> streamed,
                               std::vector<Record>& records) {
  HW_ASSIGN(const postgres::Rows newest, connection.query("SELECT oid FROM pg_class ORDER BY oid DESC LIMIT 1"));
  HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection, options_));
  HW_ASSIGN(auto columns, read_column_states(connection, tables));
  capture::TopicOwners topics;
  std::set<std::uint32_t> ids;
  std::set<std::string> names;
  for (CapturedTable& table : tables) {
    const std::string& name = *names.insert(full_name(table.relation)).first;
    const std::uint32_t id = *ids.insert(table.relation.id).first;
    HW_TRY(topics.claim(name, options_, context_.log()));
    if (!table.is_published) HW_TRY(check_published(connection, table, streamed));
    const auto found = known_.find(name);
    if (found == known_.end()) {
      HW_TRY(add(connection, table, streamed));
    } else if (streamed) {
      HW_TRY(follow(connection, table, found->second, *streamed, records));
    } else if (found->second.id == id) {
      found->second.is_published = found->second.is_published && table.is_published;
    }
    HW_TRY(follow_columns(connection, table, std::move(columns[id])));
  }
  if (streamed) HW_TRY(follow_missing(connection, names, *streamed, records));
  ids_ = std::move(ids);
  newest_id_ = static_cast<std::uint32_t>(newest.integer(0, 0));
  return {};
}

// A table that the publication does not name was in it from its creation. One that is only new to the filters gets no
// snapshot, as in Debezium.
TaskResult<> TableWatch::add(postgres::Connection& connection, const CapturedTable& table,
                             std::optional<Lsn> streamed) {
  const std::uint32_t id = table.relation.id;
  const bool is_new = streamed || (newest_id_ != 0 && id > newest_id_);
  const bool is_renamed = ids_.contains(id);
  if (table.is_published && (is_renamed || (is_new && table.is_member))) {
    HW_TRY(require_rows(connection, table));
  } else if (table.is_published && is_new && options_.publication_mode != "all_tables") {
    HW_TRY(require_attached(connection, table, id));
  }
  known_[full_name(table.relation)] = {id, table.is_published, table.partitions};
  return {};
}

TaskResult<> TableWatch::check_published(postgres::Connection& connection, CapturedTable& table,
                                         std::optional<Lsn> streamed) {
  const std::string name = full_name(table.relation);
  const bool is_filtered = options_.publication_mode == "filtered" && table.is_logged;
  if (is_filtered && streamed && table.has_identity && !table.is_partitioned) {
    const TaskResult<> published = publish_table(connection, table.relation, options_);
    if (!published && may_pass(published.error())) return retriable(published.error().text);
    table.is_published = table.is_member = published.has_value();
    if (published) return {};
  }
  // Without an include list, a publication that the connector does not keep is the user's choice of tables.
  if ((!is_filtered && !options_.tables.is_include_list()) || reported_.contains(table.relation.id)) return {};
  HW_ASSIGN(const bool is_used, has_rows(connection, table));
  if (!is_used) return {};
  reported_.insert(table.relation.id);
  const std::string remedy = is_filtered ? "; a restart of the task adds it" : "";
  return options_.report_gap(
      name,
      fmt::format("The table {} has rows and is {}, so its changes are not captured{}", name,
                  table.is_logged ? "not in the publication " + postgres::quote_name(options_.publication) : "unlogged",
                  remedy),
      context_.log());
}

TaskResult<> TableWatch::follow(postgres::Connection& connection, const CapturedTable& table, Known& known,
                                Lsn streamed, std::vector<Record>& records) {
  const std::string name = full_name(table.relation);
  const std::uint32_t id = table.relation.id;
  const std::string replaced = "Another table has taken the name " + name;
  if (known.id == id) {
    std::set<std::uint32_t> partitions(table.partitions.begin(), table.partitions.end());
    std::size_t kept = 0;
    for (const std::uint32_t partition : known.partitions) kept += partitions.erase(partition);
    if (kept < known.partitions.size())
      HW_TRY(
          options_.report_removed_rows(name, name + " has lost a partition, whose rows get no events", context_.log()));
    if (table.is_published && !known.is_published) {
      HW_TRY(require_rows(connection, table));
    } else if (table.is_published) {
      for (const std::uint32_t partition : partitions) HW_TRY(require_attached(connection, table, partition));
    }
  } else if (options_.incomplete_tables.matches(name)) {
    HW_TRY(options_.report_gap(name, replaced, context_.log()));
  } else if (options_.skips('t')) {
    HW_TRY(options_.report_removed_rows(name, replaced, context_.log()));
    // A publication of all tables has had one that was created under this name. One without a key is taken to be so.
    HW_ASSIGN(const bool is_keyed, has_key(connection, table));
    if (table.is_published && (table.is_member || is_keyed || ids_.contains(id)))
      HW_TRY(require_rows(connection, table));
  } else {
    HW_ASSIGN(const bool is_due, has_passed(connection, known, id, streamed));
    if (!is_due) return {};
    HW_ASSIGN(const bool truncates, options_.truncates(name, replaced, context_.log()));
    if (table.is_published) HW_TRY(require_rows(connection, table));
    if (truncates) HW_TRY(append_truncate(connection, table, streamed, records));
  }
  known = {id, table.is_published, table.partitions, known.id == id ? known.columns : ColumnState()};
  return {};
}

// A table that has only left the filters, or has become a partition of a captured one, still has its rows.
TaskResult<> TableWatch::follow_missing(postgres::Connection& connection, const std::set<std::string>& present,
                                        Lsn streamed, std::vector<Record>& records) {
  std::vector<std::string> missing;
  for (const auto& [name, known] : known_)
    if (known.id != 0 && !present.contains(name)) missing.push_back(name);
  for (const std::string& name : missing) {
    Known& known = known_[name];
    const CapturedTable table = table_named(name);
    HW_ASSIGN(const postgres::Rows same,
              connection.query(fmt::format("SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
                                           "WHERE c.oid = {} AND nspname || '.' || relname = {}",
                                           known.id, postgres::quote_text(name))));
    if (same.size() > 0 || !options_.captures(table.relation.schema, table.relation.name)) {
      known_.erase(name);
      continue;
    }
    HW_ASSIGN(const bool is_due, has_passed(connection, known, 0, streamed));
    if (!is_due) continue;
    HW_ASSIGN(const bool truncates, options_.truncates(name, name + " was dropped or renamed", context_.log()));
    if (truncates) HW_TRY(append_truncate(connection, table, streamed, records));
    known = {};
  }
  return {};
}

// Whether the stream has passed the last change of the known table, which a truncate event must follow.
TaskResult<bool> TableWatch::has_passed(postgres::Connection& connection, Known& known, std::uint32_t id,
                                        Lsn streamed) {
  if (known.next_id != id) {
    HW_ASSIGN(const postgres::Rows end, connection.query(fmt::format("SELECT {}", log_end_expression)));
    known.next_id = id;
    known.next_lsn = end.integer(0, 0);
  }
  return streamed >= known.next_lsn;
}

TaskResult<> TableWatch::append_truncate(postgres::Connection& connection, const CapturedTable& table, Lsn lsn,
                                         std::vector<Record>& records) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection, table.relation));
  HW_ASSIGN(Table events,
            describe_table(connection, table.published(attributes), attributes, options_, context_.log()));
  const std::int64_t now_us = capture::wall_clock_us();
  const auto appended = events.append_events({'t'}, {.time_us = now_us, .now_us = now_us, .lsn = lsn}, records);
  if (!appended) return fatal(appended.error().text);
  return {};
}

TaskResult<> TableWatch::require_rows(postgres::Connection& connection, const CapturedTable& table) {
  HW_ASSIGN(const bool is_used, has_rows(connection, table));
  const std::string name = full_name(table.relation);
  if (!is_used || !options_.repairs(name, name + " has rows without events", context_.log())) return {};
  return incremental_.require(name);
}

// The stream has the rows that a partition got after it was attached. The ids of transactions only roughly tell which
// those are, so any row counts if the partition was created earlier, and if a key makes repeats harmless.
TaskResult<> TableWatch::require_attached(postgres::Connection& connection, const CapturedTable& table,
                                          std::uint32_t partition) {
  const auto attached = connection.query(fmt::format(attachment_query, partition));
  if (!attached) return may_pass(attached.error()) ? retriable(attached.error().text) : fatal(attached.error().text);
  if (attached->size() == 0) return {};
  HW_ASSIGN(const bool is_keyed, has_key(connection, table));
  const std::string bounds = attached->text(0, 0);
  const std::string is_older =
      is_keyed && attached->flag(0, 3)
          ? "true"
          : fmt::format("age(xmin) > age('{0}'::xid) OR (xmin = '{0}'::xid AND cmin::text::int8 < {1})",
                        attached->text(0, 1), attached->text(0, 2));
  HW_ASSIGN(const bool is_used, has_rows(connection, table, fmt::format("({}) AND ({})", bounds, is_older)));
  const std::string name = full_name(table.relation);
  if (!is_used || !options_.repairs(name, name + " has attached rows without events", context_.log())) return {};
  return incremental_.require(name, bounds);
}

// A table that highwater.snapshot.altered.tables lists is read again after any change of a column.
TaskResult<> TableWatch::follow_columns(postgres::Connection& connection, const CapturedTable& table,
                                        ColumnState state) {
  const std::string name = full_name(table.relation);
  Known& known = known_[name];
  if (known.id != table.relation.id) return {};
  ColumnState next = known.columns;
  const bool has_other_values = next.advance(std::move(state));
  const bool is_altered = known.columns.xmin_hash != 0 && known.columns.xmin_hash != next.xmin_hash;
  if (has_other_values || (is_altered && options_.altered_tables.matches(name)))
    HW_TRY(require_altered(connection, table));
  known.columns = std::move(next);
  return {};
}

TaskResult<> TableWatch::require_altered(postgres::Connection& connection, const CapturedTable& table) {
  const std::string name = full_name(table.relation);
  HW_ASSIGN(const bool is_keyed, has_key(connection, table));
  if (!options_.reads_altered(name, capture::HasKey{is_keyed}, context_.log())) return {};
  return incremental_.require(name);
}

void TableWatch::remember() {
  if (known_.size() > ids_.size() + max_gone_tables)
    std::erase_if(known_, [](const auto& entry) { return entry.second.id == 0 && !entry.second.next_id; });
  std::vector<std::string> parts;
  for (const auto& [name, known] : known_) {
    Json partitions = Json::array();
    for (const std::uint32_t partition : known.partitions) partitions.push(partition);
    const std::string item =
        Json::array({name, known.id, known.columns.xmin_hash, known.is_published, known.columns.files,
                     known.columns.names, known.columns.labels, std::move(partitions)})
            .dump();
    if (parts.empty() || parts.back().size() + item.size() > max_part_bytes) parts.emplace_back();
    parts.back() += (parts.back().empty() ? "[" : ",") + item;
  }
  for (std::string& part : parts) part += ']';
  is_stored_ = is_stored_ && parts == stored_;
  stored_ = std::move(parts);
}

void TableWatch::add_to(Json& offset, std::vector<SourceOffset>& others) {
  if (newest_id_ != 0) offset.add("newest_table_id", newest_id_);
  if (stored_.empty()) return;
  if (stored_.size() == 1 && stored_.front().size() <= max_part_bytes) {
    offset.add("table_ids", stored_.front());
    return;
  }
  offset.add("table_parts", stored_.size());
  if (std::exchange(is_stored_, true)) return;
  for (std::size_t part = 0; part < stored_.size(); ++part)
    others.push_back({partition_of(part), Json::object({{"table_ids", stored_[part]}})});
}

}  // namespace highwater::connect::postgres_source
