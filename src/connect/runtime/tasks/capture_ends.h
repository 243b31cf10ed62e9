// Decides where the topics of a source of change events end after whole transactions of its database
// (docs/dev/decisions/0046-cuts.md). Pure.
//
// The records between two boundaries form a span. A boundary is stated once its span and all earlier ones are
// acknowledged and committed, with the offsets of exactly those records. Listed ends supply what the task has not
// written. They count for the span that is open when they arrive, since they cannot include records of a later one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/runtime/tasks/table_definitions.h"
#include "serde/cdc/capture_status.h"

namespace highwater::connect {

class CaptureEnds {
 public:
  // A final `*` stands for any text. Null is empty. Another pointer means other topics.
  using Patterns = std::shared_ptr<const std::set<std::string>>;

  struct Boundary {
    std::string position = {};
    std::optional<std::int64_t> current_ms = {};  // see CaptureProgress
    std::int64_t answered = 0;                    // the same
    Patterns held = {};                           // their rows are being sent again
    SharedDefinitions definitions = {};
  };
  // With a pointer, it fits into a std::function without an allocation.
  struct Ticket {
    std::uint64_t span : 40 = 0;
    std::uint64_t topic : 24 = 0;
  };
  struct Version {
    std::int64_t span = 0;  // of the stated boundary; 0 before the first
    std::int64_t news = 0;  // rises when more than the time and the position has changed
  };
  struct Stated {
    Version version;
    Boundary boundary;
    cdc::CaptureStatement statement;  // only its topics and those that are held
  };
  // The id is empty for a topic that does not exist. Nothing stands for one that the task may not describe.
  using Listing = std::optional<cdc::PartitionEnds>;
  enum class Scope : std::uint8_t { unknown, all };

  // `captured` are the topics of the tables. Of a pattern, those count that are `written`, or that the task writes.
  void set_topics(Patterns captured, const std::set<std::string>& written);

  // -- Records. One of the next three follows each on_sending() --

  Ticket on_sending(std::string_view topic);
  void on_delivered(Ticket ticket, std::int32_t partition, std::int64_t offset);
  // The producer has not taken the record.
  void on_unsent(Ticket ticket);
  // Nothing further is stated until on_skipped() covers it.
  void on_refused(Ticket ticket);
  // In all, so many refused records are given up, and readers know of the gap.
  void on_skipped(std::int64_t count);

  // The records so far are those of whole transactions.
  void on_boundary(Boundary boundary);
  // A snapshot has begun. Its definitions count until a boundary is stated.
  void on_snapshot(SharedDefinitions definitions);
  // No Kafka transaction is open.
  void on_committed();
  // The next boundary closes it.
  std::int64_t open_span() const { return spans_.rbegin()->first; }

  // -- Listings --

  bool needs_listing() const { return !unlisted_.empty(); }
  std::set<std::string> topics_to_list(Scope scope) const;
  void on_listed(const std::string& name, Listing listing);

  // -- The result --

  // Zeros while the ends of a topic are unknown.
  Version version() const { return unknown_.empty() ? version_ : Version(); }
  std::optional<Stated> stated() const;
  const SharedDefinitions& definitions() const { return boundary_.definitions; }

 private:
  struct Topic {
    std::string name;
    cdc::PartitionEnds ends = {};  // at the stated boundary, if they are known
    bool is_captured = false;
    bool is_listed = false;
    bool is_hidden = false;    // the task may not describe it
    bool has_listing = false;  // in a span
    int misses = 0;            // of listings that lack a topic which has acknowledged records
  };
  struct Span {
    std::int64_t unanswered = 0;
    std::map<std::pair<std::uint32_t, std::int32_t>, std::int64_t> written;  // ends by topic and partition
    std::map<std::uint32_t, Listing> listed;
    Boundary boundary;
  };

  std::uint32_t index_of(std::string_view name);
  void classify(std::uint32_t index);
  void on_answered(Ticket ticket);
  void advance();
  bool apply_listing(Topic& topic, const Listing& listing);

  Patterns captured_;
  std::vector<Topic> topics_;
  std::map<std::string, std::uint32_t, std::less<>> indexes_;
  std::uint32_t last_index_ = 0;
  std::set<std::uint32_t> unknown_;   // captured topics whose ends need a listing
  std::set<std::uint32_t> unlisted_;  // those of them that have none in a span
  // The last one is open. Each other one has unanswered records, or precedes the open one or such a span.
  std::map<std::int64_t, Span> spans_{{1, {}}};
  std::int64_t committed_ = 0;  // the spans up to this one
  std::int64_t refused_ = 0;
  std::int64_t skipped_ = 0;
  Version version_;
  Boundary boundary_;
};

}  // namespace highwater::connect
