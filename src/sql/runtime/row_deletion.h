// Finds the tombstones of a DELETE. A tombstone deletes a row only with the same key bytes in the same partition, and
// other producers may use another partitioner, another schema id or other white space than INSERT does.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "sql/runtime/row_writes.h"

namespace highwater::sql {

// For each table, the offsets below which all keys are as INSERT writes them, so that a search can begin there.
// Thread-safe.
class SearchedOffsets {
 public:
  kafka::Offsets find(const std::string& table) const;
  void store(const std::string& table, kafka::Offsets offsets);

 private:
  mutable std::mutex mutex_;
  std::map<std::string, kafka::Offsets> tables_;
};

// With `searched`, it also searches the topic for the rows, which needs READ.
SqlResult<TopicWrite> find_tombstones(const DeletedKeys& deleted, const KeyPlacer& placer, Clients& clients,
                                      const RegistryPtr& registry, SearchedOffsets* searched);

}  // namespace highwater::sql
