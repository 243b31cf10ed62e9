// Whether an answer can be given, by the state of the queries and connectors that it comes from, however indirectly
// (docs/sql/sql-errors.md). An answer that would be partial or wrong is refused, and an old one has a warning.
#pragma once

#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "sql/server/session.h"
#include "sql/server/upstream.h"

namespace highwater::sql {

// For one thread.
class AnswerCheck {
 public:
  using ColumnNames = std::optional<std::set<std::string>>;  // nothing stands for all

  // For an answer from these queries' state and these sources' topics. `select` is null if it may use every column.
  AnswerCheck(Session session, std::span<const PersistentQuery* const> stores, std::vector<SourcePtr> topics = {},
              std::shared_ptr<const Query> select = nullptr);

  // The first four return the warning, as one line of UTF-8, or nothing if all is well.
  // Before a pull query reads. Waits for results that are partial, while `goes_on` returns true.
  SqlResult<std::string> before_rows(const std::function<bool()>& goes_on);
  // Once it has chosen its cut. Is unavailable if a view was partial or wrong at that cut.
  SqlResult<std::string> read_at(const streams::SharedCut& cut);
  // Afterwards. Is unavailable if a result has become partial meanwhile.
  SqlResult<std::string> after_rows();
  // Instead of the three above, after rows that are sent only if the text is empty.
  SqlResult<std::string> once(const std::optional<streams::SharedCut>& cut);
  // For a push query, at any time. Also fails if a source that a query wrote was dropped, because no row can follow.
  SqlResult<std::string> while_pushing();
  // For a server that has read its partitions for another one, which does not know of faults that are not committed.
  SqlResult<void> after_forwarded_rows();

  // As of the last of those calls.
  std::optional<std::int64_t> age_ms() const { return age_.ms; }

  // For a status: the error or the warning.
  struct Summary {
    std::string text;
    bool is_wrong = false;
    bool is_overdue = false;  // it is old, although nobody has paused or stopped anything
    std::optional<std::int64_t> age_ms;
  };
  Summary summary();

 private:
  struct Finding {
    enum class Kind : std::uint8_t { wrong, partial, old };  // from worst to best
    enum class Wait : std::uint8_t { helps, may_help, is_useless };

    Kind kind;
    std::string text;
    Wait wait = Wait::is_useless;
    const PersistentQuery* filling = nullptr;
  };
  using Findings = std::vector<Finding>;

  void follow_state();
  void find_upstream();
  Findings find();
  void find_age();
  std::string cause_text(const Lag& lag) const;
  std::string age_text() const;
  void add_progress(const PersistentQuery& query, const QueryHealth& health, const AnswerWatch::Progress& progress,
                    Findings& found) const;
  void add_faults(const PersistentQuery& query, const Faults& faults, Findings& found) const;
  ColumnNames columns_used(const Source& source, const PersistentQuery* reader, int depth) const;
  void add_gaps(const Source& table, const PersistentQuery* reader, const Faults* faults, Findings& found) const;
  void add_lost_columns(const Source& table, const PersistentQuery* reader, Findings& found) const;
  void add_table_change(const PersistentQuery& query, Findings& found) const;
  void add_lost_label(const PersistentQuery& query, Findings& found) const;
  void add_trouble(const Source& input, Findings& found) const;
  bool skips_errors(const Source& source) const;
  std::string subject(const PersistentQuery& query) const;
  SqlResult<std::string> verdict(Findings found) const;

  Session session_;
  std::set<std::string> store_ids_;
  std::vector<SourcePtr> topics_;
  std::shared_ptr<const Query> select_;
  std::optional<Instant> since_;           // of a pull query: its first look at the faults
  std::optional<streams::SharedCut> cut_;  // the same: that it reads
  bool is_push_ = false;
  // These follow from the session's state.
  Upstream upstream_;
  bool is_ksql_ = false;  // the reader and all the queries have ksqlDB's dialect, which skips records
  // These are from the last find().
  Findings found_;
  streams::CutNumber floor_ = 0;  // at earlier cuts, a view that it reads was partial or wrong
  std::vector<Lag> lags_;
  AnswerAge age_;
};

std::vector<SourcePtr> sources_of(const Plan& plan);
// After a CREATE: for each captured table that it defines or reads, why no answer will show its connector's condition.
// Blocks.
std::vector<std::string> capture_warnings(const Session& session, const Statement& statement);

}  // namespace highwater::sql
