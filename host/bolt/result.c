#include "host/bolt/result.h"
#include <string.h>

#define STEP          HOST_SPOOL_TAIL /* more than any summary */
#define ROW_MIB       32u
#define SUMMARY_NODES 4096u

static sluice_status fail_incomplete(sluice_error *err)
{
    return pf_fail(err, SLUICE_INTERNAL, "the output of the statement is incomplete");
}

sluice_status bolt_result_end(bolt_result *result, sluice_error *err)
{
    pf_buffer *text = &result->spool.tail;
    const char *problem = NULL;
    uint64_t line = 0;
    size_t start = text->length - (text->length > 0);
    while (start > 0 && text->data[start - 1] != '\n')
        start--;
    if (text->length == 0 || st_tree_parse((const char *)text->data + start, text->length - start, SUMMARY_NODES,
                                           &result->summary, &problem, &line, NULL) != SLUICE_OK)
        return fail_incomplete(err);
    text->length = start;
    return result->spool.file ? host_spool_spill(&result->spool, start, err) : SLUICE_OK;
}

bool bolt_result_has_line(const bolt_result *result)
{
    return result->taken < result->spool.tail.length ||
           (result->spool.file && result->file_taken < pf_scratch_bytes(result->spool.file));
}

/* Doubles what is left of the window, so that a long line is searched a bounded number of times. */
static sluice_status read_more(bolt_result *result, sluice_error *err)
{
    pf_buffer *text = &result->spool.tail;
    size_t got = 0;
    text->length -= result->taken;
    if (result->taken > 0)
        memmove(text->data, text->data + result->taken, text->length);
    result->taken = 0;
    if (text->length >= (size_t)ROW_MIB << 20) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "a row of the result has more than %u MiB", ROW_MIB);
        pf_hint(err, "return the items of a large list as rows");
        return SLUICE_RESOURCE_LIMIT;
    }
    const size_t most = ((size_t)ROW_MIB << 20) - text->length, wanted = text->length > STEP ? text->length : STEP;
    const size_t step = wanted < most ? wanted : most;
    PF_TRY(pf_buffer_reserve(text, step, err));
    if (result->spool.file)
        PF_TRY(pf_scratch_read_at(result->spool.file, result->file_taken, text->data + text->length, step, &got, err));
    result->file_taken += got;
    text->length += got;
    return got > 0 ? SLUICE_OK : fail_incomplete(err);
}

sluice_status bolt_result_next(bolt_result *result, const char **ret_line, size_t *ret_length, sluice_error *err)
{
    const pf_buffer *text = &result->spool.tail;
    const char *end = NULL;
    while (result->taken == text->length ||
           !(end = memchr(text->data + result->taken, '\n', text->length - result->taken)))
        PF_TRY(read_more(result, err));
    *ret_line = (const char *)text->data + result->taken;
    *ret_length = (size_t)(end - *ret_line);
    result->taken += *ret_length + 1;
    return SLUICE_OK;
}

void bolt_result_rewind(bolt_result *result)
{
    result->taken = 0;
    result->file_taken = 0;
    if (result->spool.file)
        result->spool.tail.length = 0;
}

void bolt_result_free(bolt_result *result)
{
    host_spool_free(&result->spool);
    st_tree_free(result->summary);
    *result = (bolt_result){0};
}
