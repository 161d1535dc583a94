/*
 * A Parquet footer of any bytes is refused, or its texts lie within it and its counts are in range. The input is read as a
 * file, and then as a bare footer, since few mutations keep the stated length right.
 */
#include "support.h"
#include "worker/ingest/parquet_footer.h"

#include <stdlib.h>
#include <string.h>

static void check_text(const wk_parquet_footer *footer, uint32_t footer_length, wk_parquet_text text)
{
    fuzz_demand(text.bytes >= footer->bytes && text.length <= footer_length &&
                (size_t)(text.bytes - footer->bytes) <= footer_length - text.length);
}

static void check_footer(const wk_source *source, const wk_parquet_footer *footer)
{
    uint32_t length = 0;

    fuzz_demand(wk_source_read(source, source->size - 8, &length, sizeof length, NULL) == SLUICE_OK);
    fuzz_demand(footer->pairs.count + footer->groups.count <= length);
    check_text(footer, length, footer->schema);
    for (size_t i = 0; i < footer->pairs.count; i++) {
        check_text(footer, length, footer->pairs.items[i].key);
        check_text(footer, length, footer->pairs.items[i].value);
    }
    for (size_t i = 0; i < footer->groups.count; i++) {
        const wk_parquet_group *group = &footer->groups.items[i];
        uint64_t pages = 0;
        fuzz_demand(group->rows >= 0 && group->rows < UINT32_MAX && group->column_bytes >= 0);
        fuzz_demand(wk_parquet_count_pages(source, group, &pages, NULL) == SLUICE_OK && pages > 0);
        if (group->first_chunk == group->end_chunk)
            continue;
        const sluice_status status = wk_parquet_verify_pages(source, &footer->chunks.items[group->first_chunk],
                                                             group->end_chunk - group->first_chunk, NULL);
        fuzz_demand(status == SLUICE_OK || status == SLUICE_INPUT_SYNTAX);
    }
}

static void read_file(const uint8_t *data, size_t size)
{
    wk_memory_source memory = {data, size};
    const wk_source source = wk_source_of_memory(&memory);
    wk_parquet_footer footer;
    const sluice_status status = wk_parquet_footer_read(&source, &footer, NULL);

    fuzz_demand(status == SLUICE_OK || status == SLUICE_INPUT_SYNTAX);
    if (status == SLUICE_OK)
        check_footer(&source, &footer);
    wk_parquet_footer_free(&footer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint32_t tail[2] = {(uint32_t)size, 0x31524150}; /* "PAR1" */
    uint8_t *file = malloc(size + sizeof tail);

    if (!file)
        abort();
    read_file(data, size);
    if (size > 0)
        memcpy(file, data, size);
    memcpy(file + size, tail, sizeof tail);
    read_file(file, size + sizeof tail);
    free(file);
    return 0;
}
