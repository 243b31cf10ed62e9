// Apache Iceberg's sink connector, for a REST catalog.
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/sink/options.h"
#include "connect/connectors/iceberg/sink/rest_catalog.h"
#include "connect/connectors/iceberg/sink/sink.h"
#include "connect/connectors/table_copy/settings.h"

namespace highwater::connect {
namespace {

TaskResult<std::unique_ptr<SinkTask>> start_iceberg(const Config& config, SinkContext& context) {
  HW_ASSIGN(auto catalog, iceberg::open_rest_catalog(config, context));
  return iceberg::make_sink(config, dynamic_cast<TableSinkContext&>(context), std::move(catalog));
}

// With more partitions, a key's new changes could overtake those that still wait in its old partition.
OffsetUse iceberg_offset_use(const Config& config) {
  return iceberg::is_change_mode(config) ? OffsetUse{order_of_changes, true} : OffsetUse{};
}

}  // namespace

void add_iceberg_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "org.apache.iceberg.connect.IcebergSinkConnector",
                     .task_class = "org.apache.iceberg.connect.IcebergSinkTask",
                     .keys = iceberg::sink_keys(),
                     .validate = iceberg::validate_sink,
                     .start_sink = start_iceberg,
                     .offset_use = iceberg_offset_use,
                     .former_defaults = table_copy::former_defaults,
                     .keeps_microseconds = true});
  ConnectorClass tabular = classes.back();
  tabular.name = "io.tabular.iceberg.connect.IcebergSinkConnector";
  tabular.task_class = "io.tabular.iceberg.connect.IcebergSinkTask";
  classes.push_back(std::move(tabular));
}

}  // namespace highwater::connect
