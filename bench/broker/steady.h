// How long a record takes from the moment at which an application had it until a consumer has it, at a steady rate.
#pragma once

namespace bench {

// The mode `steady` of rawgen; its exit status.
int steady(int count, char** words);

}  // namespace bench
