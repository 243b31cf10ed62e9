#include <fmt/core.h>

#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/source/log_end.h"
#include "connect/connectors/postgres/source/position.h"
#include "connect/connectors/postgres/source/publication.h"
#include "connect/connectors/postgres/source/table_watch.h"
#include "connect/connectors/postgres/source/visibility.h"
#include "connect/verify/capture_rules.h"
#include "connect/verify/capture_source.h"

namespace highwater::connect::verify {
namespace {

class PostgresCapture final : public CaptureSource {
 public:
  PostgresCapture(Connector& connector, Config config)
      : CaptureSource(connector),
        options_(config),
        database_(postgres_database([this] { return postgres_source::open_database(options_, connector_); })) {}

  TaskResult<std::vector<SourceTable>> tables() override {
    HW_TRY(list_captured());
    HW_ASSIGN(const std::string unpublished, unpublished_operations());
    std::vector<SourceTable> tables;
    for (const postgres_source::CapturedTable& table : captured_)
      if (!options_.is_signal_table(table.relation.schema, table.relation.name))
        tables.push_back({table.relation.schema, table.relation.name, !table.is_partitioned, table.row_filter,
                          table.published_columns, unpublished, table.has_published_generated_columns});
    return tables;
  }

  TaskResult<> mark(const SourceTable& /*table*/) override {
    HW_ASSIGN(mark_, database_->with_connection(
                         [](postgres::Connection& connection) { return postgres_source::LogEnd().read(connection); }));
    return {};
  }

 private:
  const capture::Options& options() const override { return options_; }
  Database& database() override { return *database_; }

  std::string loss_of(const ColumnType& type) const override {
    if (options_.text_types.matches((type.is_array ? "_" : "") + type.name)) return {};
    return postgres_loss(type, connector_.config().own.text("interval.handling.mode"));
  }

  TaskResult<std::string> unpublished_operations() {
    if (!options_.streams()) return "";
    HW_ASSIGN(const auto publication, database_->with_connection([&](postgres::Connection& connection) {
      return postgres_catalog::find_publication(connection, options_.publication);
    }));
    std::string letters;
    for (const char letter : {'c', 'u', 'd'})
      if (publication && !publication->operations.contains(letter)) letters += letter;
    return letters;
  }

  std::optional<std::string> position_behind_mark(const Json& offset) const override {
    const auto position = postgres_source::Position::from_json(offset);
    if (!position) return std::nullopt;
    if (position->lsn >= mark_) return "";
    return fmt::format("{} (and {} changes) of {}", postgres_source::format_lsn(position->lsn), position->changes,
                       postgres_source::format_lsn(mark_));
  }

  TaskResult<bool> is_visible(const Json& offset) override {
    const auto position = postgres_source::Position::from_json(offset);
    if (!position || !position->last || position->last->time_us == 0) return true;
    HW_ASSIGN(const postgres::Rows rows, database_->with_connection([](postgres::Connection& connection) {
      return connection.query(fmt::format("SELECT {}", postgres_source::Visibility::expression));
    }));
    return !postgres_source::Visibility(rows.text(0, 0)).misses_streamed(position->last->id);
  }

  TaskResult<> list_captured() {
    HW_ASSIGN(captured_, database_->with_connection([&](postgres::Connection& connection) {
      return postgres_source::list_tables(connection, options_);
    }));
    return {};
  }

  TaskResult<bool> knows_definition(const SourceTable& table, const Json& offset,
                                    std::span<const SourceOffset> offsets) override {
    const auto captured = std::ranges::find(captured_, table.full_name(),
                                            [](const auto& one) { return postgres_source::full_name(one.relation); });
    if (captured == captured_.end() || !captured->is_published) return true;
    HW_ASSIGN(auto columns, database_->with_connection([&](postgres::Connection& connection) {
      return postgres_source::read_column_states(connection, {&*captured, 1});
    }));
    const auto offset_of = [&](const Json& partition) {
      const auto found = std::ranges::find_if(offsets, [&](const SourceOffset& one) {
        return one.partition["tables_of"].text() == partition["tables_of"].text() &&
               one.partition["part"].text() == partition["part"].text();
      });
      return found == offsets.end() ? Json() : found->offset;
    };
    if (postgres_source::TableWatch::has_seen(offset, offset_of, options_, *captured,
                                              std::move(columns[captured->relation.id])))
      return true;
    // The source may know a newer table than the list has.
    HW_TRY(list_captured());
    return false;
  }

  postgres_source::Options options_;
  std::vector<postgres_source::CapturedTable> captured_;
  std::unique_ptr<PostgresDatabase> database_;
  postgres_source::Lsn mark_ = 0;
};

}  // namespace

std::unique_ptr<Source> postgres_capture_source(Connector& connector) {
  return std::make_unique<PostgresCapture>(connector, connector.config().own);
}

}  // namespace highwater::connect::verify
