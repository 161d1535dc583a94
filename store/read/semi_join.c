/* See semi_join.h. In builds with failpoints, SLUICE_TEST_BULK makes every join a hash join. */
#include "store/read/semi_join.h"
#include "platform/check.h"
#include <stdlib.h>

#define LOPSIDED    4u
#define LOOKUP_ROWS 16u /* a pass over so many costs about as much as a lookup in one fragment */
#define FEW_VALUES  64u

uint64_t st_join_rows(const st_join_side *side)
{
    return st_hash_walk_rows(&(st_hash_walk){.reader = side->reader, .only = side->rows});
}

st_hash_walk st_join_walk(const st_join_side *side, st_watch watch, uint32_t columns[ST_RUN_COLUMNS_MAX])
{
    return (st_hash_walk){.reader = side->reader,
                          .only = side->rows,
                          .columns = columns,
                          .column_count = st_run_columns(side->reader->type, side->use, side->unique, columns),
                          .skips_nulls = side->use == ST_RUN_UNIQUE,
                          .watch = watch};
}

typedef struct prober {
    st_key_set *keys;
    st_row_set *matches; /* or else: */
    st_pair_fn *each;
    void *context;
    pf_buffer places;
} prober;

static sluice_status probe_batch(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                 sluice_error *err)
{
    prober *probe = context;
    if (probe->matches) {
        PF_TRY(st_key_set_filter(probe->keys, batch, true, err));
        return st_row_set_add_selected(probe->matches, NULL, ST_PLACE(fragment, first), batch, err);
    }
    PF_TRY(pf_buffer_reserve(&probe->places, batch->count * sizeof(uint64_t), err));
    uint64_t *places = (void *)probe->places.data;
    PF_TRY(st_key_set_find(probe->keys, batch, places, err)); /* all of them: `each` may free the columns */
    for (uint32_t i = 0; i < batch->count; i++)
        PF_TRY(probe->each(probe->context, ST_PLACE(fragment, first + batch->rows[i]), places[i], err));
    return SLUICE_OK;
}

static sluice_status probe_all(const st_join_side *side, st_watch watch, prober probe, sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    st_hash_walk walk = st_join_walk(side, watch, columns);
    walk.batch = probe_batch;
    walk.context = &probe;
    sluice_status status = probe.matches && probe.keys->count == 0 ? SLUICE_OK : st_hash_rows(&walk, err);
    pf_buffer_free(&probe.places);
    return status;
}

sluice_status st_join_probe(st_join_side probe, st_key_set *keys, st_watch watch, st_pair_fn *each, void *context,
                            sluice_error *err)
{
    return probe_all(&probe, watch, (prober){.keys = keys, .each = each, .context = context}, err);
}

sluice_status st_join_build(st_join_side probe, st_join_side build, st_watch watch, st_key_set *keys, sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    st_row_set *reduced = NULL;
    sluice_status status;
    if (st_join_rows(&build) > LOPSIDED * st_join_rows(&probe)) { /* the smaller side selects the keys worth holding */
        PF_TRY(st_row_set_new(&reduced, err));
        PF_GOTO(status, done, st_key_set_of(st_join_walk(&probe, watch, columns), keys, err));
        PF_GOTO(status, done, probe_all(&build, watch, (prober){.keys = keys, .matches = reduced}, err));
        st_key_set_free(keys);
        build.rows = reduced;
    }
    status = st_key_set_of(st_join_walk(&build, watch, columns), keys, err);
done:
    st_row_set_free(reduced);
    return status;
}

/* ---- lookups ---- */

bool st_join_looks_up(uint64_t values, const st_join_side *side)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        return false;
#endif
    return values <= FEW_VALUES || values < st_join_rows(side) / LOOKUP_ROWS / (side->reader->list.count + 1);
}

static bool is_endpoint(const st_join_side *side)
{
    return side->use == ST_RUN_FROM || side->use == ST_RUN_TO;
}

sluice_status st_join_read(const st_join_side *side, uint64_t place, st_join_value *ret_value, sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    st_row_key *key = &ret_value->key;
    ret_value->count = st_run_columns(side->reader->type, side->use, side->unique, columns);
    if (ret_value->count == 0) {
        ret_value->count = 1;
        key->storage[0] = (st_column){.type = ST_ROW_ID, .length = 1, .values = &ret_value->id};
        key->columns[0] = key->storage;
        key->row = 0;
        return st_place_row_id(side->reader, place, &ret_value->id, err);
    }
    PF_TRY(
        st_row_key_read(side->reader, columns, ret_value->count, (uint32_t)(place >> 32), (uint32_t)place, key, err));
    const st_column end = key->storage[0];
    for (uint32_t i = 0; is_endpoint(side) && end.type == ST_STRUCT && i < end.child_count; i++) {
        key->storage[i] = end.children[i];
        key->columns[i] = &key->storage[i];
        ret_value->count = i + 1;
    }
    return SLUICE_OK;
}

typedef struct lookup {
    const st_join_side *build;
    st_match_fn *each;
    void *context;
} lookup;

static sluice_status pass_match(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const lookup *sought = context;
    if (sought->build->rows && !st_row_set_contains(sought->build->rows, ST_PLACE(fragment, position)))
        return SLUICE_OK;
    return sought->each(sought->context, fragment, position, stop, err);
}

static sluice_status look_up(lookup *sought, const st_join_value *value, sluice_error *err)
{
    const st_join_side *build = sought->build;
    const st_row_key *key = &value->key;
    const st_column end = {
        .type = ST_STRUCT, .length = key->storage[0].length, .children = key->storage, .child_count = value->count};
    const st_column *joined = &end;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false, stop = false;
    if (is_endpoint(build) && value->count > 1)
        return st_table_each_match(build->reader, build->use, 0, &joined, 1, key->row, pass_match, sought, err);
    if (build->use != ST_RUN_KEY)
        return st_table_each_match(build->reader, build->use, build->unique, key->columns, value->count, key->row,
                                   pass_match, sought, err);
    PF_TRY(st_table_find_key(build->reader, key->columns, value->count, key->row, &found, &fragment, &position, err));
    return found ? pass_match(sought, fragment, position, &stop, err) : SLUICE_OK;
}

sluice_status st_join_row(const st_join_side *probe, uint64_t place, const st_join_side *build, st_match_fn *each,
                          void *context, sluice_error *err)
{
    uint32_t fragment = (uint32_t)(place >> 32);
    st_join_value value;
    PF_TRY(st_join_read(probe, place, &value, err));
    /* A lookup may read any number of fragments, and the value must outlast them. */
    bool transient = probe->reader == build->reader && st_table_reader_pin(probe->reader, fragment);
    sluice_status status = look_up(&(lookup){build, each, context}, &value, err);
    if (transient)
        st_table_reader_replace(probe->reader, fragment, NULL);
    return status;
}

static sluice_status take_first(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)err;
    *(uint64_t *)context = ST_PLACE(fragment, position);
    *stop = true;
    return SLUICE_OK;
}

sluice_status st_join_first(const st_join_side *probe, uint64_t place, const st_join_side *build, uint64_t *ret_place,
                            sluice_error *err)
{
    *ret_place = ST_NOWHERE;
    return st_join_row(probe, place, build, take_first, ret_place, err);
}

static sluice_status look_up_all(const st_join_side *probe, const st_join_side *build, st_watch watch,
                                 st_row_set *matches, sluice_error *err)
{
    st_row_iterator rows = {.set = probe->rows};
    for (uint64_t place, found, done = 1; st_row_next(&rows, &place); done++) {
        PF_TRY(st_join_first(probe, place, build, &found, err));
        if (found != ST_NOWHERE)
            PF_TRY(st_row_set_add(matches, place, err));
        if (done % ST_WATCH_ROWS == 0)
            PF_TRY(st_watch_step(watch, ST_WATCH_ROWS, err));
    }
    return SLUICE_OK;
}

sluice_status st_semi_join(st_join_side probe, st_join_side build, st_watch watch, st_row_set *matches,
                           sluice_error *err)
{
    st_key_set keys = {0};
    if (st_join_rows(&probe) == 0 || st_join_rows(&build) == 0)
        return SLUICE_OK;
    if (probe.rows && st_join_looks_up(st_join_rows(&probe), &build))
        return look_up_all(&probe, &build, watch, matches, err);
    sluice_status status = st_join_build(probe, build, watch, &keys, err);
    if (status == SLUICE_OK)
        status = probe_all(&probe, watch, (prober){.keys = &keys, .matches = matches}, err);
    st_key_set_free(&keys);
    return status;
}
