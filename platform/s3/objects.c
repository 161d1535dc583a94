#include "platform/s3/objects_impl.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Exponential back-off with full jitter. The nine pauses take 8 s on average, which outlasts a server's restart. */
#define DEFAULT_TRIES  10
#define FIRST_PAUSE_NS INT64_C(50000000)
#define MAX_PAUSE_NS   INT64_C(5000000000)
#define POLL_NS        INT64_C(200000000)

bool pf_objects_may_retry(const pf_objects *objects, unsigned failures)
{
    return failures < (objects->max_tries ? objects->max_tries : DEFAULT_TRIES);
}

sluice_status pf_objects_pause(pf_objects *objects, unsigned failures, sluice_error *err)
{
    int64_t longest = FIRST_PAUSE_NS;
    for (unsigned i = 1; i < failures && longest < MAX_PAUSE_NS; i++)
        longest = longest * 2 < MAX_PAUSE_NS ? longest * 2 : MAX_PAUSE_NS;
    for (int64_t left = (int64_t)(pf_random_u64() % (uint64_t)longest); left > 0; left -= POLL_NS) {
        pf_sleep_until(pf_monotonic_ns() + (left < POLL_NS ? left : POLL_NS));
        if (objects->proceed)
            PF_TRY(objects->proceed(objects->proceed_context, err));
    }
    return SLUICE_OK;
}

sluice_status pf_object_read(const pf_object_request *request, uint64_t offset, void *bytes, size_t length,
                             sluice_error *err)
{
    if (request->file)
        return pf_read_exact(request->file, offset, bytes, length, err);
    if (request->stream)
        return request->stream->read(request->stream->context, offset, bytes, length, err);
    if (length > 0)
        memcpy(bytes, (const uint8_t *)request->bytes + offset, length);
    return SLUICE_OK;
}

sluice_status pf_object_write(const pf_object_request *request, uint64_t offset, const void *bytes, size_t length,
                              sluice_error *err)
{
    if (request->file)
        return pf_write(request->file, offset, bytes, length, err);
    if (request->stream)
        return request->stream->write(request->stream->context, offset, bytes, length, err);
    request->buffer->length = (size_t)offset;
    return pf_buffer_append(request->buffer, bytes, length, err);
}

/* The outcome if this was the request's last try. */
static pf_object_outcome outcome_of(const pf_object_try *attempt)
{
    const pf_object_request *request = attempt->request;
    if (attempt->reply == PF_REPLY_DONE)
        return PF_OBJECT_DONE;
    if (attempt->in_doubt && request->verb == PF_OBJECT_PUT && (request->if_match || request->if_absent))
        return PF_OBJECT_UNKNOWN;
    if (attempt->reply == PF_REPLY_REFUSED)
        return PF_OBJECT_REFUSED;
    if (attempt->reply == PF_REPLY_MISSING && request->verb == PF_OBJECT_PUT)
        return PF_OBJECT_REFUSED; /* if_match, and no object */
    if (attempt->reply == PF_REPLY_MISSING)
        return request->verb == PF_OBJECT_DELETE ? PF_OBJECT_DONE : PF_OBJECT_MISSING;
    return PF_OBJECT_FAILED;
}

/* Records a round's replies and keeps in `tries` what must be sent again. Returns the most failures among those. */
static unsigned settle_round(pf_objects *objects, pf_object_try *tries, size_t *count)
{
    size_t kept = 0;
    unsigned worst = 0;
    for (size_t i = 0; i < *count; i++) {
        pf_object_try attempt = tries[i];
        objects->counts.tries += attempt.reply != PF_REPLY_NONE;
        objects->counts.retries += attempt.reply != PF_REPLY_NONE && attempt.failures > 0;
        attempt.in_doubt |= attempt.reply == PF_REPLY_LOST;
        attempt.failures += pf_reply_is_transient(attempt.reply);
        attempt.request->outcome = outcome_of(&attempt);
        if (attempt.reply != PF_REPLY_NONE && !pf_reply_is_transient(attempt.reply))
            continue;
        if (attempt.request->outcome == PF_OBJECT_UNKNOWN && !pf_objects_may_retry(objects, attempt.failures))
            continue;
        worst = attempt.failures > worst ? attempt.failures : worst;
        tries[kept++] = attempt;
    }
    *count = kept;
    return worst;
}

static sluice_status report(sluice_error *err, const sluice_error *failure)
{
    if (err)
        *err = *failure;
    return failure->code;
}

sluice_status pf_objects_run(pf_objects *objects, pf_object_request *requests, size_t count, sluice_error *err)
{
    for (size_t i = 0; i < count; i++)
        requests[i].outcome = PF_OBJECT_FAILED;
    pf_object_try *tries = calloc(count + 1, sizeof *tries);
    if (!tries)
        return pf_fail_memory(err);
    for (size_t i = 0; i < count; i++)
        tries[i].request = &requests[i];

    sluice_status status = SLUICE_OK;
    while (count > 0 && status == SLUICE_OK) {
        sluice_error failure;
        pf_fail_store(&failure, SLUICE_TIMEOUT, "the object store did not answer");
        for (size_t i = 0; i < count; i++) {
            pf_object_request *request = tries[i].request;
            tries[i].reply = PF_REPLY_NONE;
            request->size = 0;
            request->etag[0] = '\0';
            if (request->verb == PF_OBJECT_GET && request->buffer)
                request->buffer->length = 0;
        }
        status = objects->methods->exchange(objects, tries, count, &failure);
        unsigned failures = settle_round(objects, tries, &count);
        if (status != SLUICE_OK || !pf_objects_may_retry(objects, failures))
            status = report(err, &failure);
        else if (failures > 0)
            status = pf_objects_pause(objects, failures, err);
    }
    free(tries);
    return status;
}

sluice_status pf_objects_put(pf_objects *objects, const char *key, const void *bytes, size_t length, sluice_error *err)
{
    pf_object_request request = {.verb = PF_OBJECT_PUT, .key = key, .bytes = bytes, .length = length};
    return pf_objects_run(objects, &request, 1, err);
}

sluice_status pf_objects_delete(pf_objects *objects, const char *key, sluice_error *err)
{
    pf_object_request request = {.verb = PF_OBJECT_DELETE, .key = key};
    return pf_objects_run(objects, &request, 1, err);
}

sluice_status pf_objects_list(pf_objects *objects, const char *prefix, pf_object_fn *each, void *context,
                              sluice_error *err)
{
    pf_object_page page = {.each = each, .context = context};
    sluice_status status;
    do {
        sluice_error failure;
        pf_fail_store(&failure, SLUICE_TIMEOUT, "the object store did not answer");
        objects->counts.tries++;
        objects->counts.retries += page.failures > 0;
        status = objects->methods->list(objects, prefix, &page, &failure);
        page.failures = pf_reply_is_transient(page.reply) ? page.failures + 1 : 0;
        if (status != SLUICE_OK || !pf_objects_may_retry(objects, page.failures)) {
            report(err, &failure);
            status = status != SLUICE_OK ? status : failure.code;
        } else if (page.failures > 0) {
            status = pf_objects_pause(objects, page.failures, err);
        }
    } while (status == SLUICE_OK && (page.failures > 0 || page.token.length > 0));
    pf_buffer_free(&page.token);
    return status;
}

pf_object_counts pf_objects_counts(const pf_objects *objects)
{
    return objects->counts;
}

void pf_objects_while_waiting(pf_objects *objects, pf_objects_waiting_fn *proceed, void *context)
{
    objects->proceed = proceed;
    objects->proceed_context = context;
}

void pf_objects_close(pf_objects *objects)
{
    if (objects)
        objects->methods->close(objects);
}
