// The part of batch validation that concerns schema ids: it lists the distinct ids of a batch, and finds the records
// that have none or one that the caller has refused.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "common/protocol/records/schema_id.h"

namespace highwater::records {

// Distinct ids in one batch.
inline constexpr std::size_t batch_schemas_max = 500;

struct RefusedSchema {
  SchemaUse use;
  std::string reason;
};

struct SchemaTerms {
  bool checks_keys = false;
  bool checks_values = false;
  std::span<const RefusedSchema> refused = {};  // outlives the validation

  bool checks_any() const { return checks_keys || checks_values; }
};

class SchemaCollector {
 public:
  explicit SchemaCollector(const SchemaTerms& terms) : terms_(terms) {}

  // Returns false if the record is to be rejected.
  bool add(const RecordSchemaIds& ids) {
    return (!terms_.checks_keys || add(RecordField::key, ids.of(RecordField::key))) &&
           (!terms_.checks_values || add(RecordField::value, ids.of(RecordField::value)));
  }
  // Why add() has returned false.
  const std::string& reason() const { return reason_; }
  std::vector<SchemaUse> take();

 private:
  bool add(RecordField field, const SchemaId& id) {
    return id == last_[static_cast<std::size_t>(field)] || add_other({field, id});
  }
  bool add_other(const SchemaUse& use);

  SchemaTerms terms_;
  std::array<SchemaId, 2> last_;  // by field: one that has passed
  std::vector<SchemaUse> uses_;   // sorted
  std::string reason_;
};

}  // namespace highwater::records
