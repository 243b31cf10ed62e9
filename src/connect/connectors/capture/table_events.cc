#include "connect/connectors/capture/table_events.h"

namespace highwater::connect::capture {
namespace {

constexpr Decision gap_decision{.is_gap = true};

bool may_remove_rows(const TablePolicy& policy) { return policy.is_copy && !policy.is_merged; }

Decision unhealed(const TablePolicy& policy) {
  return policy.is_copy && !policy.accepts_gaps ? Decision{.stops = true} : gap_decision;
}

Decision replace_rows(const TablePolicy& policy, Reread read = Reread::replace) {
  return may_remove_rows(policy) ? Decision{.reread = read} : unhealed(policy);
}

// Without a key, `add` succeeds only for an empty table.
Decision send_rows(HasKey key, const TablePolicy& policy) {
  return {.reread = key == HasKey::no && may_remove_rows(policy) ? Reread::replace : Reread::add};
}

Decision on_gained_rows(HasKey key, const TablePolicy& policy) {
  return policy.wants_old_rows ? send_rows(key, policy) : Decision();
}

Decision on_replaced(HasKey key, const TablePolicy& policy) {
  Decision decision = replace_rows(policy);
  if (decision.is_gap) decision.reread = on_gained_rows(key, policy).reread;
  return decision;
}

// Old values never stop a connector, because its user may have chosen them to spare the reads.
Decision on_altered_values(HasKey key, const TablePolicy& policy) {
  using enum TablePolicy::Altered;
  const bool reads = policy.altered == listed || (policy.altered == by_default && policy.is_copy);
  return reads && (key == HasKey::yes || may_remove_rows(policy)) ? send_rows(key, policy) : gap_decision;
}

Decision on_doubt(const TablePolicy& policy) {
  return may_remove_rows(policy) ? Decision{.reread = Reread::replace} : gap_decision;
}

// Without a copy, at-least-once delivery is what the user has asked for.
Decision on_repeated_rows(HasKey key, const TablePolicy& policy) {
  if (key == HasKey::yes || !policy.is_copy) return {};
  return policy.accepts_gaps ? gap_decision : on_doubt(policy);
}

Decision on_rebuilt(HasKey key, const TablePolicy& policy) {
  if (may_remove_rows(policy) && policy.altered != TablePolicy::Altered::unlisted) return on_doubt(policy);
  return {.reread = on_altered_values(key, policy).reread, .is_gap = true};
}

}  // namespace

Decision decide(TableEvent event, HasKey key, const TablePolicy& policy) {
  switch (event) {
    case TableEvent::truncated:
      return policy.sends_truncates ? Decision{.truncates = true} : unhealed(policy);
    case TableEvent::dropped:
      return may_remove_rows(policy) ? Decision{.truncates = true} : unhealed(policy);
    case TableEvent::replaced:
      return on_replaced(key, policy);
    case TableEvent::gained_rows:
      return on_gained_rows(key, policy);
    case TableEvent::lost_rows:
    case TableEvent::changed_rows:
      return replace_rows(policy);
    case TableEvent::unlogged_write:
      return replace_rows(policy, Reread::replace_next);
    case TableEvent::cascaded:
      return policy.accepts_gaps ? gap_decision : replace_rows(policy, Reread::replace_next);
    case TableEvent::altered_values:
      return on_altered_values(key, policy);
    case TableEvent::altered_columns:
      return policy.altered == TablePolicy::Altered::listed ? on_altered_values(key, policy) : Decision();
    case TableEvent::lost_log:
      // All truncate events precede all rows, so merged tables are right too.
      return policy.is_copy ? Decision{.truncates = true} : unhealed(policy);
    case TableEvent::unsent:
    case TableEvent::skipped:
      return gap_decision;
    case TableEvent::repeated_rows:
      return on_repeated_rows(key, policy);
    case TableEvent::doubtful_rows:
      return on_doubt(policy);
    case TableEvent::rebuilt:
      return on_rebuilt(key, policy);
    case TableEvent::unrecoverable:
      break;
  }
  return unhealed(policy);
}

bool closes_gap(Reread read, TableEvent event) {
  if (event == TableEvent::unsent || event == TableEvent::skipped) return false;
  if (read != Reread::add) return read != Reread::none;
  return event == TableEvent::gained_rows || event == TableEvent::altered_values ||
         event == TableEvent::altered_columns;
}

}  // namespace highwater::connect::capture
