#include "ops/sql/parquet_names.h"

#include "ops/output/rows.h"
#include "platform/check.h"
#include "store/format/varint.h"
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MARKER_BYTES (PF_ID_TEXT - 1)
#define DIGITS       5 /* of the column's number, after the marker */
#define TAIL_BYTES   8 /* the footer's length, and the magic */

sluice_status sql_parquet_select(const st_schema *schema, const st_type_def *type, pf_buffer *sql,
                                 sql_parquet_names *ret_names, sluice_error *err)
{
    pf_id id = pf_id_new();
    unsigned first = op_has_row_id(type) ? 2 : 1;

    PF_TRY(st_type_columns(schema, type, &ret_names->specs, &ret_names->count, err));
    PF_TRY(pf_buffer_append_text(sql, first == 2 ? "SELECT #1" : "SELECT", err));
    for (uint32_t i = 0; i < ret_names->count; i++) {
        bool twin = false;
        for (uint32_t k = 0; k < ret_names->count && !twin; k++)
            twin = k != i && strcasecmp(ret_names->specs[k].name, ret_names->specs[i].name) == 0;
        PF_TRY(pf_buffer_append_format(sql, err, "%s #%u", first + i > 1 ? "," : "", first + i));
        if (!twin)
            continue;
        pf_id_text(&id, ret_names->marker);
        PF_TRY(pf_buffer_append_format(sql, err, " AS \"%s%0*u\"", ret_names->marker, DIGITS, i));
    }
    return SLUICE_OK;
}

void sql_parquet_names_free(sql_parquet_names *names)
{
    st_type_columns_free(names->specs, names->count);
}

static sluice_status read_exactly(pf_scratch *file, uint64_t at, void *bytes, size_t length, sluice_error *err)
{
    size_t got = 0;

    PF_TRY(pf_scratch_read_at(file, at, bytes, length, &got, err));
    return got == length ? SLUICE_OK : pf_fail(err, SLUICE_IO, "a temporary file is truncated");
}

/* In Thrift's compact protocol a string follows its length as a varint, and nothing around it has a length. */
static sluice_status write_footer(const char *at, const char *end, const sql_parquet_names *names, pf_output *out,
                                  sluice_error *err)
{
    uint64_t start = pf_output_bytes(out);

    for (const char *found; (found = memmem(at, (size_t)(end - at), names->marker, MARKER_BYTES));) {
        char digits[DIGITS + 1] = "";
        PF_ALWAYS(found > at && found[-1] == MARKER_BYTES + DIGITS && end - found >= MARKER_BYTES + DIGITS);
        memcpy(digits, found + MARKER_BYTES, DIGITS);
        const char *name = names->specs[strtoul(digits, NULL, 10)].name;
        size_t length = strlen(name);
        uint8_t varint[ST_VARINT_BYTES];
        const uint8_t *varint_end = st_varint_put(varint, length);
        PF_TRY(pf_output_write(out, at, (size_t)(found - 1 - at), err));
        PF_TRY(pf_output_write(out, varint, (size_t)(varint_end - varint), err));
        PF_TRY(pf_output_write(out, name, length, err));
        at = found + MARKER_BYTES + DIGITS;
    }
    PF_TRY(pf_output_write(out, at, (size_t)(end - at), err));
    uint32_t length = (uint32_t)(pf_output_bytes(out) - start);
    PF_TRY(pf_output_write(out, &length, sizeof length, err));
    return pf_output_write(out, "PAR1", 4, err);
}

/* DuckDB wrote through another descriptor, so only reading tells the size. */
static sluice_status find_footer(pf_scratch *file, uint64_t *ret_at, uint32_t *ret_length, sluice_error *err)
{
    uint64_t size = 0;

    for (uint64_t step = UINT64_C(1) << 48; step > 0; step /= 2) {
        char byte;
        size_t got = 0;
        PF_TRY(pf_scratch_read_at(file, size + step - 1, &byte, 1, &got, err));
        size += got * step;
    }
    PF_ALWAYS(size > TAIL_BYTES);
    PF_TRY(read_exactly(file, size - TAIL_BYTES, ret_length, sizeof *ret_length, err));
    PF_ALWAYS(*ret_length > 0 && *ret_length < size - TAIL_BYTES);
    *ret_at = size - TAIL_BYTES - *ret_length;
    return SLUICE_OK;
}

sluice_status sql_parquet_copy(pf_scratch *file, const sql_parquet_names *names, pf_output *out, sluice_error *err)
{
    char block[32768];
    uint64_t end = UINT64_MAX;
    uint32_t length = 0;
    size_t got = 1;

    if (names && names->marker[0])
        PF_TRY(find_footer(file, &end, &length, err));
    for (uint64_t at = 0; got > 0 && at < end; at += got) {
        PF_TRY(pf_scratch_read_at(file, at, block, end - at < sizeof block ? end - at : sizeof block, &got, err));
        PF_TRY(pf_output_write(out, block, got, err));
    }
    if (!names || length == 0)
        return SLUICE_OK;
    char *footer = malloc(length);
    sluice_status status = footer ? read_exactly(file, end, footer, length, err) : pf_fail_memory(err);
    if (status == SLUICE_OK)
        status = write_footer(footer, footer + length, names, out, err);
    free(footer);
    return status;
}
