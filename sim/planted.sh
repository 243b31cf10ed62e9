#!/usr/bin/env bash
# Are the checkers worth anything? Builds the tree with bugs on purpose (src/common/foundation/base/planted.h), looks for each
# until it is caught, and prints how many seeds that took: planted.sh [MOST_SEEDS] [JOBS] [BUG...]. Fails when one is not
# caught. sim/README.md says which of them are bugs that others had.
set -euo pipefail
cd "$(dirname "$0")/.."
most=${1:-1000}
jobs=${2:-2}
build=build/planted

# Each planted bug and what must catch it: scenarios of the simulator, or the unit tests of a module.
bugs_and_places='
ack_before_fsync                    all
lost_index_entry                    all
watermark_off_by_one                all
duplicate_after_retry               all
reused_buffer                       all
forgotten_wake_up                   all

metadata_answer_before_fsync        administration,recreate,configs,snapshots
metadata_shown_before_commit        administration,recreate,configs,snapshots
recreated_topic_adopts_old_log      recreate
log_start_not_kept                  administration,recreate,configs,snapshots
setting_without_effect              administration,recreate,configs,snapshots
snapshot_claims_too_much            administration,recreate,configs,snapshots

moved_before_durable                moves
moved_log_left_behind               moves
moved_start_forgotten               moves

commit_answered_before_append       groups
offsets_read_before_append          groups
stale_generation_accepted           groups
partition_given_before_release      groups
reload_skips_a_batch                groups

archived_without_dead_letter        dead_letters
archiving_not_resumed               dead_letters

retention_takes_too_much            retention
retention_forgets_start             retention
jump_ahead_believed                 clock_ahead

cut_to_watermark                    cluster,lagging
cut_without_own_epochs              cluster,lagging
fetch_without_epoch                 cluster,lagging
joins_at_watermark                  cluster,lagging
cut_to_nothing                      cluster,lagging
watermark_before_cut                lagging
differing_log_counts                cluster,lagging
former_life_joins                   broker_machines_controller_test
last_leader_is_elected              broker_machines_controller_test
lost_cache_stays_eligible           broker_machines_controller_test
dead_broker_is_elected              cluster,lagging
unclear_wish_forgotten              broker_machines_replica_test
reassignment_waits_for_all          broker_machines_controller_test
waits_for_who_left                  cluster,lagging
anybody_is_elected                  cluster,lagging
unsynced_offset_counts              fetch_ahead
sent_offset_counts                  long_links

former_epochs_committed_alone       broker_machines_raft_test
committed_records_cut               broker_machines_raft_test
silent_leader_stays                 broker_machines_raft_test
voters_change_before_first_commit   broker_machines_raft_test
voters_change_together              broker_machines_raft_test
vote_given_twice                    broker_machines_raft_test

segment_spans_too_much              broker_machines_log_test
exchange_half_finished              compaction
undecided_records_compacted         broker_machines_log_test
write_without_its_transaction       transactions
late_commit_counts                  transactions
open_transaction_shown              transactions
aborted_before_the_fetch_forgotten  transactions
decided_end_forgotten               transactions
state_kept_after_failed_append      compacted_state
epochs_run_over                     broker_machines_txn_test
producers_as_in_their_snapshot      cluster,lagging
compacted_state_refused             compacted_state

pending_offset_taken_for_none       exactly_once

lost_folder_leads                   damaged_files
damage_taken_for_torn_write         damaged_files
empty_patch_accepted                bad_table_blocks
leader_without_lease                stalled_leader

journal_reused_early                journal
journal_release_skipped             journal_in_clusters
journal_damage_taken_for_torn       journal_damage
ack_before_group_sync               backlog,backlog_in_clusters
journal_forwarded_ack_early         journal
journal_spare_header_unsynced       journal

finished_after_failed_upload        tiered
late_deletion_unfenced              tiered_switches
follower_removes_unseen             tiered_losses
leader_removes_unseen               tiered_losses
second_writer_ignored               tiered_second_writer
content_unchecked                   tiered_losses
foreign_claim_ignored               tiered_claims
marker_ignored                      tiered_claims

chunk_keeps_changed_rows            connect_connectors_capture_test
chunk_older_than_its_truncate       connect_connectors_capture_test
event_overtakes_whole_read          connect_connectors_capture_test
empty_last_chunk_empties_table      connect_connectors_capture_test
'
place_of() { awk -v bug="$1" '$1 == bug { print $2 }' <<< "$bugs_and_places"; }
bugs=${*:3}
bugs=${bugs:-$(awk '{ print $1 }' <<< "$bugs_and_places")}

modules=$(for bug in $bugs; do place_of "$bug"; done | grep _test | sort -u || true)
[ -f $build/build.ninja ] || cmake --preset release -B $build -DHIGHWATER_PLANTS=ON -DHIGHWATER_TESTS_BY_MODULE=ON > /dev/null
# shellcheck disable=SC2086
cmake --build $build --parallel "$(nproc)" --target highwater_sim $modules > $build/build.log 2>&1 || { tail -20 $build/build.log; exit 1; }

in_scenarios() {
  local scenario=()
  [ "$2" = all ] || scenario=(--scenario "$2")
  $build/bin/highwater_sim "${scenario[@]}" --plant "$1" --seeds "$most" --jobs "$jobs" --until-violation > $build/"$1".txt 2>&1 || true
  # Seeds end in another order than they began: what counts is the lowest that caught it.
  local seed first
  seed=$( (grep -E '^seed [0-9]+ (ended|.*violations [1-9])' $build/"$1".txt | awk '{print $2}' || true) | sort -n | head -1)
  [ -n "$seed" ] || return 1
  first=$( (grep -m1 -E '^violation|HW_CHECK|check failed|ended with' $build/"$1".txt || true) | cut -c1-110)
  echo "planted $1: caught with seed $seed of $2: $first"
}
in_tests() {
  if HIGHWATER_PLANT=$1 $build/bin/"$2" > $build/"$1".txt 2>&1; then return 1; fi
  echo "planted $1: caught by $2: $(grep -m1 'TEST CASE' $build/"$1".txt | cut -c1-110)"
}

status=0
for bug in $bugs; do
  place=$(place_of "$bug")
  case "$place" in
    '') echo "planted $bug: there is no such bug" && status=1 ;;
    *_test) in_tests "$bug" "$place" || { echo "planted $bug: NOT caught by $place"; status=1; } ;;
    *) in_scenarios "$bug" "$place" || { echo "planted $bug: NOT caught in $most seeds of $place"; status=1; } ;;
  esac
done
exit $status
