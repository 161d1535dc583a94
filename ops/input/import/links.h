/*
 * Links: edges that a property of nodes implies, as a foreign key does (docs/reference/import-rules.md#links).
 *
 * A *reference* names one node, by its key or by the value of another column. A cell holds one reference or a list of them, and
 * several cells may hold the members of a composite key.
 *
 *   link_inputs.c  which mappings are links, and those that the record adds to a load or a plan
 *   link_items.c   a cell -> its references
 *   link_lookup.c  a reference -> the key of its node
 *   link_rows.c    the rows that the load skips, and the defaults that it stores
 *   link_targets.c refuses a change of a referenced value that would leave other rows with wrong edges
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

/* ---- link_inputs.c ---- */

void imp_find_key_columns(const imp_job *job, imp_mapping *mapping);      /* sets its `members`, from its headings */
uint32_t imp_source_of(const imp_mapping *mapping, const char *property); /* the column that fills it; IMP_NONE */
/* Sets job->key to the key of a node of this type, from the current row. */
sluice_status imp_key_of_row(imp_job *job, const imp_table *table, const st_type_def *node, const imp_key_columns *key,
                             sluice_error *err);
bool imp_has_values(const imp_table *table, const imp_key_columns *key); /* in the current row */
bool imp_has_link_source(const imp_table *table,
                         const imp_mapping *link); /* that row is a node at which it may start */

/* Lists the properties of the same rows from which a mapping makes edges. Returns their number, or 0 if it is no link. */
uint32_t imp_list_linked(imp_job *job, const imp_table *table, const imp_mapping *edges,
                         const char *ret_names[ST_KEY_MEMBERS_MAX]);
const char *imp_linked_property(imp_job *job, const imp_table *table, const imp_mapping *edges); /* the first; NULL */

sluice_status imp_list_members(imp_job *job, imp_table *table, sluice_error *err); /* as columns, of JSON */

/* Does a load name a type with a linked or a referenced column? It reads no input. */
bool imp_may_meet_links(const imp_job *job);
sluice_status imp_find_linked_inputs(imp_job *job, sluice_error *err); /* sets job->meets_links, from its open tables */
bool imp_names_only_types(const imp_job *job); /* has the graph a type for each of those tables? */
bool imp_has_new_columns(const imp_job *job);  /* if so, has one of them a column that its type lacks? */
/* Gives each table of a load one mapping, under which the loader reads the file as it is. */
sluice_status imp_map_as_given(imp_job *job, sluice_error *err);
/* Adds a mapping for each recorded link that the tables have, unless some mapping already fills its edges. */
sluice_status imp_add_link_mappings(imp_job *job, sluice_error *err);

/* Would the load keep the stored values of a property that the table, or a record of it, lacks? */
sluice_status imp_keeps_absent(const imp_job *job, const imp_table *table, const st_type_def *type,
                               const char *property, bool *ret_keeps, sluice_error *err);
/* A sync replaces all edges of a link, so each row whose value it keeps must have the column. Sets needs_reference. */
sluice_status imp_require_linked_columns(imp_job *job, sluice_error *err);
sluice_status imp_refuse_kept_reference(const imp_table *table, uint64_t line, const char *column, sluice_error *err);
void imp_warn_of_linked_edges(imp_job *job); /* if a load inserts those that the load of their nodes has made */

/* ---- for ops/input/bind/chosen_edges.c ---- */

typedef struct imp_bound_link {     /* between nodes that are found by their unique values */
    const char *option;             /* as in --link */
    const char *labels[2];          /* of its sources and targets */
    const st_type_def *ends[2];     /* their types; NULL */
    const char *column, *to_column; /* the latter may be NULL */
    const char *label;              /* of the edges */
    const st_type_def *edges;       /* their type, if the option names it; NULL */
    char form;
    bool is_stated; /* so it must fit some input */
} imp_bound_link;

/* ---- link_items.c ---- */

/* How a cell holds references: one of these, or the character between them. */
enum { IMP_FORM_NONE, IMP_FORM_ONE, IMP_FORM_LIST };
char imp_form_parse(wk_name text); /* "one", "list" or a separator; else IMP_FORM_NONE */
/* Returns TARGET[.COLUMN] of the value of --link. A form or a name that it lacks becomes 0 or NULL. */
const char *imp_split_link_value(imp_job *job, const char *value, char *ret_form, const char **ret_label);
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
    uint32_t listed;              /* the set of keys whose stored values the inputs replace; 0: there are none */
    const st_type_def *composite; /* the node type, if its key has several members; else NULL */
    bool keeps_keys;              /* the key is then the text of an entry */
} imp_lookup;

imp_lookup imp_lookup_make(imp_job *job, const char *node, const char *column, st_type type, st_type key_type);
/* In a pass with the combine function below. */
sluice_status imp_lookup_add(imp_job *job, const imp_lookup *lookup, const wk_cell *value, const wk_cell *key,
                             sluice_error *err);
sluice_status imp_lookup_combine(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                                 sluice_error *err);
sluice_status imp_lookup_add_stored(imp_job *job, imp_lookup *lookup, sluice_error *err); /* after the inputs' rows */

/* Gives each mapping that needs one its lookup and its defaults, which are valid until imp_keys_clear. */
sluice_status imp_lookups_open(imp_job *job, sluice_error *err);

/* `key` is NULL if the reference fits no single node, and `fault` then says why, unless the mapping omits such references. */
typedef sluice_status imp_target_fn(void *context, const wk_cell *key, const wk_fault *fault, sluice_error *err);
/* Each node that the current row refers to under a mapping, which has a target column. It may change job->key. */
sluice_status imp_each_target(imp_job *job, const imp_table *table, const imp_mapping *mapping, imp_target_fn *each,
                              void *context, sluice_error *err);

/* ---- link_rows.c ---- */

bool imp_is_followed(imp_job *job, const imp_mapping *nodes); /* see co_load_input */
sluice_status imp_note_extracted(imp_job *job, const imp_table *table, imp_mapping *mapping,
                                 sluice_error *err); /* for each record in its stream */
/* After a load has replaced job->skipped, and while the mappings are those of its inputs. */
sluice_status imp_take_skipped_rows(imp_job *job, sluice_error *err);
/* Does the load skip the node of this type that the current row has? NULL: of any type. */
bool imp_is_skipped(const imp_job *job, const imp_table *table, const st_type_def *node);

bool imp_has_default(const st_property *property); /* other than null */
/* Adds a column that no row has. Only a mapping that names it sees it. */
sluice_status imp_add_absent_column(imp_job *job, imp_table *table, const char *name, uint32_t *ret_column,
                                    sluice_error *err);
sluice_status imp_open_defaults(imp_job *job, const imp_table *table, imp_mapping *link,
                                sluice_error *err); /* valid until imp_keys_clear */
/* In the current row. *ret_was_absent: it has filled a cell that the row omits. It may change job->key. */
sluice_status imp_fill_defaults(imp_job *job, imp_table *table, const imp_mapping *link, bool *ret_was_absent,
                                sluice_error *err);

/* ---- link_upsert.c ---- */

/* It follows imp_split, for a graph that exists, and may set job->options.moved. */
sluice_status imp_check_links(imp_job *job, sluice_error *err);

/* ---- link_targets.c ---- */

sluice_status imp_check_link_targets(imp_job *job, sluice_error *err); /* it follows imp_split too */

/* ---- link_hints.c ---- */

/* Does an input's name cover rows of the type? */
bool imp_names_rows_of(const imp_job *job, uint32_t input, const st_type_def *type);
bool imp_has_input_for(const imp_job *job, const st_type_def *type);

/* Has the load failed because of --max-deleted? */
bool imp_exceeds_max_deleted(const imp_job *job, sluice_status status, const sluice_error *err);
/* After a load of job->options has failed: if the edges of a link may be the cause, the hint says so. */
void imp_hint_at_links(imp_job *job, sluice_status status, sluice_error *err);

#endif
