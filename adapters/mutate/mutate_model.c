/*
 * The model of a mutation: what each type has in memory, and the objects, found by key in a table of their own and then
 * in the base.
 *
 * Values lie in one pool of columns per type; an object names rows of it, of each column by itself. Keys lie in columns
 * of their own, in step, so that they can be hashed and compared like those of the base.
 */
#include "adapters/mutate/mutate_job.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/key_set.h"
#include "store/read/cell.h"
#include "store/read/empty_snapshot.h"
#include <stdlib.h>
#include <string.h>

#define SLOTS_FIRST   16u
#define OBJECTS_FIRST 8u
#define CHUNK_FIRST   128u /* words */
#define CHUNK_MOST    (1u << 20)

/* It repeats a part of the hash, so that probing and growing read no objects, which are scattered in memory. */
typedef struct mut_slot {
    uint32_t hash;
    uint32_t object; /* 1 + its index; 0: the slot is free */
} mut_slot;

typedef struct mut_chunk {
    struct mut_chunk *older;
    size_t used, room;
    uint64_t words[]; /* zero from `used` on */
} mut_chunk;

/* ---- types ---- */

static sluice_status make_key(mut_type *type, sluice_error *err)
{
    static char row_id[] = ST_FRAGMENT_ROW_ID;
    type->key_count = st_run_columns(type->def, ST_RUN_KEY, 0, type->key_columns);
    type->key_members = type->key_count > 0 ? type->key_count : 1;
    type->key_specs = calloc(type->key_members, sizeof(*type->key_specs));
    type->keys = calloc(type->key_members, sizeof(st_column_builder *));
    if (!type->key_specs || !type->keys)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < type->key_members; i++) {
        type->key_specs[i] = type->key_count > 0 ? type->specs[type->key_columns[i]]
                                                 : (st_column_spec){.name = row_id, .type = ST_ROW_ID};
        PF_TRY(st_column_builder_new(&type->key_specs[i], &type->keys[i], err));
    }
    return SLUICE_OK;
}

static bool is_key_column(const mut_type *type, uint32_t column)
{
    for (uint32_t i = 0; i < type->key_count; i++)
        if (type->key_columns[i] == column)
            return true;
    return false;
}

static sluice_status make_type(mut_job *job, mut_type *type, sluice_error *err)
{
    PF_TRY(st_type_columns(job->schema, type->def, &type->specs, &type->count, err));
    type->pool = calloc((size_t)type->count + 1, sizeof(st_column_builder *));
    type->checks = calloc((size_t)type->count + 1, sizeof(*type->checks));
    type->rows = calloc((size_t)type->count + 2, sizeof(st_column_builder *));
    type->row_views = calloc((size_t)type->count + 2, sizeof *type->row_views);
    if (!type->pool || !type->checks || !type->rows || !type->row_views)
        return pf_fail_memory(err);
    PF_TRY(st_block_schema_make(type->specs, type->count, &type->blocks, err));
    PF_TRY(make_key(type, err));
    for (uint32_t i = 0; i < type->count; i++) {
        const st_property *property = i < type->ends ? NULL : &type->def->properties[i - type->ends];
        PF_TRY(st_column_builder_new(&type->specs[i], &type->pool[i], err));
        PF_TRY(wk_check_make(property, type->specs[i].type, property == NULL || is_key_column(type, i),
                             &type->checks[i], err));
        wk_check_hidden(&type->checks[i], type->def);
    }
    type->ready = true;
    return SLUICE_OK;
}

typedef struct mut_model {
    st_schema *schema; /* shared; NULL: the model is not to be kept */
    mut_chunk *chunk;  /* an empty one for the next plan, or NULL */
    uint32_t count;
    uint32_t used_first, used_end; /* the used types lie between these; both 0: there are none */
    bool *used;                    /* for each type, by this plan; behind `types` */
    mut_type types[];
} mut_model;

static void free_objects(mut_type *type)
{
    free(type->objects);
    free(type->slots);
    memset(&type->slots, 0, sizeof *type - offsetof(mut_type, slots));
}

/* Keeps the arrays if they have never grown. */
static void clear_objects(mut_type *type)
{
    if (type->object_room > OBJECTS_FIRST || type->slot_count > SLOTS_FIRST)
        free_objects(type);
    if (type->named_count > 0)
        memset(type->slots, 0, type->slot_count * sizeof *type->slots);
    memset(&type->named_count, 0, sizeof *type - offsetof(mut_type, named_count));
}

static void clear_type(mut_type *type)
{
    free_objects(type);
    if (!type->specs) /* make_type has not begun */
        return;
    for (uint32_t i = 0; type->pool && i < type->count; i++)
        st_column_builder_free(type->pool[i]);
    for (uint32_t i = 0; type->rows && i < type->count + 2; i++)
        st_column_builder_free(type->rows[i]);
    for (uint32_t i = 0; type->checks && i < type->count; i++)
        wk_check_free(&type->checks[i]);
    for (uint32_t i = 0; type->keys && i < type->key_members; i++)
        st_column_builder_free(type->keys[i]);
    free(type->pool);
    free(type->rows);
    free(type->row_views);
    st_block_schema_free(&type->blocks);
    free(type->checks);
    free(type->keys);
    free(type->key_specs); /* the columns' */
    st_type_columns_free(type->specs, type->count);
    *type = (mut_type){.def = type->def, .ends = type->ends};
}

static bool empty_small_builders(st_column_builder **builders, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!mut_builder_is_small(builders[i]))
            return false;
        st_builder_truncate(builders[i], 0);
    }
    return true;
}

static void release_model(void *data)
{
    mut_model *model = data;
    for (uint32_t i = 0; i < model->count; i++)
        clear_type(&model->types[i]);
    st_schema_free(model->schema);
    free(model->chunk);
    free(model);
}

bool mut_next_used(const mut_job *job, mut_type **type)
{
    const mut_model *model = job->model;
    const size_t from = *type ? (size_t)(*type - job->types) + 1 : model->used_first;
    *type = NULL;
    if (from >= model->used_end)
        return false;
    const bool *next = &model->used[from];
    if (!*next)
        next = memchr(next, 1, model->used_end - from);
    PF_ALWAYS(next); /* the last one before the end is used */
    *type = &job->types[next - model->used];
    return true;
}

static void keep_model(mut_job *job)
{
    for (mut_type *type = NULL; mut_next_used(job, &type);) {
        job->model->used[type - job->types] = false;
        if (!job->detachments && type->ready && empty_small_builders(type->pool, type->count) &&
            empty_small_builders(type->keys, type->key_members))
            clear_objects(type);
        else
            clear_type(type);
    }
    job->model->used_first = job->model->used_end = 0;
    mut_chunk *chunk = job->chunks;
    if (chunk && !chunk->older && chunk->room <= 2 * CHUNK_FIRST) {
        memset(chunk->words, 0, chunk->used * sizeof *chunk->words);
        chunk->used = 0;
        job->model->chunk = chunk;
        job->chunks = NULL;
    }
    *st_graph_kept(job->graph, ST_KEPT_MODEL) = (st_kept){job->model, release_model};
}

sluice_status mut_model_make(mut_job *job, st_schema *lasting, sluice_error *err)
{
    st_kept *kept = st_graph_kept(job->graph, ST_KEPT_MODEL);
    mut_model *model = kept->data;
    *kept = (st_kept){0};
    if (!model || model->schema != lasting) {
        if (model)
            release_model(model);
        model = calloc(1, sizeof *model + job->schema->type_count * (sizeof *model->types + sizeof *model->used));
        if (!model)
            return pf_fail_memory(err);
        model->schema = lasting ? st_schema_share(lasting) : NULL;
        model->count = job->schema->type_count;
        model->used = (bool *)(model->types + model->count);
        for (uint32_t i = 0; i < model->count; i++)
            model->types[i] = (mut_type){.def = &job->schema->types[i], .ends = job->schema->types[i].edge ? 2 : 0};
    }
    PF_ASSERT(!job->chunks);
    job->chunks = model->chunk;
    model->chunk = NULL;
    job->model = model;
    job->types = model->types;
    job->type_count = job->schema->type_count;
    return SLUICE_OK;
}

/* Zeroed, until the model is freed; NULL without memory. Large chunks can spill (platform/files/spill.h), single objects
 * could not. */
static void *allocate(mut_job *job, size_t bytes)
{
    size_t words = (bytes + sizeof(uint64_t) - 1) / sizeof(uint64_t);
    mut_chunk *chunk = job->chunks;
    if (!chunk || chunk->room - chunk->used < words) {
        size_t room = words + (!chunk ? CHUNK_FIRST : chunk->room < CHUNK_MOST ? 2 * chunk->room : CHUNK_MOST);
        if (!(chunk = calloc(1, sizeof *chunk + room * sizeof(uint64_t))))
            return NULL;
        pf_memory_to_fill(chunk, room * sizeof(uint64_t));
        *chunk = (mut_chunk){.older = job->chunks, .room = room};
        job->chunks = chunk;
    }
    chunk->used += words;
    return chunk->words + chunk->used - words;
}

void mut_model_free(mut_job *job)
{
    if (job->model && job->model->schema && !st_graph_kept(job->graph, ST_KEPT_MODEL)->data)
        keep_model(job);
    else if (job->model)
        release_model(job->model);
    for (mut_chunk *chunk; (chunk = job->chunks) != NULL; free(chunk))
        job->chunks = chunk->older;
    pf_buffer_free(&job->detached);
    pf_arena_free(&job->scratch);
    job->model = NULL;
    job->types = NULL;
    job->record = job->met = 0;
    if (mut_failed(job)) /* it is large */
        job->fault = (wk_fault){0};
    job->inserted = job->updated = job->deleted = job->skipped = 0;
}

sluice_status mut_type_need(mut_job *job, mut_type *type, sluice_error *err)
{
    mut_model *model = job->model;
    const uint32_t at = (uint32_t)(type - job->types);
    model->used[at] = true;
    if (model->used_end == 0 || at < model->used_first)
        model->used_first = at;
    if (at >= model->used_end)
        model->used_end = at + 1;
    return type->specs ? SLUICE_OK : make_type(job, type, err);
}

sluice_status mut_reader(mut_job *job, mut_type *type, st_table_reader **ret_reader, sluice_error *err)
{
    PF_TRY(mut_type_need(job, type, err));
    if (!type->reader)
        PF_TRY(st_table_reader_get(job->write->base, type->def->table, &type->reader, err));
    type->probed = true;
    *ret_reader = type->reader;
    return SLUICE_OK;
}

/* ---- keys ---- */

void mut_key_views(const mut_type *type, st_column *storage, const st_column **ret_key)
{
    for (uint32_t i = 0; i < type->key_members; i++) {
        st_builder_view(type->keys[i], &storage[i]);
        ret_key[i] = &storage[i];
    }
}

void mut_end_view(const mut_type *node, st_column *members, st_column *ret_column)
{
    for (uint32_t i = 0; i < node->key_members; i++)
        st_builder_view(node->keys[i], &members[i]);
    *ret_column = members[0];
    if (node->key_members > 1)
        *ret_column = (st_column){
            .type = ST_STRUCT, .length = members[0].length, .children = members, .child_count = node->key_members};
}

static void drop_key(mut_type *type, uint64_t key)
{
    for (uint32_t i = 0; i < type->key_members; i++)
        st_builder_truncate(type->keys[i], key);
}

/* ---- the table of objects ---- */

static mut_object *look_up(const mut_type *type, uint64_t hash, uint64_t key)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *columns[ST_RUN_COLUMNS_MAX];
    if (type->named_count == 0)
        return NULL;
    mut_key_views(type, storage, columns);
    for (uint32_t at = (uint32_t)hash & (type->slot_count - 1); type->slots[at].object;
         at = (at + 1) & (type->slot_count - 1)) {
        if (type->slots[at].hash != (uint32_t)hash)
            continue;
        mut_object *object = type->objects[type->slots[at].object - 1];
        if (object->hash == hash && st_key_equal(columns, object->key, columns, key, type->key_members))
            return object;
    }
    return NULL;
}

static void put(mut_slot *slots, uint32_t slot_count, mut_slot slot)
{
    uint32_t at = slot.hash & (slot_count - 1);
    while (slots[at].object)
        at = (at + 1) & (slot_count - 1);
    slots[at] = slot;
}

/* The object is the newest of its type. */
static sluice_status enter(mut_type *type, mut_object *object, sluice_error *err)
{
    PF_ASSERT(object == type->objects[type->object_count - 1]);
    if (2 * (type->named_count + 1) > type->slot_count) {
        uint32_t slot_count = type->slot_count ? type->slot_count * 2 : SLOTS_FIRST;
        mut_slot *slots = calloc(slot_count, sizeof *slots);
        if (!slots)
            return pf_fail_memory(err);
        for (uint32_t i = 0; i < type->slot_count; i++)
            if (type->slots[i].object)
                put(slots, slot_count, type->slots[i]);
        free(type->slots);
        type->slots = slots;
        type->slot_count = slot_count;
    }
    put(type->slots, type->slot_count, (mut_slot){(uint32_t)object->hash, type->object_count});
    type->named_count++;
    object->named = true;
    return SLUICE_OK;
}

static sluice_status make_object(mut_job *job, mut_type *type, mut_object **ret_object, sluice_error *err)
{
    if (type->object_count == type->object_room) {
        uint32_t room = type->object_room ? type->object_room * 2 : OBJECTS_FIRST;
        PF_TRY(PF_RESIZE(type->objects, room, err));
        type->object_room = room;
    }
    mut_object *object = allocate(job, sizeof(*object));
    if (!object)
        return pf_fail_memory(err);
    *object = (mut_object){.type = type};
    object->records = allocate(job, type->count * sizeof(*object->records));
    object->values = allocate(job, type->count * sizeof(*object->values));
    object->reads_property = allocate(job, type->count * sizeof(*object->reads_property));
    if (!object->records || !object->values || !object->reads_property)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < type->count; i++)
        object->values[i] = MUT_NO_VALUE;
    type->objects[type->object_count++] = object;
    *ret_object = object;
    return SLUICE_OK;
}

/* Takes the row of the base into the object. */
static sluice_status load_row(mut_job *job, mut_object *object, uint32_t fragment, uint64_t position, sluice_error *err)
{
    mut_type *type = object->type;
    object->base = allocate(job, type->count * sizeof(*object->base));
    if (!object->base)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < type->count; i++)
        object->base[i] = object->values[i] = st_builder_length(type->pool[i]);
    PF_TRY(
        st_table_row(job->write->base, type->def, type->reader, fragment, position, type->pool, &object->row_id, err));
    object->existed = object->exists = true;
    object->place = ST_PLACE(fragment, position);
    return SLUICE_OK;
}

/* The object of the newest key, which stands in the last row of the keys: known, in the base, or nowhere.
 * `place`: of its row, ST_NOWHERE, or MUT_NOT_JOINED to look it up. */
static sluice_status find_key(mut_job *job, mut_type *type, uint64_t place, mut_object **ret_object, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *columns[ST_RUN_COLUMNS_MAX];
    uint64_t key = st_builder_length(type->keys[0]) - 1, position = (uint32_t)place;
    uint32_t fragment = (uint32_t)(place >> 32);
    bool found = place != ST_NOWHERE;
    st_table_reader *reader = NULL;
    mut_key_views(type, storage, columns);
    uint64_t hash = st_key_hash_row(columns, type->key_members, key);
    *ret_object = look_up(type, hash, key);
    if (*ret_object) {
        drop_key(type, key);
        return SLUICE_OK;
    }
    PF_TRY(make_object(job, type, ret_object, err));
    mut_object *object = *ret_object;
    object->key = key;
    object->hash = hash;
    PF_TRY(enter(type, object, err));
    if (st_snapshot_is_empty(job->write->base)) /* opening its reader would cost as much as encoding the row */
        found = false;
    else
        PF_TRY(mut_reader(job, type, &reader, err));
    if (reader && place == MUT_NOT_JOINED)
        PF_TRY(st_table_find_key(reader, columns, type->key_members, key, &found, &fragment, &position, err));
    if (found)
        return load_row(job, object, fragment, position, err);
    for (uint32_t i = 0; i < type->key_count; i++) { /* its key is what it will have */
        uint32_t column = type->key_columns[i];
        object->values[column] = st_builder_length(type->pool[column]);
        PF_TRY(st_append_from(type->pool[column], columns[i], key, err));
    }
    return SLUICE_OK;
}

sluice_status mut_new(mut_job *job, mut_type *type, mut_object **ret_object, sluice_error *err)
{
    PF_TRY(mut_type_need(job, type, err));
    PF_TRY(make_object(job, type, ret_object, err));
    (*ret_object)->seen = job->record;
    return SLUICE_OK;
}

/* ---- by name ---- */

static sluice_status add_member(mut_job *job, const char *name, st_datum value, st_column_builder *builder,
                                sluice_error *err)
{
    PF_TRY(st_append_datum(builder, value, err));
    mut_check_key(job, name, builder);
    return SLUICE_OK;
}

sluice_status mut_add_end(mut_job *job, const mut_record *record, uint32_t end, st_column_builder *builder,
                          sluice_error *err)
{
    const st_column_spec *spec = &record->type->specs[end];
    if (spec->type != ST_STRUCT)
        return add_member(job, spec->name, record->ends[end][0], builder, err);
    for (uint32_t i = 0; i < spec->child_count; i++)
        PF_TRY(add_member(job, spec->name, record->ends[end][i], st_builder_child(builder, i), err));
    return st_append_struct(builder, err);
}

/* Appends the record's key to the keys of its type, unless it is a fault. */
static sluice_status add_key(mut_job *job, const mut_record *record, sluice_error *err)
{
    mut_type *type = record->type;
    const uint32_t ends = type->key_count > 0 ? type->ends : 0;
    uint64_t before = st_builder_length(type->keys[0]);
    pf_buffer bytes = {0};
    sluice_error error; /* filled by whoever fails */
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *columns[ST_RUN_COLUMNS_MAX];

    for (uint32_t i = 0; i < type->key_members && !mut_failed(job); i++)
        PF_TRY(i < ends ? mut_add_end(job, record, i, type->keys[i], err)
                        : add_member(job, type->key_specs[i].name, record->key[i - ends], type->keys[i], err));
    if (!mut_failed(job)) {
        mut_key_views(type, storage, columns); /* endpoints longer than a node's key name none */
        if (st_key_bytes(columns + ends, type->key_members - ends, before, NULL, 0) > ST_KEY_BYTES_MAX) {
            sluice_status status = st_key_encode(columns + ends, type->key_members - ends, before, &bytes, &error);
            pf_buffer_free(&bytes);
            mut_fault(job, record->number, status, "%s", error.text);
        }
    }
    if (mut_failed(job))
        drop_key(type, before);
    return SLUICE_OK;
}

sluice_status mut_hash_key(mut_job *job, const mut_record *record, uint64_t *ret_hash, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *columns[ST_RUN_COLUMNS_MAX];
    uint64_t row = st_builder_length(record->type->keys[0]);
    PF_TRY(add_key(job, record, err));
    if (mut_failed(job))
        return SLUICE_OK;
    mut_key_views(record->type, storage, columns);
    *ret_hash = st_key_hash_row(columns, record->type->key_members, row);
    drop_key(record->type, row);
    return SLUICE_OK;
}

/* A batch has already read the row that the join has found. The new keys of a spool are left to a probe, unless they may
 * be those of deleted rows. */
static bool needs_lookup(const mut_job *job, const mut_record *record)
{
    if (job->text->spool)
        return job->spool_deletes || record->type->key_count == 0;
    return !job->detachments || job->text->lines[record->number].place == MUT_NOT_JOINED;
}

sluice_status mut_find(mut_job *job, const mut_record *record, mut_object **ret_object, sluice_error *err)
{
    *ret_object = NULL;
    PF_TRY(add_key(job, record, err));
    if (mut_failed(job))
        return SLUICE_OK;
    PF_TRY(find_key(job, record->type, needs_lookup(job, record) ? MUT_NOT_JOINED : ST_NOWHERE, ret_object, err));
    mut_object *object = *ret_object;
    if (job->spool_deletes && object->existed && !object->replaced &&
        st_row_set_contains(job->spool_deletes, object->place)) {
        object->exists = false;
        object->replaced = object->reads_object = true;
    }
    if (job->detachments && record->type->def->edge)
        mut_catch_up(job, *ret_object, record->number);
    return SLUICE_OK;
}

sluice_status mut_of_end(mut_job *job, mut_type *node, const st_column *column, uint64_t row, mut_object **ret_object,
                         sluice_error *err)
{
    PF_TRY(mut_type_need(job, node, err));
    for (uint32_t i = 0; i < node->key_members; i++)
        PF_TRY(st_append_from(node->keys[i], column->type == ST_STRUCT ? &column->children[i] : column, row, err));
    return find_key(job, node, MUT_NOT_JOINED, ret_object, err);
}

/* ---- by row ---- */

sluice_status mut_of_row(mut_job *job, mut_type *type, uint32_t fragment, uint64_t position, mut_object **ret_object,
                         sluice_error *err)
{
    uint32_t batch = 0;
    uint64_t row = 0, id = 0;
    st_fragment *opened = NULL;
    PF_TRY(mut_type_need(job, type, err));
    if (type->key_count == 0) {
        PF_TRY(st_reader_row_id(type->reader, fragment, position, &id, err));
        PF_TRY(st_append_u64(type->keys[0], id, err));
        return find_key(job, type, ST_PLACE(fragment, position), ret_object, err);
    }
    PF_TRY(st_table_reader_fragment(type->reader, fragment, &opened, err));
    st_fragment_locate(opened, position, &batch, &row);
    for (uint32_t i = 0; i < type->key_count; i++) {
        st_column column;
        PF_TRY(st_reader_cell(type->reader, (st_row_at){opened, batch, .row = row}, type->key_columns[i], &column, NULL,
                              err));
        PF_TRY(st_append_from(type->keys[i], &column, row, err));
    }
    return find_key(job, type, ST_PLACE(fragment, position), ret_object, err);
}
