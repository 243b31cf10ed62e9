#include <fmt/core.h>

#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/source/log_end.h"
#include "connect/connectors/postgres/source/position.h"
#include "connect/connectors/postgres/source/publication.h"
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
    HW_ASSIGN(const auto captured, database_->with_connection([&](postgres::Connection& connection) {
      return postgres_source::list_tables(connection, options_);
    }));
    HW_ASSIGN(const std::string unpublished, unpublished_operations());
    std::vector<SourceTable> tables;
    for (const postgres_source::CapturedTable& table : captured)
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

  postgres_source::Options options_;
  std::unique_ptr<PostgresDatabase> database_;
  postgres_source::Lsn mark_ = 0;
};

}  // namespace

std::unique_ptr<Source> postgres_capture_source(Connector& connector) {
  return std::make_unique<PostgresCapture>(connector, connector.config().own);
}

}  // namespace highwater::connect::verify
