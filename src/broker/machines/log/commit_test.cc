#include "broker/machines/log/commit.h"

#include <doctest/doctest.h>

namespace highwater::log {
namespace {

void write_up_to(Commit& commit, Offset end) {
  if (commit.is_idle()) commit.begin();
  commit.begin_writing();
  CHECK(commit.allowed_ahead() == WriteAhead::none);
  commit.on_written(end);
  commit.end_step();
}

void journal_up_to(Commit& commit, Offset end) {
  write_up_to(commit, end);
  commit.begin_journaling(WriteAhead::none);
  commit.on_journaled();
}

TEST_CASE("neither a sync nor a journal entry covers what is written while it runs") {
  for (const bool is_sync : {false, true}) {
    Commit commit;
    write_up_to(commit, 10);
    is_sync ? commit.begin_syncing(WriteAhead::small) : commit.begin_journaling(WriteAhead::small);
    commit.begin_write_ahead();
    CHECK(commit.allowed_ahead() == WriteAhead::none);
    commit.on_written(20);
    commit.end_write_ahead();
    CHECK(commit.allowed_ahead() == WriteAhead::small);
    is_sync ? commit.on_synced() : commit.on_journaled();
    CHECK(commit.durable_end() == 10);
    CHECK(commit.synced_end() == (is_sync ? 10 : 0));
    commit.begin_syncing(WriteAhead::none);
    commit.end_step();  // it has failed
    CHECK(commit.durable_end() == 10);
  }
}

TEST_CASE("a sync in the background frees only the entries before it, and keeps a later request") {
  for (const bool succeeds : {false, true}) {
    Commit commit;
    journal_up_to(commit, 10);
    commit.request_sync(SyncRequest::journal);
    commit.request_sync(SyncRequest::idle_file);
    CHECK(commit.begin_background_sync() == SyncRequest::journal);
    journal_up_to(commit, 20);
    commit.request_sync(SyncRequest::idle_file);
    CHECK_FALSE(commit.may_sync_in_background());
    succeeds ? commit.on_background_synced() : commit.on_background_sync_failed();
    CHECK(commit.synced_end() == (succeeds ? 10 : 0));
    CHECK(commit.durable_end() == 20);
    CHECK(commit.may_sync_in_background());
  }
}

TEST_CASE("flush.ms is due for the writes before its timer, as far as they still exist") {
  Commit commit;
  write_up_to(commit, 10);
  CHECK(commit.needs_flush_timer());
  commit.on_flush_timer();
  CHECK((commit.is_flush_overdue() && !commit.needs_flush_timer()));
  commit.on_truncated(5);
  commit.on_synced_behind(10);
  CHECK(commit.durable_end() == 5);
  CHECK_FALSE(commit.is_flush_overdue());
}

}  // namespace
}  // namespace highwater::log
