/*
 * Recognizing the errors that an object store or its credentials cause.
 *
 * They have the codes of a local disk, and only an error's code and message reach a host's supervisor. So every such
 * message names "the object store" or "the bucket", or has the word "credential". A store that stays unreachable or
 * failing through all tries is TIMEOUT, which is retryable.
 */
#ifndef PLATFORM_S3_STORE_FAILURE_H
#define PLATFORM_S3_STORE_FAILURE_H

#include "platform/fail.h"

/* True if the store failed or denied this process, through no fault of the request. The error's text and hint can then
 * hold the store's address; its message does not. */
bool pf_is_store_failure(sluice_status code, const char *message);

#endif
