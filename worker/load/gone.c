/* See gone.h. The file is a sequence of blocks, each a length and that many bytes, padded to a word. */
#include "worker/load/gone.h"

#include "platform/array.h"
#include <stdio.h>

#define WORD sizeof(uint64_t)

static void file_name(const char *stem, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "%s-gone", stem);
}

static sluice_status add_hashes(wk_hashes *hashes, const void *more, uint64_t count, sluice_error *err)
{
    hashes->total += count;
    return hashes->total > ST_LISTED_HASHES_MAX ? SLUICE_OK : PF_ARRAY_EXTEND(hashes, more, count, err);
}

sluice_status wk_hashes_add(wk_hashes *hashes, uint64_t hash, sluice_error *err)
{
    return add_hashes(hashes, &hash, 1, err);
}

sluice_status wk_gone_new(const st_type_def *type, wk_gone *ret_gone, sluice_error *err)
{
    *ret_gone = (wk_gone){.type = type};
    PF_TRY(st_row_set_new(&ret_gone->ids, err));
    PF_TRY(st_row_set_new(&ret_gone->places, err));
    PF_TRY(PF_NEW(ret_gone->changed, wk_gone_column_words(type), err));
    PF_TRY(PF_NEW(ret_gone->freed, 2 * (size_t)type->unique_count, err));
    ret_gone->set = ret_gone->freed + type->unique_count;
    return SLUICE_OK;
}

void wk_gone_free(wk_gone *gone)
{
    for (uint32_t i = 0; gone->freed && i < 2 * gone->type->unique_count; i++)
        free(gone->freed[i].items);
    free(gone->freed);
    free(gone->changed);
    wk_emptied_free(&gone->emptied);
    st_row_set_free(gone->ids);
    st_row_set_free(gone->places);
    *gone = (wk_gone){0};
}

/* ---- writing ---- */

static sluice_status put_block(pf_buffer *file, const void *bytes, uint64_t length, sluice_error *err)
{
    PF_TRY(pf_buffer_append(file, &length, WORD, err));
    PF_TRY(pf_buffer_append(file, bytes, length, err));
    return pf_buffer_align(file, WORD, err);
}

static sluice_status put_rows(pf_buffer *file, const st_row_set *rows, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = st_row_set_count(rows) > 0 ? st_deletion_encode(0, rows, &bytes, err) : SLUICE_OK;

    if (status == SLUICE_OK)
        status = put_block(file, bytes.data, bytes.length, err);
    pf_buffer_free(&bytes);
    return status;
}

sluice_status wk_gone_put(const wk_spool *spool, const char *stem, const wk_gone *gone, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    pf_buffer file = {0};
    sluice_status status;

    PF_GOTO(status, done, put_rows(&file, gone->ids, err));
    PF_GOTO(status, done, put_rows(&file, gone->places, err));
    PF_GOTO(status, done, put_block(&file, gone->changed, wk_gone_column_words(gone->type) * WORD, err));
    PF_GOTO(status, done, put_block(&file, gone->emptied.entries.data, gone->emptied.entries.length, err));
    for (const wk_hashes *hashes = gone->freed; hashes < gone->set + gone->type->unique_count; hashes++) {
        PF_GOTO(status, done, put_block(&file, &hashes->total, WORD, err));
        PF_GOTO(status, done, put_block(&file, hashes->items, hashes->count * WORD, err));
    }
    file_name(stem, name);
    status = wk_spool_put(spool, name, file.data, file.length, NULL, err);
done:
    pf_buffer_free(&file);
    return status;
}

/* ---- summing ---- */

typedef struct block {
    const uint64_t *words;
    uint64_t length; /* in bytes */
} block;

/* The next block of `rest`, which must have at least `least` bytes. */
static sluice_status take_block(block *rest, uint64_t least, block *ret_block, sluice_error *err)
{
    if (rest->length < WORD || rest->length % WORD != 0 || rest->words[0] > rest->length - WORD ||
        rest->words[0] < least)
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
    *ret_block = (block){rest->words + 1, rest->words[0]};
    const uint64_t taken = 1 + (ret_block->length + WORD - 1) / WORD;
    *rest = (block){rest->words + taken, rest->length - taken * WORD};
    return SLUICE_OK;
}

static sluice_status take_rows(block *rest, st_row_set *sum, sluice_error *err)
{
    st_row_set *rows = NULL;
    block bytes = {0};

    PF_TRY(take_block(rest, 0, &bytes, err));
    if (bytes.length == 0)
        return SLUICE_OK;
    PF_TRY(st_deletion_decode(bytes.words, bytes.length, 0, "a task's result", &rows, err));
    sluice_status status = st_row_set_add_set(sum, rows, err);
    st_row_set_free(rows);
    return status;
}

static sluice_status take_all(block rest, wk_gone *sum, sluice_error *err)
{
    const uint64_t words = wk_gone_column_words(sum->type);
    block changed = {0}, emptied = {0}, total = {0}, listed = {0};

    PF_TRY(take_rows(&rest, sum->ids, err));
    PF_TRY(take_rows(&rest, sum->places, err));
    PF_TRY(take_block(&rest, words * WORD, &changed, err));
    for (uint64_t i = 0; i < words; i++)
        sum->changed[i] |= changed.words[i];
    PF_TRY(take_block(&rest, 0, &emptied, err));
    PF_TRY(wk_emptied_add(&sum->emptied, (st_datum){emptied.words, emptied.length}, err));
    for (wk_hashes *hashes = sum->freed; hashes < sum->set + sum->type->unique_count; hashes++) {
        PF_TRY(take_block(&rest, WORD, &total, err));
        const uint64_t count = total.words[0];
        PF_TRY(take_block(&rest, count > ST_LISTED_HASHES_MAX ? 0 : count * WORD, &listed, err));
        PF_TRY(add_hashes(hashes, listed.words, count, err));
    }
    return SLUICE_OK;
}

sluice_status wk_gone_add(const wk_spool *spool, const char *stem, wk_gone *sum, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    pf_buffer file = {0};
    bool found = false;

    file_name(stem, name);
    sluice_status status = wk_spool_get(spool, name, &file, &found, err);
    if (status == SLUICE_OK && found)
        status = take_all((block){(const void *)file.data, file.length}, sum, err);
    pf_buffer_free(&file);
    return status;
}
