// `highwater grow`: after nodes have joined a single one, adds the voters and replicas that let any one of them fail.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_grow(std::span<const std::string> words);

}
