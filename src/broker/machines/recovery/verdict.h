// Decides whether a log is sound, and what is to be done to its files. Pure. Rules:
// docs/dev/formats/log.md#lost-records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/recovery/evidence.h"
#include "common/foundation/base/ids.h"

namespace highwater::recovery {

enum class Cause : std::uint8_t {
  none,
  marked,
  folder_missing,
  directory_gone,
  directory_blank,
  directory_unlisted,
  older_copy,
  end_unknown,
  journal_hole,
  journal_conflict,
  journal_unassigned,
  journal_lost,
  copied_without_journal,
  topic_id_unknown,
  first_segment_missing,
  ends_early,
  invalid_below_synced,
  invalid_before_next_segment,
  invalid_but_whole,
  invalid_after_clean_stop,
  unreadable,
  skips_synced_offset,
  unconfirmed_offset,
  gap,
  shortened,
  torn_write,
};

enum class Action : std::uint8_t {
  // After a replay: to the end of the log's entries, so that recovery does not take a hole for a torn end.
  raise_recovery_point,
  // On the folder, before the log is loaded.
  write_topic_id,
  write_marker,
  create_folder,
  raise_start,  // in the checkpoints, to Verdict::offset
  list_folder,  // durably, since loading the log removes what shows that a moved folder is sound
  // On the start.
  create_first_segment,  // empty, at Verdict::offset
  remove_uploaded,       // the segments below the local start
  remove_orphans,
  // On the segment.
  set_aside,       // a copy of the valid batches from Verdict::position on
  set_aside_rest,  // a copy of any sound batches behind the valid ones, also of later segments
  cut,             // at Verdict::position, with all later segments
  persist,         // sync it and write its indexes
  reload,          // the log now ends at Verdict::offset, and what was read no longer holds
  note_refusal,
};

struct Verdict {
  // In rising order of doubt. A torn log loses only what was never synced. A suspect one opens, but must not lead. A
  // refused one is suspect too, and stays closed.
  enum class Kind : std::uint8_t { sound, torn, suspect, refused };

  Kind kind = Kind::sound;
  Cause cause = Cause::none;  // set unless the log is sound; a sound log may lack its first segment
  // In the order of execution. A marker comes before any action that destroys evidence, and the segments of a refused
  // log are not cut.
  std::vector<Action> actions = {};
  Offset offset = 0;           // where the log ends or the loss begins; for a missing folder, where it ended
  std::uint64_t position = 0;  // in the segment
  Offset known_end = 0;        // of a refused log: it has once reached this offset
  std::string directory = {};  // that has lost the folder

  // With StartEvidence; checkpointed_start <= log_start <= local_start.
  Offset checkpointed_start = 0;  // after the vote among the files
  Offset log_start = 0;
  Offset local_start = 0;
};

Verdict decide(const LogEvidence& evidence);

// Whether the log is a partition's, for which evidence above the recovery point counts.
bool finds_losses(const OpenPlan& plan);

struct RunVerdict {
  bool is_clean = false;  // the logs need no recovery
  Ends ends = Ends::known;
  bool lists_all = true;  // an assigned replica that no file names is new

  // Otherwise the broker registers as stopped uncleanly, so that the controller compares logs before it elects one.
  bool is_complete() const { return ends == Ends::known && lists_all; }
};
// Rules: docs/dev/formats/log-directory.md#files-of-the-last-run.
RunVerdict decide_run(const RunEvidence& evidence);

// verdict_text.cc. The cause, for people. `path` is that of the segment if the evidence has one, else of the folder.
std::string describe(const LogEvidence& evidence, const Verdict& verdict, std::string_view path);

// Everything below this offset was on the disk.
Offset synced_offset(const LogEvidence& evidence);

}  // namespace highwater::recovery
