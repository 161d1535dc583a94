/*
 * The hash join behind arbitration (coord/read_set/read_join.h).
 *
 * The hash space is cut into slices so that the smaller side's hashes of each fit into memory; that side's slice is
 * gathered and sorted in memory, the larger side is walked past it, or looked up point by point where that is much
 * cheaper. A large write is joined with thousands of small commits, partly under the publish lock, and opening a run costs
 * a hundred times as much as probing it. So its own runs stay open; all others are open only while they are read.
 */
#include "coord/read_set/read_join.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/fragment_columns.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/key.h"
#include <stdlib.h>
#include <string.h>

#define SLICE      (UINT64_C(24) << 20) /* bytes of the smaller side's hashes in memory at once, */
#define SLICE_PART 8u                   /* if they are no more than this part of the process's memory */
#define SLICE_MIN  (UINT64_C(1) << 20)
#define POINT_COST 16u /* one look-up in a run costs about as much as walking past this many entries */
#define NO_RUN     UINT32_MAX

typedef struct hash_hit { /* a hash of the smaller side, and where it stands */
    uint64_t hash;
    uint64_t position;
    uint32_t run; /* NO_RUN: from the list */
} hash_hit;

typedef struct open_fragment { /* a fragment opened to confirm keys; one is kept per side */
    st_fragment *fragment;
    uint32_t run;
} open_fragment;

struct co_open_runs {
    co_open_runs *next;
    const struct st_change_run *of;
    uint32_t count;
    st_run **runs; /* NULL: not opened yet */
};

typedef struct join_state {
    st_run **large_runs; /* of a co_open_runs; NULL: they are not kept */
    st_graph *graph;
    const pf_sha256 *identity;
    st_schema *schema; /* fetched at the first hit */
    const st_change *small, *large;
    const st_change *touched; /* the side whose files were read last: whose fault damage is */
    bool mine_is_small;
    co_join_rule rule;
    open_fragment small_place, large_place;
    PF_ARRAY(hash_hit) hits;
    st_row_set **unchanged; /* positions, for each run of theirs; read at the run's first hit */
} join_state;

void co_open_runs_free(co_open_runs *open)
{
    for (co_open_runs *next; open; open = next) {
        next = open->next;
        for (uint32_t i = 0; i < open->count; i++)
            st_run_close(open->runs[i]);
        free(open->runs);
        free(open);
    }
}

static sluice_status open_runs_get(co_open_runs **open, const st_change *set, st_run ***ret_runs, sluice_error *err)
{
    while (*open && ((*open)->of != set->runs || (*open)->count != set->run_count))
        open = &(*open)->next;
    if (!*open) {
        PF_TRY(PF_NEW(*open, 1, err));
        PF_TRY(PF_NEW((*open)->runs, set->run_count, err));
        (*open)->of = set->runs;
        (*open)->count = set->run_count;
    }
    *ret_runs = (*open)->runs;
    return SLUICE_OK;
}

/* Does a run of this side count under the rule? */
static bool counts(const join_state *join, const st_change *side, uint32_t run)
{
    bool theirs = (side == join->small) != join->mine_is_small;
    return !theirs || !join->rule.runs_of || side->runs[run].table == join->rule.runs_of;
}

static uint64_t size_of(const join_state *join, const st_change *side)
{
    uint64_t size = side->hash_count;
    for (uint32_t i = 0; i < side->run_count; i++)
        if (counts(join, side, i))
            size += side->runs[i].run.info.entries;
    return size;
}

static sluice_status keep_hit(join_state *join, uint64_t hash, uint64_t position, uint32_t run, sluice_error *err)
{
    return PF_ARRAY_PUSH(&join->hits, err, (hash_hit){hash, position, run});
}

static int by_hash(const void *a, const void *b)
{
    const hash_hit *left = a, *right = b;
    return left->hash < right->hash ? -1 : left->hash > right->hash;
}

/* The smaller side's hashes in [low, high], sorted. */
static sluice_status gather(join_state *join, uint64_t low, uint64_t high, sluice_error *err)
{
    const st_change *side = join->small;
    join->hits.count = 0;
    for (uint64_t i = 0; i < side->hash_count; i++)
        if (side->hashes[i] >= low && side->hashes[i] <= high)
            PF_TRY(keep_hit(join, side->hashes[i], 0, NO_RUN, err));
    for (uint32_t i = 0; i < side->run_count; i++) {
        if (!counts(join, side, i))
            continue;
        join->touched = side;
        st_run *run = NULL;
        sluice_status status =
            st_run_open(st_graph_volume(join->graph), side->runs[i].table, &side->runs[i].run.info, &run, err);
        st_run_cursor cursor;
        if (status == SLUICE_OK)
            status = st_run_seek(run, low, high, &cursor, err);
        const st_run_entry *entry = NULL;
        while (status == SLUICE_OK && (status = st_run_next(&cursor, &entry, err)) == SLUICE_OK && entry)
            status = keep_hit(join, entry->hash, entry->position, i, err);
        st_run_close(run);
        PF_TRY(status);
    }
    if (join->hits.count)
        qsort(join->hits.items, join->hits.count, sizeof *join->hits.items, by_hash);
    return SLUICE_OK;
}

/* The first hit with this hash or a greater one. */
static size_t find(const join_state *join, uint64_t hash)
{
    return PF_ARRAY_LOWER_BOUND(&join->hits, &(hash_hit){.hash = hash}, by_hash);
}

/* ---- the key behind a hash ---- */

typedef struct key_columns {
    st_column columns[ST_KEY_MEMBERS_MAX + 2]; /* an edge's identity: its two ends, and its key properties */
    uint32_t count;
    uint64_t row;
} key_columns;

static bool add_column(st_fragment *fragment, uint32_t batch, int column, key_columns *key, sluice_error *err,
                       sluice_status *ret_status)
{
    st_column found;
    if (column < 0)
        return false;
    *ret_status = st_fragment_column(fragment, batch, (uint32_t)column, &found, err);
    if (*ret_status != SLUICE_OK)
        return false;
    uint32_t members = found.type == ST_STRUCT ? found.child_count : 1;
    if (key->count + members > sizeof key->columns / sizeof key->columns[0])
        return false;
    for (uint32_t i = 0; i < members; i++)
        key->columns[key->count++] = found.type == ST_STRUCT ? found.children[i] : found;
    return true;
}

/* The columns of the key that a run of this use indexes. *ret_known false: the fragment does not have them all. */
static sluice_status load_key(const st_schema *schema, uint64_t table, const st_run_ref *run, st_fragment *fragment,
                              uint64_t position, key_columns *ret_key, bool *ret_known, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(schema, table);
    sluice_status status = SLUICE_OK;
    uint32_t batch = 0;
    *ret_known = false;
    ret_key->count = 0;
    if (!type)
        return SLUICE_OK;
    st_fragment_locate(fragment, position, &batch, &ret_key->row);

    bool from = type->edge && (run->use == ST_RUN_KEY || run->use == ST_RUN_FROM);
    bool to = type->edge && (run->use == ST_RUN_KEY || run->use == ST_RUN_TO);
    if (from && !add_column(fragment, batch, st_fragment_find_name(fragment, "from"), ret_key, err, &status))
        return status;
    if (to && !add_column(fragment, batch, st_fragment_find_name(fragment, "to"), ret_key, err, &status))
        return status;
    const uint32_t *properties = NULL;
    const st_unique *tuple = st_type_find_unique(type, run->unique);
    uint32_t count = 0;
    if (run->use == ST_RUN_KEY) {
        properties = type->key;
        count = type->key_count;
    } else if (run->use == ST_RUN_UNIQUE && tuple) {
        properties = tuple->properties;
        count = tuple->count;
    }
    for (uint32_t i = 0; i < count; i++) {
        int column = st_fragment_find_property(fragment, type->properties[properties[i]].id);
        if (!add_column(fragment, batch, column, ret_key, err, &status))
            return status;
    }
    *ret_known = ret_key->count > 0;
    return SLUICE_OK;
}

static sluice_status open_place(join_state *join, open_fragment *place, const st_change *side, uint32_t run,
                                sluice_error *err)
{
    if (place->fragment && place->run == run)
        return SLUICE_OK;
    st_fragment_close(place->fragment);
    place->fragment = NULL;
    place->run = run;
    return st_fragment_open(st_graph_volume(join->graph), side->runs[run].table, &side->runs[run].fragment,
                            &place->fragment, err);
}

/* Is an equal hash an equal key? Where one side has nothing to look at, it is. */
static sluice_status confirm(join_state *join, const hash_hit *hit, uint32_t run, uint64_t position, bool *ret_equal,
                             sluice_error *err)
{
    *ret_equal = true;
    if (hit->run == NO_RUN || run == NO_RUN || join->small->runs[hit->run].fragment.rows == 0 ||
        join->large->runs[run].fragment.rows == 0)
        return SLUICE_OK;
    const st_run_ref *small = &join->small->runs[hit->run].run, *large = &join->large->runs[run].run;
    bool ends = (small->use == ST_RUN_FROM || small->use == ST_RUN_TO) &&
                (large->use == ST_RUN_FROM || large->use == ST_RUN_TO);
    if (join->rule.same_direction && ends && small->use != large->use) {
        *ret_equal = false;
        return SLUICE_OK;
    }
    if (!join->schema)
        PF_TRY(st_schema_fetch(st_graph_volume(join->graph), join->identity, &join->schema, err));
    key_columns a, b;
    bool known_a = false, known_b = false;
    join->touched = join->small;
    PF_TRY(open_place(join, &join->small_place, join->small, hit->run, err));
    PF_TRY(load_key(join->schema, join->small->runs[hit->run].table, small, join->small_place.fragment, hit->position,
                    &a, &known_a, err));
    join->touched = join->large;
    PF_TRY(open_place(join, &join->large_place, join->large, run, err));
    PF_TRY(load_key(join->schema, join->large->runs[run].table, large, join->large_place.fragment, position, &b,
                    &known_b, err));
    if (!known_a || !known_b || a.count != b.count)
        return SLUICE_OK;
    const st_column *left[sizeof a.columns / sizeof a.columns[0]], *right[sizeof a.columns / sizeof a.columns[0]];
    for (uint32_t i = 0; i < a.count; i++) {
        left[i] = &a.columns[i];
        right[i] = &b.columns[i];
    }
    *ret_equal = st_key_equal(left, a.row, right, b.row, a.count);
    return SLUICE_OK;
}

/* ---- rows that a thin fragment only carries ---- */

static bool is_thin_commits(const void *context, const st_fragment *fragment, uint32_t column)
{
    (void)context;
    return st_fragment_borrows(fragment)->count > 0 &&
           st_fragment_find_name(fragment, ST_FRAGMENT_COMMIT) == (int)column;
}

static sluice_status add_older_rows(st_fragment *fragment, uint32_t column, st_row_set *positions, sluice_error *err)
{
    uint64_t first = 0;
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
        st_column commits;
        PF_TRY(st_fragment_column(fragment, batch, column, &commits, err));
        if (commits.type != ST_COMMIT_ID)
            return pf_fail(err, SLUICE_CORRUPT, "a thin fragment lacks the commits of its rows");
        for (uint64_t row = 0; row < commits.length; row++)
            if (!pf_id_is_nil((const pf_id *)commits.values + row))
                PF_TRY(st_row_set_add(positions, first + row, err));
        first += commits.length;
        st_fragment_drop_unpacked(fragment);
    }
    return SLUICE_OK;
}

static sluice_status read_unchanged(st_graph *graph, const struct st_change_run *run, st_row_set *positions,
                                    sluice_error *err)
{
    static const st_column_choice choice = {.wants = is_thin_commits};
    st_fragment *fragment = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_fragment_open_columns(st_graph_volume(graph), run->table, &run->fragment, &choice, &fragment, err));
    const int column = st_fragment_find_name(fragment, ST_FRAGMENT_COMMIT);
    if (column >= 0 && st_fragment_borrows(fragment)->count > 0)
        status = add_older_rows(fragment, (uint32_t)column, positions, err);
    st_fragment_close(fragment);
    return status;
}

/* Does this entry of theirs stand for a row that their update left as it was? */
static sluice_status is_unchanged(join_state *join, hash_hit entry, bool *ret_unchanged, sluice_error *err)
{
    const st_change *theirs = join->mine_is_small ? join->large : join->small;
    *ret_unchanged = false;
    if (theirs->space != ST_SPACE_ROW_UPDATED || entry.run == NO_RUN || !theirs->runs[entry.run].fragment.explicit_ids)
        return SLUICE_OK;
    if (!join->unchanged)
        PF_TRY(PF_NEW(join->unchanged, theirs->run_count, err));
    if (!join->unchanged[entry.run]) {
        join->touched = theirs;
        PF_TRY(st_row_set_new(&join->unchanged[entry.run], err));
        PF_TRY(read_unchanged(join->graph, &theirs->runs[entry.run], join->unchanged[entry.run], err));
    }
    *ret_unchanged = st_row_set_contains(join->unchanged[entry.run], entry.position);
    return SLUICE_OK;
}

/* ---- the join ---- */

/* One entry of the larger side against all hits of its hash. */
static sluice_status match(join_state *join, uint64_t hash, uint32_t run, uint64_t position, bool *ret_meet,
                           sluice_error *err)
{
    for (size_t i = find(join, hash); i < join->hits.count && join->hits.items[i].hash == hash && !*ret_meet; i++) {
        const hash_hit *hit = &join->hits.items[i];
        bool unchanged = false;
        PF_TRY(is_unchanged(join, join->mine_is_small ? (hash_hit){hash, position, run} : *hit, &unchanged, err));
        if (!unchanged)
            PF_TRY(confirm(join, hit, run, position, ret_meet, err));
    }
    return SLUICE_OK;
}

static sluice_status walk(join_state *join, st_run *run, uint32_t number, uint64_t low, uint64_t high, bool *ret_meet,
                          sluice_error *err)
{
    st_run_cursor cursor;
    const st_run_entry *entry = NULL;
    PF_TRY(st_run_seek(run, low, high, &cursor, err));
    while (!*ret_meet) {
        join->touched = join->large;
        PF_TRY(st_run_next(&cursor, &entry, err));
        if (!entry)
            return SLUICE_OK;
        PF_TRY(match(join, entry->hash, number, entry->position, ret_meet, err));
    }
    return SLUICE_OK;
}

static sluice_status pass_run(join_state *join, uint32_t number, uint64_t low, uint64_t high, bool *ret_meet,
                              sluice_error *err)
{
    const st_change *side = join->large;
    st_run *run = join->large_runs ? join->large_runs[number] : NULL;
    join->touched = side;
    if (!run)
        PF_TRY(st_run_open(st_graph_volume(join->graph), side->runs[number].table, &side->runs[number].run.info, &run,
                           err));
    sluice_status status = SLUICE_OK;
    if (join->hits.count > side->runs[number].run.info.entries / POINT_COST) {
        status = walk(join, run, number, low, high, ret_meet, err);
        goto done;
    }
    for (size_t i = 0; i < join->hits.count && !*ret_meet; i++) {
        uint64_t hash = join->hits.items[i].hash;
        bool may = false;
        join->touched = side;
        if (i > 0 && join->hits.items[i - 1].hash == hash)
            continue;
        PF_GOTO(status, done, st_run_may_contain(run, hash, &may, err));
        if (may)
            PF_GOTO(status, done, walk(join, run, number, hash, hash, ret_meet, err));
    }
done:
    if (join->large_runs)
        join->large_runs[number] = run;
    else
        st_run_close(run);
    return status;
}

static sluice_status join_slice(join_state *join, uint64_t low, uint64_t high, bool *ret_meet, sluice_error *err)
{
    const st_change *side = join->large;
    PF_TRY(gather(join, low, high, err));
    if (join->hits.count == 0)
        return SLUICE_OK;
    for (uint64_t i = 0; i < side->hash_count && !*ret_meet; i++)
        if (side->hashes[i] >= low && side->hashes[i] <= high)
            PF_TRY(match(join, side->hashes[i], NO_RUN, 0, ret_meet, err));
    for (uint32_t i = 0; i < side->run_count && !*ret_meet; i++)
        if (counts(join, side, i))
            PF_TRY(pass_run(join, i, low, high, ret_meet, err));
    return SLUICE_OK;
}

sluice_status co_join(st_graph *graph, const pf_sha256 *identity, const st_change *mine, const st_change *theirs,
                      co_join_rule rule, co_open_runs **open, bool *ret_meet, sluice_error *err)
{
    /* A group of one-row commits compares every pair. */
    if (mine->hash_count == 1 && theirs->hash_count == 1 && mine->run_count == 0 && theirs->run_count == 0 &&
        mine->hashes[0] != theirs->hashes[0]) {
        *ret_meet = false;
        return SLUICE_OK;
    }
    join_state join = {
        .graph = graph, .identity = identity, .small = mine, .large = theirs, .mine_is_small = true, .rule = rule};
    sluice_error join_error = {0};
    *ret_meet = false;
    uint64_t small = size_of(&join, mine), large = size_of(&join, theirs);
    if (small > large) {
        join.small = theirs;
        join.large = mine;
        join.mine_is_small = false;
        small = large;
    }
    if (small == 0)
        return SLUICE_OK;
    if (join.large == mine && mine->run_count > 0)
        PF_TRY(open_runs_get(open, mine, &join.large_runs, err));
    uint64_t in_memory = pf_memory_part(SLICE_PART, SLICE_MIN, SLICE) / sizeof(hash_hit);
    uint64_t slices = (small - 1) / in_memory + 1, width = UINT64_MAX / slices;
    sluice_status status = SLUICE_OK;
    for (uint64_t i = 0; i < slices && status == SLUICE_OK && !*ret_meet; i++) {
        uint64_t low = i * width + (i ? 1 : 0), high = i + 1 == slices ? UINT64_MAX : (i + 1) * width;
        status = join_slice(&join, low, high, ret_meet, &join_error);
    }
    if (status == SLUICE_CORRUPT && join.touched == theirs) { /* unreadable: they may have written anything */
        *ret_meet = true;
        status = SLUICE_OK;
    } else if (status != SLUICE_OK && err) {
        *err = join_error;
    }
    st_fragment_close(join.small_place.fragment);
    st_fragment_close(join.large_place.fragment);
    for (uint32_t i = 0; join.unchanged && i < theirs->run_count; i++)
        st_row_set_free(join.unchanged[i]);
    free(join.unchanged);
    st_schema_free(join.schema);
    free(join.hits.items);
    return status;
}
