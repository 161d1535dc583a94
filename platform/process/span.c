/* See span.h. */
#include "platform/process/span.h"
#include "platform/process/process.h"
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static const char *trace_path(void)
{
    const char *path = getenv("SLUICE_TASK_TRACE");
    return path && *path ? path : NULL;
}

sluice_status pf_spans_check(sluice_error *err)
{
    const char *path = trace_path();
    if (!path)
        return SLUICE_OK;
    FILE *file = fopen(path, "a");
    if (file && fclose(file) == 0)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "SLUICE_TASK_TRACE names a file that cannot be written",
                    "SLUICE_TASK_TRACE: cannot write %s", path);
    pf_hint(err, "name a file in an existing directory, or unset the variable");
    return SLUICE_USAGE;
}

void pf_spans_disable(void)
{
    (void)unsetenv("SLUICE_TASK_TRACE"); /* fails only for an invalid name */
}

int64_t pf_span_begin(void)
{
    return trace_path() ? (int64_t)clock() * 1000000 / CLOCKS_PER_SEC : 0;
}

void pf_span_end(int64_t begun, const char *kind, const char *name, uint32_t number)
{
    const char *path = trace_path();
    const int64_t ended = pf_span_begin();
    FILE *file = path ? fopen(path, "a") : NULL;
    if (!file)
        return;
    (void)fprintf(file, "%lld %s %s %u %lld %lld\n", (long long)pf_pid(), kind, name, number, (long long)begun,
                  (long long)ended);
    (void)fclose(file);
}
