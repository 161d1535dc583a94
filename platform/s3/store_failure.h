/*
 * Errors that an object store, its settings or its credentials cause, through no fault of the request.
 *
 * They have the codes of a local disk, so they are marked in their details where they arise. Their text and hint can
 * hold the store's address; their message does not. A store that stays unreachable or failing through all tries is
 * TIMEOUT, which is retryable.
 */
#ifndef PLATFORM_S3_STORE_FAILURE_H
#define PLATFORM_S3_STORE_FAILURE_H

#include "platform/reason.h"

/* Marks the error that has `status`, unless that is this process's own doing. Returns `status`. */
static inline sluice_status pf_blame_store(sluice_status status, pf_reason reason, sluice_error *err)
{
    if (status == SLUICE_OK || status == SLUICE_CANCELLED || status == SLUICE_RESOURCE_LIMIT)
        return status;
    pf_details(err, "{\"storage\":false}");
    return pf_with_reason(status, reason, err);
}

#define pf_fail_store(err, code, ...)                                                                                  \
    pf_blame_store(pf_fail((err), (code), __VA_ARGS__), PF_REASON_STORE_REQUEST, (err))

static inline bool pf_is_store_failure(const sluice_error *error)
{
    return pf_has_detail(error, "storage", "false");
}

#endif
