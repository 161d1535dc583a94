/*
 * The validator of what belongs to labels: it checks what no single type can.
 *
 * | violation              | meaning                                                                                     |
 * |------------------------|---------------------------------------------------------------------------------------------|
 * | CONSTRAINT_UNIQUE      | two elements have one value of a unique rule or key; not if a declared member covers both   |
 * | CONSTRAINT_CHECK, ...  | a row has the labels of another, declared type and breaks what that requires of a property  |
 * | CONSTRAINT_CARDINALITY | relationships of several types together exceed the limit of a declared one                  |
 * | CONSTRAINT_TYPE        | `_label` is not one of the schema's shared labels                                           |
 *
 * A violation that the earlier state already had is not reported, so rows of older releases block no unrelated write.
 * Every plan is validated (coord/stages/validate.c). An adapter calls this only to handle violations itself.
 */
#ifndef STORE_RULES_RULE_CHECK_H
#define STORE_RULES_RULE_CHECK_H

#include "store/labels/rule_values.h"

typedef struct st_violation {  /* valid during the callback */
    const sluice_error *error; /* code, text and hint */
    st_element row;            /* in `after`; without it, this violation is gone */
    /* Of a duplicate: the rule, the value, and the row that keeps it, which is an unchanged one or else the first. */
    const st_rule *rule;
    st_datum value;
    st_element other;
    const char *property; /* the first one concerned, or NULL */
} st_violation;

typedef struct st_written { /* the rows that a write adds to a table, new versions of updated rows included */
    uint64_t table;
    uint32_t first; /* they are the live rows of the fragments from this one on, in the reader of `after` */
    /* For coord/, which leaves the readers of the base as they are, because they are warm: */
    st_table_reader *added; /* has those fragments instead */
    st_row_set *gone;       /* ids of the rows that the reader of `after` still shows */
    bool replaces;          /* all of them are gone */
} st_written;

typedef struct st_reliance { /* what the verdict rests on; both get the validation's context */
    /* No other element gets this value of a rule that was spread before too. `gained`: no replaced row is known to have had it. */
    sluice_status (*value)(void *context, const st_rule *rule, st_datum value, bool gained, sluice_error *err);
    sluice_status (*table)(void *context, uint64_t table, sluice_error *err); /* of `before`; it does not change */
} st_reliance;

typedef struct st_validation {
    st_snapshot *before; /* NULL: all rows are checked against all rules */
    st_snapshot *after;  /* with its new schema, whose new rules are checked against all rows */
    const st_written *written;
    uint32_t written_count;
    st_watch watch;
    /* It must not change a reader's list. NULL: the first violation is the error. */
    sluice_status (*violated)(void *context, const st_violation *violation, sluice_error *err);
    void *context;
    const st_reliance *reliance; /* for coord/; may be NULL */
} st_validation;

sluice_status st_validate(const st_validation *validation, sluice_error *err);
/* Could rows that are written to this type violate anything? It reads only the schema. */
bool st_type_needs_validation(const st_schema *schema, const st_type_def *type);
/* Makes the reader of a recast snapshot show an edit that is not committed. */
sluice_status st_snapshot_apply(st_snapshot *recast, const st_edit *edit, st_written *ret_written, sluice_error *err);
/* The error of a duplicate, for a writer that finds one itself. */
sluice_status st_fail_duplicate(const st_rule *rule, st_datum value, sluice_error *err);

#endif
