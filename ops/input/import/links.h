/*
 * Links: edges that a property of nodes implies, as a foreign key does (docs/reference/import-rules.md#links).
 *
 * A *reference* names one node, by its key or by the value of another column. A cell holds one reference or a list of them.
 *
 *   link_items.c   a cell -> its references
 *   link_lookup.c  a reference -> the key of its node
 *   link_hints.c   explains a failure that its edges have caused
 *   link_upsert.c  moves the edges of an upsert's rows, or refuses one that would leave the edge of a former reference
 *
 * ops/input/infer/link_search.h finds the form and the column of a link. They reach this code as the members "items" and
 * "to_column" of a plan's mapping.
 */
#ifndef OPS_INPUT_IMPORT_LINKS_H
#define OPS_INPUT_IMPORT_LINKS_H

#include "ops/input/import/import.h"
#include "ops/input/passes/stored.h"

/* ---- link_items.c ---- */

/* How a cell holds references: one of these, or the character between them. */
enum { IMP_FORM_NONE, IMP_FORM_ONE, IMP_FORM_LIST };
char imp_form_parse(wk_name text); /* "one", "list" or a separator; else IMP_FORM_NONE */
const char *imp_form_text(imp_job *job, char form);

typedef struct imp_items {
    char form;
    st_type type;       /* of the column that they refer to */
    const char *member; /* its name, which selects the reference in an item that is an object */
    sluice_status (*each)(void *context, const wk_cell *item, sluice_error *err); /* the item lives during the call */
    void *context;
} imp_items;

/* Calls items->each for the references in a cell. Null and empty ones are skipped. Text that is no list in this form is
 * one reference. *ret_is_list may be NULL. */
sluice_status imp_each_item(const imp_items *items, const wk_cell *cell, bool *ret_is_list, sluice_error *err);

/* ---- link_lookup.c ---- */

#define IMP_SEVERAL 2u /* instead of the hash of a key, which is odd */

/* A set (keys.c) of the values in one column of a node type. An entry's row_hash is that of the node's key, or IMP_SEVERAL. */
typedef struct imp_lookup {
    struct imp_lookup *next;
    const char *node, *column;
    st_type type, key_type;
    uint32_t set;
    uint32_t listed; /* the set of keys whose stored values the inputs replace; 0: there are none */
    bool keeps_keys; /* the key is then the text of an entry */
} imp_lookup;

imp_lookup imp_lookup_make(imp_job *job, const char *node, const char *column, st_type type, st_type key_type);
/* In a pass with the combine function below. */
sluice_status imp_lookup_add(imp_job *job, const imp_lookup *lookup, const wk_cell *value, const wk_cell *key,
                             sluice_error *err);
sluice_status imp_lookup_combine(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                                 sluice_error *err);
sluice_status imp_lookup_add_stored(imp_job *job, imp_lookup *lookup, sluice_error *err); /* after the inputs' rows */

/* Gives each mapping that needs one its lookup, which is valid until imp_keys_clear. */
sluice_status imp_lookups_open(imp_job *job, sluice_error *err);

/* `key` is NULL if the reference fits no single node, and `fault` then says why, unless the mapping omits such references. */
typedef sluice_status imp_target_fn(void *context, const wk_cell *key, const wk_fault *fault, sluice_error *err);
/* Each node that the current row refers to under a mapping, which has a target column. It may change job->key. */
sluice_status imp_each_target(imp_job *job, const imp_table *table, const imp_mapping *mapping, imp_target_fn *each,
                              void *context, sluice_error *err);

/* ---- link_upsert.c ---- */

/* The property of the same rows from which a mapping makes edges; NULL if it is no link. */
const char *imp_linked_property(imp_job *job, const imp_table *table, const imp_mapping *edges);
/* It follows imp_split, for a graph that exists, and may set job->options.moved. */
sluice_status imp_check_links(imp_job *job, sluice_error *err);

/* ---- link_hints.c ---- */

/* Has the load failed because of --max-deleted? */
bool imp_exceeds_max_deleted(const imp_job *job, sluice_status status, const sluice_error *err);
/* After a load of job->options has failed: if the edges of a link may be the cause, the hint says so. */
void imp_hint_at_links(imp_job *job, sluice_status status, sluice_error *err);

#endif
