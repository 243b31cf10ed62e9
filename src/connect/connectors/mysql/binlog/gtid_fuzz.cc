// Input: a GTID set, as text or in MySQL's binary form.
#include <string>

#include "common/foundation/base/check.h"
#include "connect/connectors/mysql/binlog/gtid.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

using connect::mysql_binlog::GtidSet;

static void run(ByteView input) {
  for (const auto& set : {GtidSet::parse(as_text(input)), GtidSet::decode(as_text(input))}) {
    if (!set) continue;
    HW_CHECK(GtidSet::parse(set->text()).value() == *set);
    HW_CHECK(set->contains_all(*set));
    HW_CHECK(set->empty() || !set->domains().empty() || GtidSet::decode(set->dump_argument()).value() == *set);
  }
}

static std::vector<Input> seeds() {
  std::vector<Input> inputs;
  for (const std::string text :
       {"0-1-9,1-2-30", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-4:7", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1:tag:2-3"})
    for (const std::string& seed : {text, GtidSet::parse(text)->dump_argument()})
      inputs.emplace_back(seed.begin(), seed.end());
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
