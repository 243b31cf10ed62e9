// What makes the result of a query wrong: failed rows and values, and unreadable records. Each task keeps its own in
// its note (docs/dev/formats/sql.md), and a reader adds those of all tasks. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "serde/cdc/gap.h"

namespace highwater::sql {

struct Fault {
  // The numbers are stored.
  enum class Kind : std::uint8_t {
    rows = 0,    // a value has failed in rows that can still change, and it leaves with them
    value = 1,   // a value has failed, and no later record takes it back
    record = 2,  // an input record was unreadable, or was removed before it was read
  };

  Kind kind = Kind::value;
  std::string topic = {};  // of the input that is at fault; empty for an expression
  // A digest of the failed row, or of the key of an unreadable row, by which a later change finds it. 0 is for the
  // rest.
  std::uint64_t id = 0;
  std::int64_t rows = 0;       // negative for rows that have left
  std::uint64_t revision = 0;  // see ProcessingError
  std::string text = {};       // may quote values
  std::string place = {};      // of the input record, if that is known
  // The last of its records.
  std::string topic_id = {};
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t time_ms = 0;
};

struct Faults {
  enum class Texts : bool { omitted, stored };

  static constexpr std::size_t max_identified = 16;  // in one task
  static constexpr std::size_t max_text_bytes = 300;

  bool is_filling = false;   // the result lacks a part of the input that it must cover
  std::int64_t repairs = 0;  // counts the faults that have left, whose effect may still be on its way to the result
  std::vector<Fault> list = {};
  std::map<std::string, cdc::Replacement> replacements = {};  // by the topic of a captured table

  // These three are for the faults of one task.
  void add(Fault fault);
  // A readable record has replaced the row with this key.
  void replace_row(std::string_view topic, std::uint64_t key);
  // Drops the failed rows of steps that CREATE OR REPLACE has changed, since those compute all rows again.
  void start_revision(std::uint64_t revision);

  // The result is filling only while all tasks are, since each server ends that for its own.
  void merge(const Faults& other);
  // Those that are in force, one for each kind and topic.
  std::vector<Fault> present() const;

  // Empty if there is nothing to say. To fit, it gives up details, but no fault.
  std::string encode(std::size_t max_bytes, Texts texts) const;
  static Faults decode(std::string_view note);
};

// Never 0.
std::uint64_t fault_id(std::string_view bytes);

}  // namespace highwater::sql
