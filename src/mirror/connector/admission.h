// Decides whether source topics may be mirrored: a target topic must be empty or begin like the source's, no loop may
// close, and the mirror must have its rights on both sides. Writes nothing. All calls block.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "mirror/clusters/topics.h"
#include "mirror/connector/diverged_tail.h"
#include "mirror/connector/options.h"

namespace highwater::connect::offset_mirror {

struct Admitted {
  mirroring::FoundTopic source;
  kafka::Settings settings;   // of the source; for a new topic, without most defaults
  kafka::Settings defaults;   // those that `settings` lacks
  bool exists = false;        // on the target
  bool is_initial = false;    // the source had it when the mirror was created
  int lookups = 0;            // that have not found it on the target
  bool is_continued = false;  // the target has records of it
  std::optional<DivergedTail> tail;
  bool is_cut = false;  // that tail is gone
};

// The refusal of a topic whose records were compared, which is too costly to repeat at each discovery.
struct ComparedTopic {
  std::string source_id, target_id, refusal;
  Instant until;
};

struct Candidates {
  mirroring::FoundTopics source;  // the topics in question
  mirroring::FoundTopics target;  // at least those of them that exist
  std::string owner;              // the value of highwater.mirror
  std::optional<std::int16_t> replicas;
  bool is_first = false;  // then a topic that cannot be compared now fails the call, and is not refused
  bool may_set_aside = false;
  bool follows_settings = true;
  std::set<std::string> diverged;                            // topics of this mirror that are compared again
  std::map<std::string, ComparedTopic>* compared = nullptr;  // the caller keeps it between calls
};

// Each refusal is a sentence.
TaskResult<std::map<std::string, Result<Admitted>>> admit(mirroring::Clusters& clusters, mirror::CopierThread& copier,
                                                          const Candidates& candidates, const Ends& continue_at);

// Marks the defaults that decide which records are kept or accepted as the topic's own, so that they are copied.
void pin_defaults(kafka::Settings& source);
// The value of highwater.mirror; empty if there is none.
std::string owner_of(const kafka::Settings& settings);

}  // namespace highwater::connect::offset_mirror
