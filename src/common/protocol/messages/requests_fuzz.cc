// Requests and headers, as a server reads them.
#include <string_view>

#include "tests/fuzz/messages.h"

namespace highwater::fuzz {
namespace {

constexpr std::string_view kinds[] = {"request", "header"};

}  // namespace

static void run(ByteView input) { check_message(kinds, input); }

static std::vector<Input> seeds() { return message_seeds(kinds); }

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
