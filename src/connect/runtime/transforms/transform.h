// Single message transforms and predicates. Each task creates its own instances and calls them from one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "common/foundation/base/log.h"
#include "connect/api/config.h"
#include "connect/api/record.h"

namespace highwater::connect {

enum class Verdict : std::uint8_t { keep, drop };

class Transform {
 public:
  virtual ~Transform() = default;
  // Changes the record in place, except for Record::origin. After a failure, errors.tolerance decides, and the worker
  // adds the record's position to the message. The message should quote no value of the record.
  virtual Result<Verdict> apply(Record& record) = 0;
  // The task's log, which outlives every call of apply().
  virtual void use_log(const Logger& /*log*/) {}
};

class Predicate {
 public:
  virtual ~Predicate() = default;
  virtual Result<bool> test(const Record& record) = 0;
};

template <class Instance>
struct StepClass {
  std::string_view name;        // the Java class, as in "org.apache.kafka.connect.transforms.Cast$Value"
  std::vector<ConfigKey> keys;  // without type, predicate and negate
  // Called if each key is valid, also for validation. Reports bad values through Config::reject(), and may then return
  // null. The instance must not keep a reference to the Config.
  std::unique_ptr<Instance> (*create)(Config& config) = nullptr;
  // Optional: as ConnectorClass::former_defaults, with the keys of this step.
  Properties (*former_defaults)(const Properties& given) = nullptr;
};
using TransformClass = StepClass<Transform>;
using PredicateClass = StepClass<Predicate>;

const std::vector<TransformClass>& transform_classes();
const std::vector<PredicateClass>& predicate_classes();

}  // namespace highwater::connect
