// Compares one copy with its source tables while both are written; see docs/connect/connector-verify.md. It does no I/O
// of its own.
//
// A first pass over both ends fills a DifferenceFilter, and a second one collects the rows that differ. Those may only
// be late. A row is reported if it still differs after the pipeline has delivered everything that the source had when
// the row was read, and if the topic has had no record with its key since before that reading.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/verify/comparison/pace.h"
#include "connect/verify/comparison/plan.h"

namespace highwater::connect::comparison {

// The connectors and topics between the tables and their copy. After a retriable error, the calls start again.
class Route {
 public:
  virtual ~Route() = default;

  // From the present definitions of the tables.
  virtual TaskResult<Plan> plan() = 0;
  // Notes the ends of the topics.
  virtual TaskResult<> watch() = 0;
  // Gives the keys of the records that were written since watch(), as in Row::key. False if some cannot be told.
  virtual TaskResult<bool> changed_keys(const std::function<void(const std::string&)>& on_key) = 0;
  // Notes the positions of the sources.
  virtual TaskResult<> mark() = 0;
  // What has yet to pass those positions, in words that change with its progress. Empty once the copy has everything
  // before them. It fails if waiting cannot help.
  virtual TaskResult<std::string> obstacle() = 0;
  // Called when the copy has rows that its sources lack. True if other sinks write it too, and plan() now says so.
  virtual bool find_other_writers() = 0;
};

struct Settings {
  std::set<std::string> skipped_columns;
  Milliseconds timeout{900'000};  // of a wait without progress, and of an outage
  std::size_t filter_sums = 3 << 19;
  std::size_t suspect_bytes = 40 << 20;   // beyond it, the differing rows are examined in parts
  std::optional<std::size_t> kept_bytes;  // for the keys in Outcome::differences, if those are wanted
};

// A difference outweighs what is unknown.
enum class Verdict : std::uint8_t { equal, unknown, different };

// The rows that differ, for a repair. Keys are as in Row::key.
struct Differences {
  static constexpr std::size_t max_keys = 5000;  // of one source

  // Those that one source has.
  struct Rows {
    std::uint64_t missing = 0;
    std::uint64_t changed = 0;
    std::vector<std::string> keys;

    bool has_all_keys() const { return keys.size() == missing + changed; }
  };
  // One that only the copy has.
  struct Extra {
    std::string key;
    std::uint64_t digest = 0;
    std::vector<std::uint32_t> column_digests;  // none if several rows have the key
  };

  Plan plan;                  // empty without differences
  std::vector<Rows> sources;  // as in the plan
  std::vector<Extra> extra;
  std::uint64_t extra_count = 0;  // with those that did not fit
  std::uint64_t ambiguous = 0;    // keys that several source rows have
  std::size_t bytes = 0;
};

struct Outcome {
  static constexpr std::size_t max_findings = 100;

  Verdict verdict = Verdict::equal;
  std::uint64_t checked = 0;    // rows of the source
  std::uint64_t lag = 0;        // rows that changed whenever they were compared
  std::uint64_t different = 0;  // rows, without the repaired ones
  std::uint64_t repaired = 0;
  std::vector<std::string> notes;     // about the whole table
  std::vector<std::string> findings;  // one for each row
  std::vector<std::string> finding_keys;
  std::uint64_t more_findings = 0;
  bool is_complete = false;  // all rows were examined
  bool awaits_rows = false;  // a repair has yet to send all of them, although they may be equal
  Differences differences;

  void note(Verdict found, std::string text);
};

Outcome compare(Route& route, Pace& pace, const Settings& settings);

}  // namespace highwater::connect::comparison
