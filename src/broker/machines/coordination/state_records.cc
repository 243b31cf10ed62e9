#include "broker/machines/coordination/state_records.h"

namespace highwater::coordination {

std::int16_t record_type(ByteView key) {
  if (key.size() < 2) return -1;
  return static_cast<std::int16_t>(key[0] << 8 | key[1]);
}

}  // namespace highwater::coordination
