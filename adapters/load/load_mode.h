/*
 * A load mode decides what becomes of the staged rows. Each is a row of CO_LOAD_MODES (load.h). Under each plan the leader
 * calls
 *
 *   before  ->  the checks, strict or skipping  ->  after  ->  declare, for each type
 *
 * After a conflict, `redo` may take the place of all but `declare` (load_redo.h).
 * A dry run calls `declare` only for the validator. Only `probes` and `declare` are required. Functions marked "any process" also run in
 * workers, so they must derive everything from the plan and from the results of phases that have run.
 */
#ifndef ADAPTERS_LOAD_LOAD_MODE_H
#define ADAPTERS_LOAD_LOAD_MODE_H

#include "adapters/load/load_checks.h"
#include "adapters/load/load_declare.h"

struct wk_complete;
struct wk_keep;

typedef struct load_mode {
    /* The USAGE error for a type without a key. NULL: such types can be loaded. */
    sluice_status (*refuse_keyless)(const st_type_def *type, sluice_error *err);
    bool partial;        /* a record needs only its key */
    bool needs_key;      /* no key is generated for a record that lacks one */
    bool takes_row_ids;  /* a column _row_id identifies rows without a key (load_row_ids.c) */
    bool strict;         /* no row may be skipped */
    bool lists_absent;   /* staging lists the values that each record lacks, in the side file "absent" */
    bool as_staged;      /* the staged fragments are committed as they are */
    bool once;           /* a conflict ends the load (co_request.once) */
    bool counts_deleted; /* the result's rows per type include those that the commit deletes */

    const co_task_phase *const *phases; /* its own, with ids of 45 to 47, 49 to 51, or 97 to 99; ends with NULL */
    size_t state_size;                  /* of plan.state, which is zeroed for each plan in each process */
    void (*drop)(load_job *job);        /* frees what the state holds */

    sluice_status (*before)(load_job *job, sluice_error *err);
    /* Any process, while rows are completed (load_upsert.h): sets `places`. NULL: keys are looked up. */
    sluice_status (*match)(load_job *job, struct wk_complete *slice, uint32_t item, sluice_error *err);
    /* Likewise: which of the values that a record lacks stay. NULL: all. */
    sluice_status (*keep)(load_job *job, const st_type_def *type, const struct wk_keep **ret_keep, sluice_error *err);
    /* Any process: calls load_probes_of, and adjusts the probes. */
    sluice_status (*probes)(load_job *job, sluice_error *err);
    sluice_status (*after)(load_job *job, co_write *write, sluice_error *err);
    /* Any process, after `after`: sets plan.added. NULL: the staged rows are added. */
    sluice_status (*added)(load_job *job, sluice_error *err);
    /* The rows that a dry run reports for a type. NULL: those that would be added. */
    uint64_t (*count)(const load_job *job, const st_type_def *type);
    sluice_status (*declare)(load_job *job, const st_type_def *type, co_write *write, sluice_error *err);

    const struct load_rules *rules; /* NULL unless a skipping load needs more than its probes */
    const struct load_redo_mode
        *redo; /* NULL: each plan is a full pass. Else the state begins with a load_upsert_state */
} load_mode;

/* For a mode in which the rows of a skipping load affect each other. All are required. */
typedef struct load_rules {
    /* Any process: limits the rows that a probe checks. `rows` is room for the run's catalogue. */
    sluice_status (*narrow)(load_job *job, wk_probe_run *run, wk_catalogue *rows, sluice_error *err);
    /* The leader, after the tasks of a rule. */
    sluice_status (*settle)(load_job *job, wk_rule rule, sluice_error *err);
    /* Any process: takes the place of load_dead_add. */
    sluice_status (*add_dead)(load_job *job, wk_rule rule, sluice_error *err);
    /* Any process: load_list_find, for refused rows that are in no list of a probe. */
    sluice_status (*find)(load_job *job, uint32_t item, uint64_t low, uint64_t high, wk_event_array *events,
                          sluice_error *err);
} load_rules;

/* load_declare.c: calls the mode's `declare`, and adds what follows from the probes. */
sluice_status load_declare(load_job *job, co_write *write, sluice_error *err);

#define LOAD_MODE_DECLARE(identifier, name, strict, skipping) extern const load_mode strict, skipping;
CO_LOAD_MODES(LOAD_MODE_DECLARE)

#endif
