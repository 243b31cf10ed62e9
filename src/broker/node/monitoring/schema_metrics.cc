#include "broker/node/monitoring/node_metrics.h"

namespace highwater::node::monitoring {

void write_schema_metrics(const SchemaSample& schemas, Report& out) {
  out.counter("highwater_schema_rejected_records_total", "Records without a registered schema id.")
      .add(schemas.rejected_records);
  out.counter("highwater_schema_deferred_batches_total",
              "Batches that got a retriable error because a schema lookup did not complete.")
      .add(schemas.deferred_batches);
  out.counter("highwater_schema_lookups_total", "Lookups in the Schema Registry.").add(schemas.lookups);
  out.counter("highwater_schema_lookup_failures_total", "Lookups that the Schema Registry did not answer.")
      .add(schemas.failed_lookups);
  out.gauge("highwater_schema_cache_entries", "Cached results of Schema Registry lookups.").add(schemas.cache_entries);
}

}  // namespace highwater::node::monitoring
