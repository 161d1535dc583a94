/* See commit.h. */
#include "adapters/common/commit.h"
#include "adapters/common/deletes.h"
#include "platform/array.h"
#include "platform/check.h"
#include <inttypes.h>
#include <stdio.h>

/* A write's short lists grow by fours, so that those of a small write never move. */
static size_t room_for_one_more(uint32_t count)
{
    return ((size_t)count | 3) + 1;
}

/* ---- sets of values ---- */

static const st_run_ref *run_of(const ad_keys *keys, uint32_t fragment)
{
    return st_named_run(keys->fragments[fragment], keys->use, keys->unique);
}

uint64_t ad_keys_count(const ad_keys *keys)
{
    uint64_t count = keys->hash_count + st_row_set_count(keys->places);
    for (uint32_t i = 0; i < keys->fragment_count; i++)
        count += run_of(keys, i) ? run_of(keys, i)->info.entries : 0;
    return count;
}

static bool is_empty(const ad_keys *keys)
{
    return keys->fragment_count == 0 && ad_keys_count(keys) == 0;
}

/* A radix sort, a byte at a time. Each pass moves the words between the two arrays, so the eighth ends in the first. */
static void sort_words(uint64_t *words, uint64_t *spare, size_t count)
{
    for (unsigned pass = 0; pass < 8; pass++) {
        const uint64_t *from = pass % 2 ? spare : words;
        uint64_t *to = pass % 2 ? words : spare;
        size_t starts[257] = {0};
        for (size_t i = 0; i < count; i++)
            starts[(from[i] >> 8 * pass & 0xFF) + 1]++;
        for (size_t byte = 1; byte < 256; byte++)
            starts[byte] += starts[byte - 1];
        for (size_t i = 0; i < count; i++)
            to[starts[from[i] >> 8 * pass & 0xFF]++] = from[i];
    }
}

void ad_sort_hashes(st_change *set)
{
    uint64_t distinct = 0;
    enum { FEW_HASHES = 128 };
    uint64_t *spare = set->hash_count > FEW_HASHES ? calloc(set->hash_count, sizeof *spare) : NULL;
    if (spare)
        sort_words(set->hashes, spare, set->hash_count);
    else
        pf_items_sort(set->hashes, set->hash_count, sizeof *set->hashes, pf_compare_u64);
    free(spare);
    for (uint64_t i = 0; i < set->hash_count; i++)
        if (i == 0 || set->hashes[i] != set->hashes[distinct - 1])
            set->hashes[distinct++] = set->hashes[i];
    set->hash_count = distinct;
}

static sluice_status add_hash(void *context, uint32_t fragment, uint64_t position, uint64_t hash, sluice_error *err)
{
    st_change *set = context;
    (void)fragment, (void)position, (void)err;
    set->hashes[set->hash_count++] = hash;
    return SLUICE_OK;
}

static sluice_status add_hashes(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                sluice_error *err)
{
    st_change *set = context;
    (void)fragment, (void)first, (void)err;
    for (uint32_t i = 0; i < batch->count; i++)
        set->hashes[set->hash_count++] = batch->hashes[batch->rows[i]];
    return SLUICE_OK;
}

static sluice_status list_places(const ad_keys *keys, st_change *set, sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    st_hash_walk walk = {.reader = keys->reader,
                         .only = keys->places,
                         .columns = columns,
                         .column_count = st_run_columns(keys->type, keys->use, keys->unique, columns),
                         .parts = 1,
                         .skips_nulls = keys->use == ST_RUN_UNIQUE,
                         .row = keys->frees_columns ? NULL : add_hash,
                         .batch = keys->frees_columns ? add_hashes : NULL,
                         .context = set};
    return st_hash_rows(&walk, err);
}

static sluice_status list_run(pf_volume *volume, uint64_t table, const st_run_info *info, st_change *set,
                              sluice_error *err)
{
    st_run *run = NULL;
    st_run_cursor cursor;
    const st_run_entry *entry = NULL;
    PF_TRY(st_run_open(volume, table, info, &run, err));
    sluice_status status = st_run_seek(run, 0, UINT64_MAX, &cursor, err);
    while (status == SLUICE_OK && (status = st_run_next(&cursor, &entry, err)) == SLUICE_OK && entry)
        set->hashes[set->hash_count++] = entry->hash;
    st_run_close(run);
    return status;
}

static sluice_status name_runs(const ad_keys *keys, st_change *set, sluice_error *err)
{
    PF_TRY(PF_NEW(set->runs, keys->fragment_count, err));
    for (uint32_t i = 0; i < keys->fragment_count; i++)
        if (run_of(keys, i))
            set->runs[set->run_count++] =
                (struct st_change_run){keys->type->table, *run_of(keys, i), keys->fragments[i]->fragment};
    return SLUICE_OK;
}

/* The caller frees the set's hashes and runs, also on failure. */
static sluice_status fill_set(const co_write *write, const ad_keys *keys, st_change *set, sluice_error *err)
{
    const uint64_t count = ad_keys_count(keys);
    PF_ASSERT(!keys->places || keys->reader->type == keys->type);
    if (count > keys->listed_max) {
        set->whole = keys->fragment_count == 0;
        return set->whole ? SLUICE_OK : name_runs(keys, set, err);
    }
    PF_TRY(PF_RESIZE(set->hashes, count + 1, err));
    for (; set->hash_count < keys->hash_count; set->hash_count++)
        set->hashes[set->hash_count] = keys->hashes[set->hash_count];
    if (keys->places)
        PF_TRY(list_places(keys, set, err));
    for (uint32_t i = 0; i < keys->fragment_count; i++)
        if (run_of(keys, i))
            PF_TRY(list_run(st_graph_volume(write->graph), keys->type->table, &run_of(keys, i)->info, set, err));
    if (!keys->unsorted)
        ad_sort_hashes(set);
    return SLUICE_OK;
}

static sluice_status drop_set(st_change *set, sluice_status status)
{
    free(set->hashes);
    free(set->runs);
    return status;
}

/* ---- change sets and reads ---- */

static bool is_endpoint(const ad_keys *keys)
{
    return keys->use == ST_RUN_FROM || keys->use == ST_RUN_TO;
}

/* An empty set of such keys. Endpoints are keys of their nodes' table. */
static st_change begin_set(const co_write *write, const ad_keys *keys)
{
    const st_schema *schema = keys->reader ? keys->reader->schema : st_snapshot_view(write->base)->schema;
    const st_type_def *type = keys->type;
    if (is_endpoint(keys))
        type = &schema->types[keys->use == ST_RUN_FROM ? type->from : type->to];
    return (st_change){
        .table = type->table, .unique = keys->use == ST_RUN_UNIQUE ? keys->unique : 0, .property = keys->property};
}

/* ST_SPACE_COUNT: no writer can conflict with that. */
static st_space space_of(ad_verb verb, const ad_keys *keys)
{
    static const st_space spaces[][3] = {
        [ST_RUN_KEY] = {ST_SPACE_KEY_INSERTED, ST_SPACE_KEY_DELETED, ST_SPACE_ROW_UPDATED},
        [ST_RUN_FROM] = {ST_SPACE_ENDPOINT_USED, ST_SPACE_COUNT, ST_SPACE_COUNT},
        [ST_RUN_TO] = {ST_SPACE_ENDPOINT_USED, ST_SPACE_COUNT, ST_SPACE_COUNT},
        [ST_RUN_UNIQUE] = {ST_SPACE_UNIQUE_SET, ST_SPACE_UNIQUE_FREED, ST_SPACE_COUNT}};
    return spaces[keys->use][verb];
}

bool ad_change_is(const co_write *write, const st_change *set, ad_verb verb, const ad_keys *keys)
{
    const st_change like = begin_set(write, keys);
    return set->space == space_of(verb, keys) && set->table == like.table && set->unique == like.unique;
}

sluice_status ad_commit_change(co_write *write, ad_verb verb, const ad_keys *keys, sluice_error *err)
{
    st_changes *changes = &write->delta.changes;
    if (is_empty(keys))
        return SLUICE_OK;
    st_change set = begin_set(write, keys);
    set.space = space_of(verb, keys);
    PF_ASSERT(set.space != ST_SPACE_COUNT && (verb == AD_UPDATE || keys->property == 0));
    sluice_status status = fill_set(write, keys, &set, err);
    if (status != SLUICE_OK || (keys->places && !set.whole && set.hash_count == 0)) /* each tuple has a null */
        return drop_set(&set, status);
    status = PF_RESIZE(changes->items, room_for_one_more(changes->count), err);
    if (status != SLUICE_OK)
        return drop_set(&set, status);
    changes->items[changes->count++] = set;
    return SLUICE_OK;
}

sluice_status ad_commit_read(co_write *write, co_read_kind kind, const ad_keys *keys, sluice_error *err)
{
    if (is_empty(keys))
        return SLUICE_OK;
    co_read read = {kind, begin_set(write, keys)};
    if (kind == CO_READ_COUNT || kind == CO_READ_WHOLE_TABLE)
        read.set.table = keys->type->table;
    sluice_status status = fill_set(write, keys, &read.set, err);
    if (status == SLUICE_OK)
        status = co_read_set_add(&write->reads, &read, err);
    return status == SLUICE_OK ? SLUICE_OK : drop_set(&read.set, status);
}

sluice_status ad_commit_claim(co_write *write, const ad_keys *keys, sluice_error *err)
{
    PF_TRY(ad_commit_change(write, AD_ADD, keys, err));
    if (!is_endpoint(keys))
        return ad_commit_read(write, keys->use == ST_RUN_KEY ? CO_READ_KEY_ABSENT : CO_READ_UNIQUE_ABSENT, keys, err);
    PF_TRY(ad_commit_read(write, CO_READ_KEY_PRESENT, keys, err));
    const uint64_t limit = keys->use == ST_RUN_FROM ? keys->type->max_out : keys->type->max_in;
    return limit == ST_NO_LIMIT ? SLUICE_OK : ad_commit_read(write, CO_READ_COUNT, keys, err);
}

/* The rows are read once for both sets, since each may cost a decompressed batch. */
static sluice_status remove_keys(co_write *write, ad_keys keys, sluice_error *err)
{
    /* A ROW read of all keys would also meet every insert and update. Neither matters here: deletion is by row id, and
     * all unique tuples count as freed. */
    const co_read_kind kind = ad_keys_count(&keys) > keys.listed_max ? CO_READ_KEY_PRESENT : CO_READ_ROW;
    st_change listed = {0};
    sluice_status status = SLUICE_OK;

    if (kind == CO_READ_ROW)
        status = fill_set(write, &keys, &listed, err);
    if (listed.hash_count > 0) {
        keys.hashes = listed.hashes;
        keys.hash_count = listed.hash_count;
        keys.places = NULL;
    }
    if (status == SLUICE_OK)
        status = ad_commit_read(write, kind, &keys, err);
    if (status == SLUICE_OK)
        status = ad_commit_change(write, AD_REMOVE, &keys, err);
    return drop_set(&listed, status);
}

sluice_status ad_commit_delete(co_write *write, st_table_reader *reader, const st_row_set *places, uint64_t listed_max,
                               sluice_error *err)
{
    ad_keys keys = {.type = reader->type,
                    .use = ST_RUN_KEY,
                    .listed_max = listed_max,
                    .reader = reader,
                    .places = places,
                    .frees_columns = true};
    PF_TRY(remove_keys(write, keys, err));
    keys.use = ST_RUN_UNIQUE;
    for (uint32_t i = 0; i < keys.type->unique_count; i++) {
        keys.unique = keys.type->uniques[i].id;
        PF_TRY(ad_commit_change(write, AD_REMOVE, &keys, err));
    }
    return SLUICE_OK;
}

sluice_status ad_commit_read_table(co_write *write, co_read_kind kind, uint64_t table, sluice_error *err)
{
    if (kind == CO_READ_WHOLE_TABLE && co_read_set_has_whole(&write->reads, table))
        return SLUICE_OK;
    return co_read_set_add(&write->reads, &(co_read){.kind = kind, .set.table = table}, err);
}

bool ad_changes_have_table(const st_changes *changes, uint64_t table)
{
    for (uint32_t i = 0; i < changes->count; i++)
        if (changes->items[i].table == table && changes->items[i].space == ST_SPACE_WHOLE_TABLE)
            return true;
    return false;
}

bool ad_changes_have_tuples(const st_changes *changes)
{
    for (uint32_t i = 0; i < changes->count; i++)
        if (changes->items[i].space == ST_SPACE_UNIQUE_SET || changes->items[i].space == ST_SPACE_UNIQUE_FREED)
            return true;
    return false;
}

sluice_status ad_commit_change_table(co_write *write, uint64_t table, sluice_error *err)
{
    return st_changes_add_whole(&write->delta.changes, table, err);
}

/* ---- edits ---- */

void ad_commit_stem(const co_write *write, char ret_stem[AD_STEM])
{
    char id[PF_ID_TEXT];
    ret_stem[0] = '\0';
    if (!write->attempt)
        return;
    pf_id_text(&write->attempt->id, id);
    (void)snprintf(ret_stem, AD_STEM, "%s-g%x", id, (unsigned)write->plan_number);
}

/* Many ids are staged as deletions/<name>. */
static sluice_status delete_ids(pf_volume *volume, const char *name, const st_row_set *ids, st_edit *edit,
                                sluice_error *err)
{
    char directory[64];
    uint64_t count = st_row_set_count(ids);
    if (count == 0)
        return SLUICE_OK;
    if (count <= ST_LISTED_ROWS_MAX) {
        PF_TRY(st_row_set_rows(ids, &edit->delete_rows, &count, err));
        edit->delete_count = (uint32_t)count;
        return SLUICE_OK;
    }
    (void)snprintf(directory, sizeof directory, "tables/%" PRIu64 "/deletions", edit->table);
    PF_TRY(st_deletion_write(volume, edit->table, name, ids, &edit->deletes, err));
    return pf_sync_dir(volume, directory, err);
}

sluice_status ad_commit_edit(co_write *write, st_edit *edit, const st_row_set *deleted, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(write->graph);
    char stem[AD_STEM], name[AD_STEM + 8];
    sluice_status status = SLUICE_OK;
    ad_commit_stem(write, stem);
    if (deleted) {
        PF_ASSERT(write->attempt || st_row_set_count(deleted) <= ST_LISTED_ROWS_MAX);
        (void)snprintf(name, sizeof name, "%s.dead", stem);
        status = delete_ids(volume, name, deleted, edit, err);
    }
    if (status == SLUICE_OK)
        return st_delta_add_edit(volume, &write->delta, edit, stem, err);
    st_edit_free(edit);
    *edit = (st_edit){0};
    return status;
}

sluice_status ad_commit_replace(co_write *write, uint64_t table, const st_table_list *list, sluice_error *err)
{
    char stem[AD_STEM];
    st_edit edit = {0};
    PF_ASSERT(write->attempt);
    ad_commit_stem(write, stem);
    PF_TRY(st_edit_adopt(write->graph, table, list, stem, &edit, err));
    PF_TRY(ad_commit_edit(write, &edit, NULL, err));
    return ad_commit_change_table(write, table, err);
}

/* ---- gates ---- */

static sluice_status add_gate(co_write *write, lk_gate_kind kind, uint64_t table, bool exclusive, sluice_error *err)
{
    const lk_gate_key gate = {.kind = kind,
                              .incarnation = st_snapshot_view(write->base)->incarnation,
                              .table = table,
                              .exclusive = exclusive};
    PF_TRY(PF_RESIZE(write->gates, room_for_one_more(write->gate_count), err));
    write->gates[write->gate_count++] = gate;
    return SLUICE_OK;
}

sluice_status ad_gate_table(co_write *write, uint64_t table, bool exclusive, sluice_error *err)
{
    return add_gate(write, LK_GATE_TABLE, table, exclusive, err);
}

sluice_status ad_gate_branch(co_write *write, sluice_error *err)
{
    PF_TRY(add_gate(write, LK_GATE_SCHEMA, 0, st_delta_changes_schema(&write->delta), err));
    return add_gate(write, LK_GATE_BRANCH, 0, false, err);
}

sluice_status ad_gate_schema(co_write *write, sluice_error *err)
{
    return add_gate(write, LK_GATE_SCHEMA, 0, true, err);
}
