#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/scanning.h"
#include "connect/connectors/iceberg/scan/table_snapshot.h"
#include "connect/connectors/iceberg/sink/change_events.h"
#include "connect/connectors/iceberg/sink/options.h"
#include "connect/connectors/iceberg/sink/rest_catalog.h"
#include "connect/connectors/iceberg/sink/routing.h"
#include "connect/connectors/iceberg/sink/stored_rows.h"
#include "connect/verify/connector.h"
#include "connect/verify/probe.h"
#include "connect/verify/target.h"

namespace highwater::connect::verify {
namespace {

using comparison::Cell;
using comparison::Kind;
using StoredColumn = iceberg_scan::Column;
using Stored = iceberg_scan::ColumnType;

Kind kind_of(Stored type) {
  constexpr std::pair<Stored, Kind> kinds[] = {{Stored::boolean, Kind::boolean},
                                               {Stored::integer, Kind::integer},
                                               {Stored::float32, Kind::float32},
                                               {Stored::float64, Kind::float64},
                                               {Stored::decimal, Kind::decimal},
                                               {Stored::date, Kind::date},
                                               {Stored::time, Kind::time},
                                               {Stored::timestamp, Kind::timestamp},
                                               {Stored::timestamptz, Kind::instant},
                                               {Stored::timestamp_ns, Kind::timestamp},
                                               {Stored::timestamptz_ns, Kind::instant},
                                               {Stored::string, Kind::text},
                                               {Stored::uuid, Kind::uuid},
                                               {Stored::binary, Kind::bytes},
                                               {Stored::map, Kind::json}};
  const auto* found = std::ranges::find(kinds, type, &std::pair<Stored, Kind>::first);
  return found == std::end(kinds) ? Kind::other : found->second;
}

std::optional<std::size_t> child_of(const StoredColumn& column, std::string_view name, Stored type) {
  const auto found = std::ranges::find(column.children, name, &StoredColumn::name);
  if (column.type != Stored::structure || found == column.children.end() || found->type != type) return std::nullopt;
  return static_cast<std::size_t>(found - column.children.begin());
}

comparison::ColumnType type_of(const StoredColumn& column) {
  if (child_of(column, "wkb", Stored::binary)) return {Kind::geometry, "geometry"};
  const bool is_list = column.type == Stored::list && !column.children.empty();
  const StoredColumn& element = is_list ? column.children.front() : column;
  return {kind_of(element.type), element.type_name, is_list};
}

// The result points into the value or the buffer.
Cell stored_cell(const Value& value, const StoredColumn& column, std::string& buffer) {
  if (value.is_null()) return std::nullopt;
  buffer.clear();
  if (const auto wkb = child_of(column, "wkb", Stored::binary); wkb && value.size() == column.children.size()) {
    const auto srid = child_of(column, "srid", Stored::integer);
    buffer = fmt::format("SRID={};", srid && !value[*srid].is_null() ? value[*srid].as_int() : 0);
    if (!value[*wkb].is_null()) append_hex(buffer, value[*wkb].as_string());
    return buffer;
  }
  const bool has_nanoseconds = column.type == Stored::timestamp_ns || column.type == Stored::timestamptz_ns;
  switch (column.type) {
    case Stored::string:
    case Stored::binary:
      return value.as_string();
    case Stored::boolean:
    case Stored::integer:
      fmt::format_to(std::back_inserter(buffer), "{}", value.as_int());
      break;
    case Stored::float32:
    case Stored::float64:
      fmt::format_to(std::back_inserter(buffer), "{}", value.as_double());
      break;
    case Stored::decimal:
      buffer = value.as_decimal().to_string();
      break;
    case Stored::date:
      comparison::append_date(buffer, value.as_int());
      break;
    case Stored::time:
      comparison::append_time(buffer, value.as_int(), 1000);
      break;
    case Stored::timestamp:
    case Stored::timestamptz:
    case Stored::timestamp_ns:
    case Stored::timestamptz_ns:
      comparison::append_timestamp(buffer, value.as_int(), has_nanoseconds ? 1 : 1000);
      break;
    case Stored::uuid:
      return buffer = uuid_text_of(value.as_string());
    case Stored::list:
      buffer = "{";
      for (std::string inner; const Value& item : value.items()) {
        if (&item != value.items().data()) buffer += ',';
        Cell element = stored_cell(item, column.children.front(), inner);
        if (element && column.children.front().type == Stored::binary) {
          append_hex(inner = "\\x", item.as_string());
          element = inner;
        }
        comparison::append_element(buffer, element);
      }
      buffer += '}';
      break;
    case Stored::structure:
    case Stored::map:
    case Stored::unsupported:
      serde::append_json(buffer, value);
  }
  return buffer;
}

// Each scan reads the latest snapshot.
class IcebergTable final : public comparison::Table {
 public:
  IcebergTable(std::unique_ptr<iceberg::CatalogTable> table, std::string branch)
      : table_(std::move(table)), branch_(std::move(branch)) {}

  // `mapped` gets the columns by the other names that the table's name mapping gives them.
  TaskResult<> describe(Properties& mapped) {
    mapped.clear();
    HW_ASSIGN(const std::optional<Json> metadata, table_->load(iceberg::Snapshots::heads));
    if (!metadata) return {};
    const auto schemas = (*metadata)["schemas"].items();
    const auto current = std::ranges::find(schemas, (*metadata)["current-schema-id"],
                                           [](const Json& schema) { return schema["schema-id"]; });
    auto parsed = iceberg_scan::parse_columns(current == schemas.end() ? (*metadata)["schema"] : *current);
    if (!parsed) return fatal(fmt::format("The table {} cannot be read: {}", name, parsed.error().text));
    stored_ = std::move(*parsed);
    for (const StoredColumn& column : stored_) columns.push_back({column.name, type_of(column)});
    const Json mapping = Json::parse((*metadata)["properties"]["schema.name-mapping.default"].text()).value_or(Json());
    for (const Json& entry : mapping.items()) {
      const auto column = std::ranges::find(stored_, entry["field-id"].as_int().value_or(-1), &StoredColumn::id);
      for (const Json& other : entry["names"].items())
        if (column != stored_.end() && std::ranges::count(stored_, other.text(), &StoredColumn::name) == 0)
          mapped[other.text()] = column->name;
    }
    return {};
  }

  TaskResult<> scan(std::span<const std::size_t> wanted, const comparison::OnRow& on_row) override {
    HW_ASSIGN(const std::optional<Json> metadata, table_->load(iceberg::Snapshots::heads));
    if (!metadata) return fatal("The table " + name + " no longer exists");
    iceberg::ScannedFiles files(*table_);
    const Result<void> read = read_rows(*metadata, wanted, files, on_row);
    if (!read) return files.error_or(fmt::format("The table {} cannot be read: {}", name, read.error().text));
    return {};
  }

 private:
  Result<void> read_rows(const Json& metadata, std::span<const std::size_t> wanted, iceberg::ScannedFiles& files,
                         const comparison::OnRow& on_row) {
    HW_ASSIGN(const auto snapshot, iceberg_scan::TableSnapshot::open(metadata, branch_, files));
    std::vector<std::size_t> places, sources;  // each column is read once
    for (const std::size_t column : wanted) {
      const auto found = std::ranges::find(snapshot.columns(), stored_[column].id, &StoredColumn::id);
      if (found == snapshot.columns().end()) return failure("its column " + stored_[column].name + " was dropped");
      const auto place = static_cast<std::size_t>(found - snapshot.columns().begin());
      sources.push_back(static_cast<std::size_t>(std::ranges::find(places, place) - places.begin()));
      if (sources.back() == places.size()) places.push_back(place);
    }
    std::vector<Cell> cells(wanted.size());
    std::vector<std::string> buffers(wanted.size());
    return snapshot.scan(places, [&](std::span<const Value> row) {
      for (std::size_t i = 0; i < cells.size(); ++i)
        cells[i] = stored_cell(row[sources[i]], snapshot.columns()[places[sources[i]]], buffers[i]);
      return files.noted(on_row(cells));
    });
  }

  std::unique_ptr<iceberg::CatalogTable> table_;
  std::string branch_;
  std::vector<StoredColumn> stored_;
};

class IcebergTarget final : public Target {
 public:
  IcebergTarget(const Config& config, std::unique_ptr<iceberg::Catalog> catalog)
      : config_(config), catalog_(std::move(catalog)), router_(config) {
    if (!iceberg::is_change_mode(config))
      appends = refuses_repeats = deletes_missing = "the sink is not in upsert mode";
    creates_tables = config.flag("iceberg.tables.auto-create-enabled");
    adds_columns = config.flag("iceberg.tables.evolve-schema-enabled");
  }

  Result<std::vector<Landing>> landings(const Record& record) override {
    const auto& [schema, value] = record.value;
    if (const auto field = iceberg::find_member(value, schema, config_.text("iceberg.tables.route-field"));
        field && Marker::of(field->value))
      return failure("iceberg.tables.route-field routes each row by its content");
    Landing landing;
    TypedValue row = record.value;
    if (appends.empty()) {
      const auto change = table_copy::read_event(record, iceberg::record_format(config_));
      if (!change) return failure(change.error().reason);
      landing.removes = change->operation != iceberg::Operation::upsert;
      row = change->row;
    }
    const std::vector<std::string> key = iceberg::key_field_names(record);
    for (std::size_t i = 0; iceberg::has_members(row.value, row.schema) && i < row.value.size(); ++i) {
      const iceberg::Member member = iceberg::member_of(row.value, row.schema, i);
      const bool is_key = appends.empty() && std::ranges::count(key, member.name) > 0;
      landing.columns.push_back({std::string(member.name), member.value, is_key});
    }
    // Such a tombstone names no table, and the delete event before it has done the work.
    if (value.is_null() && (router_.reads_values() || !appends.empty())) return {};
    HW_ASSIGN(const iceberg::Route* route, router_.route(record));
    std::vector<Landing> landings(route->tables.size(), landing);
    for (std::size_t i = 0; i < landings.size(); ++i) landings[i].table = route->tables[i];
    return landings;
  }

  TaskResult<std::shared_ptr<comparison::Table>> open(const std::string& name) override {
    auto table = std::make_shared<IcebergTable>(catalog_->table(name), iceberg::TableOptions::of(config_, name).branch);
    table->name = name;
    HW_TRY(table->describe(mapped_names_));
    return table;
  }

  TaskResult<std::string> full_name(const std::string& table) override {
    return table + " " + iceberg::TableOptions::of(config_, table).branch;
  }

  std::string column_name(const std::string& field) const override {
    return value_or_default(mapped_names_, field, field);
  }

 private:
  const Config& config_;
  std::unique_ptr<iceberg::Catalog> catalog_;
  iceberg::Router router_;
  Properties mapped_names_;
};

}  // namespace

TaskResult<std::unique_ptr<Target>> iceberg_target(Connector& connector) {
  HW_ASSIGN(auto catalog, iceberg::open_rest_catalog(connector.config().own, connector));
  return std::make_unique<IcebergTarget>(connector.config().own, std::move(catalog));
}

}  // namespace highwater::connect::verify
