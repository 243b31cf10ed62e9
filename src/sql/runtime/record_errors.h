// Counts the entries of one query's processing log for its status.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/mutex.h"
#include "common/io/linux/clock.h"
#include "sql/execution/processing_log.h"

namespace highwater::sql {

struct RecordErrors {
  std::uint64_t unreadable = 0;     // input records that were skipped
  std::uint64_t unwritable = 0;     // results that were skipped
  std::uint64_t failed_values = 0;  // that became NULL
  std::string last_text;
  std::int64_t last_time_ms = 0;
};

// Thread-safe.
class RecordErrorCounter {
 public:
  // The result passes each entry on. It may outlive this object.
  ProcessingLog counting(ProcessingLog log) const {
    return [shared = shared_, next = std::move(log)](const ProcessingError& error) {
      if (!error.is_fatal) shared->add(error);
      if (error.span != ProcessingError::Span::ends) next(error);
    };
  }
  // For a record that was skipped for its NULL key. `place` may be empty.
  void add_keyless(std::string_view place) const { shared_->add_keyless(place); }
  RecordErrors get() const { return shared_->get(); }

 private:
  struct Shared {
    void add(const ProcessingError& error) {
      using Kind = ProcessingError::Kind;
      constexpr std::size_t max_text_bytes = 2'000;
      if (error.span == ProcessingError::Span::ends) return;
      const MutexLock lock(mutex);
      if (error.kind == Kind::deserialization) ++errors.unreadable;
      if (error.kind == Kind::production || error.kind == Kind::serialization) ++errors.unwritable;
      if (error.is_of_value) ++errors.failed_values;
      errors.last_text = error.text.substr(0, max_text_bytes);
      errors.last_time_ms = io::read_wall().ms;
      explains_drop = error.kind == Kind::processing && !error.is_of_value;
    }
    void add_keyless(std::string_view place) {
      const MutexLock lock(mutex);
      if (!std::exchange(explains_drop, false)) errors.last_text = "A record without a key was skipped.";
      errors.last_text += place;
      errors.last_time_ms = io::read_wall().ms;
    }
    RecordErrors get() {
      const MutexLock lock(mutex);
      return errors;
    }

    Mutex mutex;
    RecordErrors errors HW_GUARDED_BY(mutex);
    bool explains_drop HW_GUARDED_BY(mutex) = false;  // the last entry says why the key is NULL
  };

  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace highwater::sql
