#include "adapters/registry.h"

static const co_adapter *const list[] = {&ad_load,  &ad_mutate, &ad_merge, &ad_schema, &ad_revert,  &ad_optimize,
                                         &ad_index, &ad_query,  &ad_purge, &ad_notes,  &ad_receive, &ad_push};

const co_registry ad_registry = {list, sizeof list / sizeof list[0]};
