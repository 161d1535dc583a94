/* See semi_join.h. In builds with failpoints, SLUICE_TEST_BULK makes every join a hash join. */
#include "store/read/semi_join.h"
#include "platform/check.h"
#include "platform/memory.h"
#include <stdlib.h>

#define SET_PART    2u /* of the process's memory */
#define SET_LEAST   (UINT64_C(2) << 20)
#define SET_MOST    (UINT64_C(256) << 20)
#define LOPSIDED    4u
#define LOOKUP_ROWS 16u /* a pass over so many costs about as much as a lookup in one fragment */
#define FEW_VALUES  64u

static sluice_status measure_keys(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                  sluice_error *err)
{
    (void)fragment, (void)first, (void)err;
    st_key_set_measure(batch, context);
    return SLUICE_OK;
}

static sluice_status add_keys(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch, sluice_error *err)
{
    (void)fragment, (void)first;
    return st_key_set_add(context, batch, err);
}

/* The other side is read once per range, so a set is sized in advance: growing would leave room for fewer keys. */
sluice_status st_key_ranges(st_hash_walk build, st_key_range_fn *each, void *context, sluice_error *err)
{
    st_key_set_size size = {0};
    st_key_set keys = {0};
    build.part = 0;
    build.parts = 1;
    build.batch = measure_keys;
    build.context = &size;
    sluice_status status = st_hash_rows(&build, err);
    build.parts += (uint32_t)(st_key_set_cost(size) / pf_memory_part(SET_PART, SET_LEAST, SET_MOST));
    build.batch = add_keys;
    build.context = &keys;
    size = (st_key_set_size){size.keys / build.parts, size.bytes / build.parts};
    size.bytes += build.parts > 1 ? size.bytes / 16 : 0; /* ranges differ a little; slots have that slack already */
    for (; build.part < build.parts && status == SLUICE_OK; build.part++) {
        status = st_key_set_reserve(&keys, size, err);
        if (status == SLUICE_OK)
            status = st_hash_rows(&build, err);
        if (status == SLUICE_OK)
            status = each(context, &keys, build.part, build.parts, err);
        st_key_set_free(&keys);
    }
    return status;
}

typedef struct prober {
    st_hash_walk walk;
    st_key_set *keys;
    st_row_set *matches;
} prober;

static sluice_status probe_batch(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                 sluice_error *err)
{
    const prober *probe = context;
    PF_TRY(st_key_set_filter(probe->keys, batch, true, err));
    return st_row_set_add_selected(probe->matches, NULL, ST_PLACE(fragment, first), batch, err);
}

static sluice_status probe_range(void *context, st_key_set *keys, uint32_t part, uint32_t parts, sluice_error *err)
{
    prober *probe = context;
    probe->keys = keys;
    probe->walk.part = part;
    probe->walk.parts = parts;
    probe->walk.batch = probe_batch;
    probe->walk.context = probe;
    return keys->count > 0 ? st_hash_rows(&probe->walk, err) : SLUICE_OK;
}

static st_hash_walk walk_of(const st_join_side *side, st_watch watch, uint32_t columns[ST_RUN_COLUMNS_MAX])
{
    return (st_hash_walk){.reader = side->reader,
                          .only = side->rows,
                          .columns = columns,
                          .column_count = st_run_columns(side->reader->type, side->use, side->unique, columns),
                          .skips_nulls = side->use == ST_RUN_UNIQUE,
                          .watch = watch};
}

static sluice_status join(const st_join_side *probe, const st_join_side *build, st_watch watch, st_row_set *matches,
                          sluice_error *err)
{
    uint32_t columns[2][ST_RUN_COLUMNS_MAX];
    prober state = {.walk = walk_of(probe, watch, columns[0]), .matches = matches};
    if (st_join_rows(probe) == 0 || st_join_rows(build) == 0)
        return SLUICE_OK;
    return st_key_ranges(walk_of(build, watch, columns[1]), probe_range, &state, err);
}

/* ---- lookups ---- */

uint64_t st_join_rows(const st_join_side *side)
{
    const st_table_list *list = &side->reader->list;
    uint64_t rows = st_row_set_count(side->rows);
    for (uint32_t i = 0; !side->rows && i < list->count; i++)
        rows += list->fragments[i].fragment.rows - list->dead_count[i];
    return rows;
}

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
    st_row_set *reduced = NULL;
    if (probe.rows && st_join_rows(&build) > 0 && st_join_looks_up(st_join_rows(&probe), &build))
        return look_up_all(&probe, &build, watch, matches, err);
    if (st_join_rows(&build) <= LOPSIDED * st_join_rows(&probe))
        return join(&probe, &build, watch, matches, err);
    PF_TRY(st_row_set_new(&reduced, err)); /* the smaller side first selects the keys that are worth holding */
    sluice_status status = join(&build, &probe, watch, reduced, err);
    build.rows = reduced;
    if (status == SLUICE_OK)
        status = join(&probe, &build, watch, matches, err);
    st_row_set_free(reduced);
    return status;
}
