/* See chunk_decimals.h. */
#include "worker/ingest/chunk_decimals.h"

#include "worker/ingest/rows_build.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void wk_report_decimals(const wk_rows *rows, wk_staged *chunk)
{
    char line[48];

    for (uint32_t i = rows->ends; i < rows->count; i++) {
        const wk_digits *digits = &rows->quick[i].guard.digits;
        if (digits->decimals == 0 || digits->decimals & WK_MEASURED)
            continue;
        (void)snprintf(line, sizeof line, "%u %u %d %d\n", i - rows->ends, digits->decimals, digits->has_zeros,
                       digits->has_comma);
        wk_unknown_add(chunk->decimals, line);
    }
}

/* The report may come from another machine. */
void wk_collect_decimals(const wk_staged *chunk, wk_digits *digits, uint32_t count)
{
    for (const char *line = chunk->decimals, *end; (end = strchr(line, '\n')); line = end + 1) {
        char *rest;
        const unsigned long property = strtoul(line, &rest, 10);
        if (rest == line || property >= count)
            continue;
        digits[property].decimals |= (uint32_t)strtoul(rest, &rest, 10);
        digits[property].has_zeros |= strtoul(rest, &rest, 10) != 0;
        digits[property].has_comma |= rest < end && strtoul(rest, NULL, 10) != 0;
    }
}
