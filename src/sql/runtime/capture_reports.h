// Decides from the records of one status topic why the events in a topic may lag behind their database, which gaps
// they have, and who states where their transactions end. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/time.h"
#include "serde/cdc/capture_status.h"
#include "serde/cdc/gap.h"
#include "sql/engine/table_following.h"

namespace highwater::sql {

struct CaptureTrouble {
  enum class Cause : std::uint8_t { state, silent, uncaptured };

  std::string connector;
  Cause cause = Cause::state;
  cdc::CaptureState state = cdc::CaptureState::current;
  std::int64_t since_ms = 0;
  bool was_table = false;  // for `uncaptured`: the topic is known to have had a table
  cdc::ReplicaState replica = cdc::ReplicaState::current;

  // Whether the connector has left the topic or no worker reports on it, so that another writer may have taken over.
  bool is_unattended() const {
    return cause == Cause::silent || cause == Cause::uncaptured || state == cdc::CaptureState::deleted;
  }
  // Follows the connector's name.
  std::string predicate(std::string_view table) const;
};

struct ConnectorGap {
  std::string connector;
  cdc::Gap gap;

  bool operator==(const ConnectorGap&) const = default;
};

// The latest statement of a connector. Times are this server's wall clock, and 0 if they are unknown.
struct KeptStatement {
  cdc::CaptureStatement statement;
  std::int64_t written_ms = 0;  // by the worker's clock, so the same on all servers
  std::int64_t as_of_ms = 0;
  std::int64_t held_as_of_ms = 0;  // of the topics that are held
  std::int64_t answered = -1;      // the highest so far
};

class CaptureReports {
 public:
  static constexpr Duration silence_limit = Duration::from_ms(5 * cdc::status_interval_ms);
  static constexpr std::size_t max_connectors = 10'000;
  static constexpr std::size_t max_bytes = 16 << 20;  // of the kept records, since a team may write its topic
  static constexpr std::size_t max_definition_bytes = 64 << 20;

  // `heard` is when the record counts as written, so that later ones do not depend on the worker's clock. Returns
  // whether it says something new.
  bool add(std::string_view key, std::optional<std::string_view> value, std::int64_t timestamp_ms, Instant heard);

  // Nothing stands for a tombstone. Returns whether it has other topics than the one before.
  bool add_statement(const std::string& id, std::optional<cdc::CaptureStatement> statement, std::size_t bytes,
                     std::int64_t written_ms);

  // Null unless a connector that speaks for the topic has stated it.
  DefinitionPtr definition_of(const std::string& topic, Instant now) const;
  std::vector<std::string> described_topics() const;

  bool covers(const std::string& topic) const { return !writers_of(topic).empty(); }
  std::optional<CaptureTrouble> trouble_of(const std::string& topic, Instant now) const;
  // Of the connectors that speak for the topic, and those that a deleted connector has left in it.
  std::vector<ConnectorGap> gaps_of(const std::string& topic, Instant now) const;
  // Whether a worker still reports on one of the topic's connectors.
  bool is_attended(const std::string& topic, Instant now) const;
  // The ids of the connectors that state the topic's ends, or will once they run. Empty if a writer does not.
  std::vector<std::string> staters_of(const std::string& topic, Instant now) const;
  // The id that their statements have for the topic; empty if they have none.
  std::string stated_id_of(const std::string& topic, Instant now) const;
  // Whether a connector of the topic reports, but is unable to state its ends.
  bool has_plain_writer(const std::string& topic, Instant now) const;
  // Whether a worker still reports on the connector, and writes its statements here.
  bool gets_statements(const std::string& id, Instant now) const;
  const KeptStatement* statement_of(const std::string& id) const;
  // Each with those of its topics for which its connector still speaks.
  std::map<std::string, cdc::CaptureStatement> valid_statements(Instant now) const;

 private:
  struct Connector {
    std::string id;
    std::optional<KeptStatement> stated;
    std::optional<cdc::CaptureStatus> status;
    cdc::CaptureOutputs outputs;
    std::vector<cdc::Gap> gaps;
    std::int64_t timestamp_ms = 0;  // of the status
    Instant heard;
    std::size_t status_bytes = 0;
    std::size_t outputs_bytes = 0;
    std::size_t gaps_bytes = 0;
    std::size_t statement_bytes = 0;

    std::int64_t left_ms(const std::string& topic) const;
    bool omits(const std::string& topic) const;
    bool is_deleted() const { return status && status->state == cdc::CaptureState::deleted; }
    bool is_attended(Instant now) const { return !is_deleted() && now - heard < silence_limit; }
  };

  struct Speakers {
    std::vector<const Connector*> writers;
    const Connector* leaver = nullptr;  // if it is among them, it no longer captures into the topic
  };

  bool add_writer(std::string_view topic, std::optional<std::string_view> id);
  bool add_definition(const std::string& topic, std::optional<std::string_view> value, std::int64_t timestamp_ms);
  const Connector* last_writer(const std::string& topic) const;
  // Those that capture into the topic, have written it, or have its prefix. Each has a status.
  std::vector<const Connector*> writers_of(const std::string& topic) const;
  // Those of them that no other one has succeeded.
  Speakers speakers_for(const std::string& topic, Instant now) const;

  std::map<std::string, Connector, std::less<>> connectors_;  // by id
  std::map<std::string, std::string, std::less<>> writers_;   // the last connector's id, by topic
  std::size_t bytes_ = 0;
  std::map<std::string, std::pair<DefinitionPtr, std::size_t>> definitions_;  // by topic, with the record's size
  std::size_t definition_bytes_ = 0;
};

}  // namespace highwater::sql
