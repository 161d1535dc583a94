/* See semi_join.h. */
#include "store/read/semi_join.h"
#include "platform/check.h"
#include "platform/memory.h"

#define SET_PART  2u /* of the process's memory */
#define SET_LEAST (UINT64_C(2) << 20)
#define SET_MOST  (UINT64_C(256) << 20)
#define LOPSIDED  4u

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
    if (st_row_set_count(probe->rows) == 0 || st_row_set_count(build->rows) == 0)
        return SLUICE_OK;
    return st_key_ranges(walk_of(build, watch, columns[1]), probe_range, &state, err);
}

sluice_status st_semi_join(st_join_side probe, st_join_side build, st_watch watch, st_row_set *matches,
                           sluice_error *err)
{
    st_row_set *reduced = NULL;
    if (st_row_set_count(build.rows) <= LOPSIDED * st_row_set_count(probe.rows))
        return join(&probe, &build, watch, matches, err);
    PF_TRY(st_row_set_new(&reduced, err)); /* the smaller side first selects the keys that are worth holding */
    sluice_status status = join(&build, &probe, watch, reduced, err);
    build.rows = reduced;
    if (status == SLUICE_OK)
        status = join(&probe, &build, watch, matches, err);
    st_row_set_free(reduced);
    return status;
}
