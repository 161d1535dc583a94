/*
 * The closed list of adapters (OW-043, OW-097). Each is defined beside its recovery table, in its writer's directory.
 */
#ifndef ADAPTERS_REGISTRY_H
#define ADAPTERS_REGISTRY_H

#include "coord/base/adapter.h"

#define AD_PURGE_KIND "purge" /* which loads look for in the log */

extern const co_adapter ad_load, ad_mutate, ad_merge, ad_schema, ad_revert, ad_optimize, ad_index, ad_query, ad_purge,
    ad_notes, ad_receive, ad_push;
extern const co_registry ad_registry;

#endif
