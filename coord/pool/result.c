/*
 * Encodes and decodes the items of a task's result (see result.h).
 */
#include "coord/pool/result.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/thin_footer.h"

#define ALIGNMENT 8u

sluice_status co_put(pf_buffer *result, const void *bytes, size_t length, sluice_error *err)
{
    const uint64_t header = length;
    PF_TRY(pf_buffer_append(result, &header, sizeof header, err));
    PF_TRY(pf_buffer_append(result, bytes, length, err));
    return pf_buffer_align(result, ALIGNMENT, err);
}

co_result co_take(co_result *result)
{
    uint64_t length;
    PF_ALWAYS(result->length >= sizeof length);
    memcpy(&length, result->data, sizeof length);
    const co_result item = {result->data + sizeof length, length};
    size_t taken = sizeof length + (length + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    PF_ALWAYS(length < result->length && taken <= result->length);
    result->data += taken;
    result->length -= taken;
    return item;
}

void co_take_copy(co_result *result, void *ret_bytes, size_t length)
{
    const co_result item = co_take(result);
    PF_ALWAYS(item.length == length);
    memcpy(ret_bytes, item.data, length);
}

static sluice_status put_encoded(pf_buffer *result, sluice_status encoded, pf_buffer *bytes, sluice_error *err)
{
    sluice_status status = encoded == SLUICE_OK ? co_put(result, bytes->data, bytes->length, err) : encoded;
    pf_buffer_free(bytes);
    return status;
}

sluice_status co_put_staged(pf_buffer *result, const wk_staged *staged, sluice_error *err)
{
    pf_buffer bytes = {0};
    return put_encoded(result, wk_staged_encode(staged, &bytes, err), &bytes, err);
}

sluice_status co_take_staged(co_result *result, wk_staged *ret_staged, sluice_error *err)
{
    const co_result item = co_take(result);
    return wk_staged_decode(item.data, item.length, ret_staged, err);
}

sluice_status co_put_rows(pf_buffer *result, const st_row_set *rows, sluice_error *err)
{
    pf_buffer bytes = {0};
    return put_encoded(result, st_row_set_count(rows) ? st_deletion_encode(0, rows, &bytes, err) : SLUICE_OK, &bytes,
                       err);
}

sluice_status co_take_rows(co_result *result, st_row_set *rows, sluice_error *err)
{
    const co_result item = co_take(result);
    st_row_set *more = NULL;
    if (item.length == 0)
        return SLUICE_OK;
    PF_TRY(st_deletion_decode(item.data, item.length, 0, "a task's result", &more, err));
    sluice_status status = st_row_set_add_set(rows, more, err);
    st_row_set_free(more);
    return status;
}

static sluice_status put_borrows(pf_buffer *result, const st_borrows *borrows, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = st_fields_encode(st_borrows_fields, borrows, &text, err);
    if (status == SLUICE_OK)
        status = co_put(result, text.data, text.length, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status co_put_adds(pf_buffer *result, const st_edit *edit, sluice_error *err)
{
    PF_TRY(co_put(result, edit->adds, edit->add_count * sizeof *edit->adds, err));
    for (const st_edit_add *add = edit->adds; edit->add_count > 0 && add < edit->adds + edit->add_count; add++) {
        PF_ASSERT(!add->fragment.attached);
        PF_TRY(co_put(result, add->runs, add->run_count * sizeof *add->runs, err));
        if (add->borrows.count > 0)
            PF_TRY(put_borrows(result, &add->borrows, err));
    }
    return SLUICE_OK;
}

sluice_status co_take_adds(co_result *result, st_edit *edit, sluice_error *err)
{
    const co_result item = co_take(result);
    const size_t count = item.length / sizeof(st_edit_add);
    PF_TRY(PF_RESIZE(edit->adds, edit->add_count + count, err));
    for (size_t i = 0; i < count; i++) {
        st_edit_add *add = &edit->adds[edit->add_count];
        memcpy(add, item.data + i * sizeof *add, sizeof *add);
        PF_TRY(PF_NEW(add->runs, add->run_count, err));
        co_take_copy(result, add->runs, add->run_count * sizeof *add->runs);
        edit->add_count++;
        if (add->borrows.count > 0) {
            const co_result text = co_take(result);
            add->borrows = (st_borrows){0}; /* its pointers were the worker's */
            PF_TRY(st_fields_decode(st_borrows_fields, text.data, text.length, &add->borrows, err));
        }
    }
    return SLUICE_OK;
}
