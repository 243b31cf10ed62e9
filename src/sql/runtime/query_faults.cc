#include "sql/runtime/query_faults.h"

#include <highwater/runtime.h>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "common/protocol/api/error_code.h"
#include "streams/runtime/statement.h"

namespace highwater::sql {
namespace {

// Another reader starts a fetch after the first age, and all wait for one after the second.
constexpr Duration fresh_notes_age = Duration::from_ms(50);
constexpr Duration usable_notes_age = Duration::from_ms(100);
constexpr kafka::Milliseconds notes_request_limit{1000};
constexpr kafka::Milliseconds notes_retry{5000};

}  // namespace

FaultsPtr QueryFaults::of(const PersistentQuery& query, const FaultLedger* ledger, const LogState& state) {
  if (ledger == nullptr) return nullptr;
  FaultsPtr faults = ledger->all();
  if (!faults) {
    const CommittedPtr notes = committed(query, *ledger);
    if (!notes) return nullptr;
    faults = std::make_shared<const Faults>(ledger->all_with(*notes));
  }
  if (state.noted_errors.empty()) return faults;
  const auto noted = state.noted_errors.find(application_id(settings_, query));
  if (noted == state.noted_errors.end()) return faults;
  const auto all = std::make_shared<Faults>(*faults);
  for (Fault& fault : noted->second.to_faults(*query.plan).list) all->list.push_back(std::move(fault));
  return all;
}

QueryFaults::CommittedPtr QueryFaults::committed(const PersistentQuery& query, const FaultLedger& ledger) {
  const Instant now = io::read_monotonic();
  {
    const MutexLock lock(mutex_);
    Fetched& known = fetched_[query.sequence];
    const Duration limit = known.is_being_fetched ? usable_notes_age : fresh_notes_age;
    if (known.notes && (now - known.at < limit || now < retry_at_)) return known.notes;
    if (!known.notes && now < retry_at_) return nullptr;
    known.is_being_fetched = true;
  }
  CommittedPtr notes = fetch(query, ledger);
  const MutexLock lock(mutex_);
  Fetched& known = fetched_[query.sequence];
  known.is_being_fetched = false;
  if (!notes) retry_at_ = io::deadline_after(known.notes ? notes_retry : notes_request_limit);
  if (notes && (!known.notes || known.at < now)) known = {std::move(notes), now};
  return known.notes;
}

QueryFaults::CommittedPtr QueryFaults::fetch(const PersistentQuery& query, const FaultLedger& ledger) const {
  const auto notes = std::make_shared<FaultLedger::Committed>();
  notes->closings = ledger.closings();
  const kafka::BlockingScope blocking;
  const auto offsets =
      clients_->admin()
          .with({.timeout = notes_request_limit})
          .group_offsets_with_metadata(application_id(settings_, query), kafka::Admin::Pending::ignore);
  // The queries may have a login of their own, and so work without this right. Then only the tasks here are known.
  if (!offsets && offsets.error().code != api::wire_code(api::ErrorCode::group_id_not_found) &&
      cluster_error("", offsets.error()).error().kind != ErrorKind::denied)
    return nullptr;
  // A topic that a task no longer reads keeps its last statement.
  std::map<streams::TaskNotes::Id, std::int32_t> generations;
  for (const auto& [partition, offset] : offsets.value_or(kafka::CommittedOffsets())) {
    const streams::Statement stated = streams::Statement::decode(offset.metadata).value_or(streams::Statement());
    const streams::TaskNotes::Id task{stated.route.subtopology, partition.index};
    const auto [generation, is_first] = generations.emplace(task, stated.generation);
    if (!is_first && generation->second >= stated.generation) continue;
    generation->second = stated.generation;
    notes->tasks[task] = Faults::decode(stated.note);
  }
  return notes;
}

void QueryFaults::keep_only(const std::set<std::uint64_t>& queries) {
  const MutexLock lock(mutex_);
  std::erase_if(fetched_, [&](const auto& entry) { return !queries.contains(entry.first); });
}

}  // namespace highwater::sql
