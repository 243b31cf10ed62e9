// The changes of one commit: the last one for each key. A commit deletes all these keys with equality deletes, which
// apply to earlier snapshots only, and adds the rows. So no key needs a position delete, or a look at the table.
// A large commit looks all the same, because readers would pay for each key of an initial load until a compaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "connect/connectors/iceberg/sink/append.h"
#include "connect/connectors/iceberg/table/key_columns.h"
#include "connect/connectors/origins/origin.h"
#include "connect/connectors/table_copy/row_change.h"

namespace highwater::connect::iceberg {

// How the rows of a table are deleted.
struct DeleteLayout {
  DeleteLayout(KeyColumns columns, RowOptions options, FileLayout layout);

  // The table's own spec if the key determines the partition, and no file has another spec. Otherwise one without
  // fields, whose deletes apply to all partitions; nothing if the table has none.
  static std::optional<PartitionSpec> spec_for(const TableMetadata& table, const KeyColumns& columns);

  KeyColumns key;
  RowConverter converter;  // takes the key's fields from a record, and ignores the others
  std::shared_ptr<const FileLayout> files;
};

// The column that has a row's origin and the times of its change, and its values.
Field origin_column();
bool is_origin_column(const Field& column);
origins::Origin origin_in(const Value& cell);

class Changes {
 public:
  // `table`, `rows` and `usage` outlive it. Origins count only with `origin_column`, the index of the one that has
  // them.
  Changes(CatalogTable& table, DataFiles& rows, std::shared_ptr<const DeleteLayout> layout, Usage& usage,
          std::optional<std::size_t> origin_column);
  Changes(const Changes&) = delete;
  ~Changes() { usage_.bytes -= bytes_; }

  // The `unchanged` top-level columns keep the values that the key has.
  void upsert(const Value& key, Value row, std::vector<std::size_t> unchanged, const origins::Origin& origin,
              const Record& record);
  void remove(const Value& key, const origins::Origin& origin);
  void truncate();
  // Of a truncate event that is a removal: deletes the rows before it that lack values. Returns whether there were any.
  bool remove_lacking(const Record& truncate, std::span<const std::int64_t> boundary);

  bool truncates() const { return truncates_; }
  // Reads the unchanged values from the branch. Returns the name of a column whose row the table lacks, if there is
  // one.
  TaskResult<std::optional<std::string>> fill_unchanged(const std::string& branch);
  // Drops the changes that may not touch another origin's stored row, or lets them change only its rival. `on_delete`
  // gets each delete that does not simply remove its row.
  using OnDelete = std::function<void(origins::Deletion)>;
  TaskResult<> keep_rows_of_others(const std::string& branch, const origins::TableOrigins& table,
                                   const OnDelete& on_delete);
  // Whether that has made it write stored rows again.
  bool amends() const { return amended_ > 0; }
  // After that: whether a stored row has since changed so that the files are wrong for it. `head` is the branch's.
  TaskResult<bool> touches_rows_of_others(const std::string& branch, std::optional<std::int64_t> head);
  std::int64_t size() const { return std::ssize(changes_); }
  // Before write(): reads all keys of the branch, unless it has more deletes than that. An error has no effect.
  void find_replaced_files(const std::string& branch, std::int64_t max_deletes);
  // Once no value is lacking: appends to the data files, and stores the delete files. Only repetitions of it may
  // follow.
  TaskResult<Append::Deletes> write(const std::string& branch);
  const DeleteLayout& layout() const { return *layout_; }

 private:
  // What a key's changes do to its stored row.
  struct Verdict {
    bool applies = true;
    origins::Deletion deletion = origins::Deletion::removes;
    std::string displaced;                   // for the new row, or the amended one
    std::optional<std::int64_t> amended_us;  // Origin::sent_us of a row that stays, but with another rival

    bool operator==(const Verdict&) const = default;
  };
  // Of a key, in this commit.
  struct Origins {
    std::optional<origins::Origin> writer;  // of its row, unless that was deleted
    std::vector<origins::Origin> deleters;  // each with the time of its row, if that is in this commit
    std::int64_t first_sent_us = 0;         // of the writer's changes
    Verdict verdict;                        // with which the files were written
    std::string rival;  // of a row that this commit has written and deleted, until it changes that too
  };
  struct Change {
    Value row;  // null for a delete
    std::vector<std::size_t> unchanged;
    bool is_new = false;                             // the key has no stored row from which `unchanged` could come
    bool is_stored = false;                          // in searched_snapshot_
    std::shared_ptr<Origins> origins;                // null without the column
    std::shared_ptr<const table_copy::Place> place;  // only with `unchanged`
  };
  struct Entry {
    Value partition, key;
    Value row;  // of a delete file, the key again
  };
  using Pending = std::vector<Entry>;

  void store(const Value& key, Change change);
  TaskResult<> read_unchanged(const std::string& branch, std::vector<std::size_t> columns);
  Verdict judge(const Origins& known, origins::Origin owner) const;
  TaskResult<> amend_rows(const std::string& branch);
  // Visits the stored rows of conditional_.
  TaskResult<> visit_owners(
      const std::string& branch,
      const std::function<void(const Value& key, Origins& known, const origins::Origin& owner)>& visit);
  void find_stored_keys(const std::string& branch);
  Result<void> sort();
  static TaskResult<> write(Pending& pending, DataFiles& files);

  CatalogTable& table_;
  DataFiles& rows_;
  std::shared_ptr<const DeleteLayout> layout_;
  Usage& usage_;
  std::size_t bytes_ = 0;  // our share of usage_.bytes
  bool truncates_ = false;
  std::unordered_map<Value, Change, serde::ValueHash> changes_;  // by key; write() moves them to the next three
  Pending new_rows_, old_keys_, stored_keys_;                    // the next one is the last
  DataFiles deletes_, stored_deletes_;                           // of old_keys_ and stored_keys_
  std::optional<std::int64_t> searched_snapshot_;
  Append::Replaced replaced_;
  std::optional<std::size_t> origin_column_;
  std::unordered_map<Value, std::shared_ptr<Origins>, serde::ValueHash> conditional_;  // of changes_
  origins::TableOrigins table_origins_;
  std::optional<std::int64_t> checked_snapshot_;  // for those
  std::size_t amended_ = 0;                       // of those
};

}  // namespace highwater::connect::iceberg
