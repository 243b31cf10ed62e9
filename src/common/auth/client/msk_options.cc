#include "common/auth/client/msk_options.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/auth/client/msk_messages.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"

namespace highwater::auth {
namespace {

// The last five tune Java's logging and retries, or belong to Kerberos. Our connections retry with their own backoff.
constexpr std::string_view msk_option_names[] = {"awsProfileName",
                                                 "awsRoleArn",
                                                 "awsRoleSessionName",
                                                 "awsRoleExternalId",
                                                 "awsRoleAccessKeyId",
                                                 "awsRoleSecretAccessKey",
                                                 "awsRoleSessionToken",
                                                 "awsStsRegion",
                                                 "awsRegion",
                                                 "awsShouldUseFips",
                                                 "awsAddDefaultProviders",
                                                 "awsDebugCreds",
                                                 "awsMaxRetries",
                                                 "awsMaxBackOffTimeMs",
                                                 "debug",
                                                 "serviceName"};

Result<void> check_msk_option(const std::string& name, const sasl::LoginModule& entry) {
  if (name == "awsMskRegionProvider") return failure("awsMskRegionProvider names a Java class; set awsRegion instead");
  if (std::ranges::count(msk_option_names, name) == 0) {
    NearestWord nearest(name);
    for (const std::string_view known : msk_option_names) nearest.offer(known);
    // A misplaced quote can turn a part of a secret into a name.
    return failure(nearest.found().empty() ? "it has an option that IAM authentication does not support"
                                           : fmt::format("an option is unknown; did you mean {}?", nearest.found()));
  }
  if (name.starts_with("awsRole") && entry.option("awsRoleArn").empty()) return failure(name + " needs awsRoleArn");
  return {};
}

// It becomes a part of a host's name.
Result<std::string> region_option(const sasl::LoginModule& entry, std::string_view name) {
  std::string region = entry.option(name);
  if (region == "aws-global") region.clear();
  if (region.empty() || is_aws_region(region)) return region;
  return failure(fmt::format("{} is not a region such as us-east-1", name));
}

}  // namespace

Result<MskOptions> MskOptions::read(const sasl::LoginModule& entry) {
  for (const auto& option : entry.options) HW_TRY(check_msk_option(option.first, entry));
  MskOptions options{
      .profile = entry.option("awsProfileName"),
      .uses_fips = entry.is_enabled("awsShouldUseFips"),
      .may_use_chain = !entry.options.contains("awsAddDefaultProviders") || entry.is_enabled("awsAddDefaultProviders")};
  HW_ASSIGN(options.region, region_option(entry, "awsRegion"));
  HW_ASSIGN(options.credentials.region, region_option(entry, "awsStsRegion"));
  if (const std::string arn = entry.option("awsRoleArn"); !arn.empty()) {
    const std::string session = entry.option("awsRoleSessionName");
    // Policies may name the default session of AWS's library.
    options.credentials.role = {arn, session.empty() ? "aws-msk-iam-auth" : session, entry.option("awsRoleExternalId")};
  }
  options.credentials.keys = {entry.option("awsRoleAccessKeyId"), entry.option("awsRoleSecretAccessKey"),
                              entry.option("awsRoleSessionToken")};
  if (options.credentials.keys.key_id.empty() != options.credentials.keys.secret.empty())
    return failure("awsRoleAccessKeyId and awsRoleSecretAccessKey must be set together");
  if (!options.may_use_chain && options.profile.empty() && !options.credentials.role)
    return failure("awsAddDefaultProviders=false needs awsProfileName or awsRoleArn");
  return options;
}

// As in AWS's library, a profile comes before a role. Unlike there, a profile or role that fails does not give way to
// another identity; only a missing profile named "default" does.
object_store::StoreResult<object_store::Credentials> MskOptions::find_credentials(
    const std::string& broker_region, const object_store::CredentialContext& context) const {
  using Cause = object_store::Error::Cause;
  object_store::CredentialOptions search = credentials;
  if (search.region.empty()) search.region = broker_region;
  object_store::CredentialContext own = context;
  bool names_profile = !profile.empty();
  own.variable = [&](const char* name) -> std::string {
    if (uses_fips && std::string_view(name) == "AWS_USE_FIPS_ENDPOINT") return "true";
    if (names_profile && std::string_view(name).ends_with("_PROFILE")) return profile == "default" ? "" : profile;
    return context.variable(name);
  };
  if (names_profile) {
    auto found = object_store::find_credentials(
        {.source = object_store::CredentialSource::profile, .region = search.region}, own);
    if (found || found.error().cause != Cause::no_credentials) return found;
    if (!may_use_chain && !search.role)
      return object_store::no_credentials("the default AWS profile has no credentials");
    names_profile = false;
  }
  auto found = object_store::find_credentials(search, own);
  if (found || found.error().cause != Cause::no_credentials) return found;
  return object_store::no_credentials(
      "there are no AWS credentials in the AWS_* variables, the files in ~/.aws, or the role of the container or "
      "instance");
}

}  // namespace highwater::auth
