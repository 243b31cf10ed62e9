// Decides whether source topics may be mirrored: they must not meet other data or close a loop, and the mirror must
// have its rights on both sides. Writes nothing. All calls block.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "mirror/clusters/topics.h"
#include "mirror/connector/options.h"

namespace highwater::connect::offset_mirror {

struct Admitted {
  mirroring::FoundTopic source;
  kafka::Settings settings;  // of the source, without most defaults
  bool exists = false;       // on the target
  bool is_initial = false;   // the source had it when the mirror was created
  int lookups = 0;           // that have not found it on the target
};

struct Candidates {
  mirroring::FoundTopics source;  // the topics in question
  mirroring::FoundTopics target;  // at least those of them that exist
  std::string owner;              // the value of highwater.mirror
  std::optional<std::int16_t> replicas;
};

// Each refusal is a sentence.
TaskResult<std::map<std::string, Result<Admitted>>> admit(mirroring::Clusters& clusters, const Candidates& candidates,
                                                          const Ends& continue_at);

// Settings that describe one cluster's brokers or storage, and are never copied.
bool is_local_setting(const std::string& key);
// Marks the defaults that decide which records are kept or accepted as the topic's own, so that they are copied.
void pin_defaults(kafka::Settings& source);
// The value of highwater.mirror; empty if there is none.
std::string owner_of(const kafka::Settings& settings);

}  // namespace highwater::connect::offset_mirror
