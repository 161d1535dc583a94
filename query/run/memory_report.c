/* See memory_report.h. */
#include "query/run/memory_report.h"

#include "query/run/run.h"

#define BLAMED_MAX   3
#define BLAMED_SHARE 32 /* a consumer with less than this part of the limit is not worth naming */

qy_size_text qy_format_size(uint64_t bytes)
{
    qy_size_text size;
    const uint64_t kib = bytes / 1024 + (bytes % 1024 > 0), tenths = (kib * 10 + 512) / 1024;
    if (kib < 1024)
        (void)snprintf(size.text, sizeof size.text, "%u KiB", (unsigned)kib);
    else
        (void)snprintf(size.text, sizeof size.text, "%llu.%u MiB", (unsigned long long)(tenths / 10),
                       (unsigned)(tenths % 10));
    return size;
}

const pf_peaks *qy_memory_peaks(const qy_run *run)
{
    return run->peaks;
}

static void append_text(char *text, size_t size, const char *more)
{
    const size_t length = strlen(text), added = strlen(more);
    if (length + added < size)
        memcpy(text + length, more, added + 1);
}

void qy_blame_consumers(const pf_ledger *ledger, bool was_denied, sluice_error *err)
{
    uint64_t bytes[PF_CONSUMERS];
    for (pf_consumer consumer = 0; consumer < PF_CONSUMERS; consumer++)
        bytes[consumer] = pf_ledger_held(ledger, consumer);
    bytes[ledger->denied] += was_denied ? ledger->denied_bytes : 0;
    for (unsigned named = 0; err && named < BLAMED_MAX; named++) {
        char item[80];
        pf_consumer largest = 0;
        for (pf_consumer consumer = 0; consumer < PF_CONSUMERS; consumer++)
            largest = bytes[consumer] > bytes[largest] ? consumer : largest;
        if (bytes[largest] <= ledger->limit / BLAMED_SHARE)
            return;
        (void)snprintf(item, sizeof item, "%s%s %s", named ? ", " : "; largest consumers: ", pf_consumer_name(largest),
                       qy_format_size(bytes[largest]).text);
        append_text(err->message, sizeof err->message, item);
        append_text(err->text, sizeof err->text, item);
        bytes[largest] = 0;
    }
}
