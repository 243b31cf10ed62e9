// For tests: runs a query of PostgreSQL's catalog as the server does, but with small limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/pgwire/catalog/system_catalog.h"
#include "sql/pgwire/parameters.h"
#include "sql/pgwire/results.h"
#include "sql/pgwire/settings.h"
#include "sql/pull/pull_tree.h"

namespace highwater::sql::pg {

class TestCatalog final : public PullHost {
 public:
  PgResult<void> run(std::string_view text) {
    HW_ASSIGN(TokenList tokens, read_tokens(text, max_tokens));
    HW_ASSIGN(const ParsedStatement parsed, parse(std::move(tokens), {{oids::text, oids::int4}, {{"1"}, {"2"}}}));
    const SqlResult<void> result = run_parsed(parsed.statement);
    return result ? PgResult<void>() : std::unexpected(error_in(text, result.error(), parsed.places));
  }

  SqlResult<void> read(std::size_t scan, const RowVisitor& visit) override {
    return system_->scan(tree_.scans.at(scan), visit);
  }
  bool tick() override { return true; }
  bool resize(std::size_t) override { return true; }
  SqlResult<SpillFilePtr> open_spill_file() override { return unavailable("There is no disk."); }

  Snapshot snapshot{initial_settings({{"user", "ann"}}).value()};
  std::size_t max_tokens = 2000;
  std::uint64_t max_steps = 20'000;
  std::vector<PgColumn> columns;
  std::vector<Row> rows;

 private:
  SqlResult<void> run_parsed(const Statement& statement) {
    if (statement.kind != StatementKind::select || statement.query->emit != Emit::none)
      return invalid("No pull query.");
    Query query = *statement.query;
    query.session_zone = "UTC";
    system_ = std::make_unique<SystemCatalog>(query, snapshot);
    catalog_ = system_->catalog_for(query, {});
    HW_ASSIGN(tree_, plan_pull_tree(query, catalog_, {}));
    columns = result_columns(query, tree_.columns);
    rows.clear();
    PullState state(*this, max_steps, 8 << 20);
    tree_.rows(state, [&](RowView row) {
      rows.emplace_back(row.begin(), row.end());
      return true;
    });
    return state.result();
  }

  std::unique_ptr<SystemCatalog> system_;
  Catalog catalog_;
  PullTree tree_;
};

}  // namespace highwater::sql::pg
