/*
 * A multipart body of any bytes, with the boundary B: it is refused as malformed or read, and the same whether it arrives
 * at once or a byte at a time.
 */
#include "host/api/multipart.h"
#include "platform/buffer.h"
#include "support.h"

#include <string.h>

static sluice_status note_part(void *context, const api_part *part, sluice_error *err)
{
    return pf_buffer_append_format(context, err, "[%s|%s|%s|%s]", part->name, part->file, part->content_type,
                                   part->transfer_encoding);
}

static sluice_status note_content(void *context, const void *bytes, size_t length, sluice_error *err)
{
    return pf_buffer_append(context, bytes, length, err);
}

static sluice_status read_body(const uint8_t *data, size_t size, size_t step, pf_buffer *seen)
{
    api_multipart *reader = NULL;
    sluice_status status = api_multipart_open("multipart/form-data; boundary=B",
                                              (api_part_sink){seen, note_part, note_content}, &reader, NULL);
    for (size_t at = 0; at < size && status == SLUICE_OK; at += step)
        status = api_multipart_add(reader, data + at, step, NULL);
    if (status == SLUICE_OK)
        status = api_multipart_end(reader, NULL);
    api_multipart_free(reader);
    return status;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    pf_buffer whole = {0}, split = {0};
    sluice_status status = read_body(data, size, size, &whole);
    fuzz_demand(status == SLUICE_OK || status == SLUICE_INPUT_SYNTAX);
    fuzz_demand(read_body(data, size, 1, &split) == status);
    if (status == SLUICE_OK)
        fuzz_demand(whole.length == split.length &&
                    (!whole.length || memcmp(whole.data, split.data, whole.length) == 0));
    pf_buffer_free(&whole);
    pf_buffer_free(&split);
    return 0;
}
