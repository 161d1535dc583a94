/* See chunk_decimals.h. */
#include "worker/ingest/chunk_decimals.h"

#include "platform/array.h"
#include "store/schema/guess.h"
#include "worker/ingest/rows_build.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void wk_report_decimals(const wk_rows *rows, wk_staged *chunk)
{
    char line[48];

    for (uint32_t i = rows->ends; i < rows->count; i++) {
        const wk_guard *guard = &rows->quick[i].guard;
        if (!guard->watches_floats || guard->decimals == 0 || guard->decimals >> ST_MANY_DECIMALS)
            continue;
        (void)snprintf(line, sizeof line, "%u %u %d\n", i - rows->ends, guard->decimals, guard->has_zeros);
        wk_unknown_add(chunk->decimals, line);
    }
}

/* `guards` has one for each property. The report may come from another machine. */
static void add_report(const char *report, wk_guard *guards, uint32_t count)
{
    for (const char *end; (end = strchr(report, '\n')); report = end + 1) {
        char *rest;
        const unsigned long property = strtoul(report, &rest, 10);
        if (rest == report || property >= count)
            continue;
        guards[property].decimals |= (uint32_t)strtoul(rest, &rest, 10);
        guards[property].has_zeros |= strtoul(rest, NULL, 10) != 0;
    }
}

static sluice_status refuse(const st_type_def *type, const char *property, sluice_error *err)
{
    pf_fail_private(
        err, SLUICE_CONSTRAINT_TYPE, "a column would lose its trailing zeros",
        "%s.%s: some value would lose its trailing zeros as float64, although others have more or fewer decimals",
        type->name, property);
    pf_hint(err, "make the property a string with `schema apply`; if it is a number, add --type '%s.%s=float64'",
            type->name, property);
    return SLUICE_CONSTRAINT_TYPE;
}

static sluice_status check_type(const st_type_def *type, const wk_staged *chunks, uint32_t count, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    wk_guard *guards;

    PF_TRY(PF_NEW(guards, (size_t)type->property_count + 1, err));
    for (const wk_staged *chunk = chunks; chunk < chunks + count; chunk++)
        if (chunk->table == type->table)
            add_report(chunk->decimals, guards, type->property_count);
    for (uint32_t i = 0; i < type->property_count && status == SLUICE_OK; i++)
        if (guards[i].has_zeros && wk_may_be_versions(guards[i].decimals))
            status = refuse(type, type->properties[i].name, err);
    free(guards);
    return status;
}

sluice_status wk_check_decimals(const st_schema *schema, const wk_staged *chunks, uint32_t count, sluice_error *err)
{
    bool has_zeros = false;

    for (uint32_t i = 0; i < count && !has_zeros; i++)
        has_zeros = strstr(chunks[i].decimals, " 1\n") != NULL;
    for (uint32_t i = 0; has_zeros && i < schema->type_count; i++)
        PF_TRY(check_type(&schema->types[i], chunks, count, err));
    return SLUICE_OK;
}
