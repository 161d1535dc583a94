/*
 * Twins: rows with different keys that are one node or relationship.
 *
 * | term  | meaning                                                                                              |
 * |-------|------------------------------------------------------------------------------------------------------|
 * | token | the hash of a row's table and key, without the endpoints. It is a stored format                      |
 * | name  | of a node, its token; of an edge, the hash of its token and of the names of its endpoints' leaders   |
 * | class | the names that are one element. Its **leader** is the row of the first side that has one             |
 * | new   | only this side has a row of the class                                                                |
 *
 * A new row of the source and one of the target become twins by their values (merge_match.h). The merged row lists the
 * other's token in `_twins`. So they stay twins in every later merge, on any branch, whatever becomes of those values.
 * A revert removes the tokens but not the twins, so the commit before it is read too. So are the heads of main and of
 * the branches that the sides were forked from, which may have merged both.
 * If one side has two rows of a class, the class is ignored.
 *
 * Only rows in which the sides differ are read. Memory grows with the twins among nodes, and with the paths that MERGE has
 * made. Edges of one class have the same endpoints, so edges count only between nodes of the **focus**: the endpoints of those
 * that the source has changed. The identities of edges are kept within the share of memory (merge_resolved.h).
 */
#ifndef ADAPTERS_MERGE_TWINS_MERGE_TWINS_H
#define ADAPTERS_MERGE_TWINS_MERGE_TWINS_H

#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/twins/merge_moves.h"
#include "adapters/merge/twins/merge_resolved.h"
#include "platform/number_map.h"

typedef struct mrg_ref { /* a row */
    uint32_t side, type;
    uint64_t place;
} mrg_ref;

typedef struct mrg_identity {
    st_table_reader *reader;
    uint64_t id; /* `_id`; else the row id, or the hash of the key */
    uint64_t token, name;
    uint64_t ends[2];  /* the names of the endpoints' leaders; 0 for a node */
    size_t leaders[2]; /* these, as members, where they are other rows than the endpoints; else PF_NO_POSITION */
} mrg_identity;

typedef struct mrg_identified {
    mrg_ref row;
    mrg_identity identity;
} mrg_identified;

typedef struct mrg_set { /* a name; at a root, also its class */
    size_t parent;
    size_t first, leader; /* members */
    uint64_t value;       /* of a class, a bit for each side that has a row */
    bool crowded;
} mrg_set;

typedef struct mrg_sets { /* union-find */
    pf_number_map names;
    PF_ARRAY(mrg_set) all;
} mrg_sets;
mrg_set *mrg_sets_find(const mrg_sets *sets, uint64_t name); /* its root, or NULL */
/* Both add names that are absent. */
sluice_status mrg_sets_root(mrg_sets *sets, uint64_t name, mrg_set **ret_root, sluice_error *err);
sluice_status mrg_sets_join(mrg_sets *sets, uint64_t a, uint64_t b, sluice_error *err);
void mrg_sets_free(mrg_sets *sets);

typedef struct mrg_member {
    mrg_ref row;
    uint64_t id, name;
    size_t set;       /* of its name */
    bool is_listed;   /* in mrg_twins.paired */
    bool is_endpoint; /* of a leader: an edge that moves ends at its class */
} mrg_member;

typedef struct mrg_twins {
    mrg_job *job;
    const st_schema *schema;
    uint32_t side_count;
    st_diff_rows *rows;           /* per type and side, from the target to it; the target's `to` unites all `from` */
    st_table_reader **readers;    /* likewise, once used */
    mrg_resolved_table *resolved; /* likewise, once the nodes have their classes and if any has one; else NULL */
    uint64_t resolved_bytes;
    st_row_set **added;    /* per type, of the target and the source: places that include all new rows; or NULL */
    st_diff_rows *changed; /* per type, from the first merge base to the source */
    bool adds[MRG_ANCESTORS], deletes[MRG_ANCESTORS]; /* rows without a declared key, since that base */
    mrg_commits recalled;                             /* commits that are no side, whose twins count too */
    mrg_sets classes;
    PF_ARRAY(mrg_member) members;
    pf_number_map focus;    /* the names of those nodes, on all sides */
    st_row_set **paired;    /* like `added`: members that have a twin, as of the last mrg_drop_paired */
    st_row_set **unshared;  /* likewise, rows whose keys no other side has; NULL until many were looked up */
    uint64_t *lookups;      /* likewise, their number */
    st_row_set **unmatched; /* like `added`: the links of paths of which a node has found no twin; or NULL */
    uint64_t steps;
    mrg_room room;
} mrg_twins;

static inline st_diff_rows *mrg_twin_rows(const mrg_twins *all, uint32_t side, uint32_t type)
{
    return &all->rows[(size_t)type * all->side_count + side];
}

static inline uint32_t mrg_other_side(uint32_t side) /* of the target and the source */
{
    return side == MRG_TARGET ? MRG_SOURCE : MRG_TARGET;
}

static inline size_t mrg_side_slot(uint32_t side, uint32_t type) /* in an array like mrg_twins.added */
{
    PF_ASSERT(side < MRG_ANCESTORS);
    return (size_t)type * MRG_ANCESTORS + side;
}

static inline st_row_set **mrg_added_rows(const mrg_twins *all, uint32_t side, uint32_t type)
{
    return &all->added[mrg_side_slot(side, type)];
}

uint64_t mrg_count_sets(const mrg_twins *all, uint32_t side, st_row_set *const *sets); /* in such an array */
uint64_t mrg_count_added(const mrg_twins *all, uint32_t side, bool edges);
void mrg_free_side_sets(const mrg_twins *all, st_row_set **sets); /* such an array and its sets; NULL allowed */

/* The hash of a value together with the row's endpoints. */
static inline uint64_t mrg_between(const mrg_identity *row, uint64_t value)
{
    return value + st_mix(st_mix(row->ends[0]) + row->ends[1]);
}

static inline uint64_t mrg_between_reversed(const mrg_identity *row, uint64_t value)
{
    return mrg_between(&(mrg_identity){.ends = {row->ends[1], row->ends[0]}}, value);
}

/* The same for both directions, and different from mrg_between for either. */
static inline uint64_t mrg_between_either(const mrg_identity *row, uint64_t value)
{
    return mrg_between(row, value) + mrg_between_reversed(row, 1);
}

sluice_status mrg_twin_reader(mrg_twins *all, mrg_ref row, st_table_reader **ret_reader, sluice_error *err);
/* The element is valid until the next call. */
sluice_status mrg_twin_element(mrg_twins *all, mrg_ref row, mrg_element *ret_element, sluice_error *err);
sluice_status mrg_identify(mrg_twins *all, mrg_ref row, mrg_identity *ret_identity, sluice_error *err);
/* The same for a row of any reader, with any schema. */
sluice_status mrg_identify_in(mrg_twins *all, st_table_reader *reader, uint64_t place, mrg_identity *ret_identity,
                              sluice_error *err);
/* The endpoint's own name, and not that of its leader. */
sluice_status mrg_read_endpoint(mrg_twins *all, st_table_reader *reader, uint64_t place, uint32_t end,
                                uint64_t *ret_name, sluice_error *err);
size_t mrg_leader_of(const mrg_twins *all, size_t set); /* a member; both may be PF_NO_POSITION */
/* An edge that has been identified before, if it is kept; else NULL. */
const mrg_resolved_edge *mrg_find_resolved(const mrg_twins *all, mrg_ref row);
/* Sets edge->ends[end] from a cell of that endpoint's column, and edge->leaders[end] if the endpoint is not its own leader. */
sluice_status mrg_name_endpoint(mrg_twins *all, const st_table_reader *reader, uint32_t end, const st_column *cells,
                                uint64_t row, mrg_resolved_edge *edge, sluice_error *err);
typedef sluice_status mrg_visit_fn(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err);
sluice_status mrg_visit(mrg_twins *all, uint32_t side, uint32_t type, const st_row_set *places, mrg_visit_fn *each,
                        void *context, sluice_error *err);
sluice_status mrg_visit_sets(mrg_twins *all, uint32_t side, st_row_set *const *sets, mrg_visit_fn *each, void *context,
                             sluice_error *err); /* arranged like mrg_twins.added */
/* Is another side known to have a twin of the row with this name? It reads nothing, so a row may be neither paired nor new. */
bool mrg_is_paired(const mrg_twins *all, uint32_t side, uint64_t name);
/* Removes such rows from sets that are arranged like mrg_twins.added. */
sluice_status mrg_drop_paired(mrg_twins *all, st_row_set **sets, sluice_error *err);
sluice_status mrg_is_new(mrg_twins *all, mrg_ref row, bool *ret_new, sluice_error *err);
sluice_status mrg_is_new_as(mrg_twins *all, const mrg_identified *known, bool *ret_new, sluice_error *err);
sluice_status mrg_fuse(mrg_twins *all, const mrg_identified rows[MRG_ANCESTORS],
                       sluice_error *err); /* new ones, by side */
/* Warns that rows of the type could not be paired, although they may be twins. The first reason is kept. */
void mrg_doubt(const mrg_twins *all, uint32_t type, const char *reason);

/* merge_match.c: fuses the new nodes, or the new edges. */
sluice_status mrg_match(mrg_twins *all, bool edges, sluice_error *err);

#endif
