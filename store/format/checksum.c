/* See store/format/checksum.h. */
#include "store/format/checksum.h"
#include "platform/check.h"
#include "platform/digest.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ENDING_BYTES 32u

static const uint8_t plain_ending[] = {'}', '\n'};

static void format_ending(const uint8_t *body, size_t length, char ret_ending[ENDING_BYTES + 1])
{
    (void)snprintf(ret_ending, ENDING_BYTES + 1, ",\"checksum\":\"%016" PRIx64 "\"}\n", pf_xxh64_of(body, length));
}

sluice_status st_checksum_add(pf_buffer *text, size_t start, sluice_error *err)
{
    char ending[ENDING_BYTES + 1];
    PF_ALWAYS(text->length > start + sizeof plain_ending);
    text->length -= sizeof plain_ending;
    PF_ALWAYS(memcmp(text->data + text->length, plain_ending, sizeof plain_ending) == 0);
    format_ending(text->data + start, text->length - start, ending);
    return pf_buffer_append(text, ending, ENDING_BYTES, err);
}

bool st_checksum_is_valid(const uint8_t *text, size_t length)
{
    char ending[ENDING_BYTES + 1];
    if (length < ENDING_BYTES)
        return false;
    format_ending(text, length - ENDING_BYTES, ending);
    return memcmp(text + length - ENDING_BYTES, ending, ENDING_BYTES) == 0;
}

bool st_checksum_remove(uint8_t *text, size_t *length)
{
    if (!st_checksum_is_valid(text, *length))
        return false;
    memcpy(text + *length - ENDING_BYTES, plain_ending, sizeof plain_ending);
    *length -= ENDING_BYTES - sizeof plain_ending;
    return true;
}
