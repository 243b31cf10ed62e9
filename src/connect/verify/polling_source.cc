// The JDBC source. Its position is the time and id of the last row that it has delivered.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/jdbc/source/mysql_catalog.h"
#include "connect/connectors/jdbc/source/position.h"
#include "connect/connectors/jdbc/source/postgres_catalog.h"
#include "connect/verify/source.h"

namespace highwater::connect::verify {
namespace {

using comparison::TimeUnit;

constexpr char no_requests[] = "the JDBC source has no incremental snapshots; reset its offsets to send all rows again";

class PollingSource final : public Source {
 public:
  PollingSource(Connector& connector, Config config)
      : connector_(connector),
        options_(jdbc_source::read_options(config)),
        database_(jdbc_database(options_.address, jdbc::Access::read, connector)) {}

  TaskResult<std::vector<SourceTable>> tables() override {
    if (!options_.query.empty()) return fatal("it reads a query instead of tables");
    const auto list = [&](auto& connection) { return jdbc_source::list_tables(connection, options_); };
    HW_ASSIGN(const std::vector<jdbc_source::TableName> names,
              database_->is_postgres() ? static_cast<PostgresDatabase&>(*database_).with_connection(list)
                                       : static_cast<MysqlDatabase&>(*database_).with_connection(list));
    std::vector<SourceTable> tables;
    for (const jdbc_source::TableName& name : names) {
      tables.push_back({name.schema, name.name});
      tables_[name.full()].name = name;
    }
    return tables;
  }

  TaskResult<Sample> sample(const SourceTable& table) override {
    Sample sample{.sends_changes = options_.uses_time || options_.is_bulk(),
                  .deletes_missing = "the JDBC source cannot detect deletes"};
    HW_ASSIGN(const std::shared_ptr<SqlTable> opened, SqlTable::open(*database_, table.full_name(), {quoted(table)}));
    tables_[table.full_name()].definition = opened->definition();
    sample.table = opened;
    sample.key = opened->primary_key();
    const bool has_milliseconds = options_.granularity == "connect_logical";
    const comparison::Conversion conversion{.time_unit = TimeUnit::milliseconds,
                                            .timestamp_unit = has_milliseconds ? TimeUnit::milliseconds
                                                              : options_.granularity.starts_with("micros")
                                                                  ? TimeUnit::microseconds
                                                                  : TimeUnit::nanoseconds,
                                            .cuts_instants = has_milliseconds,
                                            .source_zone = options_.zone,
                                            .shifts_timestamps = true,
                                            .shifts_instants = true};
    std::vector<serde::Field> fields;
    std::vector<Value> markers;
    for (const comparison::Column& column : sample.table->columns) {
      markers.push_back(Marker{fields.size()}.value());
      fields.push_back({column.name, Schema(Type::string).optional()});
      sample.columns.push_back({conversion});
    }
    sample.probe.write = {.topic = options_.topic_prefix + table.name,
                          .value = {Schema::structure(std::move(fields)), Value::structure(std::move(markers))}};
    if (!options_.suffix.empty()) sample.probe.doubt = "query.suffix may leave out rows";
    if (options_.initial_time_ms) sample.probe.doubt = "timestamp.initial leaves out older rows";
    return sample;
  }

  TaskResult<> mark(const SourceTable& table) override {
    if (options_.is_bulk())
      return fatal(
          "a source with mode=bulk stores no offset, so real differences cannot be distinguished from changes that "
          "have not arrived yet");
    HW_ASSIGN(tables_[table.full_name()].mark, last_row(table));
    return {};
  }

  TaskResult<std::string> obstacle(const SourceTable& table) override {
    State& state = tables_[table.full_name()];
    // The marked row may be deleted before the source reads it.
    HW_ASSIGN(const std::optional<Place> last, last_row(table));
    state.mark = std::min(state.mark, last);
    HW_ASSIGN(const std::vector<SourceOffset> offsets, connector_.offsets());
    std::optional<Place> reached;
    for (const auto& [partition, offset] : offsets) {
      const auto position = jdbc_source::Position::from_json(offset);
      if (!position || !state.name.is_named_by(partition["table"].text())) continue;
      Place place{"", options_.uses_id ? position->id.value_or(INT64_MIN) : 0};
      if (options_.uses_time && position->time_us) comparison::append_timestamp(place.first, *position->time_us, 1000);
      reached = std::max(reached, std::optional(place));
    }
    if (reached >= state.mark) return "";
    return fmt::format("the source {} has committed {} and has yet to reach {}", connector_.connector_name(),
                       reached ? text_of(*reached) : "nothing", text_of(*state.mark));
  }

  TaskResult<> check_requests() const override { return fatal(no_requests); }
  TaskResult<std::string> request_rows(const SourceTable&, std::span<const comparison::Column>, std::span<const Key>,
                                       const std::string&) override {
    return fatal(no_requests);
  }

 private:
  using Place = std::pair<std::string, std::int64_t>;  // the time in UTC, and the id
  struct State {
    jdbc_source::TableName name;
    Definition definition;
    std::optional<Place> mark;  // nothing for an empty table
  };

  std::string text_of(const Place& place) const {
    return std::string(trim(place.first + (options_.uses_id ? " " + std::to_string(place.second) : "")));
  }

  std::string quoted(const SourceTable& table) const {
    return database_->quote_name(table.schema) + "." + database_->quote_name(table.name);
  }

  // Without a name, the serial one.
  static TaskResult<const Definition::Column*> find_column(const State& state, const std::string& name) {
    const auto& columns = state.definition.columns;
    auto found = std::ranges::find(columns, name, &Definition::Column::name);
    if (found == columns.end())
      found = std::ranges::find_if(columns, [&](const Definition::Column& column) {
        return name.empty() ? column.is_serial : http::to_lower(column.name) == http::to_lower(name);
      });
    if (found == columns.end()) return fatal(state.name.full() + " lacks a column by which the source orders its rows");
    return &*found;
  }

  TaskResult<std::optional<Place>> last_row(const SourceTable& table) {
    const State& state = tables_[table.full_name()];
    std::string time = "''", id = "0", order;
    comparison::Rule rule{.form = comparison::Form::timestamp};
    if (options_.uses_time) {
      std::string names;
      for (const std::string& name : options_.time_columns.of(state.name)) {
        HW_ASSIGN(const Definition::Column* column, find_column(state, name));
        names += (names.empty() ? "" : ", ") + database_->quote_name(column->name);
        if (column->type.kind != Kind::instant) rule.from_zone = options_.zone;
      }
      time = options_.time_columns.of(state.name).size() == 1 ? names : "COALESCE(" + names + ")";
      order = time + " DESC";
    }
    if (options_.uses_id) {
      const std::vector<std::string>& names = options_.id_column.of(state.name);
      HW_ASSIGN(const Definition::Column* column, find_column(state, names.empty() ? "" : names.front()));
      id = database_->quote_name(column->name);
      order += (order.empty() ? "" : ", ") + id + " DESC";
    }
    std::optional<Place> last;
    std::string buffer;
    const std::string sql =
        fmt::format("SELECT {0}, {1} FROM {2} WHERE {0} IS NOT NULL AND {1} IS NOT NULL ORDER BY {3} LIMIT 1", time, id,
                    quoted(table), order);
    HW_TRY(database_->stream(quoted(table), sql, [&](std::span<const Cell> row) -> TaskResult<> {
      last = Place(rule.apply(row[0], buffer).value_or(""),
                   whole_number<std::int64_t>(row[1].value_or("")).value_or(INT64_MAX));
      return {};
    }));
    return last;
  }

  Connector& connector_;
  jdbc_source::Options options_;
  std::unique_ptr<Database> database_;
  std::map<std::string, State> tables_;
};

}  // namespace

std::unique_ptr<Source> polling_source(Connector& connector) {
  return std::make_unique<PollingSource>(connector, connector.config().own);
}

}  // namespace highwater::connect::verify
