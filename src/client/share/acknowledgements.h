// The acknowledgements of one partition, as runs of offsets in the order that brokers require.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::client {

// The numbers are those of the protocol. A gap is an acquired offset without a record.
enum class AcknowledgeType : std::int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

class Acknowledgements {
 public:
  struct Run {
    Offset last = 0;
    AcknowledgeType type = AcknowledgeType::accept;

    bool operator==(const Run&) const = default;
  };
  using Runs = std::map<Offset, Run>;  // by first offset

  // The offsets must be new. Adjacent runs of one type are joined.
  void add(Offset first, Offset last, AcknowledgeType type);
  void add(const Acknowledgements& other);
  bool overlaps(Offset first, Offset last) const;
  bool overlaps(const Acknowledgements& other) const;
  bool has(AcknowledgeType type) const;
  const Runs& runs() const { return runs_; }

 private:
  Runs runs_;
};

}  // namespace highwater::client
