/*
 * The changed rows of a table that one side (the loader) may have replaced, while the other (the editor) has changed it too.
 *
 * A load that cannot identify a row removes it, and adds its successor under a new id. A successor can be recognized only within
 * a **group**, the rows with one **identity**. That is a node's values for a `--pair`, or else a row's unique value. Without one,
 * a group is the edges of one relationship type from one node to another, or the nodes that are equal.
 *
 * A change counts only if it is one against every merge base. Changed rows that do not fit in memory together are visited in
 * several passes, by the hash of their group.
 */
#ifndef ADAPTERS_MERGE_ROWS_MERGE_GROUPS_H
#define ADAPTERS_MERGE_ROWS_MERGE_GROUPS_H

#include "adapters/merge/base/merge_named.h"
#include "adapters/merge/rows/merge_links.h"

#define MRG_DIFFERENCES 3u /* the values of st_difference */

/* Rows with equal values are visited in this order. */
typedef enum mrg_role {
    MRG_ROW_REMOVED,  /* by the loader alone */
    MRG_ROW_UPDATED,  /* by the editor, and removed by the loader */
    MRG_ROW_DELETED,  /* by both */
    MRG_ROW_ADDED,    /* by the loader */
    MRG_ROW_INSERTED, /* by the editor */
    MRG_ROLES
} mrg_role;

typedef struct mrg_changed_row {
    uint64_t group, values; /* hashes */
    pf_sha256 endpoints;    /* zero unless they define the group */
    uint64_t id, place;
    mrg_role role;
    uint32_t identities; /* the first decides its group */
    /* For the visitor; false at first. */
    bool is_paired;  /* with an equal row of another role */
    bool keeps_edit; /* it is a removed row that the editor has changed, or the loader's copy of one */
} mrg_changed_row;

typedef struct mrg_changes {
    st_snapshot *snapshot;
    st_row_set *ids[MRG_DIFFERENCES];
} mrg_changes;

typedef enum mrg_grouping {
    MRG_BY_IDENTITY,
    MRG_BY_START /* merge_links.c decides all edges from one node together */
} mrg_grouping;

typedef struct mrg_groups {
    mrg_job *job;
    mrg_table table; /* only the type and its columns */
    bool source_loads;
    mrg_changes loader, editor; /* the caller may remove rows before the visit */
    mrg_grouping grouping;      /* it may change this too */
    bool is_focused;            /* and may set this, to visit only the groups in which the editor has inserted rows */
    PF_ARRAY(mrg_named) pairs;  /* those that identify nodes of the type */
    pf_number_map focus;
    PF_ARRAY(mrg_changed_row) rows;
    uint64_t part, parts;
    pf_buffer text;
} mrg_groups;

/* May both sides have changed or deleted one row of the base? It reads no row. Call mrg_find_theirs of the first base before. */
sluice_status mrg_may_be_contested(mrg_job *job, const mrg_table *table, bool *ret_may, sluice_error *err);

/* Finds the changes of both sides. The caller closes the groups, also on failure. */
sluice_status mrg_groups_open(mrg_job *job, const st_type_def *type, bool source_loads, mrg_groups *ret_groups,
                              sluice_error *err);
void mrg_groups_close(mrg_groups *groups);
/* Has the loader removed a row that the editor has updated or deleted? */
bool mrg_groups_are_contested(const mrg_groups *groups);

/* Makes the visit list the rows that the editor has updated and the loader has kept, in place of the removed rows. They have
 * their new values, and the role MRG_ROW_UPDATED. */
sluice_status mrg_groups_select_updates(mrg_groups *groups, sluice_error *err);

/* The rows of a group are sorted by their values, and then by role and id. */
typedef sluice_status mrg_group_fn(void *context, mrg_changed_row *first, const mrg_changed_row *end,
                                   sluice_error *err);
sluice_status mrg_groups_visit(mrg_groups *groups, mrg_group_fn *each, void *context, sluice_error *err);

/* merge_untraced.c: lists conflicts. Call it after mrg_find_theirs of the first base for all tables. */
sluice_status mrg_check_untraced(mrg_job *job, const mrg_links *links, sluice_error *err);

/* Does --on-conflict choose the source, or else the target? */
static inline bool mrg_chooses(const mrg_job *job, bool source)
{
    return job->options->rule == (source ? CO_MERGE_THEIRS : CO_MERGE_OURS);
}

#endif
