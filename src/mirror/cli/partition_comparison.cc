#include "mirror/cli/partition_comparison.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"

namespace highwater::mirror_cli {
namespace {

using tools::comparison::Part;
using tools::comparison::Verdict;

// Records with the same fault, and no other record between them.
struct Run {
  std::string_view fault;
  Offset first = 0;
  Offset last = 0;
  std::uint64_t records = 0;

  void extend(Offset offset) {
    if (records++ == 0) first = offset;
    last = offset;
  }
  std::string text() const {
    return fmt::format("{}: {} record{} {}", offsets_text(first, last), records, records == 1 ? "" : "s", fault);
  }
};

using OffsetsByKey = std::unordered_map<std::uint64_t, Offset>;

struct Side {
  RecordStream& records;
  std::string_view name;
  std::string_view lack;  // the fault of a record that only the other side has
  // The latest record of each key that only the other side has, unless this side has a later one.
  OffsetsByKey absent_values = {};
  OffsetsByKey absent_tombstones = {};

  void note_present(const RecordDigest& record) {
    if (!record.key) return;
    absent_values.erase(*record.key);
    absent_tombstones.erase(*record.key);
  }
  std::size_t absent_keys() const { return absent_values.size() + absent_tombstones.size(); }
};

class PartitionComparison {
 public:
  PartitionComparison(Part& part, const PartitionFacts& facts, RecordStream& source, RecordStream& copy)
      : part_(part),
        facts_(facts),
        source_{source, "source", "only in the copy"},
        copy_{copy, "copy", "missing in the copy"} {}

  Result<void> run() {
    check_ends();
    const Result<void> compared = compare_records();
    end_run();
    HW_TRY(compared);
    HW_TRY(check_removed());
    HW_TRY(find_later_records(source_, copy_));
    HW_TRY(find_later_records(copy_, source_));
    for (Side* side : {&source_, &copy_}) {
      report_absent_values(*side);
      HW_TRY(check_tombstones(*side));
    }
    return facts_.is_final ? count_tail() : Result<void>();
  }

 private:
  Offset common_end() const { return std::min(facts_.copied_end, facts_.source_end); }

  void check_ends() {
    if (facts_.copied_end > facts_.source_end)
      part_.add(Verdict::different, fmt::format("{}: copied, but now beyond the source's end offset",
                                                offsets_text(facts_.source_end, facts_.copied_end - 1)));
    // A mirror that has not begun will begin at the source's start. One that runs goes on behind a purge.
    if (facts_.copied_end > 0 && (facts_.is_final || !facts_.is_purged) && facts_.source_start > facts_.copied_end)
      part_.add(Verdict::different, fmt::format("{}: removed from the source, and never copied",
                                                offsets_text(facts_.copied_end, facts_.source_start - 1)));
    if (!facts_.is_final)
      part_.lag = std::max<Offset>(0, facts_.source_end - std::max(facts_.copied_end, facts_.source_start));
  }

  Result<void> compare_records() {
    const bool may_lack_any_start = facts_.expired_up_to == INT64_MAX;
    const Offset start = std::max(facts_.source_start, may_lack_any_start ? copy_.records.log_start() : 0);
    source_.records.seek(start);
    copy_.records.seek(start);
    for (;;) {
      HW_ASSIGN(const RecordDigest* original, source_.records.peek(common_end()));
      HW_ASSIGN(const RecordDigest* copied, copy_.records.peek(common_end()));
      if (original == nullptr && copied == nullptr) return {};
      if (copied == nullptr || (original != nullptr && original->offset < copied->offset)) {
        take_unmatched(*original, source_, copy_);
      } else if (original == nullptr || copied->offset < original->offset) {
        take_unmatched(*copied, copy_, source_);
      } else {
        take_pair(*original, *copied);
      }
      if (source_.absent_keys() + copy_.absent_keys() > facts_.compacted_keys_max)
        return failure(fmt::format(
            "more than {} keys are compacted on one side only, which is too many to compare; try again later",
            facts_.compacted_keys_max));
    }
  }

  void take_pair(const RecordDigest& original, const RecordDigest& copied) {
    ++part_.checked;
    if (original.content == copied.content) {
      end_run();
    } else {
      add_to_run("with different content in the copy", original.offset);
    }
    source_.note_present(original);
    copy_.note_present(copied);
    source_.records.pop();
    copy_.records.pop();
  }

  void take_unmatched(const RecordDigest& record, Side& holder, Side& other) {
    holder.note_present(record);
    if (record.offset < other.records.log_start()) {
      if (&other == &copy_ && record.timestamp > facts_.expired_up_to) removed_.extend(record.offset);
    } else if (!facts_.is_compacted) {
      add_to_run(other.lack, record.offset);
    } else if (record.key) {  // compaction drops records without a key
      if (record.is_tombstone) other.absent_values.erase(*record.key);
      (record.is_tombstone ? other.absent_tombstones : other.absent_values)[*record.key] = record.offset;
    }
    holder.records.pop();
  }

  void add_to_run(std::string_view fault, Offset offset) {
    if (run_.fault != fault) end_run();
    run_.fault = fault;
    run_.extend(offset);
  }

  void end_run() {
    if (run_.records > 0) part_.add(Verdict::different, std::exchange(run_, {}).text());
  }

  // The mirror may have followed a deletion on the source after those records were read there.
  Result<void> check_removed() {
    if (removed_.records == 0) return {};
    source_.records.seek(removed_.last);
    HW_ASSIGN(const RecordDigest* remaining, source_.records.peek(removed_.last + 1));
    if (remaining != nullptr) part_.add(Verdict::different, removed_.text());
    return {};
  }

  // What made compaction remove a record may lie beyond the compared range.
  Result<void> find_later_records(Side& side, Side& other) {
    for (Side* read : {&side, &other}) {
      const Offset end = read->records.stable_end();
      read->records.seek(common_end());
      while (!side.absent_values.empty()) {
        HW_ASSIGN(const RecordDigest* record, read->records.peek(end));
        if (record == nullptr) break;
        if (record->key && (read == &side || record->is_tombstone)) side.absent_values.erase(*record->key);
        read->records.pop();
      }
    }
    return {};
  }

  void report_absent_values(const Side& side) {
    std::vector<Offset> offsets;
    for (const auto& [key, offset] : side.absent_values)
      if (offset >= side.records.log_start()) offsets.push_back(offset);
    std::ranges::sort(offsets);
    // A producer may have deleted the key there, with a tombstone that has expired.
    const bool is_uncertain = &side == &copy_ && facts_.has_own_records;
    for (std::size_t at = 0; at < offsets.size();) {
      Run run{side.lack};
      do {
        run.extend(offsets[at++]);
      } while (at < offsets.size() && offsets[at] == run.last + 1);
      part_.add(is_uncertain ? Verdict::unknown : Verdict::different,
                run.text() + (is_uncertain ? ", or deleted on the target since the promotion"
                                           : fmt::format("; the {} has no later record with the key", side.name)));
    }
  }

  // Compaction removes a tombstone only after the earlier records of its key. Reading again needs no memory for the
  // keys that both sides have, and is not misled by a compaction during the first pass.
  Result<void> check_tombstones(Side& side) {
    if (side.absent_tombstones.empty()) return {};
    std::map<Offset, Offset> kept_by_tombstone;
    side.records.seek(0);
    for (;; side.records.pop()) {
      HW_ASSIGN(const RecordDigest* record, side.records.peek(common_end()));
      if (record == nullptr) break;
      const auto tombstone = record->key ? side.absent_tombstones.find(*record->key) : side.absent_tombstones.end();
      if (tombstone == side.absent_tombstones.end() || record->offset > tombstone->second) continue;
      if (record->is_tombstone) {
        kept_by_tombstone.erase(tombstone->second);
      } else {
        kept_by_tombstone[tombstone->second] = record->offset;
      }
    }
    for (const auto& [tombstone, kept] : kept_by_tombstone)
      part_.add(Verdict::different,
                fmt::format(
                    "offset {}: the {} lacks this tombstone, and still has a record with the deleted key at offset {}",
                    tombstone, side.name, kept));
    return {};
  }

  // After a failback, the source has the copy's own records beyond the end.
  Result<void> count_tail() {
    Run tail{"on the source but never copied"};
    source_.records.seek(facts_.copied_end);
    copy_.records.seek(facts_.copied_end);
    for (;; source_.records.pop()) {
      HW_ASSIGN(const RecordDigest* original, source_.records.peek(facts_.source_end));
      if (original == nullptr) break;
      HW_ASSIGN(const bool is_copied, copy_has(*original));
      if (!is_copied) tail.extend(original->offset);
    }
    if (tail.records > 0) part_.add(Verdict::different, tail.text());
    const Offset undecided = std::max({facts_.copied_end, facts_.source_start, source_.records.stable_end()});
    if (undecided < facts_.source_end)
      part_.add(Verdict::unknown,
                fmt::format("{}: never copied, and not readable until a transaction on the source ends",
                            offsets_text(undecided, facts_.source_end - 1)));
    return {};
  }

  Result<bool> copy_has(const RecordDigest& original) {
    for (; facts_.has_own_records; copy_.records.pop()) {
      HW_ASSIGN(const RecordDigest* own, copy_.records.peek(original.offset + 1));
      if (own == nullptr) break;
      if (own->offset == original.offset) return own->content == original.content;
    }
    return false;
  }

  Part& part_;
  const PartitionFacts& facts_;
  Side source_;
  Side copy_;
  Run run_;
  Run removed_{"removed from the copy, but not by the target topic's retention"};
};

}  // namespace

Part compare_partition(std::string name, const PartitionFacts& facts, RecordStream& source, RecordStream& copy) {
  Part part;
  part.name = std::move(name);
  if (const Result<void> done = PartitionComparison(part, facts, source, copy).run(); !done)
    part.add(Verdict::unknown, done.error().text);
  return part;
}

std::string offsets_text(Offset first, Offset last) {
  return first == last ? fmt::format("offset {}", first) : fmt::format("offsets {} to {}", first, last);
}

}  // namespace highwater::mirror_cli
