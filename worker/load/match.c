#include "worker/load/match.h"

#include "worker/load/directory.h"
#include "worker/load/group.h"
#include "worker/load/plain.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define DIRECTORY_COST 3u   /* in walks of all keys */
#define SELECTED_MAX   256u /* entries that are matched at a time */

typedef struct matching {
    const wk_match *request;
    uint64_t *places, count;
    wk_side *load, *base;
    st_table_reader *reader; /* of the base */
    wk_run_plan *plans;
    bool exact, has_sought;
    uint64_t sought;   /* the hash of the group */
    wk_lookup *lookup; /* NULL: there is a directory */
    wk_directory directory;
    wk_places found;
    wk_group group;
} matching;

static void directory_name(const wk_match *request, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "keys-%u-%" PRIu64, request->plan, request->type->table);
}

sluice_status wk_match_wants_directory(const wk_match *request, const wk_catalogue *chunks, uint64_t slice,
                                       bool *ret_wants, sluice_error *err)
{
    st_table_reader *base = NULL;
    uint64_t keys = 0, cost = 0;

    PF_TRY(st_snapshot_count(request->base, request->type, &keys, err));
    for (const wk_staged *chunk = chunks->items; chunk < chunks->items + chunks->count; chunk++) {
        uint64_t rows = chunk->table == request->type->table ? chunk->add.fragment.rows : 0;
        if (rows == 0)
            continue;
        if (!base)
            PF_TRY(st_table_reader_get(request->base, request->type->table, &base, err));
        uint64_t probes = rows * WK_PROBE_COST * st_table_reader_fragments(base);
        cost += ((rows - 1) / slice + 1) * (probes < keys ? probes : keys);
    }
    *ret_wants = cost > DIRECTORY_COST * keys;
    return SLUICE_OK;
}

sluice_status wk_match_make_directory(const wk_match *request, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    wk_side *base = NULL;

    PF_TRY(wk_side_of_base(request->base, request->type, &base, err));
    directory_name(request, name);
    sluice_status status = wk_directory_make(request->spool, name, base, ST_RUN_KEY, err);
    wk_side_close(base);
    return status;
}

static sluice_status open_base_keys(matching *m, wk_range all, sluice_error *err)
{
    const wk_match *request = m->request;
    char name[WK_SPOOL_NAME];
    bool merged = false;

    directory_name(request, name);
    PF_TRY(wk_spool_has(request->spool, name, &merged, err));
    return merged ? wk_directory_open(request->spool, name, m->base, &m->directory, err)
                  : wk_lookup_open(m->base, ST_RUN_KEY, 0, all, request->high - request->low, &m->lookup, err);
}

static sluice_status relieve_base(const matching *m, uint32_t fragment, sluice_error *err)
{
    const wk_match *request = m->request;

    return wk_plain_relieve(request->spool, request->type, m->reader, fragment, request->has_few_rows, err);
}

static sluice_status find_in_base(matching *m, uint64_t hash, bool exact, sluice_error *err)
{
    for (uint32_t i = 0; !exact && i < m->found.count; i++) /* whose keys were compared for the hash before */
        PF_TRY(relieve_base(m, m->found.items[i].fragment, err));
    m->found.count = 0;
    PF_TRY(m->lookup ? wk_lookup_find(m->lookup, hash, exact, &m->found, err)
                     : wk_directory_find(&m->directory, hash, &m->found, err));
    wk_group_clear(&m->group, exact);
    for (uint32_t i = 0; i < m->found.count; i++)
        PF_TRY(wk_group_add(&m->group, &m->found.items[i], &m->plans[0], err));
    return SLUICE_OK;
}

static sluice_status match_entry(matching *m, const st_run_entry *entry, uint64_t *ret_place, sluice_error *err)
{
    uint32_t member = 0;

    if (!m->has_sought || m->sought != entry->hash)
        PF_TRY(find_in_base(m, entry->hash, m->exact, err));
    m->has_sought = true;
    m->sought = entry->hash;
    if (!m->places || m->group.members.count != 1) /* else confirm_matches compares the keys */
        PF_TRY(wk_group_find(&m->group, &(wk_place){m->load, 0, entry->position}, &m->plans[0], &member, err));
    *ret_place = member == UINT32_MAX
                     ? WK_MATCH_NONE
                     : wk_row_code(m->group.members.items[member].fragment, m->group.members.items[member].position);
    return SLUICE_OK;
}

static sluice_status match_entries(matching *m, const st_run_entry *entries, uint64_t count, sluice_error *err)
{
    const wk_match *request = m->request;
    const uint64_t low = request->low;

    for (uint64_t i = 0; m->places && i < count; i++)
        __builtin_prefetch(&m->places[entries[i].position - low], 1);
    for (const st_run_entry *entry = entries; entry < entries + count && (m->places || m->count == 0); entry++) {
        uint64_t place = WK_MATCH_NONE;
        if (request->dead && st_row_set_contains(request->dead, entry->position))
            continue;
        if (m->lookup || !m->places || !wk_directory_step(&m->directory, entry->hash, &place))
            PF_TRY(match_entry(m, entry, &place, err));
        m->count += place != WK_MATCH_NONE;
        if (m->places)
            m->places[entry->position - low] = place;
    }
    return SLUICE_OK;
}

/* The chunk has one run, so its blocks come in the order of the hashes. The slice's entries are scattered among them at
 * random, so they are selected without a branch. */
static sluice_status match_block(void *context, uint32_t fragment, const st_run_entry *entries, uint64_t count,
                                 sluice_error *err)
{
    matching *m = context;
    const uint64_t low = m->request->low, rows = m->request->high - low;
    st_run_entry selected[SELECTED_MAX];

    PF_ALWAYS(fragment == 0);
    for (uint64_t i = 0; i < count && (m->places || m->count == 0);) {
        uint64_t used = 0;
        for (; i < count && used < SELECTED_MAX; i++) {
            selected[used] = entries[i];
            used += entries[i].position - low < rows;
        }
        PF_TRY(match_entries(m, selected, used, err));
    }
    return SLUICE_OK;
}

/* Of the i-th row of the slice. */
static sluice_status confirm_match(matching *m, uint64_t i, sluice_error *err)
{
    uint32_t member;

    if (m->places[i] == WK_MATCH_NONE)
        return SLUICE_OK;
    wk_place staged = {m->load, 0, (uint32_t)(m->request->low + i)};
    wk_place stored = {m->base, (uint32_t)(m->places[i] >> 32), (uint32_t)m->places[i]};
    wk_group_clear(&m->group, false);
    PF_TRY(wk_group_add(&m->group, &stored, &m->plans[0], err));
    PF_TRY(wk_group_find(&m->group, &staged, &m->plans[0], &member, err));
    if (member == UINT32_MAX) {
        m->places[i] = WK_MATCH_NONE;
        m->count--;
    }
    return relieve_base(m, stored.fragment, err);
}

/* Compares the keys in the order of the chunk: in the order of their hashes, each row would miss the caches. Few rows get
 * no plain copy of the base, so they go in its order. */
static sluice_status confirm_matches(matching *m, sluice_error *err)
{
    const uint64_t rows = m->request->high - m->request->low;
    st_run_entry *order = NULL; /* a stored place as the hash, and a row of the slice as the position */
    sluice_status status = SLUICE_OK;

    if (m->request->has_few_rows) {
        PF_TRY(PF_NEW(order, rows, err));
        for (uint64_t i = 0; i < rows; i++)
            order[i] = (st_run_entry){m->places[i], i};
        pf_items_sort(order, rows, sizeof *order, pf_compare_u64);
    }
    for (uint64_t i = 0; i < rows && status == SLUICE_OK; i++)
        status = confirm_match(m, order ? order[i].position : i, err);
    free(order);
    return status;
}

static sluice_status match(matching *m, wk_catalogue *alone, sluice_error *err)
{
    static const wk_range all = {0, UINT64_MAX};
    const wk_match *request = m->request;
    uint32_t plan_count = 0;

    PF_TRY(wk_side_of_load(request->spool->volume, request->type, alone, &m->load, err));
    PF_TRY(wk_side_of_base(request->base, request->type, &m->base, err));
    PF_TRY(st_table_reader_get(request->base, request->type->table, &m->reader, err));
    PF_TRY(wk_run_plans(request->type, &m->plans, &plan_count, err));
    PF_ASSERT(m->plans[0].use == ST_RUN_KEY);
    PF_TRY(wk_run_is_exact(request->schema, request->type, &m->plans[0], &m->exact, err));
    PF_TRY(open_base_keys(m, all, err));
    PF_TRY(wk_stream_blocks(m->load, ST_RUN_KEY, all, false, match_block, m, err));
    return m->places && !m->exact ? confirm_matches(m, err) : SLUICE_OK;
}

sluice_status wk_match_rows(const wk_match *request, uint64_t *places, uint64_t *ret_count, sluice_error *err)
{
    st_row_set *dead = request->dead;
    wk_catalogue alone = {.items = (wk_staged *)(uintptr_t)request->staged, .count = 1, .dead = &dead};
    matching m = {.request = request, .places = places};
    sluice_status status = match(&m, &alone, err);

    *ret_count = m.count;
    wk_group_free(&m.group);
    wk_places_free(&m.found);
    wk_lookup_close(m.lookup);
    wk_directory_close(&m.directory);
    wk_side_close(m.load);
    wk_side_close(m.base);
    free(m.plans);
    return status;
}
