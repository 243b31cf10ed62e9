#include "toolkit/service_client/confirmation.h"

#include "toolkit/framework/question.h"

namespace highwater::services {

Result<void> confirm(const tools::Arguments& arguments, std::string_view consequence) {
  if (const auto agreed = tools::require_consent(arguments, consequence); !agreed) return failure(agreed.error().text);
  return {};
}

}  // namespace highwater::services
