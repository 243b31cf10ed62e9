// Turns the entries of a table's store into the rows of a PullPlan. It decodes the columns that only the result needs
// after it knows that the row is in it. For one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sql/execution/stored_columns.h"
#include "sql/execution/topology.h"
#include "sql/pull/pull_plan.h"

namespace highwater::sql {

class EntryReader {
 public:
  // The plan must outlive the object.
  EntryReader(const PullPlan& plan, const TableView& view);

  // Whether the events must be those of a raw streams::OrderedRead.
  bool is_raw() const { return tested_.has_value(); }
  // It has NULL in each column if it cannot be decoded.
  const Row& key_of(const streams::Event& event) const;
  // Returns whether the entry gives a row. An expression that fails is NULL, and sets `error`.
  streams::Result<bool> read(const streams::Event& event, Row& row, std::string& error);
  // Why a value that read() has needed is not the database's; empty if all were.
  const std::string& failure() const { return failure_; }

 private:
  streams::Result<void> read_columns(const StoredColumns& columns, const streams::Event& event);
  bool passes(const Row& readable, std::string& error);
  bool is_within_cutoff(const ScanCutoff& cutoff, const Row& readable);

  const PullPlan& plan_;
  streams::Mapper read_all_;  // unless is_raw()
  std::optional<StoredColumns> tested_;
  std::optional<StoredColumns> selected_;
  Row readable_;
  Row null_key_;
  std::string failure_;
  // Each column of the result is in one of these. A moved one has its index in readable_ too.
  std::vector<std::size_t> computed_;
  std::vector<std::pair<std::size_t, std::size_t>> moved_;
  Row first_values_;  // of the cutoff: a heap with the last in order on top
};

}  // namespace highwater::sql
