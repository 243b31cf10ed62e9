#include "connect/connectors/postgres/source/table_watch.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/postgres/catalog/locks.h"
#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/source/chosen_key.h"
#include "connect/connectors/postgres/source/log_end.h"
#include "connect/connectors/postgres/source/row_evidence.h"

namespace highwater::connect::postgres_source {
namespace {

using capture::TableEvent;

constexpr char short_lock_waits[] = "SET lock_timeout = 100";
constexpr int intervals_per_check = 50;  // so that a large catalog takes little of the time
constexpr Clock::duration longest_check_pause = std::chrono::minutes(5);
constexpr std::size_t max_gone_tables = 1000;
constexpr std::size_t max_part_bytes = 32 << 10;
constexpr std::size_t max_described_per_check = 200;  // tables; each takes two queries
// A migration may fill a table, and publish it or add its key in a later step.
constexpr int max_unpublished_checks = 3;

TaskResult<capture::HasKey> has_key(postgres::Connection& connection, const CapturedTable& table) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection, table.relation));
  return capture::HasKey{has_unique_key(attributes)};
}

// Whether it has had another name, or has left the publication, since the last check.
bool was_away(const postgres_catalog::Versions& known, const postgres_catalog::Versions& now) {
  return (known.name != 0 && known.name != now.name && known.owner == now.owner) ||
         (known.membership != 0 && now.membership != 0 && known.membership != now.membership) ||
         (known.membership == 0 && now.membership == 0 && known.route != 0 && known.route != now.route);
}

std::string describe_lost_partition(const std::string& table) {
  return table + " has lost a partition, and no delete events are sent for that partition's rows";
}

std::string describe_new_file(const CapturedTable& table) {
  const std::string name = full_name(table.relation);
  return (table.is_partitioned ? "A partition of " + name + " was truncated or rewritten"
                               : name + " was rewritten, as by ALTER TABLE") +
         ", and may have changed without events";
}

// One that no longer exists.
CapturedTable table_named(const std::string& name) {
  const std::size_t dot = name.find('.');
  return {.relation = {0, name.substr(0, dot), name.substr(dot + 1)}};
}

bool is_captured(const std::string& name, const Options& options) {
  const Relation relation = table_named(name).relation;
  return options.captures(relation.schema, relation.name);
}

std::uint32_t id_in(const Json& number) { return whole_number<std::uint32_t>(number.text()).value_or(0); }

Json partition_of(const Options& options, std::size_t part) {
  return Json::object({{"tables_of", options.prefix}, {"part", part}});
}

// Returns the parts of the stored list of tables, each an array.
std::vector<Json> stored_parts(const Json& offset, const TableWatch::OffsetOf& offset_of, const Options& options) {
  const auto tables_in = [](const Json& part) { return Json::parse(part["table_ids"].text()).value_or(Json()); };
  std::vector<Json> parts{tables_in(offset)};
  for (std::size_t part = 0; part < id_in(offset["table_parts"]) && (part == 0 || !parts.back().is_null()); ++part)
    parts.push_back(tables_in(offset_of(partition_of(options, part))));
  return parts;
}

ColumnState columns_in(const Json& item) {
  return {item.at(2).as_int().value_or(0), item.at(4).as_int().value_or(0), item.at(5).text(), item.at(6).text(),
          item.at(8).is_string() ? item.at(8).text() : unknown_keys};
}

}  // namespace

// -- The offset --

bool TableWatch::has_seen(const Json& offset, const OffsetOf& offset_of, const Options& options,
                          const CapturedTable& table, ColumnState columns) {
  const std::string name = full_name(table.relation);
  for (const Json& part : stored_parts(offset, offset_of, options))
    for (const Json& item : part.items()) {
      if (item.at(0).text() != name) continue;
      ColumnState stored = columns_in(item);
      return id_in(item.at(1)) == table.relation.id && item.at(3).as_bool().value_or(true) &&
             std::ranges::equal(item.at(7).items(), table.partitions, {}, id_in) &&
             advance_columns(stored, std::move(columns)) <= ColumnChange::definition;
    }
  return false;
}

void TableWatch::load(const Json& offset) {
  const auto offset_of = [this](const Json& partition) { return context_.offset(partition); };
  for (const Json& stored : stored_parts(offset, offset_of, options_)) {
    for (const Json& item : stored.items()) {
      ids_.insert(id_in(item.at(1)));
      if (!is_captured(item.at(0).text(), options_)) continue;
      Known& known = known_[item.at(0).text()];
      known.id = id_in(item.at(1));
      known.is_published = item.at(3).as_bool().value_or(true);
      known.has_events = item.at(9).as_bool().value_or(known.is_published);
      known.columns = columns_in(item);
      const bool is_same_publication = offset["publication"].text() == options_.publication;
      known.versions = {item.at(10).as_int().value_or(0), id_in(item.at(11)),
                        is_same_publication ? id_in(item.at(12)) : 0, is_same_publication ? id_in(item.at(13)) : 0};
      known.files = FileState(item.at(14));
      for (const Json& partition : item.at(7).items()) known.partitions.push_back(id_in(partition));
      for (const Json& column : item.at(15).items()) left_out_[known.id].columns.push_back({column.text(), ""});
      history_.load(item.at(0).text(), item.at(16));
      known.forms = item.at(17).text();
    }
  }
  newest_id_ = id_in(offset["newest_table_id"]);
  horizon_ = id_in(offset["tables_xmin"]);
  publication_version_ = offset["publication_version"].text();
  streamed_ = StreamedTables(offset);
  filters_.emplace(offset, options_);
  missing_operations_ = offset["unpublished_operations"].text();
  std::erase_if(missing_operations_, [&](char operation) { return options_.skips(operation); });
}

void TableWatch::remember() {
  if (known_.size() > ids_.size() + max_gone_tables)
    std::erase_if(known_, [](const auto& entry) { return entry.second.id == 0; });
  std::vector<std::string> parts;
  for (const auto& [name, known] : known_) {
    auto partitions = json_array(known.partitions);
    const ColumnState& columns = known.columns;
    Json facts =
        Json::array({name, known.id, columns.xmin_hash, known.is_published, columns.files, columns.names,
                     columns.labels, std::move(partitions), columns.keys, known.has_events, known.versions.name,
                     known.versions.owner, known.versions.membership, known.versions.route, known.files.to_json()});
    const LeftOut* left_out = find_value(left_out_, known.id);
    facts.push(left_out == nullptr ? Json::array() : json_array(map_items(left_out->columns, &LeftOutColumn::name)));
    facts.push(history_.to_json(name));
    facts.push(known.forms);
    const std::string item = facts.dump();
    if (parts.empty() || parts.back().size() + item.size() > max_part_bytes) parts.emplace_back();
    parts.back() += (parts.back().empty() ? "[" : ",") + item;
  }
  for (std::string& part : parts) part += ']';
  if (parts == stored_) return;
  is_stored_ = false;
  has_changed_ = true;
  stored_ = std::move(parts);
}

void TableWatch::add_to(Json& offset, std::vector<SourceOffset>& others) {
  if (newest_id_ != 0) offset.add("newest_table_id", newest_id_);
  if (!missing_operations_.empty()) offset.add("unpublished_operations", missing_operations_);
  if (horizon_ != 0) offset.add("tables_xmin", horizon_);
  if (!publication_version_.empty()) offset.add("publication_version", publication_version_);
  streamed_.add_to(offset);
  capture::StoredFilters::add_to(offset, options_);
  if (stored_.empty()) return;
  if (stored_.size() == 1 && stored_.front().size() <= max_part_bytes) {
    offset.add("table_ids", stored_.front());
    return;
  }
  offset.add("table_parts", stored_.size());
  if (std::exchange(is_stored_, true)) return;
  for (std::size_t part = 0; part < stored_.size(); ++part)
    others.push_back({partition_of(options_, part), Json::object({{"table_ids", stored_[part]}})});
}

// -- Starting --

TaskResult<> TableWatch::start_over(postgres::Connection& connection, Lsn lsn, capture::EarlierRows& earlier,
                                    std::vector<Record>& records) {
  std::map<std::string, Known> gone = std::exchange(known_, {});
  // The stream may have shown tables that no check has seen.
  for (const auto& entry : std::exchange(streamed_, {}).all()) gone[entry.first.name].id = entry.first.id;
  ids_.clear();
  history_.forget_numbers();
  newest_id_ = horizon_ = 0;
  missing_operations_.clear();
  publication_version_.clear();
  filters_.reset();
  HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection, options_));
  for (const CapturedTable& table : tables) gone.erase(full_name(table.relation));
  for (const auto& [name, known] : gone)
    if (known.id != 0 && is_captured(name, options_)) tables.push_back(table_named(name));
  for (const CapturedTable& table : tables) {
    const std::string name = full_name(table.relation);
    const bool exists = table.relation.id != 0;
    const capture::InSnapshot read{!exists || options_.is_in_snapshot(name)};
    HW_ASSIGN(const bool truncates, earlier.on_lost_log({name, read, exists}, gaps_));
    if (truncates) HW_TRY(append_truncate(connection, table, lsn, records));
  }
  return {};
}

TaskResult<> TableWatch::start(postgres::Connection& connection) {
  std::vector<Record> none;
  HW_TRY(connection.execute(short_lock_waits));
  if (const TaskResult<> checked = run({connection, std::nullopt, none}); !checked)
    return may_pass(checked.error()) ? retriable(checked.error().text) : checked;
  filters_.reset();
  remember();
  if (known_.size() == ids_.size() &&
      std::ranges::all_of(known_, [&](const auto& entry) { return ids_.contains(entry.second.id); }))
    due_ = Clock::now() + options_.check_interval();
  return connection.execute("RESET lock_timeout");
}

TaskResult<> TableWatch::require_altered_since_slot(postgres::Connection& connection) {
  HW_ASSIGN(const std::set<std::uint32_t> altered,
            postgres_catalog::list_altered_since_slot(connection, options_.slot));
  HW_ASSIGN(const std::vector<CapturedTable> tables, list_tables(connection, options_));
  for (const CapturedTable& table : tables)
    if (altered.contains(table.relation.id) && options_.is_in_snapshot(full_name(table.relation)))
      HW_TRY(on_altered(connection, table, ColumnChange::values));
  return {};
}

// -- Checks --

// A replacement that has not begun will follow these changes, so their table and partition do not matter.
void TableWatch::on_streamed(const StreamedTables::Entries& tables) {
  // The offset of an event has the ids that it states.
  if (history_.take_changed()) remember();
  for (const auto& [table, transaction] : tables) {
    const auto found = known_.find(table.name);
    const bool is_same = found != known_.end() && found->second.id == table.id;
    if (table.partition == StreamedTable::under_other_name && !is_same) continue;
    if (tables_ && !tables_->contains(table.name) && is_captured(table.name, options_)) {
      auto more = std::make_shared<std::set<std::string>>(*tables_);
      more->insert(table.name);
      tables_ = std::move(more);
    }
    const bool is_known =
        is_same && (table.partition == 0 || std::ranges::count(found->second.partitions, table.partition) > 0);
    const std::uint32_t heap = table.partition != 0 ? table.partition : table.id;
    if (is_known ? table.is_truncate || !found->second.files.has_rows(heap) : !incremental_.will_replace(table.name))
      streamed_.add(table, transaction);
  }
}

void TableWatch::on_reshaped(const std::string& table, std::uint32_t transaction) {
  descriptions_.on_sign(table, transaction);
}

bool TableWatch::has_other_catalog() {
  const std::optional<CatalogVersion> version = poll_.poll(urgency());
  if (!version) return false;
  if (version->digest != checked_digest_ || descriptions_.needs_check()) return true;
  descriptions_.on_unchanged(version->visibility);
  answered_ = requested_;
  return false;
}

void TableWatch::request_check() {
  owed_checks_ = 2;
  due_ = {};
}

// An outage is left to the stream, which a server that shuts down still serves.
TaskResult<> TableWatch::advance(Lsn lsn, std::vector<Record>& records) {
  const Clock::time_point began = Clock::now();
  const bool is_early = began < due_;
  const bool is_owed = (awaited_ && lsn >= *awaited_) || (streamed_.is_full() && !was_full_);
  if (is_early && !is_owed && !has_other_catalog()) return {};
  awaited_.reset();
  auto connection = open_database(options_, context_);
  TaskResult<> checked;
  if (connection && connection->execute(short_lock_waits))
    checked = run({.connection = *connection, .streamed = lsn, .records = records, .is_early = is_early});
  remember();
  // After a crash, a renamed column could not be told from a new one if its earlier name were lost.
  if (history_.take_changed()) context_.request_commit();
  poll_.rest_after(began, CatalogPoll::IsComplete{!checked_digest_.empty() && !descriptions_.needs_check()});
  // Neither files that keep changing nor a check that fails may cause one after each transaction.
  if (is_early && is_owed) awaited_.reset();
  owed_checks_ = awaited_ ? std::max(owed_checks_ - 1, 0) : 0;
  was_full_ = streamed_.is_full();
  const Clock::time_point now = Clock::now();
  // It at most doubles, so that one check that a busy server has delayed does not postpone the next by minutes.
  pause_ = std::max<Clock::duration>(options_.check_interval(),
                                     std::min({(now - began) * intervals_per_check, 2 * pause_, longest_check_pause}));
  due_ = now + pause_;
  if (checked || !may_pass(checked.error())) return checked;
  if (checked.error().sql_state == postgres::sql_states::internal_error)
    context_.log().warn("The check of the catalog will be repeated: {}", checked.error().text);
  return {};
}

TaskResult<> TableWatch::run(Check check) {
  checked_digest_.clear();
  descriptions_.begin_check();
  HW_ASSIGN(const CatalogVersion version, read_catalog_version(check.connection));
  const Visibility& visibility = version.visibility;
  if (check.streamed) check.changes = streamed_.visible(visibility);
  HW_ASSIGN(const std::uint32_t newest, postgres_catalog::read_newest_id(check.connection));
  HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(check.connection, options_));
  HW_ASSIGN(auto columns, read_column_states(check.connection, tables));
  find_blank(check, tables);
  capture::TopicOwners topics;
  std::set<std::uint32_t> ids;
  std::set<std::string> names, followed;
  for (CapturedTable& table : tables) {
    const std::string name = full_name(table.relation);
    const std::uint32_t id = *ids.insert(table.relation.id).first;
    const std::string clash = topics.try_claim(name, options_);
    if (!clash.empty() && options_.needs_complete(name)) return gaps_.report(name, clash);
    if (!clash.empty()) check.lasting_gaps.push_back({name, clash});
    if (is_abandoned(table)) continue;
    names.insert(name);
    HW_TRY(check_table(check, table, std::move(columns[id])));
    if (table.is_published || is_expected_in_publication(table, options_)) followed.insert(name);
  }
  HW_TRY(check_operations(check, tables));
  HW_TRY(check_settings(check, tables));
  for (const auto& [change, transaction] : check.changes)
    if (!names.contains(change.name) && known_[change.name].id == 0) known_[change.name] = {change.id};
  streamed_.remove(check.changes);
  has_changed_ = has_changed_ || !check.changes.empty();
  if (check.streamed) HW_TRY(follow_missing(check, names));
  if (!check.awaits_stream) horizon_ = visibility.oldest_running();
  std::erase_if(left_out_, [&](const auto& entry) { return !ids.contains(entry.first); });
  ids_ = std::move(ids);
  newest_id_ = newest;
  unpublished_ = std::move(check.unpublished);
  if (!tables_ || *tables_ != followed) tables_ = std::make_shared<const std::set<std::string>>(std::move(followed));
  show(check);
  return end_check(check, version);
}

// A check that waits for the stream is repeated, but only once for a request, since files may keep changing.
TaskResult<> TableWatch::end_check(const Check& check, const CatalogVersion& version) {
  if (descriptions_.has_described()) {
    HW_ASSIGN(const CatalogVersion later, read_catalog_version(check.connection));
    if (later.digest != version.digest) descriptions_.doubt_described();
  }
  descriptions_.end_check(*tables_, version.visibility);
  history_.forget([&](const std::string& table) { return !known_.contains(table); });
  if (!check.streamed) return {};
  if (!check.awaits_stream) checked_digest_ = version.digest;
  if (std::exchange(has_awaited_stream_, check.awaits_stream) || !check.awaits_stream) answered_ = requested_;
  return {};
}

// If a lock prevents that, each counts as having rows.
void TableWatch::find_blank(Check& check, std::span<const CapturedTable> tables) {
  std::vector<std::uint32_t> ids;
  for (const CapturedTable& table : tables) {
    const auto found = known_.find(full_name(table.relation));
    for (const Heap& heap : table.heaps)
      if (found == known_.end() || found->second.files.needs_size(heap)) ids.push_back(heap.table);
  }
  if (!ids.empty()) check.blank = postgres_catalog::list_blank(check.connection, ids).value_or(FileState::Blank());
}

// A publication whose settings were changed, and are the same, may have left out operations in between. The column
// lists of the connector may have changed since the offset.
TaskResult<> TableWatch::check_settings(Check& check, std::span<const CapturedTable> tables) {
  HW_ASSIGN(const auto publication, postgres_catalog::find_publication(check.connection, options_.publication));
  const std::string version = publication ? publication->version : "";
  const bool was_changed = !version.empty() && version != publication_version_ &&
                           publication_version_.starts_with(version.substr(0, version.find(':') + 1));
  for (const CapturedTable& table : tables) {
    const std::string name = full_name(table.relation);
    if (was_changed && table.is_published)
      HW_TRY(on_event(check.connection, table, TableEvent::doubtful_rows,
                      "The publication temporarily had other settings, and may have left out changes of " + name));
    if (!filters_ || !filters_->have_other_columns() || !table.is_published) continue;
    HW_ASSIGN(const Attributes attributes, list_attributes(check.connection, table.relation));
    const auto columns = map_items(attributes, [&](const Attribute& attribute) { return attribute.column.name; });
    if (filters_->left_out_any(name, columns))
      HW_TRY(on_event(check.connection, table, TableEvent::altered_values,
                      "The earlier events of " + name + " lack a column that the column filters now include"));
  }
  if (std::exchange(publication_version_, version) != version) has_changed_ = true;
  return {};
}

void TableWatch::show(Check& check) {
  std::set<std::string> reasons;
  const auto log = [&](const std::string& reason) {
    if (reasons.insert(reason).second && !logged_.contains(reason)) context_.log().warn("{}", reason);
  };
  for (const std::string& warning : check.warnings) log(warning);
  for (const TableGap& gap : check.lasting_gaps) log(gap.reason);
  for (const cdc::Gap& gap : check.left_out) log(gap.reason);
  logged_ = std::move(reasons);
  gaps_.set_lasting(TableEvent::gained_rows, std::move(check.lasting_gaps));
  gaps_.set_left_out(std::move(check.left_out));
}

// A table that the publication does not choose has taken a known name. For consumers, the known table is gone.
bool TableWatch::is_abandoned(const CapturedTable& table) const {
  if (table.is_published || is_expected_in_publication(table, options_)) return false;
  const auto found = known_.find(full_name(table.relation));
  return found != known_.end() && found->second.id != 0 && found->second.id != table.relation.id &&
         found->second.has_events;
}

TaskResult<> TableWatch::check_table(Check& check, CapturedTable& table, ColumnState columns) {
  if (!table.is_published) HW_TRY(check_unpublished(check, table));
  const std::string name = full_name(table.relation);
  const auto found = known_.find(name);
  // A key that has let it be published changes no earlier events.
  if (found != known_.end() && !found->second.is_published) found->second.columns.keys = columns.keys;
  if (found == known_.end() || found->second.id == 0) {
    HW_TRY(add(check, table));
  } else if (check.streamed) {
    HW_TRY(follow(check.connection, table, found->second));
  } else if (found->second.id == table.relation.id) {
    found->second.is_published = found->second.is_published && table.is_published;
  }
  if (table.is_published || is_expected_in_publication(table, options_))
    descriptions_.describe(check.connection, table, columns);
  // A lock on one table must not hold up the start. The next check describes it.
  if (const TaskResult<> checked =
          table.is_published ? check_left_out(check, table, columns.xmin_hash) : TaskResult<>();
      !checked && !may_pass(checked.error()))
    return checked;
  if (table.is_partitioned && !std::ranges::all_of(table.heaps, &Heap::is_logged))
    check.lasting_gaps.push_back(
        {name,
         "A partition of " + name + " is unlogged, so its changes are not captured; run ALTER TABLE ... SET LOGGED"});
  if (table.is_published && table.blocking_column != BlockingColumn::none)
    check.warnings.push_back(describe_unwritable(table, options_));
  if (table.has_foreign_partition)
    check.lasting_gaps.push_back(
        {name, "A partition of " + name + " is a foreign table, so its changes are not captured"});
  Known& known = known_[name];
  if (known.id != table.relation.id) {
    descriptions_.doubt(name);
    return {};
  }
  HW_ASSIGN(const bool is_settled, follow_files(check, table, known, columns));
  check.awaits_stream = check.awaits_stream || !is_settled;
  if (!is_settled && known.columns.xmin_hash != columns.xmin_hash) descriptions_.doubt(name);
  return is_settled ? follow_columns(check.connection, table, std::move(columns)) : TaskResult<>();
}

// An error that is not temporary fails the task once the table has a change.
TaskResult<> TableWatch::check_left_out(Check& check, const CapturedTable& table, std::int64_t xmin_hash) {
  LeftOut& known = left_out_[table.relation.id];
  // The remedies for a key change no column.
  const bool had_key_problem = std::ranges::count(known.columns, "", &LeftOutColumn::name) > 0;
  if (had_key_problem || ((known.xmin_hash != xmin_hash || known.published_columns != table.published_columns) &&
                          ++check.described_tables <= max_described_per_check)) {
    HW_ASSIGN(const Attributes attributes, list_attributes(check.connection, table.relation));
    const auto events = describe_table(check.connection, table.published(attributes), attributes, options_,
                                       Logger(silent_log_sink(), ""));
    if (!events && may_pass(events.error())) return std::unexpected(events.error());
    auto columns = events ? describe_left_out_columns(table, attributes, *events, options_) : known.columns;
    const auto is_sent_now = [&](const Attribute& attribute) {
      const std::string& column = attribute.column.name;
      return std::ranges::count(known.columns, column, &LeftOutColumn::name) > 0 &&
             std::ranges::count(columns, column, &LeftOutColumn::name) == 0 &&
             options_.columns.admits(full_name(table.relation) + "." + column);
    };
    if (std::ranges::any_of(attributes, is_sent_now))
      HW_TRY(on_event(check.connection, table, TableEvent::altered_values,
                      "The earlier events of " + full_name(table.relation) + " lack a column that is published now"));
    HW_ASSIGN(std::string key_problem, find_key_problem(check.connection, table, attributes, options_));
    std::erase_if(columns, [](const LeftOutColumn& column) { return column.name.empty(); });
    if (!key_problem.empty()) {
      columns.push_back({"", std::move(key_problem)});
    } else if (had_key_problem) {
      HW_TRY(on_event(check.connection, table, TableEvent::doubtful_rows,
                      "The keys of the earlier events of " + full_name(table.relation) + " did not identify its rows"));
    }
    known = {xmin_hash, table.published_columns, std::move(columns)};
  }
  for (const LeftOutColumn& column : known.columns)
    if (!column.problem.empty()) check.left_out.push_back({full_name(table.relation), column.problem, column.name});
  return {};
}

// Once the publication has an operation again, the tables have changed without events.
TaskResult<> TableWatch::check_operations(Check& check, std::span<const CapturedTable> tables) {
  HW_ASSIGN(const std::string missing, find_missing_operations(check.connection, options_));
  const bool has_returned = check.streamed && missing_operations_.find_first_not_of(missing) != std::string::npos;
  for (const CapturedTable& table : tables) {
    if (!table.is_published) continue;
    const std::string name = full_name(table.relation);
    if (!missing.empty()) check.lasting_gaps.push_back({name, describe_missing_operations(missing, options_)});
    if (has_returned)
      HW_TRY(on_event(check.connection, table, TableEvent::changed_rows,
                      "The publication has left out changes of " + name));
  }
  std::string next = has_returned ? "" : missing_operations_;
  for (const char operation : missing)
    if (!next.contains(operation)) next += operation;
  if (std::exchange(missing_operations_, next) != next) has_changed_ = true;
  return {};
}

// A table is not added if PostgreSQL would then refuse its updates, or those of a later partition, which does not
// inherit the full identity.
TaskResult<> TableWatch::check_unpublished(Check& check, CapturedTable& table) {
  const std::string name = full_name(table.relation);
  const std::uint32_t id = table.relation.id;
  if (options_.publication_mode == "filtered" && table.is_logged && check.streamed && table.stays_writable() &&
      (!table.is_partitioned || (options_.publishes_via_root && !table.has_full_identity))) {
    const TaskResult<> published = publish_table(check.connection, table.relation, options_);
    if (!published && may_pass(published.error())) return retriable(published.error().text);
    table.is_published = table.is_member = published.has_value();
    if (published) return {};
  }
  if (!is_expected_in_publication(table, options_)) return {};
  const auto known = known_.find(name);
  if (!unpublished_.contains(id) && (known == known_.end() || known->second.id == 0 || !known->second.has_events)) {
    HW_ASSIGN(const bool is_used, has_rows(check.connection, table));
    if (!is_used) return {};
  }
  const int checks = check.unpublished[id] =
      std::min(unpublished_[id], max_unpublished_checks) + (check.is_early ? 0 : 1);
  const std::string problem = describe_unpublished(table, options_);
  if (checks > max_unpublished_checks && options_.lists_by_name(name) && options_.needs_complete(name))
    return gaps_.report(name, problem);
  check.lasting_gaps.push_back({name, problem});
  return {};
}

// A table that the publication does not name was in it from its creation, but perhaps under a name that is not
// captured.
TaskResult<> TableWatch::add(Check& check, const CapturedTable& table) {
  const std::string name = full_name(table.relation);
  const std::uint32_t id = table.relation.id;
  const bool is_new = check.streamed || (newest_id_ != 0 && id > newest_id_) || known_.contains(name);
  bool has_earlier_rows = ids_.contains(id) || (is_new && table.is_member) ||
                          (check.streamed && id <= newest_id_);  // as a detached partition
  if (table.is_published && is_new && !has_earlier_rows) {
    HW_ASSIGN(has_earlier_rows, postgres_catalog::was_renamed(check.connection, id));
  }
  if (table.is_published && has_earlier_rows) {
    HW_TRY(on_new_rows(check.connection, table));
  } else if (table.is_published && is_new) {
    if (options_.publication_mode != "all_tables") HW_TRY(on_attached(check.connection, table, id));
    HW_TRY(on_created(check.connection, table));
  } else if (table.is_published && newest_id_ != 0) {
    HW_TRY(on_added_to_filters(check, table));
  }
  const bool is_in_snapshot =
      newest_id_ == 0 && (check.unpublished.contains(id) || !is_expected_in_publication(table, options_));
  known_[name] = {id, table.is_published, table.is_published || is_in_snapshot, table.partitions, table.versions};
  if (is_new && !has_earlier_rows && table.is_partitioned) known_[name].files = FileState::without_partitions();
  return {};
}

// Consumers keep the rows of a table that is not published, until it is.
TaskResult<> TableWatch::follow(postgres::Connection& connection, const CapturedTable& table, Known& known) {
  const std::string name = full_name(table.relation);
  const bool is_same = known.id == table.relation.id;
  if (table.is_published && is_same && known.is_published && !was_away(known.versions, table.versions)) {
    HW_TRY(follow_partitions(connection, table, known));
    known.partitions = table.partitions;
    known.versions = table.versions;
    known.has_events = true;
    known.gone_at.reset();
    return {};
  }
  if (table.is_published && known.has_events) {
    HW_TRY(on_event(connection, table, TableEvent::replaced,
                    is_same ? name + " temporarily had another name, or was not published"
                            : "Another table now has the name " + name));
  } else if (table.is_published) {
    HW_TRY(on_new_rows(connection, table));
  }
  known = {table.relation.id, table.is_published, table.is_published || known.has_events,
           table.partitions,  table.versions,     is_same ? known.columns : ColumnState()};
  return {};
}

TaskResult<> TableWatch::follow_partitions(postgres::Connection& connection, const CapturedTable& table,
                                           const Known& known) {
  std::set<std::uint32_t> added(table.partitions.begin(), table.partitions.end());
  std::size_t kept = 0;
  for (const std::uint32_t partition : known.partitions) kept += added.erase(partition);
  if (kept < known.partitions.size())
    HW_TRY(on_event(connection, table, TableEvent::lost_rows, describe_lost_partition(full_name(table.relation))));
  for (const std::uint32_t partition : added) HW_TRY(on_attached(connection, table, partition));
  return {};
}

// Consumers may have rows of a table or a partition that no check has seen.
TaskResult<> TableWatch::follow_streamed(Check& check, const CapturedTable& table, Known& known) {
  const std::string name = full_name(table.relation);
  for (auto entry = check.changes.lower_bound({name}); entry != check.changes.end() && entry->first.name == name;
       ++entry) {
    const auto& [change, transaction] = *entry;
    known.has_events = true;
    if (!table.is_published) continue;
    if (change.id != table.relation.id) {
      HW_TRY(on_event(check.connection, table, TableEvent::replaced,
                      "The captured table was replaced (dropped and recreated, or swapped by a rename): another table "
                      "has had the name " +
                          name));
    } else if (change.partition == StreamedTable::under_other_name) {
      HW_TRY(on_event(check.connection, table, TableEvent::doubtful_rows,
                      name + " was temporarily a partition of another table, and its events had another table's name"));
    } else if (change.is_truncate) {
      known.files.on_truncate(transaction);
    } else if (change.partition != 0 && std::ranges::count(table.partitions, change.partition) == 0) {
      HW_TRY(on_event(check.connection, table, TableEvent::lost_rows, describe_lost_partition(name)));
    } else {
      known.files.on_rows(change.partition != 0 ? change.partition : change.id);
    }
  }
  return {};
}

// False while new files wait for the stream, which may have their TRUNCATE.
TaskResult<bool> TableWatch::follow_files(Check& check, const CapturedTable& table, Known& known,
                                          const ColumnState& columns) {
  const std::string name = full_name(table.relation);
  FileState files = known.files;
  const bool is_followed = table.is_published && files.is_known();
  const bool was_detached = is_followed && files.follow_partitions(table.heaps, check.blank);
  if (was_detached)
    HW_TRY(on_event(check.connection, table, TableEvent::doubtful_rows,
                    "A partition of " + name + " was temporarily detached, and may have changed without events"));
  if (!is_followed || was_detached) files.adopt(table.heaps, check.blank);
  known.files = std::move(files);
  HW_TRY(follow_streamed(check, table, known));
  const std::vector<Heap> changed = known.files.with_new_files(table.heaps);
  std::int64_t sum = 0;
  for (const Heap& heap : table.heaps) sum += heap.file;
  // A rewrite has come between the two queries of the catalog, and the next check sees it in both.
  if (is_followed && sum != columns.files) return false;
  if (!changed.empty()) {
    if (known.new_files.second != sum) {
      HW_ASSIGN(const Lsn end, LogEnd().read(check.connection));
      known.new_files = {end, sum};
    }
    if (check.streamed < known.new_files.first) {
      awaited_ = std::max(awaited_.value_or(0), known.new_files.first);
      return false;
    }
  }
  for (const Heap& heap : changed) {
    if (known.files.is_blank(heap.table) && check.blank.contains(heap.table)) continue;
    HW_ASSIGN(const bool is_explained, explains_new_file(check.connection, table, heap, known.files, horizon_));
    if (is_explained) continue;
    const bool is_altered = known.columns.xmin_hash != columns.xmin_hash;
    HW_TRY(on_event(check.connection, table, is_altered ? TableEvent::rebuilt : TableEvent::doubtful_rows,
                    describe_new_file(table)));
    break;
  }
  known.files.adopt(table.heaps, check.blank);
  return true;
}

TaskResult<> TableWatch::follow_columns(postgres::Connection& connection, const CapturedTable& table,
                                        ColumnState state) {
  const std::string name = full_name(table.relation);
  Known& known = known_[name];
  ColumnState next = known.columns;
  ColumnChange change = advance_columns(next, std::move(state));
  std::string forms = table.is_published ? descriptions_.forms_of(name) : "";
  // Each event has its own schema, so other forms are no gap.
  if (options_.is_copy && options_.policy_for(name).altered != capture::TablePolicy::Altered::unlisted)
    change = std::max(change, compare_forms(known.forms, forms));
  if (change != ColumnChange::none && table.is_published) HW_TRY(on_altered(connection, table, change));
  known.columns = std::move(next);
  if (!forms.empty()) known.forms = std::move(forms);
  return {};
}

// A table that has only left the filters, or has become a partition of a captured one, still has its rows. A truncate
// event must follow the last change of its table.
TaskResult<> TableWatch::follow_missing(Check& check, const std::set<std::string>& present) {
  std::vector<std::string> missing;
  for (const auto& [name, known] : known_)
    if (known.id != 0 && !present.contains(name)) missing.push_back(name);
  for (const std::string& name : missing) {
    Known& known = known_[name];
    const CapturedTable table = table_named(name);
    HW_ASSIGN(const auto today, postgres_catalog::find_name(check.connection, postgres_catalog::TableId(known.id)));
    if ((today && today->schema + "." + today->name == name) || !known.has_events || !is_captured(name, options_)) {
      known_.erase(name);
      continue;
    }
    if (!known.gone_at) {
      HW_ASSIGN(known.gone_at, LogEnd().read(check.connection));
    }
    if (check.streamed < known.gone_at) {
      awaited_ = std::max(awaited_, known.gone_at);
      continue;
    }
    HW_ASSIGN(const capture::Decision decision,
              gaps_.on_event(name, TableEvent::dropped, capture::HasKey::yes, name + " was dropped or renamed"));
    if (decision.truncates) HW_TRY(append_truncate(check.connection, table, check.streamed.value_or(0), check.records));
    known = {};
    incremental_.forget([&](const std::string& other) { return other == name; });
  }
  incremental_.forget([&](const std::string& name) { return !known_.contains(name) || known_[name].id == 0; });
  return {};
}

// -- Events --

TaskResult<> TableWatch::on_event(postgres::Connection& connection, const CapturedTable& table, TableEvent event,
                                  const std::string& problem, const std::string& condition) {
  const std::string name = full_name(table.relation);
  HW_ASSIGN(const capture::HasKey key, has_key(connection, table));
  HW_ASSIGN(const capture::Decision decision, gaps_.on_event(name, event, key, problem));
  return incremental_.require(name, decision.reread, condition);
}

// An open transaction may have written rows before the table was published.
TaskResult<> TableWatch::on_new_rows(postgres::Connection& connection, const CapturedTable& table) {
  HW_ASSIGN(const std::set<std::string> writers, postgres_catalog::list_writers(connection, table.ids()));
  HW_ASSIGN(const bool is_used, has_rows(connection, table));
  if (!is_used && writers.empty()) return {};
  return on_event(connection, table, TableEvent::gained_rows,
                  full_name(table.relation) + " has rows from before it was captured");
}

// The stream has its rows as they were written, and the first check may find it altered already.
TaskResult<> TableWatch::on_created(postgres::Connection& connection, const CapturedTable& table) {
  HW_ASSIGN(const auto altered, postgres_catalog::find_alteration(connection, table.relation.id));
  if (!altered) return {};
  HW_ASSIGN(const bool is_used, has_rows(connection, table, options_.is_copy ? "true" : written_before(*altered)));
  if (!is_used) return {};
  return on_event(
      connection, table, TableEvent::rebuilt,
      "ALTER TABLE may have changed rows of the newly created table " + full_name(table.relation) + " without events");
}

TaskResult<> TableWatch::on_added_to_filters(Check& check, const CapturedTable& table) {
  const std::string name = full_name(table.relation);
  if (options_.snapshot_mode == "no_data") return {};
  if (!check.earlier_events) {
    HW_ASSIGN(check.earlier_events, capture::EarlierEvents::find(options_, context_));
    check.earlier_events->has_run = true;
  }
  if (check.earlier_events->may_have(name, options_))
    HW_TRY(on_event(check.connection, table, TableEvent::doubtful_rows,
                    name + " may have changed while the table filters excluded it"));
  // A lock on it must not hold up the start.
  if (!options_.is_in_snapshot(name) || (!options_.is_copy && !has_rows(check.connection, table).value_or(true)) ||
      !capture::reads_added_table(name, gaps_))
    return {};
  return on_event(check.connection, table, TableEvent::gained_rows,
                  name + " has rows from before it was added to the filters");
}

// The stream has the rows that a partition got after it was attached. The ids of transactions only roughly tell which
// those are, so any row counts if the partition was created earlier, and if a key makes repeats harmless.
TaskResult<> TableWatch::on_attached(postgres::Connection& connection, const CapturedTable& table,
                                     std::uint32_t partition) {
  HW_ASSIGN(const auto attached, postgres_catalog::find_attachment(connection, partition));
  if (!attached) return {};
  HW_ASSIGN(const capture::HasKey key, has_key(connection, table));
  const std::string is_older =
      key == capture::HasKey::yes && attached->follows_creation ? "true" : written_before(attached->command);
  HW_ASSIGN(const bool is_used, has_rows(connection, table, fmt::format("({}) AND ({})", attached->bounds, is_older)));
  if (!is_used) return {};
  return on_event(connection, table, TableEvent::gained_rows, full_name(table.relation) + " has attached rows",
                  attached->bounds);
}

// Rows with a converted key would remain under their old one, so they are replaced where the settings allow that.
TaskResult<> TableWatch::on_altered(postgres::Connection& connection, const CapturedTable& table, ColumnChange change) {
  using capture::HasKey;
  const std::string name = full_name(table.relation);
  const capture::TablePolicy policy = options_.policy_for(name);
  const auto reads = [&](TableEvent event) {
    return decide(event, HasKey::yes, policy).reread != capture::Reread::none;
  };
  // Consumers learn of a dropped column only from a row without it.
  const bool keeps_values =
      change == ColumnChange::definition || (change == ColumnChange::dropped_column && !policy.is_copy);
  TableEvent event = keeps_values ? TableEvent::altered_columns : TableEvent::altered_values;
  if (event == TableEvent::altered_columns && !reads(event)) return {};
  if (change == ColumnChange::key && reads(event) && reads(TableEvent::changed_rows)) {
    event = TableEvent::changed_rows;
  } else {
    HW_ASSIGN(const bool is_used, has_rows(connection, table));
    if (!is_used) return {};
    // The read does not close this gap.
    if (change == ColumnChange::key && reads(event) && !policy.is_copy)
      HW_TRY(on_event(connection, table, TableEvent::changed_rows, "ALTER TABLE has changed the key of " + name));
  }
  return on_event(connection, table, event, "ALTER TABLE may have changed values of " + name + " without events");
}

TaskResult<> TableWatch::append_truncate(postgres::Connection& connection, const CapturedTable& table, Lsn lsn,
                                         std::vector<Record>& records) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection, table.relation));
  HW_ASSIGN(const Table events,
            describe_table(connection, table.published(attributes), attributes, options_, context_.log()));
  const std::int64_t now_us = wall_clock_us();
  events.append_truncate({.time_us = now_us, .now_us = now_us, .lsn = lsn}, records);
  return {};
}

}  // namespace highwater::connect::postgres_source
