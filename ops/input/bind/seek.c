/*
 * The phase `seek`: lists only the stored relationships that the rows of a small input can mean (binder.h).
 *
 * Each way to identify a relationship includes its endpoints. So a task finds the endpoints of its rows, and looks up the stored
 * relationships at both. If both have few, the *candidates* are those that they have in common, and else all those of the endpoint
 * that has fewer. It lists the candidates that join the endpoints of some row. A row that gives an `_id` needs one lookup by key.
 *
 * Invariants:
 *   1. Each group that the phase `edges` seeks has the same entries as if the phase `list` had read the whole table.
 *   2. The phase reports no fault of the input and decides nothing: `edges` meets the same rows, and does that in their order.
 *   3. A task looks up an endpoint at most once for each limit, and once more for keep_common, however many rows name it.
 *   4. It reads stored rows in the order of their places.
 */
#include "ops/input/bind/verdicts.h"
#include "ops/input/bind/window.h"
#include "store/read/key_text.h"
#include "store/value/scalar.h"

#define FIRST_LIMIT  32u /* of the relationships that are looked up at one endpoint, before the other has its turn */
#define LIMIT_FACTOR 8u
#define COMPARED     1u /* in place of a limit: keep_common has looked the endpoint up */

typedef struct sought_type {
    st_row_set *places;  /* of the candidates; NULL: the task has not met the type */
    pf_number_map pairs; /* the endpoints of the rows, as bind_pair_hash gives them */
    bool has_all;        /* every relationship is a candidate */
} sought_type;

typedef struct bind_seeker {
    sought_type *types;    /* by position in the base */
    pf_number_map degrees; /* what earlier lookups have shown, by question_of */
    PF_ARRAY(uint64_t) found;
} bind_seeker;

/* ---- endpoints as keys ---- */

typedef struct endpoint_key { /* it points into itself */
    st_key_values parsed;
    st_column column; /* as a relationship stores it */
    int32_t offsets[2];
    pf_xxh128 hash;
    bool is_valid; /* its text could be parsed */
} endpoint_key;

static sluice_status parse_key(bind_state *binder, const st_type_def *type, const pf_buffer *text, endpoint_key *key,
                               sluice_error *err)
{
    PF_TRY(bind_set_text(&binder->text, text->data, text->length, err));
    const sluice_status status = st_key_parse(type, (const char *)binder->text.data, &key->parsed, NULL);
    key->is_valid = status == SLUICE_OK;
    if (!key->is_valid)
        return status == SLUICE_USAGE ? SLUICE_OK : pf_fail_memory(err);
    if (type->key_count == 1)
        key->column = key->parsed.views[0];
    else
        key->column = (st_column){ST_STRUCT, 1, .children = key->parsed.views, .child_count = type->key_count};
    return SLUICE_OK;
}

/* `type` is that of the node in the base. A string is not parsed, since it may contain U+0000. */
static sluice_status make_key(bind_state *binder, const st_type_def *type, const bind_element *node, endpoint_key *key,
                              sluice_error *err)
{
    key->is_valid = true;
    if (bind_has_id(type)) {
        key->column = (st_column){type->key_count == 0 ? ST_ROW_ID : ST_INT64, 1, .values = &node->id};
    } else if (type->key_count == 1 && type->properties[type->key[0]].type == ST_STRING) {
        key->offsets[1] = (int32_t)node->key.length;
        key->column = (st_column){ST_STRING, 1, .offsets = key->offsets,
                                  .data = node->key.length ? node->key.data : (const uint8_t *)""};
    } else {
        PF_TRY(parse_key(binder, type, &node->key, key, err));
    }
    if (bind_has_id(type))
        key->hash = (pf_xxh128){.low = node->id, .high = node->id};
    else
        key->hash = pf_xxh128_of(node->key.data, node->key.length);
    return SLUICE_OK;
}

/* ---- lookups ---- */

typedef struct lookup {
    bind_state *binder;
    st_table_reader *reader;
    st_row_set *places;
    endpoint_key keys[2];
    uint64_t limit;
} lookup;

static sluice_status add_found(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const lookup *own = context;
    bind_seeker *seeker = own->binder->task->seeker;

    st_reader_limit_unpacked(own->reader, fragment, &own->binder->row_bytes);
    *stop = seeker->found.count >= own->limit;
    return PF_ARRAY_PUSH(&seeker->found, err, ST_PLACE(fragment, position));
}

static sluice_status find_matches(lookup *own, st_run_use use, const st_column *const *key, uint32_t count,
                                  sluice_error *err)
{
    own->binder->task->seeker->found.count = 0;
    return st_table_each_match(own->reader, use, 0, key, count, 0, add_found, own, err);
}

static sluice_status keep_found(const lookup *own, sluice_error *err)
{
    bind_seeker *seeker = own->binder->task->seeker;

    PF_ARRAY_SORT(&seeker->found, pf_compare_u64);
    return st_row_set_add_many(own->places, seeker->found.items, seeker->found.count, err);
}

/* With the limit 0: are all relationships at this endpoint among the candidates? With another: has it more than so many? Two keys
 * with one hash must not pass for each other, so the answer is a second hash of the key. */
static uint64_t question_of(const lookup *own, int end, uint64_t limit)
{
    return st_mix(st_mix(st_mix(2 * own->reader->table + (uint64_t)end) + limit) + own->keys[end].hash.low);
}

static size_t answer_of(const lookup *own, int end)
{
    return (size_t)(own->keys[end].hash.high >> 1);
}

static bool is_known(const lookup *own, int end, uint64_t limit)
{
    const pf_number_map *degrees = &own->binder->task->seeker->degrees;
    return pf_number_map_find(degrees, question_of(own, end, limit)) == answer_of(own, end);
}

static sluice_status note_known(const lookup *own, int end, uint64_t limit, sluice_error *err)
{
    bind_seeker *seeker = own->binder->task->seeker;
    return pf_number_map_add(&seeker->degrees, question_of(own, end, limit), answer_of(own, end), err);
}

static sluice_status find_at_end(lookup *own, int end, sluice_error *err)
{
    const st_column *key = &own->keys[end].column;
    return find_matches(own, end == BIND_TO ? ST_RUN_TO : ST_RUN_FROM, &key, 1, err);
}

/* The other relationships of a node may lie in any batch, so it pays to exclude them before any row is read. `found` has all those of
 * the first endpoint. */
static sluice_status keep_common(lookup *own, sluice_error *err)
{
    bind_seeker *seeker = own->binder->task->seeker;
    const size_t count = seeker->found.count;
    uint64_t first[FIRST_LIMIT];

    PF_ASSERT(count <= FIRST_LIMIT);
    memcpy(first, seeker->found.items, count * sizeof *first);
    PF_TRY(note_known(own, BIND_FROM, COMPARED, err));
    PF_TRY(note_known(own, BIND_TO, COMPARED, err));
    PF_TRY(find_at_end(own, BIND_TO, err));
    if (seeker->found.count > own->limit)
        return st_row_set_add_many(own->places, first, count, err);
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < seeker->found.count; k++)
            if (first[i] == seeker->found.items[k])
                PF_TRY(st_row_set_add(own->places, first[i], err));
    return SLUICE_OK;
}

/* The endpoints take turns with a growing limit, so a hub costs only a few times as much as the other endpoint. No limit bounds
 * the deleted relationships that a lookup passes, so keep_common, whose result serves only one row, takes no endpoint twice. */
static sluice_status look_up_ends(lookup *own, sluice_error *err)
{
    bind_seeker *seeker = own->binder->task->seeker;

    if (is_known(own, BIND_FROM, 0) || is_known(own, BIND_TO, 0))
        return SLUICE_OK;
    const bool may_compare = !is_known(own, BIND_FROM, COMPARED) && !is_known(own, BIND_TO, COMPARED);
    for (own->limit = FIRST_LIMIT;; own->limit *= LIMIT_FACTOR)
        for (int end = 0; end < 2; end++) {
            if (is_known(own, end, own->limit))
                continue;
            PF_TRY(find_at_end(own, end, err));
            const bool is_complete = seeker->found.count <= own->limit;
            if (may_compare && is_complete && end == BIND_FROM && own->limit == FIRST_LIMIT && seeker->found.count > 1)
                return keep_common(own, err);
            PF_TRY(note_known(own, end, is_complete ? 0 : own->limit, err));
            if (is_complete)
                return keep_found(own, err);
            PF_TRY(imp_check_in(own->binder->job, err));
        }
}

static sluice_status look_up_id(lookup *own, sluice_error *err)
{
    const wk_cell *cell = bind_cell(own->binder->input, BIND_ID);
    int64_t id;

    if (!cell || st_parse_i64(cell->text, cell->length, &id) != ST_PARSE_OK)
        return SLUICE_OK;
    const st_column *key[] = {&own->keys[0].column, &own->keys[1].column, &(st_column){ST_INT64, 1, .values = &id}};
    PF_TRY(find_matches(own, ST_RUN_KEY, key, 3, err));
    return keep_found(own, err);
}

/* A stored node may have a key whose text cannot be parsed, such as one with U+0000 in a member. */
static sluice_status keep_all(const lookup *own, sluice_error *err)
{
    const st_table_list *list = &own->reader->list;

    for (uint32_t i = 0; i < list->count; i++) {
        for (uint64_t position = 0; position < list->fragments[i].fragment.rows; position++)
            if (!st_table_reader_row_is_dead(own->reader, i, position))
                PF_TRY(st_row_set_add(own->places, ST_PLACE(i, position), err));
        PF_TRY(imp_check_in(own->binder->job, err));
    }
    return SLUICE_OK;
}

/* ---- a row ---- */

static sluice_status look_up(lookup *own, const st_type_def *type, sought_type *sought, sluice_error *err)
{
    bind_state *binder = own->binder;

    for (int end = 0; end < 2; end++) {
        const st_type_def *node = &binder->base->types[end == BIND_TO ? type->to : type->from];
        PF_TRY(make_key(binder, node, &binder->ends[end], &own->keys[end], err));
        sought->has_all = !own->keys[end].is_valid;
        if (sought->has_all)
            return keep_all(own, err);
    }
    if (binder->input->matching.identity == BIND_BY_ID && st_has_generated_key(type))
        return look_up_id(own, err);
    return look_up_ends(own, err);
}

static sluice_status seek_in_type(bind_state *binder, const st_type_def *type, sluice_error *err)
{
    const uint32_t position = (uint32_t)(type - binder->base->types);
    sought_type *sought = &binder->task->seeker->types[position];
    lookup own = {.binder = binder};
    uint64_t pair;

    if (!sought->places)
        PF_TRY(st_row_set_new(&sought->places, err));
    own.places = sought->places;
    PF_TRY(bind_pair_hash(binder, binder->ends, &pair, err));
    PF_TRY(pf_number_map_add(&sought->pairs, pair, 0, err));
    if (sought->has_all)
        return SLUICE_OK;
    PF_TRY(bind_reader_get(binder, position, &own.reader, err));
    const sluice_status status = look_up(&own, type, sought, err);
    st_key_values_free(&own.keys[0].parsed);
    st_key_values_free(&own.keys[1].parsed);
    return status;
}

static bool is_sought(const bind_state *binder, const st_type_def *type)
{
    return binder->sought_types[type - binder->base->types];
}

static sluice_status find_ends(bind_state *binder, bool *ret_found, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    for (bind_role end = BIND_FROM; status == SLUICE_OK && end <= BIND_TO; end++)
        status = bind_find_end(binder, end, err);
    *ret_found = status == SLUICE_OK;
    if (!bind_blames_input(status))
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status seek_row(bind_state *binder, sluice_error *err)
{
    const st_source *source = binder->input->source;
    const st_type_def *types = binder->base->types;
    bool has_ends = false;

    if (!binder->input->table->fault)
        PF_TRY(find_ends(binder, &has_ends, err));
    for (uint32_t i = 0; has_ends && i < source->part_count; i++) {
        const st_type_def *type = source->parts[i].type;
        if (is_sought(binder, type) && types[type->from].table == binder->ends[BIND_FROM].type->table &&
            types[type->to].table == binder->ends[BIND_TO].type->table)
            PF_TRY(seek_in_type(binder, type, err));
    }
    return SLUICE_OK;
}

/* ---- the task ---- */

static bool has_sought_type(const bind_state *binder, const bind_input *input)
{
    for (uint32_t i = 0; i < input->source->part_count; i++)
        if (is_sought(binder, input->source->parts[i].type))
            return input->ends[BIND_FROM].source && input->ends[BIND_TO].source;
    return false;
}

/* The rows before a malformed one need their groups, since one of them may have an earlier fault. */
static sluice_status find_candidates(bind_state *binder, sluice_error *err)
{
    PF_TRY(bind_index_get(binder, BIND_STORED_NODES, err));
    PF_TRY(bind_index_get(binder, BIND_LOADED_NODES, err));
    PF_TRY(bind_verdicts_get(binder, err));
    const sluice_status status = bind_each_row(binder, (bind_walk){has_sought_type, bind_probe_ends, seek_row}, err);
    if (!bind_blames_input(status))
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status list_candidates(bind_state *binder, sluice_error *err)
{
    bind_task *task = binder->task;
    const bind_exchange lists = bind_lists_of(binder, BIND_STORED_EDGES);

    bind_file_begin(&task->lists[BIND_STORED_EDGES].file, lists.spool, lists.binding, lists.kind,
                    (uint32_t)binder->slices.count + task->number - binder->node_tasks);
    for (const bind_listed *listed = binder->listed.items; listed < binder->listed.items + binder->listed.count;
         listed++) {
        const sought_type *sought = &task->seeker->types[listed->type - binder->base->types];
        if (sought->places)
            PF_TRY(bind_list_between(binder, listed, sought->places, &sought->pairs, err));
    }
    return SLUICE_OK;
}

static sluice_status seek_edges(bind_state *binder, sluice_error *err)
{
    bind_seeker seeker = {0};

    PF_TRY(PF_NEW(seeker.types, binder->base->type_count, err));
    binder->task->seeker = &seeker;
    sluice_status status = find_candidates(binder, err);
    if (status == SLUICE_OK)
        status = list_candidates(binder, err);
    binder->task->seeker = NULL;
    for (uint32_t i = 0; i < binder->base->type_count; i++) {
        st_row_set_free(seeker.types[i].places);
        pf_number_map_free(&seeker.types[i].pairs);
    }
    free(seeker.types);
    pf_number_map_free(&seeker.degrees);
    free(seeker.found.items);
    return status;
}

static sluice_status run_seek(void *context, co_task *task, sluice_error *err)
{
    const bind_state *binder = ((const load_job *)context)->binding;
    return bind_task_run(context, task, binder->node_tasks + task->index, seek_edges, err);
}

const co_task_phase bind_seek_phase = {"seek", run_seek, .id = 116, .input = &bind_binding_input,
                                       .after = load_after_result};
