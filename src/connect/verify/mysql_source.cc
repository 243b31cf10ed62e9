#include <fmt/core.h>

#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/tls_files.h"
#include "connect/connectors/mysql/source/server.h"
#include "connect/verify/capture_source.h"

namespace highwater::connect::verify {
namespace {

class MysqlCapture final : public CaptureSource {
 public:
  MysqlCapture(Connector& connector, Config config)
      : CaptureSource(connector), options_(config, "mysql"), database_(mysql_database([this] { return open(); })) {}

  TaskResult<std::vector<SourceTable>> tables() override {
    HW_ASSIGN(const std::vector<mysql_catalog::Table> listed,
              database_->with_connection(
                  [](mysql::Connection& connection) { return mysql_catalog::list_tables(connection); }));
    std::vector<SourceTable> tables;
    for (const mysql_catalog::Table& table : listed) {
      const mysql_source::TableId id{table.database, table.name};
      if (table.kind == mysql_catalog::Table::Kind::table && options_.captures(id) && !options_.is_signal_table(id))
        tables.push_back({id.database, id.table});
    }
    return tables;
  }

  TaskResult<> mark(const SourceTable& /*table*/) override {
    return database_->with_connection([&](mysql::Connection& connection) -> TaskResult<> {
      HW_ASSIGN(mark_, mysql_source::read_log_end(connection));
      HW_ASSIGN(const mysql_source::Server server, mysql_source::Server::read(connection));
      mark_.server = server.identity;
      return {};
    });
  }

 private:
  const capture::Options& options() const override { return options_; }
  Database& database() override { return *database_; }

  TaskResult<mysql::Connection> open() {
    if (!has_tls_files_) HW_TRY(tls_files_.load(connector_.config().own.values(), connector_, options_.connection));
    has_tls_files_ = true;
    return mysql_source::open_database(options_, connector_);
  }

  std::optional<std::string> position_behind_mark(const Json& stored) const override {
    const auto offset = mysql_source::Offset::from_json(stored);
    if (!offset || offset->is_in_snapshot) return std::nullopt;
    const mysql_source::Position& position = offset->position;
    if ((position.server.empty() || position.server == mark_.server) && position.at >= mark_.at) return "";
    // Only MariaDB's are those of the binlog. MySQL's may lack a transaction that has just become visible.
    const bool counts_gtids = position.server != mark_.server || (mark_.gtids && !mark_.gtids->domains().empty());
    if (counts_gtids && position.gtids && mark_.gtids && position.gtids->contains_all(*mark_.gtids)) return "";
    return fmt::format("{} (and {} changes) of {}", position.at.text(), offset->open_changes, mark_.at.text());
  }

  TaskResult<bool> is_visible(const Json& stored) override {
    const auto offset = mysql_source::Offset::from_json(stored);
    if (!offset || !offset->position.gtids) return true;
    HW_ASSIGN(const mysql_source::Position end, database_->with_connection(mysql_source::read_log_end));
    return !end.gtids || end.gtids->contains_all(*offset->position.gtids);
  }

  mysql::TlsFiles tls_files_;
  bool has_tls_files_ = false;
  mysql_source::Options options_;
  std::unique_ptr<MysqlDatabase> database_;
  mysql_source::Position mark_;
};

}  // namespace

std::unique_ptr<Source> mysql_capture_source(Connector& connector) {
  return std::make_unique<MysqlCapture>(connector, connector.config().own);
}

}  // namespace highwater::connect::verify
