/*
 * A fragment of any bytes: it is refused, or all its columns can be read to their last byte.
 * The golden key directory lies beside it, for a coded one.
 */
#include "store/fragment/cells.h"
#include "store/fragment/key_directory.h"
#include "store/fragment/row_block.h"
#include "support.h"

#include <stdlib.h>
#include <string.h>

#define ROWS_MAX (1u << 16) /* a packed column of any length may take a few bytes */

static volatile uint64_t sum;

static void read_bytes(const void *bytes, uint64_t length)
{
    for (uint64_t i = 0; i < length; i++)
        sum += ((const uint8_t *)bytes)[i];
}

static void read_column(const st_column *column)
{
    uint64_t bits = (column->length + 7) / 8;
    if (column->validity)
        read_bytes(column->validity, bits);
    if (column->type == ST_BOOL)
        read_bytes(column->values, bits);
    else if (st_type_width(column->type))
        read_bytes(column->values, column->length * st_type_width(column->type));
    fuzz_demand(!column->offsets || column->data);
    for (uint64_t i = 0; column->offsets && i < column->length; i++) {
        fuzz_demand(column->offsets[i] >= 0 && column->offsets[i] <= column->offsets[i + 1]);
        read_bytes(column->data + column->offsets[i], (uint64_t)(column->offsets[i + 1] - column->offsets[i]));
    }
    for (uint32_t m = 0; m < column->child_count; m++)
        read_column(&column->children[m]);
}

static void read_cell(st_fragment *fragment, uint32_t batch, uint32_t column, uint64_t row, st_cell_room *room)
{
    st_column cell;
    const sluice_status status = st_fragment_cell_in(fragment, batch, column, row, room, &cell, NULL);

    fuzz_demand(status == SLUICE_OK || fuzz_is_refusal(status));
    if (status == SLUICE_OK && cell.type != ST_STRUCT && !st_column_is_null(&cell, row)) {
        const st_datum value = st_column_datum(&cell, row);
        read_bytes(value.bytes, value.length);
    }
}

static void read_fragment(st_fragment *fragment)
{
    for (uint32_t b = 0; b < st_fragment_batches(fragment); b++) {
        for (uint32_t c = 0; c < st_fragment_columns(fragment); c++) {
            st_column column;
            read_cell(fragment, b, c, st_fragment_batch_rows(fragment, b) - 1, &(st_cell_room){0});
            read_cell(fragment, b, c, st_fragment_batch_rows(fragment, b) / 2, NULL);
            sluice_status status = st_fragment_column(fragment, b, c, &column, NULL);
            fuzz_demand(status == SLUICE_OK || fuzz_is_refusal(status));
            if (status != SLUICE_OK)
                continue;
            fuzz_demand(column.length == st_fragment_batch_rows(fragment, b));
            read_column(&column);
        }
    }
    sluice_status status = st_fragment_verify(fragment, NULL);
    fuzz_demand(status == SLUICE_OK || fuzz_is_refusal(status));
}

static void read_row_block(const uint8_t *data, size_t size, uint64_t rows)
{
    st_fragment_info info = {.name = FUZZ_NAME, .rows = rows, .bytes = size, .attached = true, .content = malloc(size)};
    st_fragment *fragment = NULL;
    fuzz_demand(info.content != NULL);
    memcpy(info.content, data, size);
    sluice_status status = st_fragment_open(NULL, FUZZ_TABLE, &info, &fragment, NULL);
    fuzz_demand(status == SLUICE_OK || fuzz_is_refusal(status));
    if (status == SLUICE_OK)
        read_fragment(fragment);
    st_fragment_close(fragment);
    st_fragment_drop_content(&info);
}

static void add_directory(pf_volume *volume)
{
    static const uint8_t golden[] = {
#embed "../golden/directory-1.keys"
    };
    pf_file *file = NULL;

    fuzz_demand(pf_create(volume, "tables/70/fragments/directory-1.keys", &file, NULL) == SLUICE_OK);
    fuzz_demand(pf_write(file, 0, golden, sizeof golden, NULL) == SLUICE_OK && pf_close(file, NULL) == SLUICE_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    st_fragment_info info = {.name = FUZZ_NAME, .rows = 20, .bytes = size, .explicit_ids = true};
    st_fragment *fragment;
    pf_volume *volume;
    uint32_t length = 0;

    for (uint64_t rows = 1; rows <= 9 && size > 0 && data[0] == ST_ROW_BLOCK_TAG; rows++)
        read_row_block(data, size, rows);
    if (size < 26)
        return 0;
    memcpy(&length, data + size - 10, sizeof length);
    if (length <= size - 10)
        info.footer = pf_sha256_of(data + size - 10 - length, length);
    pf_sim_disk *disk = fuzz_disk("fragments", data, size, &volume);
    pf_buffer type = {0};
    st_fragment_info said;
    if (st_fragment_look(volume, FUZZ_TABLE, FUZZ_NAME, &said, &type, NULL) == SLUICE_OK && said.rows <= ROWS_MAX)
        info = said;
    pf_buffer_free(&type);
    add_directory(volume);
    sluice_status status = st_fragment_open(volume, FUZZ_TABLE, &info, &fragment, NULL);
    fuzz_demand(status == SLUICE_OK || fuzz_is_refusal(status));
    if (status == SLUICE_OK)
        read_fragment(fragment);
    st_fragment_close(fragment);
    st_directories_forget(volume);
    fuzz_disk_free(disk, volume);
    return 0;
}
