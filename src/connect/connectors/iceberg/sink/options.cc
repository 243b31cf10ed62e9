#include "connect/connectors/iceberg/sink/options.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "common/foundation/regex/regex.h"
#include "connect/connectors/iceberg/sink/file_layout.h"
#include "connect/connectors/iceberg/sink/request_signer.h"
#include "connect/connectors/table_copy/settings.h"
#include "connect/connectors/web/client/target.h"
#include "serde/cdc/placeholder.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::string_view table_prefix = "iceberg.table.";
constexpr std::string_view write_prefix = "iceberg.tables.write-props.";
constexpr std::string_view create_prefix = "iceberg.tables.auto-create-props.";
constexpr const char* route_key = "iceberg.tables.route-field";
constexpr const char* dynamic_key = "iceberg.tables.dynamic-enabled";
constexpr const char* number_key = "highwater.iceberg.number.type";
constexpr const char* decimal_key = "highwater.iceberg.variable.decimal.type";
constexpr std::string_view only_rest = "Only a REST catalog is supported";

void add_table_keys(std::vector<ConfigKey>& keys) {
  using enum KeyType;
  keys.insert(
      keys.end(),
      {{"iceberg.tables", list, unset, "The tables, each as NAMESPACE.TABLE."},
       {dynamic_key, boolean, "false", "Take the table name from the route field, not from iceberg.tables."},
       {route_key, string, unset, "The field of the value that selects the tables."},
       {"iceberg.tables.default-commit-branch", string, unset, "The branch to append to; default: main."},
       {"iceberg.tables.default-id-columns", list, unset, "The columns that identify a row."},
       {"iceberg.tables.default-partition-by", string, unset, "Partition spec of new tables, as in day(time)."},
       {"iceberg.tables.auto-create-enabled", boolean, "false", "Create missing tables and namespaces."},
       {"iceberg.tables.evolve-schema-enabled", boolean, "false",
        "Add columns and widen column types to fit the records."},
       {"iceberg.tables.schema-force-optional", boolean, "false", "Make all new columns optional."},
       {"iceberg.tables.schema-case-insensitive", boolean, "false", "Match fields to columns case-insensitively."},
       {create_prefix, string, unset, "Properties of new tables."},
       {write_prefix, string, unset, "Override the tables' properties for writing."},
       {table_prefix, string, unset, "NAME.route-regex, NAME.partition-by, NAME.commit-branch and NAME.id-columns."},
       {"iceberg.control.commit.interval-ms", int32, "300000", "Interval between table commits."},
       {"highwater.iceberg.buffer.bytes", int32, "67108864", "Memory for the open files of a task.", "", 1 << 20,
        1 << 30},
       {"highwater.iceberg.unknown.fields", string, "fail", "Action for a field with no column.", "fail,ignore"},
       {"highwater.iceberg.unrouted.records", string, "fail", "Action for a record that is not routed to any table.",
        "fail,ignore"},
       {number_key, string, unset, "The type of new columns for numbers without a schema: double or decimal(P, S)."},
       {decimal_key, string, "decimal(38, 18)", "The type of new columns for Debezium's VariableScaleDecimal."},
       {"highwater.iceberg.time.type", string, "time", "The type of new columns for a time of day.", "time,long"},
       {"highwater.iceberg.expired.commits", string, "check",
        "Action if the snapshot of the connector's last commit has expired: check looks for signs of a rollback; trust "
        "assumes that there was none.",
        "check,trust"}});
  add_unused_keys(
      keys,
      {"iceberg.control.topic", "iceberg.control.group-id-prefix", "iceberg.control.commit.timeout-ms",
       "iceberg.control.commit.threads", "iceberg.control.commit.max-consecutive-failures", "iceberg.connect.group-id",
       "iceberg.coordinator.", "iceberg.kafka.", "iceberg.coordinator-executor-keep-alive-timeout-ms"},
      "Each task commits for itself, without a coordinator or a control topic.");
  add_refused_keys(keys, {"iceberg.hadoop.", "iceberg.hadoop-conf-dir"}, "Use the keys under iceberg.catalog.s3.");
}

void add_change_keys(std::vector<ConfigKey>& keys) {
  using enum KeyType;
  keys.insert(
      keys.end(),
      {{"iceberg.tables.upsert-mode-enabled", boolean, "false", "Keep one row for each key; a tombstone deletes it."},
       {"iceberg.tables.cdc-field", string, unset, "Field with the operation (I, U or D); enables upsert mode."},
       older_key("iceberg.tables.cdcField", "iceberg.tables.cdc-field"),
       older_key("iceberg.tables.upsertModeEnabled", "iceberg.tables.upsert-mode-enabled"),
       {"unavailable.value.placeholder", string, cdc::default_placeholder,
        "Placeholder that the source sends for an unchanged PostgreSQL TOAST value."},
       {"highwater.iceberg.truncate.events", string, "apply", "Action for truncate events.", "apply,skip"},
       {"highwater.iceberg.compaction.delete.files", int32, "500",
        "Number of delete files at which the status recommends compaction.", "", 1}});
  table_copy::add_copy_keys(keys);
}

void add_login_keys(std::vector<ConfigKey>& keys) {
  using enum KeyType;
  keys.insert(
      keys.end(),
      {{"iceberg.catalog.token-refresh-enabled", boolean, unset, "If false, the token is never refreshed."},
       {"iceberg.catalog.token-exchange-enabled", boolean, unset,
        "If false, OAuth token exchange is not used to refresh the catalog token."},
       {"iceberg.catalog.token-expires-in-ms", int64, unset, "Lifetime of a non-JWT token; default: 1 hour.", "", 1},
       {"iceberg.catalog.rest.sigv4-enabled", boolean, unset, "The same as rest.auth.type=sigv4."},
       {"iceberg.catalog.rest.auth.sigv4.delegate-auth-type", string, unset,
        "Authentication used in addition to SigV4.", "none,basic,oauth2"},
       {"iceberg.catalog.rest.signing-name", string, unset, "SigV4 service: glue, s3tables; default: execute-api."},
       {"iceberg.catalog.rest.signing-region", string, unset, "SigV4 region; default: client.region, or the worker's."},
       {"iceberg.catalog.rest.access-key-id", string, unset, "SigV4 key id; default: the worker's credentials."},
       {"iceberg.catalog.rest.secret-access-key", password, unset, "The secret of rest.access-key-id."},
       {"iceberg.catalog.rest.session-token", password, unset, "Session token for temporary credentials."}});
}

void add_catalog_keys(std::vector<ConfigKey>& keys) {
  using enum KeyType;
  keys.insert(
      keys.end(),
      {{"iceberg.catalog.type", string, unset, "Must be rest."},
       refused_key("iceberg.catalog.catalog-impl", "Use a REST catalog.", "org.apache.iceberg.rest.RESTCatalog"),
       {"iceberg.catalog.uri", string, unset, "The catalog's URL, without /v1."},
       {"iceberg.catalog.warehouse", string, unset, "The warehouse to request from the catalog."},
       {"iceberg.catalog.prefix", string, unset, "Path prefix after /v1, unless the catalog provides one."},
       {"iceberg.catalog.token", password, unset, "A bearer token."},
       {"iceberg.catalog.credential", password, unset, "CLIENT_ID:CLIENT_SECRET for OAuth 2."},
       {"iceberg.catalog.oauth2-server-uri", string, unset, "The token endpoint; default: the catalog's."},
       {"iceberg.catalog.scope", string, unset, "OAuth 2 scope; default: catalog."},
       {"iceberg.catalog.audience", string, unset, "OAuth 2 audience."},
       {"iceberg.catalog.resource", string, unset, "OAuth 2 resource."},
       {"iceberg.catalog.rest.auth.type", string, unset,
        "Authentication type; default: inferred from the other settings.", "none,basic,oauth2,sigv4"},
       {"iceberg.catalog.rest.auth.basic.username", string, unset, "User name for rest.auth.type=basic."},
       {"iceberg.catalog.rest.auth.basic.password", password, unset, "Password for rest.auth.type=basic."},
       {"iceberg.catalog.header.", password, unset, "Headers of the requests to the catalog."},
       {"iceberg.catalog.rest.client.socket-timeout-ms", int32, "60000", "Catalog request timeout.", "", 1},
       HW_CONNECTOR_TLS_KEYS("highwater.iceberg."),
       {"iceberg.catalog.table-default.", string, unset, "New-table properties; auto-create-props overrides them."},
       {"iceberg.catalog.table-override.", string, unset, "New-table properties that override auto-create-props."},
       refused_key("iceberg.catalog.rest.client.tls.", "Use the keys under highwater.iceberg.ssl."),
       refused_key("iceberg.catalog.rest.client.proxy.", "The worker must reach the catalog directly."),
       {"iceberg.catalog", unused, unset, "A connector has one catalog, which needs no name."}});
}

void add_storage_keys(std::vector<ConfigKey>& keys) {
  using enum KeyType;
  keys.insert(
      keys.end(),
      {refused_key("iceberg.catalog.io-impl",
                   "Only the FileIO implementations for S3, Google Cloud Storage, Azure and local files are supported.",
                   "org.apache.iceberg.aws.s3.S3FileIO,org.apache.iceberg.io.ResolvingFileIO,"
                   "org.apache.iceberg.gcp.gcs.GCSFileIO,org.apache.iceberg.azure.adlsv2.ADLSFileIO,"
                   "org.apache.iceberg.hadoop.HadoopFileIO"),
       {"iceberg.catalog.client.region", string, unset, "S3 region; default: the worker's, or us-east-1."},
       {"iceberg.catalog.s3.endpoint", string, unset, "Endpoint of an S3-compatible store."},
       {"iceberg.catalog.s3.path-style-access", boolean, unset, "Put the bucket in the path instead of the host name."},
       {"iceberg.catalog.s3.access-key-id", string, unset, "Key id; default: catalog or worker credentials."},
       {"iceberg.catalog.s3.secret-access-key", password, unset, "The secret of s3.access-key-id."},
       {"iceberg.catalog.s3.session-token", password, unset, "Session token for temporary credentials."},
       {"iceberg.catalog.s3.sse.type", string, unset, "Server-side encryption.", "none,s3,kms,dsse-kms,custom"},
       {"iceberg.catalog.s3.sse.key", password, unset, "KMS key id, or a customer-provided key in Base64."},
       {"iceberg.catalog.s3.acl", string, unset, "The ACL of new objects, such as bucket-owner-full-control."},
       {"iceberg.catalog.s3.write.storage-class", string, unset, "The storage class of new objects."},
       {"iceberg.catalog.client.assume-role.arn", string, unset, "A role to assume for S3."},
       {"iceberg.catalog.client.assume-role.external-id", string, unset, "The external id that the role requires."},
       {"iceberg.catalog.client.assume-role.session-name", string, unset, "The name of the role's session."},
       older_key("iceberg.catalog.client.assume-role.region", "iceberg.catalog.client.region"),
       refused_key("iceberg.catalog.client.factory", "Java classes cannot be loaded.",
                   "org.apache.iceberg.aws.AssumeRoleAwsClientFactory"),
       refused_key("iceberg.catalog.client.credentials-provider",
                   "Remove this setting to use the worker's AWS credentials.",
                   "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider"),
       refused_key("iceberg.catalog.s3.remote-signing-enabled", "Use vended credentials.", "false"),
       refused_key("iceberg.catalog.s3.access-grants.enabled", "Use vended credentials.", "false"),
       refused_key(
           "iceberg.catalog.s3.write.tags.",
           "Instead of tags, let S3 lifecycle rules and policies select the objects by the table's key prefix."),
       refused_key("iceberg.catalog.encryption.", "Use iceberg.catalog.s3.sse.type."),
       {"iceberg.catalog.gcs.service.host", string, unset, "Custom Google Cloud Storage endpoint."},
       {"iceberg.catalog.gcs.oauth2.token", password, unset, "GCS token; default: the catalog's or the worker's."},
       {"iceberg.catalog.gcs.no-auth", boolean, unset, "Disable GCS authentication, for example for an emulator."},
       {"iceberg.catalog.gcs.project-id", unused, unset, "Access to objects does not require a project id."},
       {"iceberg.catalog.adls.sas-token.", password, unset,
        "SAS token of an Azure storage account; append the account to this setting's name."},
       {"iceberg.catalog.adls.connection-string.", password, unset,
        "Endpoint of an Azure storage account; append the account to this setting's name."},
       {"iceberg.catalog.adls.auth.shared-key.account.name", string, unset, "The account of the shared key."},
       {"iceberg.catalog.adls.auth.shared-key.account.key", password, unset,
        "Shared key of the storage account, used if there is no SAS token."}});
  add_refused_keys(
      keys,
      {"iceberg.catalog.gcs.encryption-key", "iceberg.catalog.gcs.decryption-key", "iceberg.catalog.gcs.kms-key-name"},
      "Set a default encryption key on the bucket.");
  add_refused_keys(keys,
                   {"iceberg.catalog.gcs.user-project", "iceberg.catalog.gcs.impersonate.",
                    "iceberg.catalog.adls.token", "iceberg.catalog.adls.token-credential-provider"},
                   "Use vended credentials, or the worker's own.");
}

void validate_signing(Config& config) {
  const bool signs = wants_signatures(settings_below(config, catalog_prefix));
  for (const std::string name : {"signing-name", "signing-region", "access-key-id", "secret-access-key",
                                 "session-token", "auth.sigv4.delegate-auth-type"})
    if (const std::string key = "iceberg.catalog.rest." + name; config.has(key) && !signs)
      config.warn(key, "has no effect without iceberg.catalog.rest.auth.type=sigv4");
  if (config.has("iceberg.catalog.rest.access-key-id") != config.has("iceberg.catalog.rest.secret-access-key"))
    config.reject("iceberg.catalog.rest.secret-access-key",
                  "set both this key and iceberg.catalog.rest.access-key-id, or neither");
}

void validate_number_types(Config& config) {
  for (const char* key : {number_key, decimal_key}) {
    const Kind kind = parse_primitive_type(config.text(key)).value_or(Field()).kind;
    if (config.has(key) && kind != Kind::float64 && kind != Kind::decimal && kind != Kind::string)
      config.reject(key, "expected double, decimal(P, S) or string");
  }
}

void validate_catalog(Config& config) {
  const std::string& type = config.text("iceberg.catalog.type");
  if (!http::equals_ignoring_case(type, "rest") && !(type.empty() && config.has("iceberg.catalog.catalog-impl")))
    return config.reject("iceberg.catalog.type", fmt::format("{}: set it to rest", only_rest));
  web::validate_url(config, "iceberg.catalog.uri", config.text("iceberg.catalog.uri"));
  for (const char* key :
       {"iceberg.catalog.oauth2-server-uri", "iceberg.catalog.s3.endpoint", "iceberg.catalog.gcs.service.host"})
    if (config.has(key) && !(std::string_view(key).ends_with("-uri") && is_relative_url(config.text(key))))
      web::validate_url(config, key, config.text(key));
  if (config.has("iceberg.catalog.s3.access-key-id") != config.has("iceberg.catalog.s3.secret-access-key"))
    config.reject("iceberg.catalog.s3.secret-access-key",
                  "set both this key and iceberg.catalog.s3.access-key-id, or neither");
  validate_signing(config);
  const std::string& type_of_login = config.text("iceberg.catalog.rest.auth.type");
  const std::string& login =
      type_of_login == "sigv4" ? config.text("iceberg.catalog.rest.auth.sigv4.delegate-auth-type") : type_of_login;
  if ((login == "basic") != config.has("iceberg.catalog.rest.auth.basic.username"))
    config.reject("iceberg.catalog.rest.auth.basic.username",
                  "must be set if and only if iceberg.catalog.rest.auth.type=basic");
  for (const char* key : {"iceberg.catalog.token", "iceberg.catalog.credential"})
    if (config.has(key) && !login.empty() && login != "oauth2") config.reject(key, "needs rest.auth.type=oauth2");
  for (const auto& [name, value] : settings_below(config, "iceberg.catalog.header."))
    if (!http::is_valid_header({name, value})) config.reject("iceberg.catalog.header." + name, "is not a valid header");
}

void validate_table_key(Config& config, const std::string& key, std::string_view setting) {
  const std::string& value = config.text(key);
  if (setting == "partition-by") {
    if (const auto terms = parse_partition_terms(value); !terms) config.reject(key, terms.error().text);
    if (!config.flag("iceberg.tables.auto-create-enabled"))
      config.warn(key, "has no effect without iceberg.tables.auto-create-enabled");
  } else if (setting == "route-regex") {
    if (const auto regex = Regex::compile(value); !regex) config.reject(key, regex.error().text);
    if (!config.has(route_key) || config.flag(dynamic_key))
      config.reject(key, "needs iceberg.tables and iceberg.tables.route-field");
  } else if (setting == "id-columns") {
    if (!is_change_mode(config))
      config.warn(key,
                  "does not cause rows to be updated or deleted without iceberg.tables.upsert-mode-enabled or "
                  "iceberg.tables.cdc-field");
  } else if (setting != "commit-branch") {
    config.reject(
        key,
        "unknown table setting; the supported settings are route-regex, partition-by, commit-branch and id-columns");
  }
}

void validate_tables(Config& config) {
  const std::vector<std::string> tables = config.list("iceberg.tables");
  if (tables.empty() != config.flag(dynamic_key))
    config.reject("iceberg.tables", "set either this key or iceberg.tables.dynamic-enabled=true");
  if (tables.size() > max_tables) config.reject("iceberg.tables", fmt::format("at most {} are allowed", max_tables));
  if (config.flag(dynamic_key) && !config.has(route_key)) config.reject(route_key, "is required for dynamic routing");
  for (const std::string& name : tables) {
    if (const auto valid = check_table_name(name); !valid) config.reject("iceberg.tables", valid.error().text);
    const std::string regex_key = fmt::format("{}{}.route-regex", table_prefix, name);
    if (config.has(route_key) && !config.has(regex_key))
      config.warn(route_key, fmt::format("routes no record to {}, because {} is missing", name, regex_key));
  }
  for (const std::string setting : {"partition-by", "id-columns"})
    if (const std::string key = "iceberg.tables.default-" + setting; config.has(key))
      validate_table_key(config, key, setting);
  for (const auto& [tail, value] : settings_below(config, table_prefix)) {
    const std::string key = std::string(table_prefix) + tail;
    const std::size_t dot = tail.rfind('.');
    validate_table_key(config, key, tail.substr(dot + 1));
    if (!tables.empty() && std::ranges::count(tables, tail.substr(0, dot)) == 0)
      config.warn(key, "has no effect, because iceberg.tables does not list the table");
  }
}

void validate_properties(Config& config) {
  for (const std::string_view prefix : {write_prefix, create_prefix, std::string_view("iceberg.catalog.table-default."),
                                        std::string_view("iceberg.catalog.table-override.")}) {
    for (const auto& [name, value] : settings_below(config, prefix)) {
      const std::string key = std::string(prefix) + name;
      if (const auto valid = FileLayout::check_property(name, value); !valid) config.reject(key, valid.error().text);
      if (prefix == write_prefix && !FileLayout::uses_property(name)) config.warn(key, "has no effect");
      if (name == "format-version" && value != "2" && value != "3")
        config.reject(key, "only format versions 2 and 3 are supported");
      if (name.starts_with("encryption.")) config.reject(key, "encrypted tables are not supported");
    }
  }
}

}  // namespace

std::vector<ConfigKey> sink_keys() {
  std::vector<ConfigKey> keys;
  add_table_keys(keys);
  add_change_keys(keys);
  add_catalog_keys(keys);
  add_login_keys(keys);
  add_storage_keys(keys);
  return keys;
}

void validate_sink(Config& config) {
  validate_catalog(config);
  validate_tables(config);
  validate_properties(config);
  validate_number_types(config);
  if (config.flag("iceberg.tables.evolve-schema-enabled") &&
      config.text("highwater.iceberg.unknown.fields") == "ignore")
    config.reject("highwater.iceberg.unknown.fields",
                  "cannot be 'ignore' with iceberg.tables.evolve-schema-enabled, which adds a column for every field");
}

Result<void> check_table_name(std::string_view name) {
  constexpr std::size_t max_bytes = 255;
  // Catalogs make a path of the name. Blanks around a level are trimmed, so they would give a table a second name.
  const std::string dotted = fmt::format(".{}.", name);
  if (name.size() <= max_bytes && name.contains('.') && !dotted.contains("..") && !dotted.contains(". ") &&
      !dotted.contains(" .") && !name.contains('/') && printable(name) == name)
    return {};
  return failure(
      fmt::format("'{}' is not a table name: expected NAMESPACE.TABLE in at most {} bytes, without slashes and without "
                  "blanks around its parts",
                  printable(name.substr(0, max_bytes)), max_bytes));
}

bool is_relative_url(std::string_view url) { return !url.empty() && !url.contains(':') && !url.starts_with('/'); }

Properties settings_below(const Config& config, std::string_view prefix) {
  Properties settings;
  const Properties& all = config.values();
  for (auto entry = all.lower_bound(prefix); entry != all.end() && entry->first.starts_with(prefix); ++entry)
    settings[entry->first.substr(prefix.size())] = entry->second;
  return settings;
}

TableOptions TableOptions::of(const Config& config, const std::string& name) {
  const auto key = [&](std::string_view setting) {
    const std::string own = fmt::format("{}{}.{}", table_prefix, name, setting);
    return config.has(own) ? own : fmt::format("iceberg.tables.default-{}", setting);
  };
  const std::string branch(trim(config.text(key("commit-branch"))));
  return {
      .name = name,
      .branch = branch.empty() ? "main" : branch,
      .partition_by = parse_partition_terms(config.text(key("partition-by"))).value_or(std::vector<PartitionTerm>()),
      .id_columns = config.list(key("id-columns")),
      .creates = config.flag("iceberg.tables.auto-create-enabled"),
      .evolves = config.flag("iceberg.tables.evolve-schema-enabled"),
      .trusts_expiry = config.text("highwater.iceberg.expired.commits") == "trust",
      .changes = is_change_mode(config) ? std::optional(record_format(config)) : std::nullopt,
      .compaction_delete_files = config.integer("highwater.iceberg.compaction.delete.files"),
      .rows = {.ignores_case = config.flag("iceberg.tables.schema-case-insensitive"),
               .ignores_unknown_fields = config.text("highwater.iceberg.unknown.fields") == "ignore",
               .forces_optional = config.flag("iceberg.tables.schema-force-optional"),
               .number_type = parse_primitive_type(config.text(number_key)),
               .avoids_time = config.text("highwater.iceberg.time.type") == "long",
               .variable_decimal_type = parse_primitive_type(config.text(decimal_key)).value_or(Field())},
      .create_properties = settings_below(config, create_prefix),
      .write_properties = settings_below(config, write_prefix),
      .buffer_bytes = static_cast<std::size_t>(config.integer("highwater.iceberg.buffer.bytes"))};
}

}  // namespace highwater::connect::iceberg
