// Tells the reader of a query that its answer depends on text that the database compares differently, on an
// unknown label of an enum,  or on a column whose events lack something. Thread-safe.
#pragma once

#include <map>
#include <string>

#include "common/foundation/base/mutex.h"
#include "sql/plan/text_dependence.h"
#include "sql/runtime/command_log.h"

namespace highwater::sql {

struct Session;

class TextWarnings {
 public:
  // Sentences in ASCII, or nothing.
  std::string of(const Session& session, const Query& query);

 private:
  TextDependencePtr of_source(const LogState& state, const std::string& name, int depth) HW_REQUIRES(mutex_);

  Mutex mutex_;
  std::int64_t sequence_ HW_GUARDED_BY(mutex_) = -1;                        // of the command that these follow from:
  std::map<std::string, TextDependencePtr> sources_ HW_GUARDED_BY(mutex_);  // null without captured columns
};

}  // namespace highwater::sql
