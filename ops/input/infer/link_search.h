/*
 * Inference of links (ops/input/import/links.h).
 *
 *   link_search.c   compares references with nodes, to find the form of a cell and the column that it refers to
 *   link_options.c  the links that --link asks for
 *   links.c         the links that import only suggests
 */
#ifndef OPS_INPUT_INFER_LINK_SEARCH_H
#define OPS_INPUT_INFER_LINK_SEARCH_H

#include "ops/input/import/links.h"
#include "ops/input/infer/questions.h"

/* ---- link_search.c ---- */

typedef struct imp_trial { /* one way to read the references of a property */
    const imp_property *property;
    const imp_lookup *lookup; /* NULL: the target has no nodes yet */
    char form;
    bool is_strict;        /* it ends at the first miss */
    uint64_t hits, misses; /* references */
    uint64_t ambiguous;    /* hits on a value of several nodes */
    uint64_t digest;       /* of the nodes that were hit */
    uint64_t cells, lists; /* with a value; those of them that are lists in this form */
    bool splits_a_key;     /* one such list is also a reference as a whole */
    bool has_empty_text;
    imp_example missing, list; /* the first ones */
} imp_trial;

typedef struct imp_finding {
    imp_trial stated; /* against the stated column, or else the key; in the form that fits best */
    imp_trial other;  /* against another column, which fits better; its lookup is NULL if none does */
    imp_trial rival;  /* against a column that fits as well as that, with other nodes; likewise */
    imp_trial unsure; /* a separator that nothing confirms or rules out; its form is IMP_FORM_NONE if there is none */
} imp_finding;

char imp_usual_form(const imp_type *type, const imp_property *property); /* as its type or header row says */
/* The lookup for a column of a node type. `column` NULL: its key, or NULL if it has no single one. */
sluice_status imp_find_lookup(imp_inference *in, imp_type *node, const char *column, const imp_lookup **ret_lookup,
                              sluice_error *err);
bool imp_has_column(const imp_type *node, const char *column, st_type *ret_type); /* in the inputs or the graph */
/* Runs trials of one type's properties in one pass over at most `limit` rows of each table. */
sluice_status imp_run_trials(imp_inference *in, const imp_type *type, imp_trial *trials, uint32_t count, uint64_t limit,
                             sluice_error *err);
sluice_status imp_search_link(imp_inference *in, const imp_link *link, uint64_t limit, imp_finding *ret_finding,
                              sluice_error *err);

/* ---- link_options.c ---- */

const char *imp_link_value(imp_job *job, const imp_link *link); /* what follows "TYPE.COLUMN=" in its flag */
const char *imp_link_flag(imp_job *job, const imp_link *link);  /* "--link ...", quoted for a shell */

#endif
