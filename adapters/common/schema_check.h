/*
 * What existing rows make of a schema change: the cost of each step, and rows that break a new constraint.
 */
#ifndef ADAPTERS_COMMON_SCHEMA_CHECK_H
#define ADAPTERS_COMMON_SCHEMA_CHECK_H

#include "adapters/common/warnings.h"
#include "store/read/snapshot.h"
#include "store/read/watch.h"
#include "store/schema/label_changes.h"

typedef enum co_step_cost {
    CO_COST_METADATA, /* nothing is read */
    CO_COST_CHECKS,   /* `rows` rows are checked */
    CO_COST_LOSES,    /* `rows` rows, or values, can be read no more */
    CO_COST_REWRITES, /* `rows` rows are written again */
    CO_COST_REFUSED   /* see `why` */
} co_step_cost;

typedef struct co_schema_step {
    co_step_cost cost;
    uint64_t rows;
    sluice_status code; /* refused: as what */
    const char *why;    /* refused: static storage */
    bool in_extra;      /* it renames or drops spilled values; only a writer that rewrites the type may accept it */
} co_schema_step;

/* A type that may hold, without a column, a property that is dropped, renamed or given a vector index. */
typedef struct co_schema_spilled {
    uint64_t table;
    bool follows;       /* some of its members do, so it is rewritten */
    bool moves_vectors; /* that rewrite moves vectors into their columns */
} co_schema_spilled;

typedef struct co_schema_plan {
    st_schema *newer; /* with the ids that it takes over; the steps point into it and into the base's */
    st_evolution evolution;
    co_schema_step *steps; /* one for each of the evolution's */
    /* Of a plan that co_schema_plan_make has made (adapters/schema/schema_members.h); else zero: */
    st_label_changes label_changes;
    PF_ARRAY(co_schema_spilled) spilled;
    ad_warnings warnings;
} co_schema_plan;

/* Would existing rows have no value for this added property? */
bool co_schema_lacks_value(const st_property *added);
/* Would the step miss or hide spilled values of its property? It is refused if there are any. */
bool co_schema_misses_extra(const st_step *step);
/* Has the view files of this type of `newer` that it cannot use (st_type_keeps_files)? */
bool co_schema_outdates(const st_view *view, const st_schema *newer, const st_type_def *type);
/* What the rows make of one step. */
sluice_status co_schema_judge(st_snapshot *base, const st_step *step, co_schema_step *ret_step, sluice_error *err);
/* Looks for rows that break what the plan newly demands: CONSTRAINT_NULL, _CHECK, _UNIQUE, _CARDINALITY, naming the
 * least of the first step that has one. It skips the tables that must be rewritten first. */
sluice_status co_schema_check(st_snapshot *base, const co_schema_plan *plan, sluice_error *err);
/* The same for all tables of a snapshot that has the newer schema. */
sluice_status co_schema_check_rows(st_snapshot *rows, const co_schema_plan *plan, sluice_error *err);
/* CONSTRAINT_UNIQUE, with some of the rows, if the key of `keyed` would repeat in its table of the snapshot. It checks
 * nothing if the snapshot lacks a member of that key. */
sluice_status co_schema_check_key(st_snapshot *rows, const st_type_def *keyed, st_watch watch, sluice_error *err);

/* A member of the tuple that has spilled values, or NULL. The constraint and its lookups would miss the value. */
sluice_status co_unique_in_extra(st_snapshot *rows, const st_type_def *type, const st_unique *unique,
                                 const char **ret_name, sluice_error *err);
/* For a message: "a" or "(a, b)", truncated to `size`. */
void co_unique_names(const st_type_def *type, const st_unique *unique, char *ret_text, size_t size);

/* A row that breaks a rule; its name is made of `columns`, or is its row id. */
typedef struct co_schema_breach {
    const st_type_def *type;
    const st_step *step;
    sluice_status code;
    const st_column *const *columns;
    uint32_t column_count;
    uint64_t row, row_id;
    const char *text;
} co_schema_breach;
/* The columns that a row is named by, as indexes into the layout. There are at most ST_RUN_COLUMNS_MAX. */
uint32_t co_schema_name_columns(const st_type_def *type, uint32_t *ret_columns);
/* Fails with the breach's code and text, after the name of its row. `safe` is the error's message. */
sluice_status co_schema_refuse(const co_schema_breach *breach, const char *safe, sluice_error *err);

typedef struct co_schema_watch { /* for whoever wants to know of all of them, and judges some rows elsewhere */
    void *context;
    bool (*elsewhere)(void *context, const st_step *step, uint64_t row_id);
    sluice_status (*found)(void *context, const co_schema_breach *breach, sluice_error *err);
    st_watch progress;
} co_schema_watch;
/* Goes through all rows for each step that newly demands something; `rows`: a snapshot under the newer schema. */
sluice_status co_schema_look(st_snapshot *rows, const st_evolution *evolution, const co_schema_watch *watch,
                             sluice_error *err);

#endif
