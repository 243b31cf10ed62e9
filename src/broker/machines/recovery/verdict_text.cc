// The causes of verdicts, as the broker logs them. No code depends on these words.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "broker/machines/recovery/verdict.h"

namespace highwater::recovery {

namespace {

std::string_view text_of(BatchFault fault) {
  switch (fault) {
    case BatchFault::none:
    case BatchFault::incomplete:
      return "incomplete";
    case BatchFault::malformed:
      return "malformed entry";
    case BatchFault::checksum:
      return "wrong checksum";
    case BatchFault::no_header:
      return "shorter than a batch header";
    case BatchFault::runs_backwards:
      return "offsets decrease";
    case BatchFault::overlaps:
      return "its offsets overlap earlier ones";
    case BatchFault::too_far:
      return "its offset is too far from the segment's base";
    case BatchFault::too_high:
      return "its offset is too high";
    case BatchFault::unreadable:
      return "read error";
  }
  return "";
}

std::string describe_missing_folder(const Verdict& verdict, std::string_view path) {
  const std::string folder = fmt::format("{}/{}", verdict.directory, path.substr(path.rfind('/') + 1));
  if (verdict.offset > 0) return fmt::format("{} is missing, with the records below offset {}", folder, verdict.offset);
  return fmt::format("{} is missing, with any records that it held", folder);
}

// Only the id of that directory is left, which an operator does not know.
std::string describe_gone_directory(const LogEvidence& evidence, const Verdict& verdict) {
  std::string text =
      fmt::format("its log directory (id {}) was lost or replaced, with all its records", verdict.directory);
  for (const DirectoryTrace& trace : evidence.folder.traces)
    if (trace.state == DirectoryTrace::State::blank) text += fmt::format("; {} is new and empty", trace.name);
  return text;
}

std::string describe_missing_segment(const LogEvidence& evidence, const Verdict& verdict, std::string_view path) {
  const Offset first = evidence.start->first_segment.value_or(0);
  const Offset from = std::max({verdict.offset, verdict.local_start, evidence.start->first_epoch_start.value_or(0)});
  return fmt::format(
      "{}/{:020}.log is missing, with offsets {} to {}; an empty segment takes its place until it is repaired", path,
      verdict.offset, from, first - 1);
}

}  // namespace

std::string describe(const LogEvidence& evidence, const Verdict& verdict, std::string_view path) {
  const SegmentEvidence segment = evidence.segment.value_or(SegmentEvidence{});
  const Offset synced = synced_offset(evidence);
  const auto invalid = [&](std::string_view although) {
    return fmt::format("{} is damaged at byte {} ({}), where offset {} should be{}; nothing was truncated", path,
                       verdict.position, text_of(segment.fault), verdict.offset, although);
  };
  switch (verdict.cause) {
    case Cause::none:
      return "";
    case Cause::marked:
      return fmt::format(
          "it lost records before the broker was last started, according to the marker file {}/highwater-suspect",
          path);
    case Cause::folder_missing:
      return describe_missing_folder(verdict, path);
    case Cause::directory_gone:
      return describe_gone_directory(evidence, verdict);
    case Cause::directory_blank:
      return fmt::format("{} was emptied, with all its records", verdict.directory);
    case Cause::directory_unlisted:
      return fmt::format(
          "the replica has no directory, and {}/highwater-replicas, which would show whether the replica is new or was "
          "lost, is missing, damaged or "
          "outdated",
          verdict.directory);
    case Cause::end_unknown:
      return fmt::format(
          "the checkpoint files and the file highwater-replicas in {} are missing, damaged or outdated, so nothing "
          "shows where the log ended",
          path.substr(0, path.rfind('/')));
    case Cause::journal_hole:
      return *evidence.journal->hole;
    case Cause::journal_conflict:
      return *evidence.journal->conflict;
    case Cause::journal_unassigned:
      return *evidence.journal->unassigned;
    case Cause::journal_lost:
      return "the journal has lost entries: " + *evidence.journal->unknown_loss;
    case Cause::older_copy:
      return fmt::format(
          "{} is a copy from before the broker last ran (for example, a restored snapshot or backup), so any later "
          "records are missing",
          verdict.directory.empty() ? path.substr(0, path.rfind('/')) : verdict.directory);
    case Cause::copied_without_journal:
      return fmt::format(
          "{} was copied after a crash from a log directory that this broker cannot find, whose journal (write-ahead "
          "log) may have had newer records (if that log directory still exists elsewhere, run `highwater journal "
          "replay` on it and replace this directory with a new copy)",
          path);
    case Cause::topic_id_unknown:
      return "its topic id is unknown";
    case Cause::first_segment_missing:
      return describe_missing_segment(evidence, verdict, path);
    case Cause::ends_early:
      return fmt::format("{} ends at offset {}, although everything below {} was flushed; nothing was changed", path,
                         verdict.offset, synced);
    case Cause::invalid_below_synced:
      return invalid(fmt::format(", although everything below {} was flushed", synced));
    case Cause::invalid_before_next_segment:
      return invalid(", although it was flushed before the next segment was started");
    case Cause::invalid_but_whole:
      return invalid(", although the batch was written completely");
    case Cause::unreadable:
      return invalid("");
    case Cause::invalid_after_clean_stop:
      return fmt::format("{}: damaged at byte {}, although the log was closed cleanly at offset {}", path,
                         verdict.position, synced);
    case Cause::skips_synced_offset:
      if (evidence.plan.was_closed_cleanly)
        return fmt::format("{} is damaged: its batches jump over offset {}, at which the log was closed", path,
                           evidence.plan.recovery_point);
      return fmt::format(
          "{} is damaged at byte {}: its batches jump over offset {}, up to which the log was flushed; nothing was "
          "truncated",
          path, verdict.position, synced);
    case Cause::unconfirmed_offset:
      return fmt::format(
          "the last batch of {}, at byte {}, begins above offset {}, which is the next expected offset, and no "
          "checkpoint shows whether compaction or damage has caused the gap",
          path, verdict.position, verdict.offset);
    case Cause::gap:
      return fmt::format("{} ends at offset {}, although the next segment begins at {}{}", path, verdict.offset,
                         segment.next_base.value_or(0),
                         verdict.kind == Verdict::Kind::refused
                             ? "; nothing was truncated"
                             : fmt::format(": the log ends at offset {}", segment.end));
    case Cause::shortened:
      return fmt::format("{} is shorter than when it was closed: the log ends there", path);
    case Cause::torn_write:
      return fmt::format("{} holds no valid batch at byte {} ({}): the log ends at offset {}", path, verdict.position,
                         text_of(segment.fault), verdict.offset);
  }
  return "";
}

}  // namespace highwater::recovery
