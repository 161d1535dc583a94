/* See chunk_decimals.h. */
#include "worker/ingest/chunk_decimals.h"

#include "store/schema/guess.h"
#include "worker/ingest/rows_build.h"
#include <string.h>

#define FEW_DECIMALS ((1u << ST_MANY_DECIMALS) - 1)

enum { HAS_MANY_DECIMALS = 1, HAS_ZEROS = 2, HAS_COMMA = 4 };

void wk_report_decimals(const wk_rows *rows, wk_staged *chunk)
{
    for (uint32_t i = rows->ends; i < rows->count; i++) {
        const wk_digits *digits = &rows->quick[i].guard.digits;
        const size_t at = 2 * (size_t)(i - rows->ends);
        if (digits->decimals == 0 || digits->decimals & WK_MEASURED)
            continue;
        PF_ALWAYS(at + 2 < sizeof chunk->decimals);
        for (size_t end = at + 2; end > 0 && !chunk->decimals[end - 1]; end--)
            chunk->decimals[end - 1] = '@';
        chunk->decimals[at] |= (char)(digits->decimals & FEW_DECIMALS);
        chunk->decimals[at + 1] |= (char)((digits->decimals > FEW_DECIMALS) * HAS_MANY_DECIMALS |
                                          digits->has_zeros * HAS_ZEROS | digits->has_comma * HAS_COMMA);
    }
}

/* The report may come from another machine. */
void wk_collect_decimals(const wk_staged *chunk, wk_digits *digits, uint32_t count)
{
    const size_t reported = strlen(chunk->decimals) / 2;

    for (size_t i = 0; i < count && i < reported; i++) {
        const char flags = chunk->decimals[2 * i + 1];
        digits[i].decimals |= (uint8_t)chunk->decimals[2 * i] & FEW_DECIMALS;
        if (flags & HAS_MANY_DECIMALS)
            digits[i].decimals |= 1u << ST_MANY_DECIMALS;
        digits[i].has_zeros |= (flags & HAS_ZEROS) != 0;
        digits[i].has_comma |= (flags & HAS_COMMA) != 0;
    }
}
