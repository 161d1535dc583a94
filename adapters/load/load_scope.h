/*
 * The rows that a sync or an overwrite replaces, where a table also holds rows of other labels (co_load_options.scopes).
 *
 * The leader finds them anew for each plan, and the plan's input carries them to the workers. Places identify rows only in one
 * base, so the plan reads such a table as a whole.
 */
#ifndef ADAPTERS_LOAD_LOAD_SCOPE_H
#define ADAPTERS_LOAD_LOAD_SCOPE_H

#include "adapters/load/load.h"
#include "coord/pool/result.h"
#include "platform/array.h"

typedef struct load_scoped_table {
    uint64_t table;
    st_row_set *places;
} load_scoped_table;
typedef PF_ARRAY(load_scoped_table) load_scoped; /* the tables that have rows outside the scopes */

struct st_source;
/* *ret_source is NULL if the scope's name means nothing in this base. */
sluice_status load_scope_open(const co_load_scope *scope, st_snapshot *base, struct st_source **ret_source,
                              sluice_error *err);
/* Among the stored types that the inputs name. It replaces the content of `scoped`. */
sluice_status load_scoped_find(const co_load_options *options, st_snapshot *base, load_scoped *scoped,
                               sluice_error *err);
void load_scoped_free(load_scoped *scoped);
/* The places of the rows that the load may change; NULL: all. */
const st_row_set *load_scoped_rows(const load_scoped *scoped, uint64_t table);
/* Adds the reads, after any rewrite. WRITE_CONFLICT if an overwrite of whole tables would now delete rows of other labels. */
sluice_status load_scoped_declare(const co_load_options *options, const load_scoped *scoped, co_write *write,
                                  sluice_error *err);
sluice_status load_scoped_put(const load_scoped *scoped, pf_buffer *bytes, sluice_error *err);
sluice_status load_scoped_take(co_result *bytes, load_scoped *scoped, sluice_error *err); /* replaces its content */

/* Lets a sync stand for an overwrite, if that is limited to some rows of a table in this base. */
sluice_status co_load_limit_overwrite(co_load_options *options, st_snapshot *base, sluice_error *err);
void co_load_overwrite_by_sync(co_load_options *options);

#endif
