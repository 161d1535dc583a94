/* See ops/unchecked.h. */
#include "ops/unchecked.h"
#include "platform/reason.h"
#include <stdio.h>
#include <string.h>

#define DETAIL "\"looked_up\":false}"

static bool is_malformed(sluice_status code)
{
    return code == SLUICE_USAGE || code == SLUICE_INPUT_SYNTAX || code == SLUICE_INVALID_NAME;
}

void op_mark_unchecked(sluice_error *error)
{
    const size_t length = strlen(error->details);

    if (error->committed != SLUICE_FALSE || is_malformed(error->code) || op_is_unchecked(error))
        return;
    if (length <= strlen("{}") || length + sizeof DETAIL > PF_DETAILS_BYTES)
        pf_details(error, "{" DETAIL);
    else
        (void)snprintf(error->details + length - 1, PF_DETAILS_BYTES - length + 1, "," DETAIL);
}

bool op_is_unchecked(const sluice_error *error)
{
    return error->committed == SLUICE_FALSE && pf_has_detail(error, "looked_up", "false");
}
