// Notices that the database has changed the type of a captured column, by comparing the first events of each table's
// topic with the last ones, which it samples every few seconds. If those show labels that ALTER TYPE has added to an
// enum, it appends a command that gives them to the table, and Replacements renews its readers. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/persistent_queries.h"

namespace highwater::sql {

// Types that give the same answers, such as int and bigint, are one.
enum class WrittenType : std::uint8_t;

class CaptureTypeWatch {
 public:
  CaptureTypeWatch(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries, ClientsPtr clients,
                   Logger log);

  void stop();
  // The name of the present type, if earlier events had the column's type and the last ones do not; otherwise nothing.
  std::string_view new_type_of(const std::string& topic, const Column& column) const;

 private:
  struct History {
    std::set<WrittenType> seen;
    WrittenType latest{};
    std::int64_t timestamp = 0;  // of `latest`
  };
  struct Sampled {
    SourcePtr table;  // and the ends of its topic, at the last complete sample
    std::vector<std::int64_t> ends;
    std::string failure;  // of the last attempt
    Instant due;
  };

  kafka::Milliseconds step();
  SqlResult<void> sample(const SourcePtr& source, const Engine& engine, Sampled& sampled);
  SqlResult<void> add_types(const SourcePtr& table, const Columns& sampled);
  const History* history_of(const std::string& topic, const std::string& column) const HW_REQUIRES(mutex_);

  const ServerSettings& settings_;
  CommandLog& commands_;
  ClientsPtr clients_;
  Logger log_;
  std::atomic<bool> is_stopping_ = false;
  std::map<std::string, Sampled> sampled_;  // only for the task; by table

  mutable Mutex mutex_;
  // By topic and column, in upper case.
  std::map<std::string, std::map<std::string, History>> histories_ HW_GUARDED_BY(mutex_);
  kafka::Task task_;
};

}  // namespace highwater::sql
