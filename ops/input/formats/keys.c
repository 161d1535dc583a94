/*
 * Sets of keys in one hash table of 96-bit digests, with linear probing. Equal keys of eight successive sets are
 * neighbors, so testing a key against them costs one cache miss, while hundreds of sets form no long run. A large table lives in a temporary file.
 */
#include "ops/input/formats/job.h"
#include "platform/files/user_tree.h"
#include "platform/process/memory.h"

#define HEAP_SLOTS (UINT64_C(1) << 18) /* 8 MiB */

static bool is_plain_integer(const wk_cell *cell)
{
    for (size_t i = 0; i < cell->length; i++)
        if (cell->text[i] < (i ? '0' : '1') || cell->text[i] > '9')
            return false;
    return true;
}

sluice_status imp_key_append(imp_job *job, const wk_cell *cell, st_type type, sluice_error *err)
{
    st_datum value;
    char spelled[WK_SPELLED_MAX];
    wk_cell whole = {cell->kind, spelled, 0};

    if (type != ST_STRING && !is_plain_integer(cell) &&
        (whole.length = wk_respell(&(wk_spelling){0}, type, cell->text, cell->length, spelled)))
        cell = &whole;
    if (type != ST_STRING && !(type >= ST_INT32 && type <= ST_UINT64 && is_plain_integer(cell)) &&
        st_datum_parse(type, (st_text_style){0}, cell->text, cell->length, &job->datum, &value, NULL) == SLUICE_OK &&
        value.bytes)
        PF_TRY(st_datum_text(type, value, &job->key, err));
    else
        PF_TRY(pf_buffer_append(&job->key, cell->text, cell->length, err));
    return pf_buffer_append(&job->key, "", 1, err);
}

sluice_status imp_key_set(imp_job *job, const wk_cell *cell, st_type type, sluice_error *err)
{
    job->key.length = 0;
    return imp_key_append(job, cell, type, err);
}

imp_key imp_key_digest(const imp_job *job, uint32_t set)
{
    pf_xxh128 hash = pf_xxh128_of(job->key.data, job->key.length);
    return (imp_key){.hash = hash.low, .check = (uint32_t)hash.high, .set = set};
}

static uint64_t home_of(const imp_key *key)
{
    return key->hash + key->set / 8 * UINT64_C(0x9E3779B97F4A7C15);
}

static imp_key *slot_of(imp_key *slots, uint64_t room, const imp_key *key)
{
    for (uint64_t at = home_of(key);; at++) {
        imp_key *slot = &slots[at & (room - 1)];
        if (!slot->set || (slot->hash == key->hash && slot->check == key->check && slot->set == key->set))
            return slot;
    }
}

void imp_keys_prefetch(const imp_job *job, const imp_key *keys, size_t count)
{
    for (size_t i = 0; job->keys && i < count; i++) {
        __builtin_prefetch(&job->keys[home_of(&keys[i]) & (job->key_room - 1)]);
        __builtin_prefetch(&job->keys[(home_of(&keys[i]) + 2) & (job->key_room - 1)]); /* the next cache line */
    }
}

const imp_key *imp_key_lookup(const imp_job *job, const imp_key *key)
{
    const imp_key *slot = job->keys ? slot_of(job->keys, job->key_room, key) : NULL;
    return slot && slot->set ? slot : NULL;
}

const imp_key *imp_key_find(const imp_job *job, uint32_t set)
{
    imp_key key = imp_key_digest(job, set);
    return imp_key_lookup(job, &key);
}

void imp_keys_clear(imp_job *job)
{
    if (job->key_room > HEAP_SLOTS)
        pf_spill_unmap(job->keys, job->key_room * sizeof *job->keys);
    else
        free(job->keys);
    job->keys = NULL;
    job->key_count = job->key_room = 0;
}

sluice_status imp_keys_reserve(imp_job *job, uint64_t more, sluice_error *err)
{
    uint64_t room = job->key_room ? job->key_room : 256, count = job->key_count;
    void *slots = NULL;

    while ((count + more) * 3 > room * 2)
        room *= 2;
    if (room == job->key_room)
        return SLUICE_OK;
    if (room > HEAP_SLOTS)
        PF_TRY(pf_spill_map(room * sizeof(imp_key), &slots, err));
    else if (!(slots = calloc(room, sizeof(imp_key))))
        return pf_fail_memory(err);
    pf_memory_to_fill(slots, room * sizeof(imp_key));
    for (uint64_t i = 0; i < job->key_room; i++)
        if (job->keys[i].set)
            *slot_of(slots, room, &job->keys[i]) = job->keys[i];
    imp_keys_clear(job);
    job->keys = slots;
    job->key_room = room;
    job->key_count = count;
    return SLUICE_OK;
}

sluice_status imp_key_add(imp_job *job, uint32_t set, imp_key **ret_new, sluice_error *err)
{
    uint64_t before = job->key_count;
    PF_TRY(imp_key_get(job, set, ret_new, err));
    if (job->key_count == before)
        *ret_new = NULL;
    return SLUICE_OK;
}

sluice_status imp_key_get(imp_job *job, uint32_t set, imp_key **ret_entry, sluice_error *err)
{
    return imp_key_insert(job, imp_key_digest(job, set), ret_entry, err);
}

sluice_status imp_key_insert(imp_job *job, imp_key key, imp_key **ret_entry, sluice_error *err)
{
    PF_TRY(imp_keys_reserve(job, 1, err));
    *ret_entry = slot_of(job->keys, job->key_room, &key);
    if (!(*ret_entry)->set) {
        **ret_entry = key;
        job->key_count++;
    }
    return SLUICE_OK;
}

/* ---- keys that the graph has ---- */

sluice_status imp_key_of_stored(imp_job *job, const st_column *members, uint32_t count, uint64_t row, sluice_error *err)
{
    job->key.length = 0;
    for (uint32_t i = 0; i < count; i++) {
        PF_TRY(st_value_text(&members[i], row, &job->key, err));
        PF_TRY(pf_buffer_append(&job->key, "", 1, err));
    }
    return SLUICE_OK;
}

static sluice_status visit_rows(imp_job *job, st_scan *scan, imp_stored_fn *each, void *context, sluice_error *err)
{
    for (;;) {
        const st_batch *batch = NULL;
        PF_TRY(op_check_cancelled(job->call, err));
        PF_TRY(st_scan_next(scan, &batch, err));
        if (!batch)
            return SLUICE_OK;
        for (uint64_t row = 0; row < batch->rows; row++)
            PF_TRY(each(job, context, batch, row, err));
    }
}

/* Returns their number; 0 if the type lacks one. */
static uint32_t list_scanned_columns(const st_type_def *type, const char *property, uint32_t *columns)
{
    const int at = property ? st_type_find_property(type, property) : 0;

    if (type->edge) {
        memcpy(columns, (uint32_t[]){0, 1}, 2 * sizeof *columns);
        return 2;
    }
    if (type->key_count == 0 || at < 0)
        return 0;
    memcpy(columns, type->key, type->key_count * sizeof *columns);
    columns[type->key_count] = (uint32_t)at;
    return type->key_count + (property != NULL);
}

sluice_status imp_scan_stored(imp_job *job, const char *type, const char *property, imp_stored_fn *each, void *context,
                              sluice_error *err)
{
    uint32_t columns[ST_KEY_MEMBERS_MAX + 1];
    st_snapshot *snapshot = NULL;
    st_scan *scan = NULL;
    sluice_status status = SLUICE_OK;

    if (!job->base)
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    const st_type_def *known =
        st_schema_find(st_snapshot_view(snapshot)->schema, type); /* may be newer than the base */
    const uint32_t count = known ? list_scanned_columns(known, property, columns) : 0;
    if (count == 0)
        goto done;
    PF_GOTO(status, done, st_scan_open(snapshot, known, columns, count, &scan, err));
    status = visit_rows(job, scan, each, context, err);
done:
    st_scan_close(scan);
    st_snapshot_close(snapshot);
    return status;
}

static sluice_status add_stored_key(imp_job *job, void *set, const st_batch *batch, uint64_t row, sluice_error *err)
{
    imp_key *added;

    PF_TRY(imp_key_of_stored(job, batch->columns, batch->column_count, row, err));
    return imp_key_add(job, *(const uint32_t *)set, &added, err);
}

sluice_status imp_keys_of_graph(imp_job *job, const char *type, uint32_t set, sluice_error *err)
{
    return imp_scan_stored(job, type, NULL, add_stored_key, &set, err);
}
