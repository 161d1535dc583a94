/*
 * Records that name labels and unique values, or that need a larger schema.
 *
 * The model knows only types and keys. If it cannot read a text, the text is *resolved*: translated into one that it can, for
 * a schema that has grown as needed (mutate_resolve.c). The translation follows the nodes that the records name, so that each
 * name means what the earlier records have made of it (mutate_names.c).
 *
 * Invariant: a record that the model can read keeps its meaning. One that neither understands is left for the model to refuse.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_NAMES_H
#define ADAPTERS_MUTATE_MUTATE_NAMES_H

#include "adapters/mutate/mutate_job.h"
#include "platform/number_map.h"
#include "store/labels/rule_values.h"

typedef struct mut_node { /* or an edge with `_id` */
    uint64_t table;
    const char *key; /* JSON */
    bool exists;
    bool in_doubt;          /* a record with a condition may have deleted it, or changed its labels or a unique value */
    uint64_t life;          /* the record that created it last, or 0 */
    st_element row;         /* in the base */
    const st_scope *labels; /* that records gave it; NULL: those of `row`, or of a created one's type */
    const char *ends[2];    /* of an edge: the keys of its endpoints */
    struct mut_node *next;  /* between the same endpoints */
} mut_node;

typedef struct mut_names {
    mut_job *job;            /* for faults; its schema is the base's */
    const st_schema *schema; /* as it has grown */
    co_read_set reads;
    pf_arena arena;
    pf_number_map map;
    PF_ARRAY(struct mut_fact *) facts;
    pf_buffer json, value, subject; /* scratch */
} mut_names;

typedef struct mut_match {
    mut_node *node;      /* NULL if there is none */
    const st_rule *rule; /* the only constraint in which the name was sought, or NULL */
    bool by_value;       /* it was sought in some */
} mut_match;

void mut_names_free(mut_names *names);
/* The node of this type with the key, whether or not it exists; NULL if that is no key of the type. An object gives the
 * members by name, among others if `loosely`. */
sluice_status mut_node_by_key(mut_names *names, const st_type_def *type, const st_node *key, bool loosely,
                              mut_node **ret_node, sluice_error *err);
/* As st_node_find, but an ambiguous name is a fault. */
sluice_status mut_node_by_name(mut_names *names, const st_scope *scope, const st_node *name, mut_match *ret_match,
                               sluice_error *err);
/* By any constraint whose properties the object has. */
sluice_status mut_node_by_values(mut_names *names, const st_scope *scope, const st_node *values, mut_match *ret_match,
                                 sluice_error *err);
/* The edge of a type with this `_id`, whether or not it exists. That is known only after mut_edges_between. */
sluice_status mut_edge_by_id(mut_names *names, uint64_t table, const char *const ends[2], const char *id,
                             mut_node **ret_edge, sluice_error *err);
/* The edge of the scope and type between two keys. Without `id`, several are a fault. */
sluice_status mut_edges_between(mut_names *names, const st_scope *scope, uint64_t table, const char *const ends[2],
                                const char *id, mut_match *ret_match, sluice_error *err);
/* Follows a record that sets these properties. */
sluice_status mut_node_set(mut_names *names, mut_node *node, const st_node *values, bool is_conditional,
                           sluice_error *err);

typedef struct mut_resolved {
    mut_text text;
    pf_buffer bytes;
    st_schema *grown; /* NULL: the base's will do */
    co_read_set reads;
} mut_resolved;

/* For a job whose text has a fault. It clears the fault, keeps it, or replaces it. Free the result in any case. */
sluice_status mut_resolve(mut_job *job, mut_resolved *resolved, sluice_error *err);
void mut_resolved_free(mut_resolved *resolved);
/* mutate_json.c: does the member spill (store/schema/extra.h), in an open schema? */
bool mut_spills(const st_type_def *type, const st_node *member, mut_naming naming);

#endif
