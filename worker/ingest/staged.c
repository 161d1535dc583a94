#include "worker/ingest/staged.h"

#include "platform/check.h"
#include "store/format/fields.h"
#include "store/state/codec.h"
#include <stdlib.h>
#include <string.h>

void wk_staged_free(wk_staged *staged)
{
    free(staged->bad);
    st_add_free(&staged->add);
    memset(staged, 0, sizeof *staged);
}

static sluice_status mark_present(void *fault, sluice_error *err)
{
    (void)err;
    ((wk_fault *)fault)->present = true;
    return SLUICE_OK;
}

static const st_field fault_fields[] = {
    ST_FIELD_NUMBER(wk_fault, argument, "argument"),
    ST_FIELD_U64(wk_fault, record, "record"),
    ST_FIELD_NUMBER(wk_fault, column, "column"),
    ST_FIELD_NUMBER(wk_fault, rule, "rule"),
    ST_FIELD_U64(wk_fault, line, "line"),
    ST_FIELD_NUMBER(wk_fault, code, "code"),
    ST_FIELD_TEXT(wk_fault, text, "text"),
    ST_FIELD_TEXT(wk_fault, hint, "hint"),
    ST_FIELD_NUMBER(wk_fault, reason, "reason", .presence = ST_OPTIONAL), /* a part carries no fault */
    ST_FIELD_CHECK(mark_present),
    {0},
};

/* The parts of a distributed load send this between machines, and a host stores it for its open loads. */
static const st_field staged_fields[] = {
    ST_FIELD_FORMAT("sluice-staged/1"),
    ST_FIELD_U64(wk_staged, table, "table"),
    ST_FIELD_NUMBER(wk_staged, argument, "argument"),
    ST_FIELD_NUMBER(wk_staged, chunk, "chunk"),
    ST_FIELD_NUMBER(wk_staged, tries, "tries"),
    ST_FIELD_U64(wk_staged, first_record, "first_record"),
    ST_FIELD_U64(wk_staged, records, "records"),
    ST_FIELD_U64(wk_staged, bytes, "bytes"),
    ST_FIELD_U64(wk_staged, bad_count, "bad"),
    ST_FIELD_BOOL(wk_staged, damaged, "damaged"),
    ST_FIELD_OBJECT(wk_staged, damage, fault_fields, "damage", .presence = ST_OPTIONAL, ST_FLAG(wk_staged, damaged)),
    ST_FIELD_U64(wk_staged, first_line, "first_line"),
    ST_FIELD_BOOL(wk_staged, lines_listed, "lines"),
    ST_FIELD_BOOL(wk_staged, updates, "updates"),
    ST_FIELD_TEXT(wk_staged, order, "order"),
    ST_FIELD_TEXT(wk_staged, unknown, "unknown", .presence = ST_OPTIONAL),
    ST_FIELD_TEXT(wk_staged, decimals, "decimals", .presence = ST_OPTIONAL),
    ST_FIELD_TEXT(wk_staged, given, "given", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(wk_staged, has_odd_keys, "odd_keys", .presence = ST_OPTIONAL),
    ST_FIELD_OBJECT(wk_staged, least, fault_fields, "least", .presence = ST_NULLABLE,
                    ST_FLAG(wk_staged, least.present)),
    {0},
};

/* The fragment as the edit that would add it alone; nothing when there is none. */
static sluice_status encode_add(const wk_staged *staged, pf_buffer *buffer, sluice_error *err)
{
    st_edit_add add = staged->add;
    st_edit edit = {.table = staged->table, .adds = &add, .add_count = 1};

    if (staged->add.fragment.rows == 0)
        return pf_buffer_append_text(buffer, "\n", err);
    return st_edit_encode(&edit, buffer, err);
}

sluice_status wk_staged_encode(const wk_staged *staged, pf_buffer *buffer, sluice_error *err)
{
    PF_TRY(st_fields_encode(staged_fields, staged, buffer, err));
    PF_TRY(encode_add(staged, buffer, err));
    return staged->bad_count ? pf_buffer_append(buffer, staged->bad, staged->bad_count * sizeof *staged->bad, err)
                             : SLUICE_OK;
}

static sluice_status decode_add(const char *line, size_t length, wk_staged *staged, sluice_error *err)
{
    st_edit edit = {0};
    sluice_status status;

    if (length <= 1)
        return SLUICE_OK;
    PF_TRY(st_edit_decode(line, length, &edit, err));
    if (edit.add_count != 1) {
        status = pf_fail(err, SLUICE_CORRUPT, "a task's result adds %u fragments", edit.add_count);
    } else {
        staged->add = edit.adds[0];
        edit.adds[0] = (st_edit_add){0};
        status = SLUICE_OK;
    }
    st_edit_free(&edit);
    return status;
}

static sluice_status decode_bad(const char *bytes, size_t length, wk_staged *staged, sluice_error *err)
{
    if (length != staged->bad_count * sizeof *staged->bad)
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
    if (length == 0)
        return SLUICE_OK;
    staged->bad = malloc(length);
    if (staged->bad == NULL)
        return pf_fail_memory(err);
    memcpy(staged->bad, bytes, length);
    return SLUICE_OK;
}

sluice_status wk_staged_decode(const void *bytes, size_t length, wk_staged *ret_staged, sluice_error *err)
{
    const char *text = bytes, *end = text + length;
    const char *first = length ? memchr(text, '\n', length) : NULL;
    const char *second = first ? memchr(first + 1, '\n', (size_t)(end - first - 1)) : NULL;
    sluice_status status;

    memset(ret_staged, 0, sizeof *ret_staged);
    if (second == NULL)
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
    PF_TRY(st_fields_decode(staged_fields, text, (size_t)(first + 1 - text), ret_staged, err));
    PF_GOTO(status, done, decode_add(first + 1, (size_t)(second - first), ret_staged, err));
    PF_GOTO(status, done, decode_bad(second + 1, (size_t)(end - second - 1), ret_staged, err));
done:
    if (status != SLUICE_OK)
        wk_staged_free(ret_staged);
    return status;
}

void wk_unknown_add(char list[WK_UNKNOWN_BYTES], const char *lines)
{
    const size_t size = WK_UNKNOWN_BYTES;
    static const char more[] = "...\n";

    for (const char *end; (end = strchr(lines, '\n')); lines = end + 1) {
        size_t length = (size_t)(end - lines) + 1;
        char *at = list;
        while (*at && strncmp(at, lines, length) != 0 && strcmp(at, more) != 0)
            at = strchr(at, '\n') + 1;
        if (*at)
            continue;
        if ((size_t)(at - list) + length + sizeof more > size)
            memcpy(at, more, sizeof more);
        else
            *(char *)mempcpy(at, lines, length) = '\0';
    }
}

void wk_staged_add_given(wk_staged *staged, uint32_t property)
{
    PF_ASSERT(property < ST_SCHEMA_PROPERTIES_MAX);
    for (int at = (int)(property / 4); at >= 0 && !staged->given[at]; at--)
        staged->given[at] = '@';
    staged->given[property / 4] |= (char)(1 << property % 4);
}

bool wk_staged_gives(const wk_staged *staged, uint32_t property)
{
    PF_ASSERT(property < ST_SCHEMA_PROPERTIES_MAX);
    return staged->given[property / 4] >> property % 4 & 1;
}

uint64_t wk_staged_record(const wk_staged *staged, uint64_t position)
{
    PF_ASSERT(staged->order[0] == '\0');
    /* The i-th bad record lies bad[i] - i good ones behind the start: the first i with bad[i] - i > position counts. */
    uint64_t low = 0, high = staged->bad_count;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (staged->bad[middle] - middle <= position)
            low = middle + 1;
        else
            high = middle;
    }
    return staged->first_record + position + low;
}

sluice_status wk_order_put(const wk_spool *spool, const char *name, const uint32_t *records, uint64_t rows,
                           sluice_error *err)
{
    return wk_spool_put(spool, name, records, rows * sizeof *records, NULL, err);
}
