/*
 * Reading rows and their identities (merge_twins.h).
 *
 * The map of names outgrows the processor's caches, so rows are identified in windows: all keys of a window are read, and their
 * lookups prefetched, before the first is looked up. A visit therefore must not change the leaders of its rows' endpoints.
 */
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/twins/merge_twins.h"

#define WINDOW_ROWS 32u

/* Adds one column to the hash of a key, which starts at 0. That of a single integer or row id is its value. */
static sluice_status hash_value(mrg_twins *all, const st_column *cells, uint64_t row, uint64_t *hash, sluice_error *err)
{
    pf_buffer *bytes = &all->room.text;
    const void *values = cells->values;
    *hash = st_mix(*hash);
    if (cells->type == ST_INT64 || cells->type == ST_ROW_ID || cells->type == ST_INT32) {
        *hash += (uint64_t)(cells->type == ST_INT32 ? ((const int32_t *)values)[row] : ((const int64_t *)values)[row]);
        return SLUICE_OK;
    }
    bytes->length = 0;
    PF_TRY(st_key_encode(&cells, 1, row, bytes, err));
    *hash += pf_xxh64_of(bytes->data, bytes->length);
    return SLUICE_OK;
}

static sluice_status hash_cell(mrg_twins *all, st_table_reader *reader, uint64_t place, uint32_t column, uint64_t *hash,
                               sluice_error *err)
{
    st_row_key cell;
    PF_TRY(mrg_read_cell(reader, place, column, &cell, err));
    return hash_value(all, cell.columns[0], cell.row, hash, err);
}

static size_t slot_of(const mrg_twins *all, mrg_ref row)
{
    return (size_t)row.type * all->side_count + row.side;
}

sluice_status mrg_twin_reader(mrg_twins *all, mrg_ref row, st_table_reader **ret_reader, sluice_error *err)
{
    st_table_reader **kept = &all->readers[slot_of(all, row)];
    if (!*kept)
        PF_TRY(mrg_side_reader(all->job, row.side, row.type, kept, err));
    *ret_reader = *kept;
    return SLUICE_OK;
}

sluice_status mrg_twin_element(mrg_twins *all, mrg_ref row, mrg_element *ret_element, sluice_error *err)
{
    st_table_reader *reader = NULL;
    pf_arena_reset(&all->room.arena);
    PF_TRY(mrg_twin_reader(all, row, &reader, err));
    return mrg_element_read(&all->room, reader, NULL, row.place, ret_element, err);
}

static uint64_t token_of_endpoint(const st_table_reader *edges, uint32_t end, uint64_t key)
{
    return mrg_token_of(&edges->schema->types[end ? edges->type->to : edges->type->from], key);
}

sluice_status mrg_read_endpoint(mrg_twins *all, st_table_reader *reader, uint64_t place, uint32_t end,
                                uint64_t *ret_name, sluice_error *err)
{
    uint64_t key = 0;
    PF_TRY(hash_cell(all, reader, place, end, &key, err));
    *ret_name = token_of_endpoint(reader, end, key);
    return SLUICE_OK;
}

/* Replaces an endpoint's own name by that of its leader. */
static void find_leader(const mrg_twins *all, uint32_t end, mrg_resolved_edge *edge)
{
    const size_t leader = mrg_leader_of(all, pf_number_map_find(&all->classes.names, edge->ends[end]));
    if (leader != PF_NO_POSITION && all->members.items[leader].name != edge->ends[end]) {
        edge->leaders[end] = leader;
        edge->ends[end] = all->members.items[leader].name;
    }
}

sluice_status mrg_name_endpoint(mrg_twins *all, const st_table_reader *reader, uint32_t end, const st_column *cells,
                                uint64_t row, mrg_resolved_edge *edge, sluice_error *err)
{
    uint64_t key = 0;
    PF_TRY(hash_value(all, cells, row, &key, err));
    edge->ends[end] = token_of_endpoint(reader, end, key);
    find_leader(all, end, edge);
    return SLUICE_OK;
}

/* Reads a row's id, and the own names of its endpoints. The reader may have any schema. */
static sluice_status read_key(mrg_twins *all, st_table_reader *reader, uint64_t place, mrg_resolved_edge *ret_key,
                              sluice_error *err)
{
    const st_type_def *type = reader->type;
    const uint32_t ends = type->edge ? 2 : 0;
    *ret_key = (mrg_resolved_edge){.leaders = {PF_NO_POSITION, PF_NO_POSITION}};
    for (uint32_t i = 0; i < ends; i++) {
        PF_TRY(mrg_read_endpoint(all, reader, place, i, &ret_key->ends[i], err));
        pf_number_map_prefetch(&all->classes.names, ret_key->ends[i]);
    }
    if (mrg_is_keyless(type))
        PF_TRY(st_place_row_id(reader, place, &ret_key->id, err));
    for (uint32_t i = 0; i < type->key_count; i++)
        PF_TRY(hash_cell(all, reader, place, ends + type->key[i], &ret_key->id, err));
    return SLUICE_OK;
}

static void find_leaders(const mrg_twins *all, const st_table_reader *reader, mrg_resolved_edge *key)
{
    for (uint32_t end = 0; end < 2 && reader->type->edge; end++)
        find_leader(all, end, key);
}

static void name_row(const mrg_twins *all, st_table_reader *reader, const mrg_resolved_edge *key,
                     mrg_identity *ret_identity)
{
    *ret_identity = (mrg_identity){reader, key->id, mrg_token_of(reader->type, key->id),
                                   .ends = {key->ends[0], key->ends[1]}, .leaders = {key->leaders[0], key->leaders[1]}};
    ret_identity->name = mrg_between(ret_identity, ret_identity->token);
    PF_ASSERT(reader->type->edge || ret_identity->name == ret_identity->token);
    pf_number_map_prefetch(&all->classes.names, ret_identity->name);
}

const mrg_resolved_edge *mrg_find_resolved(const mrg_twins *all, mrg_ref row)
{
    return all->resolved ? mrg_resolved_find(&all->resolved[slot_of(all, row)], row.place) : NULL;
}

/* Identifies up to WINDOW_ROWS rows of the side and type of `row`. */
static sluice_status identify_window(mrg_twins *all, mrg_ref row, const uint64_t *places, uint32_t count,
                                     mrg_identity *ret_identities, sluice_error *err)
{
    const mrg_resolved_edge *kept[WINDOW_ROWS];
    mrg_resolved_edge keys[WINDOW_ROWS];
    st_table_reader *reader = NULL;
    PF_TRY(mrg_twin_reader(all, row, &reader, err));
    for (uint32_t i = 0; i < count; i++) {
        row.place = places[i];
        if (!(kept[i] = mrg_find_resolved(all, row)))
            PF_TRY(read_key(all, reader, places[i], &keys[i], err));
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!kept[i])
            find_leaders(all, reader, &keys[i]);
        if (!kept[i] && all->resolved && reader->type->edge)
            PF_TRY(
                mrg_resolved_keep(&all->resolved[slot_of(all, row)], places[i], &keys[i], &all->resolved_bytes, err));
        name_row(all, reader, kept[i] ? kept[i] : &keys[i], &ret_identities[i]);
    }
    return SLUICE_OK;
}

sluice_status mrg_identify(mrg_twins *all, mrg_ref row, mrg_identity *ret_identity, sluice_error *err)
{
    return identify_window(all, row, &row.place, 1, ret_identity, err);
}

sluice_status mrg_identify_in(mrg_twins *all, st_table_reader *reader, uint64_t place, mrg_identity *ret_identity,
                              sluice_error *err)
{
    mrg_resolved_edge key;
    PF_TRY(read_key(all, reader, place, &key, err));
    find_leaders(all, reader, &key);
    name_row(all, reader, &key, ret_identity);
    return SLUICE_OK;
}

sluice_status mrg_visit(mrg_twins *all, uint32_t side, uint32_t type, const st_row_set *places, mrg_visit_fn *each,
                        void *context, sluice_error *err)
{
    mrg_ref row = {.side = side, .type = type};
    uint64_t row_bytes = 0, window[WINDOW_ROWS];
    mrg_identity identities[WINDOW_ROWS];
    if (st_row_set_count(places) == 0)
        return SLUICE_OK;
    for (st_row_iterator rows = {.set = places};;) {
        uint32_t count = 0;
        while (count < WINDOW_ROWS && st_row_next(&rows, &window[count]))
            count++;
        PF_TRY(identify_window(all, row, window, count, identities, err));
        for (uint32_t i = 0; i < count; i++) {
            row.place = window[i];
            PF_TRY(each(context, row, &identities[i], err));
            st_reader_limit_unpacked(identities[i].reader, (uint32_t)(row.place >> 32), &row_bytes);
            PF_TRY(mrg_step(all->job, all->steps++, err));
        }
        if (count < WINDOW_ROWS)
            return SLUICE_OK;
    }
}

sluice_status mrg_visit_sets(mrg_twins *all, uint32_t side, st_row_set *const *sets, mrg_visit_fn *each, void *context,
                             sluice_error *err)
{
    for (uint32_t i = 0; i < all->schema->type_count; i++)
        PF_TRY(mrg_visit(all, side, i, sets[mrg_side_slot(side, i)], each, context, err));
    return SLUICE_OK;
}
