/*
 * The library ignores SLUICE_FAILPOINT. A copy that is linked with this file obeys it, for methods.py.
 */
#include "platform/check.h"
#include "platform/failpoint.h"

__attribute__((constructor)) static void read_failpoints(void)
{
    PF_ALWAYS(pf_failpoints_init(NULL) == SLUICE_OK);
}
