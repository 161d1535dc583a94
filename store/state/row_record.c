/* Row records (store/state/row_record.h). */
#include "store/state/row_record.h"
#include "store/format/binary.h"
#include "store/state/manifest_parts.h"
#include <stdlib.h>

#define TAG 2u /* the first byte of the manifest; JSON starts with '{' */

/* The fewest bytes of an item, which bound the count before it. */
enum { COMMIT_BYTES = 96, EDIT_BYTES = 5, PAGE_BYTES = 36, ADD_BYTES = 8, CHANGE_BYTES = 6 };

#define WRITE_FIELD(out, field) st_write_bytes((out), &(field), sizeof(field))
#define READ_FIELD(in, field)   st_read_bytes((in), &(field), sizeof(field))

static sluice_status finish_reading(const st_binary_reader *in, const char *what, sluice_error *err)
{
    return st_read_is_complete(in) ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "a row record is damaged: %s", what);
}

static uint64_t read_u64(st_binary_reader *in)
{
    return st_read_number(in, UINT64_MAX);
}

static uint32_t read_u32(st_binary_reader *in)
{
    return (uint32_t)st_read_number(in, UINT32_MAX);
}

static uint64_t read_table(st_binary_reader *in)
{
    uint64_t table = read_u64(in);
    (void)st_read_require(in, table >= ST_FIRST_TABLE);
    return table;
}

bool st_is_row_record(const st_record *record)
{
    return record->manifest_length > 0 && (uint8_t)record->manifest[0] == TAG;
}

/* ---- manifests ---- */

/* The members that no publisher binds, but for the operation id. */
static void write_planned(st_binary_writer *out, const st_commit *commit)
{
    WRITE_FIELD(out, commit->id);
    WRITE_FIELD(out, commit->request);
    WRITE_FIELD(out, commit->epoch);
    WRITE_FIELD(out, commit->minted_us);
    st_write_text(out, commit->kind);
    st_write_text(out, commit->actor);
    st_write_number(out, commit->message != NULL);
    if (commit->message)
        st_write_text(out, commit->message);
    st_write_number(out, commit->inserted);
    st_write_number(out, commit->updated);
    st_write_number(out, commit->deleted);
}

static void write_commit(st_binary_writer *out, const st_commit *commit)
{
    write_planned(out, commit);
    WRITE_FIELD(out, commit->delta);
    WRITE_FIELD(out, commit->time_us);
    st_write_number(out, commit->changes_attachment);
    st_write_number(out, commit->edit_count);
    for (const st_commit_edit *edit = commit->edits; edit < commit->edits + commit->edit_count; edit++) {
        st_write_number(out, edit->table);
        st_write_number(out, edit->attachment);
        st_write_number(out, edit->first_row);
        st_write_number(out, edit->rows);
        st_write_number(out, edit->bytes);
    }
}

sluice_status st_row_manifest_encode(const st_generation *generation, const st_attachments *attachments,
                                     pf_buffer *buffer, sluice_error *err)
{
    st_binary_writer *out = &(st_binary_writer){.buffer = buffer};
    st_write_number(out, TAG);
    st_write_number(out, generation->commit_count);
    for (uint32_t i = 0; i < generation->commit_count; i++)
        WRITE_FIELD(out, generation->commits[i].operation);
    WRITE_FIELD(out, generation->commits[0].parents[0]);
    for (uint32_t i = 0; i < generation->commit_count; i++)
        write_commit(out, &generation->commits[i]);
    st_write_number(out, generation->incarnation);
    st_write_number(out, generation->number);
    WRITE_FIELD(out, generation->schema_identity);
    st_write_number(out, generation->row_block);
    st_write_number(out, generation->next_row);
    st_write_number(out, generation->merge);
    st_write_number(out, generation->page_count);
    for (uint32_t i = 0; i < generation->page_count; i++) {
        const st_state_page *page = &generation->pages[i];
        st_write_number(out, page->incarnation);
        st_write_number(out, page->generation);
        st_write_number(out, page->attachment);
        st_write_number(out, page->entries);
        WRITE_FIELD(out, page->digest);
    }
    st_write_number(out, generation->skip_count);
    for (uint32_t k = 0; k < generation->skip_count; k++)
        if (k == 0 || generation->skips[k].number != generation->skips[k - 1].number)
            WRITE_FIELD(out, generation->skips[k].digest);
    st_write_number(out, attachments->count);
    for (uint32_t i = 0; i < attachments->count; i++)
        st_write_number(out, attachments->items[i].length);
    st_write_bytes(out, "\n", 1);
    return st_write_end(out, err);
}

static const pf_id *read_operations(st_binary_reader *in, uint32_t *ret_count)
{
    (void)st_read_span(in, 1);
    *ret_count = st_read_count(in, COMMIT_BYTES);
    return (const pf_id *)st_read_span(in, *ret_count * sizeof(pf_id));
}

const pf_id *st_row_manifest_operations(const st_record *record, uint32_t *ret_count)
{
    return read_operations(
        &(st_binary_reader){.at = (const uint8_t *)record->manifest, .left = record->manifest_length}, ret_count);
}

static sluice_status read_commit(st_binary_reader *in, st_commit *commit, sluice_error *err)
{
    READ_FIELD(in, commit->id);
    READ_FIELD(in, commit->request);
    READ_FIELD(in, commit->epoch);
    READ_FIELD(in, commit->minted_us);
    st_read_text(in, commit->kind, sizeof commit->kind);
    st_read_text(in, commit->actor, sizeof commit->actor);
    if (st_read_number(in, 1)) {
        char message[ST_MESSAGE_MAX + 1];
        st_read_text(in, message, sizeof message);
        commit->message = strdup(message);
        if (!commit->message)
            return pf_fail_memory(err);
    }
    commit->inserted = read_u64(in);
    commit->updated = read_u64(in);
    commit->deleted = read_u64(in);
    READ_FIELD(in, commit->delta);
    READ_FIELD(in, commit->time_us);
    commit->changes_attachment = read_u32(in);
    uint32_t count = st_read_count(in, EDIT_BYTES);
    commit->edits = calloc((size_t)count + 1, sizeof *commit->edits);
    if (!commit->edits)
        return pf_fail_memory(err);
    commit->edit_count = count;
    for (st_commit_edit *edit = commit->edits; edit < commit->edits + count; edit++) {
        edit->attached = true;
        edit->table = read_table(in);
        edit->attachment = read_u32(in);
        edit->first_row = read_u64(in);
        edit->rows = read_u64(in);
        edit->bytes = read_u64(in);
    }
    (void)st_read_require(in, !pf_id_is_nil(&commit->id) && commit->time_us >= commit->minted_us);
    return SLUICE_OK;
}

static sluice_status read_commits(st_binary_reader *in, st_generation *generation, sluice_error *err)
{
    uint32_t count = 0;
    const pf_id *operations = read_operations(in, &count);
    generation->commits = calloc((size_t)count + 1, sizeof *generation->commits);
    if (!generation->commits)
        return pf_fail_memory(err);
    READ_FIELD(in, generation->head);
    generation->head_time_us = INT64_MIN;
    for (uint32_t i = 0; st_read_require(in, count > 0) && i < count; i++) {
        st_commit *commit = &generation->commits[generation->commit_count++];
        commit->operation = operations[i];
        commit->parents[0] = generation->head;
        PF_TRY(read_commit(in, commit, err));
        (void)st_read_require(in, commit->time_us >= generation->head_time_us);
        generation->head = commit->id;
        generation->head_time_us = commit->time_us;
    }
    return SLUICE_OK;
}

static sluice_status read_pages(st_binary_reader *in, st_generation *generation, sluice_error *err)
{
    generation->page_count = st_read_count(in, PAGE_BYTES);
    generation->pages = calloc((size_t)generation->page_count + 1, sizeof *generation->pages);
    if (!generation->pages)
        return pf_fail_memory(err);
    for (st_state_page *page = generation->pages; page < generation->pages + generation->page_count; page++) {
        page->incarnation = read_u64(in);
        page->generation = read_u64(in);
        page->attachment = read_u32(in);
        page->entries = read_u32(in);
        READ_FIELD(in, page->digest);
        (void)st_read_require(in, page->entries > 0);
    }
    return SLUICE_OK;
}

/* Their numbers follow from the generation's. A lineage keeps none. */
static sluice_status read_skips(st_binary_reader *in, bool collected, st_generation *generation, sluice_error *err)
{
    uint32_t count = generation->skip_count = (uint32_t)st_read_number(in, collected ? 0 : 64);
    st_skip *skips = generation->skips = calloc((size_t)count + 1, sizeof *skips);
    if (!skips)
        return pf_fail_memory(err);
    for (uint32_t k = 0; k < count; k++) {
        skips[k].number = st_skip_number(generation->number, k);
        if (k > 0 && skips[k].number == skips[k - 1].number)
            skips[k].digest = skips[k - 1].digest;
        else
            READ_FIELD(in, skips[k].digest);
        (void)st_read_require(in, skips[k].number > 0);
    }
    (void)st_read_require(in, collected || st_skip_number(generation->number, count) == 0);
    return SLUICE_OK;
}

static sluice_status read_attachments(st_binary_reader *in, st_attachments *attachments, sluice_error *err)
{
    uint32_t count = st_read_count(in, 1);
    uint64_t offset = 0;
    *attachments = (st_attachments){.items = calloc((size_t)count + 1, sizeof *attachments->items),
                                    .count = count,
                                    .capacity = count,
                                    .packed = true};
    if (!attachments->items)
        return pf_fail_memory(err);
    for (st_attachment *item = attachments->items; item < attachments->items + count; offset += item++->length)
        *item = (st_attachment){.offset = offset, .length = read_u32(in)};
    return SLUICE_OK;
}

sluice_status st_row_manifest_decode(const st_record *record, st_generation *generation, st_attachments *attachments,
                                     sluice_error *err)
{
    st_binary_reader *in =
        &(st_binary_reader){.at = (const uint8_t *)record->manifest, .left = record->manifest_length};
    PF_TRY(read_commits(in, generation, err));
    generation->incarnation = read_u64(in);
    generation->number = read_u64(in);
    READ_FIELD(in, generation->schema_identity);
    generation->row_block = read_u64(in);
    generation->next_row = read_u64(in);
    generation->merge = st_read_number(in, generation->number - 1);
    PF_TRY(read_pages(in, generation, err));
    PF_TRY(read_skips(in, record->collected, generation, err));
    PF_TRY(read_attachments(in, attachments, err));
    (void)st_read_require(in, read_u32(in) == '\n');
    return finish_reading(in, "its manifest", err);
}

/* ---- edits ---- */

sluice_status st_row_edit_encode(const st_edit *edit, pf_buffer *buffer, sluice_error *err)
{
    st_binary_writer *out = &(st_binary_writer){.buffer = buffer};
    PF_ALWAYS(!edit->deletes.present && edit->out_count == 0 && !edit->replace);
    st_write_number(out, edit->table);
    st_write_number(out, edit->add_count);
    for (uint32_t i = 0; i < edit->add_count; i++) {
        const st_edit_add *add = &edit->adds[i];
        PF_ALWAYS(add->fragment.content && add->fragment.explicit_ids == (add->low > 0));
        st_write_text(out, add->fragment.name);
        st_write_number(out, add->fragment.rows);
        st_write_number(out, add->low);
        st_write_number(out, add->high - add->low);
        st_write_number(out, add->fragment.bytes);
        st_write_bytes(out, add->fragment.content, (size_t)add->fragment.bytes);
    }
    st_write_number(out, edit->delete_count);
    for (uint32_t i = 0; i < edit->delete_count; i++)
        st_write_number(out, edit->delete_rows[i] - (i > 0 ? edit->delete_rows[i - 1] : 0));
    return st_write_end(out, err);
}

static sluice_status read_add(st_binary_reader *in, st_edit_add *add, sluice_error *err)
{
    st_fragment_info *fragment = &add->fragment;
    st_read_text(in, fragment->name, sizeof fragment->name);
    fragment->rows = st_read_number(in, ST_COLUMN_ROWS_MAX);
    add->low = read_u64(in);
    add->high = add->low + st_read_number(in, add->low > 0 ? UINT64_MAX - add->low : 0);
    fragment->explicit_ids = add->low > 0;
    fragment->attached = true;
    fragment->bytes = st_read_count(in, 1);
    const uint8_t *content = st_read_span(in, fragment->bytes);
    if (!st_read_require(in, fragment->rows > 0 && fragment->bytes > 0 &&
                                 st_object_name_is_valid(fragment->name, sizeof fragment->name)))
        return SLUICE_OK;
    fragment->content = malloc((size_t)fragment->bytes);
    if (!fragment->content)
        return pf_fail_memory(err);
    memcpy(fragment->content, content, (size_t)fragment->bytes);
    return SLUICE_OK;
}

sluice_status st_row_edit_decode(const void *bytes, size_t length, st_edit *edit, sluice_error *err)
{
    st_binary_reader *in = &(st_binary_reader){.at = bytes, .left = length};
    *edit = (st_edit){.table = read_table(in)};
    uint32_t count = st_read_count(in, ADD_BYTES);
    if (count > 0 && !(edit->adds = calloc(count, sizeof *edit->adds)))
        return pf_fail_memory(err);
    while (edit->add_count < count)
        PF_TRY(read_add(in, &edit->adds[edit->add_count++], err));
    count = st_read_count(in, 1);
    if (count > 0 && !(edit->delete_rows = malloc(count * sizeof *edit->delete_rows)))
        return pf_fail_memory(err);
    for (uint64_t row = 0; edit->delete_count < count;) {
        uint64_t step = st_read_number(in, UINT64_MAX - row);
        (void)st_read_require(in, step > 0);
        edit->delete_rows[edit->delete_count++] = row += step;
    }
    return finish_reading(in, "an edit", err);
}

/* ---- change sets ---- */

sluice_status st_row_changes_encode(const st_changes *changes, pf_buffer *buffer, sluice_error *err)
{
    st_binary_writer *out = &(st_binary_writer){.buffer = buffer};
    st_write_number(out, changes->count);
    for (uint32_t i = 0; i < changes->count; i++) {
        const st_change *change = &changes->items[i];
        PF_ALWAYS(change->run_count == 0);
        st_write_number(out, change->table);
        st_write_number(out, change->space);
        st_write_number(out, change->unique);
        st_write_number(out, change->property);
        st_write_number(out, change->whole);
        st_write_number(out, change->hash_count);
        st_write_bytes(out, change->hashes, (size_t)change->hash_count * sizeof *change->hashes);
    }
    return st_write_end(out, err);
}

sluice_status st_row_changes_decode(const void *bytes, size_t length, st_changes *changes, sluice_error *err)
{
    st_binary_reader *in = &(st_binary_reader){.at = bytes, .left = length};
    uint32_t count = st_read_count(in, CHANGE_BYTES);
    *changes = (st_changes){.items = calloc((size_t)count + 1, sizeof *changes->items)};
    if (!changes->items)
        return pf_fail_memory(err);
    while (changes->count < count) {
        st_change *change = &changes->items[changes->count++];
        change->table = read_table(in);
        change->space = (st_space)st_read_number(in, ST_SPACE_COUNT - 1);
        change->unique = read_u32(in);
        change->property = st_read_number(in, change->space == ST_SPACE_ROW_UPDATED ? UINT64_MAX : 0);
        change->whole = st_read_number(in, 1);
        change->hash_count = st_read_count(in, sizeof *change->hashes);
        change->hashes = malloc(((size_t)change->hash_count + 1) * sizeof *change->hashes);
        if (!change->hashes)
            return pf_fail_memory(err);
        st_read_bytes(in, change->hashes, (size_t)change->hash_count * sizeof *change->hashes);
        for (uint64_t i = 1; i < change->hash_count; i++)
            (void)st_read_require(in, change->hashes[i - 1] < change->hashes[i]);
    }
    return finish_reading(in, "a change set", err);
}

sluice_status st_row_delta_encode(const st_delta *delta, pf_buffer *buffer, sluice_error *err)
{
    st_binary_writer *out = &(st_binary_writer){.buffer = buffer};
    PF_ALWAYS(pf_id_is_nil(&delta->commit.parents[1]) && delta->commit.rejected == 0);
    WRITE_FIELD(out, delta->commit.operation);
    write_planned(out, &delta->commit);
    WRITE_FIELD(out, delta->schema_identity);
    if (st_delta_changes_schema(delta))
        WRITE_FIELD(out, delta->new_schema);
    st_write_number(out, delta->edit_count);
    PF_TRY(st_write_end(out, err));
    for (uint32_t i = 0; i < delta->edit_count; i++)
        PF_TRY(st_row_edit_encode(&delta->edits[i].edit, buffer, err));
    return st_row_changes_encode(&delta->changes, buffer, err);
}
