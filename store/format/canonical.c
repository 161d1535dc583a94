/* See store/format/canonical.h. */
#include "store/format/canonical.h"
#include "store/format/plain_json.h"
#include <stdlib.h>

void st_put_plain_name(st_json *json, const char *name, size_t length)
{
    pf_buffer *buffer = json->buffer;
    if (buffer->capacity - buffer->length < length + sizeof ",\"\":") {
        st_json_name(json, name);
        return;
    }
    uint8_t *to = buffer->data + buffer->length;
    *to = ',';
    to += json->comma;
    to[0] = to[length + 1] = '"';
    to[length + 2] = ':';
    buffer->length += json->comma + length + 3;
    json->comma = false;
    memcpy(to + 1, name, length);
}

static sluice_status read_canonical(const cJSON *document, const void *bytes, size_t length, st_read_fn *read,
                                    st_write_fn *write, void *value, sluice_error *err)
{
    pf_buffer again = {0};
    sluice_status status;
    PF_GOTO(status, done, (*read)(document, value, err));
    PF_GOTO(status, done, pf_buffer_reserve(&again, length, err));
    PF_GOTO(status, done, (*write)(value, &again, err));
    status = st_json_check_canonical(bytes, length, &again, err);
done:
    pf_buffer_free(&again);
    return status;
}

sluice_status st_document_decode(const void *bytes, size_t length, st_read_fn *read, st_write_fn *write, void *value,
                                 sluice_error *err)
{
    /* A text that equals its own encoding is valid JSON, so the strict parser is needed only to explain a failure. */
    cJSON *plain = st_json_parse_plain(bytes, length);
    cJSON *document = plain ? NULL : cJSON_ParseWithLength(bytes, length);
    if (!plain && !document)
        PF_TRY(st_json_parse(bytes, length, &document, err));
    sluice_status status = read_canonical(plain ? plain : document, bytes, length, read, write, value, err);
    free(plain);
    st_json_free(document);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    sluice_error syntax = {0};
    if (st_json_parse(bytes, length, &document, &syntax) == SLUICE_CORRUPT) {
        status = SLUICE_CORRUPT;
        if (err)
            *err = syntax;
    }
    st_json_free(document);
    return status;
}
