#include "coord/base/request.h"

sluice_status co_fail_other_request(sluice_error *err)
{
    pf_fail(err, SLUICE_IDEMPOTENCY_CONFLICT, "this operation id was used for another request");
    pf_hint(err, "the earlier request remains in effect; use a new id, or none");
    return SLUICE_IDEMPOTENCY_CONFLICT;
}
