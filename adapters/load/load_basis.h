/*
 * The basis of a load whose inputs were prepared from a snapshot (ops/import/by_label.h): what must still be as it was then.
 *
 * Each plan checks the basis up to its own base, and adds it to its reads. After a change the load fails with READ_SET_CHANGED, and
 * the caller prepares the inputs again (ops/import/label_passes.c). The places of rows hold in tables that are read as a whole.
 */
#ifndef ADAPTERS_LOAD_LOAD_BASIS_H
#define ADAPTERS_LOAD_LOAD_BASIS_H

#include "adapters/load/load.h"
#include "coord/stages/advance.h"
#include "platform/array.h"
#include "store/read/snapshot.h"

typedef struct load_basis_table {
    uint64_t table, version;
    st_row_set *covered; /* the places of the rows that a sync may change; NULL: all */
} load_basis_table;

typedef struct load_basis {
    pf_id head;
    uint64_t generation;
    co_read_set reads;                 /* none lists keys */
    PF_ARRAY(uint64_t) written;        /* tables */
    const co_advance *advance;         /* or NULL */
    bool once;                         /* an overwrite: a change of its tables is a WRITE_CONFLICT */
    bool grown;                        /* options->evolved was made by store/schema/grow.h, and is committed as it is */
    bool by_type;                      /* the schema is large, and the inputs are extracted and grouped by type */
    bool overwrites;                   /* the sync stands for an overwrite of the covered rows, so it keeps no value */
    PF_ARRAY(load_basis_table) tables; /* that are read as a whole */
} load_basis;

load_basis load_basis_of(const st_view *view);
/* The entry may exist already, and is valid until the next call. */
sluice_status load_basis_add(load_basis *basis, const st_view *view, uint64_t table, load_basis_table **ret_entry,
                             sluice_error *err);
/* The inputs depend on which rows the type has, on their labels, and on these properties. */
sluice_status load_basis_match(load_basis *basis, const st_view *view, const st_type_def *type,
                               const char *const *properties, uint32_t count, sluice_error *err);
void load_basis_free(load_basis *basis);

/* These take NULL for a load without a basis. */
static inline bool load_basis_overwrites(const load_basis *basis)
{
    return basis && basis->overwrites;
}

const st_row_set *load_basis_covered(const load_basis *basis, uint64_t table);
sluice_status load_basis_check(const load_basis *basis, const co_write *write, sluice_error *err);
sluice_status load_basis_read(const load_basis *basis, co_write *write, sluice_error *err); /* after any rewrite */

#endif
