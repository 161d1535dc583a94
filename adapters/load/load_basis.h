/*
 * The basis of a load whose inputs were prepared from a snapshot (ops/import/by_label.h): what must still be as it was then.
 *
 * Each plan compares the basis with its own base, and reads its tables as a whole. After a change the load fails with
 * READ_SET_CHANGED, and the caller prepares the inputs again. So the places of rows in these tables hold in every plan.
 */
#ifndef ADAPTERS_LOAD_LOAD_BASIS_H
#define ADAPTERS_LOAD_LOAD_BASIS_H

#include "adapters/load/load.h"
#include "platform/array.h"
#include "store/read/snapshot.h"

typedef struct load_basis_table {
    uint64_t table, version;
    st_row_set *covered; /* the places of the rows that a sync may change; NULL: all */
} load_basis_table;

typedef struct load_basis {
    pf_id head;
    pf_sha256 schema;
    bool grown;      /* options->evolved was made by store/schema/grow.h, and is committed as it is */
    bool overwrites; /* the sync stands for an overwrite of the covered rows, so it keeps no value */
    PF_ARRAY(load_basis_table) tables;
} load_basis;

load_basis load_basis_of(const st_view *view);
/* The entry may exist already, and is valid until the next call. */
sluice_status load_basis_add(load_basis *basis, const st_view *view, uint64_t table, load_basis_table **ret_entry,
                             sluice_error *err);
void load_basis_free(load_basis *basis);

/* These take NULL for a load without a basis. */
static inline bool load_basis_overwrites(const load_basis *basis)
{
    return basis && basis->overwrites;
}

const st_row_set *load_basis_covered(const load_basis *basis, uint64_t table);
sluice_status load_basis_check(const load_basis *basis, const st_view *base, sluice_error *err);
sluice_status load_basis_read(const load_basis *basis, co_write *write, sluice_error *err); /* after any rewrite */

#endif
