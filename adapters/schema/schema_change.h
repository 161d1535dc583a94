/*
 * Changing the schema of a branch: what a new schema file would do (plan), and doing it (apply).
 *
 * store/schema/evolve.h says which steps lead from one schema to another; here the rows decide what each costs. Only
 * another key or type, or a change of values in `_extra` (schema_members.h, schema_vectors.h), rewrites rows (schema_rewrite.h): a widened type is made wide as it is read, an added property has
 * its initial value, a dropped one is left unread.
 * What a constraint newly forbids is looked for in all rows before the change is made, and what was looked
 * at is read as a whole, so that no row slips in between.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_CHANGE_H
#define ADAPTERS_SCHEMA_SCHEMA_CHANGE_H

#include "adapters/schema/schema_rewrite.h"

const char *co_step_cost_name(co_step_cost cost); /* "metadata", ...; static storage */

void co_schema_plan_free(co_schema_plan *plan); /* its insides; safe on a zeroed one */
/* `text` is a schema file; `file` is its name in messages. The base must outlive the plan. */
sluice_status co_schema_plan_make(st_snapshot *base, const char *text, size_t length, const char *file,
                                  co_schema_plan *ret_plan, sluice_error *err);
/* The same for a change of merge rules alone: each text is SUBJECT=RULE, or SUBJECT=none to drop a rule. */
sluice_status co_schema_plan_merge_rules(st_snapshot *base, const char *const *texts, size_t count,
                                         co_schema_plan *ret_plan, sluice_error *err);
/* Fails with the first row that the plan would not allow. Of a table that it rewrites, it does not check new unique
 * constraints and cardinalities, which need the new files. */
sluice_status co_schema_plan_check(st_snapshot *base, const co_schema_plan *plan, st_watch watch, sluice_error *err);

typedef struct co_schema_request {
    const char *branch; /* NULL: main */
    const char *text;
    size_t length;
    bool opens;       /* instead of a text: the schema that the branch has, with "open": true */
    bool adds_points; /* with `opens`: also "points": true */
    const char *file;
    const char *const *merge_rules; /* instead of a text, as for co_schema_plan_merge_rules */
    size_t merge_rule_count;
    bool allow_data_loss;
    pf_id operation;             /* never nil */
    bool operation_given;        /* by --op-id */
    pf_id if_head;               /* nil: unconditional */
    const pf_sha256 *if_schema;  /* READ_SET_CHANGED unless the branch has this one; NULL: any */
    const char *message;         /* NULL: none */
    const wk_executor *executor; /* NULL: one that is never cancelled */
    co_caller pool;              /* for rewriting, like the watch; both may be zero */
    st_watch watch;
    ad_warnings *warnings; /* gets those of the last plan; may be NULL */
    ad_review review;
} co_schema_request;
/* Plans and applies, as one commit; a file that changes nothing makes none. Refused steps fail with their own code;
 * USAGE when data would be lost that nobody allowed to. */
sluice_status co_schema_apply(st_graph *graph, const co_schema_request *request, co_receipt *ret_receipt,
                              sluice_error *err);

/* For another kind of write that brings `newer`, which has all its ids and drops nothing: checks and rewrites the base's rows,
 * and adds those edits and reads to the write. */
sluice_status schema_change_rows(schema_rewrite *rewrite, co_write *write, st_schema *newer, sluice_error *err);

co_step_fn schema_change_plan; /* of the adapter */

#endif
