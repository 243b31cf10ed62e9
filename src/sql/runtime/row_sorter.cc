#include "sql/runtime/row_sorter.h"

namespace highwater::sql {

bool RowSorter::add(const PushedRow& row) {
  const std::optional<std::int64_t>& limit = plan_.query.limit;
  if (output_ == Output::candidates && !limit) return sink_.add(row);
  if (error_ || limit == 0) return false;
  if (const SqlResult<void> added = rows_.add(row.columns); !added) {
    error_ = added.error();
    return false;
  }
  if (share_.resize(rows_.bytes())) return true;
  if (output_ == Output::candidates) return pass_on();
  error_ = share_.explain(
      invalid("The rows to sort exceed highwater.sql.push.max.state.bytes. Select fewer with LIMIT or WHERE.").error());
  return false;
}

bool RowSorter::pass_on() {
  bool continues = true;
  const SqlResult<void> passed = rows_.visit_all([&](RowView row) {
    return continues = sink_.add({row.first(output_ == Output::result ? plan_.width : row.size())});
  });
  if (!passed) error_ = passed.error();
  share_.resize(0);
  return continues && passed;
}

SqlResult<void> RowSorter::check() const {
  if (error_) return std::unexpected(*error_);
  return {};
}

SqlResult<void> RowSorter::finish() {
  HW_TRY(check());
  pass_on();
  return check();
}

}  // namespace highwater::sql
