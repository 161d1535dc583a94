/*
 * Checks before a graph is created below a prefix.
 *
 * gc deletes by listing, so the prefix must hold nothing of anybody else's. The object CLAIM is written first and
 * shows that what follows it is ours. It also serves to test the conditional headers, on which every commit relies.
 */
#include "platform/clock.h"
#include "platform/failpoint.h"
#include "platform/s3/s3.h"
#include "platform/s3/store_failure.h"
#include "store/bucket/internal.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLAIM     ST_BUCKET_CLAIM
#define TRIES_MAX 8u
#define RACES_MAX 64u

static sluice_status refuse_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    bool *claimed = context;
    *claimed |= strcmp(entry->key, CLAIM) == 0; /* it sorts before all other names of ours */
    if (*claimed || entry->key[0] == '\0')      /* a console's marker for a directory */
        return SLUICE_OK;
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the prefix is not empty and is not an unfinished graph");
    pf_hint(err, "choose a prefix that no object has");
    return SLUICE_ALREADY_EXISTS;
}

/* Writes new bytes, and so a new ETag, until the server gives a definite answer. */
static sluice_status put_claim(pf_objects *objects, pf_object_request *put, sluice_error *err)
{
    for (unsigned tries = 0; tries < TRIES_MAX; tries++) {
        char text[32];
        put->verb = PF_OBJECT_PUT;
        put->key = CLAIM;
        put->bytes = text;
        put->length = (uint64_t)snprintf(text, sizeof text, "%016" PRIx64 "\n", pf_random_u64());
        sluice_status status = pf_objects_run(objects, put, 1, err);
        put->bytes = NULL;
        if (status != SLUICE_OK || put->outcome != PF_OBJECT_UNKNOWN)
            return status;
        /* Some servers close the connection after a refusal, which would put the next PUT in doubt as well. */
        PF_TRY(pf_objects_list(objects, CLAIM, refuse_object, &(bool){true}, err));
    }
    return pf_fail_store(err, SLUICE_TIMEOUT, "the object store does not answer conditional writes");
}

static sluice_status expect_refusal(pf_objects *objects, const char *header, pf_object_request *put, sluice_error *err)
{
    PF_TRY(put_claim(objects, put, err));
    if (put->outcome != PF_OBJECT_DONE)
        return SLUICE_OK;
    pf_fail(err, SLUICE_UNSUPPORTED_FILESYSTEM,
            "the object store ignores %s on PUT, so writers could overwrite each other's commits", header);
    pf_hint(err, "use a server, or a newer version of it, that supports conditional writes");
    return SLUICE_UNSUPPORTED_FILESYSTEM;
}

/* Waits for a random few times as long as the last try took, so that processes do not keep overwriting each other's claims. */
static void back_off(int64_t began_ns)
{
    const int64_t now = pf_monotonic_ns();
    pf_sleep_until(now + (int64_t)(pf_random_u64() % (4 * (uint64_t)(now - began_ns) + 1)));
}

/* A lost reply or a concurrent `init` can cause a refusal too. So a refusal counts only if the claim still has the ETag. */
static sluice_status expect_match(pf_objects *objects, sluice_error *err)
{
    for (unsigned refusals = 0, races = 0; refusals < TRIES_MAX;) {
        pf_object_request plain = {0}, matching = {.if_match = plain.etag},
                          head = {.verb = PF_OBJECT_HEAD, .key = CLAIM};
        const int64_t began_ns = pf_monotonic_ns();
        PF_TRY(put_claim(objects, &plain, err));
        PF_TRY(put_claim(objects, &matching, err));
        if (matching.outcome == PF_OBJECT_DONE)
            return SLUICE_OK;
        PF_TRY(pf_objects_run(objects, &head, 1, err));
        if (head.outcome == PF_OBJECT_DONE && strcmp(head.etag, plain.etag) == 0)
            refusals++;
        else if (++races == RACES_MAX)
            return pf_fail_store(err, SLUICE_TIMEOUT, "other processes keep creating a graph at this prefix");
        else
            back_off(began_ns);
    }
    pf_fail(err, SLUICE_UNSUPPORTED_FILESYSTEM,
            "the object store refuses a PUT with If-Match even when the ETag matches, so nothing could be committed");
    pf_hint(err, "use a server, or a newer version of it, that supports conditional writes");
    return SLUICE_UNSUPPORTED_FILESYSTEM;
}

sluice_status st_bucket_prepare(pf_volume *volume, sluice_error *err)
{
    pf_objects *objects = bk_of(volume)->objects;
    pf_object_request first = {0};
    /* By a takeover before the first backup, or by an owner, which may have uploaded into a copy that was lost. */
    bool claimed = st_bucket_term(volume).guarded || bk_of(volume)->term.number > 0;

    PF_TRY(pf_objects_list(objects, "", refuse_object, &claimed, err));
    PF_TRY(put_claim(objects, &first, err));
    PF_TRY(PF_FAILPOINT(BUCKET_AFTER_CLAIM, err));
    PF_TRY(expect_match(objects, err));
    PF_TRY(expect_refusal(objects, "If-None-Match", &(pf_object_request){.if_absent = true}, err));
    return expect_refusal(objects, "If-Match", &(pf_object_request){.if_match = first.etag}, err);
}

static sluice_status holds_graph(const char *url, bool *ret_holds, sluice_error *err)
{
    pf_object_request heads[] = {{.verb = PF_OBJECT_HEAD, .key = CLAIM},
                                 {.verb = PF_OBJECT_HEAD, .key = ST_BUCKET_ROOT}};
    pf_objects *objects = NULL;

    PF_TRY(pf_s3_open(url, &objects, err));
    pf_objects_while_waiting(objects, bk_keep_waiting, &(int64_t){0});
    sluice_status status = pf_objects_run(objects, heads, sizeof heads / sizeof *heads, err);
    pf_objects_close(objects);
    *ret_holds = heads[0].outcome == PF_OBJECT_DONE && heads[1].outcome == PF_OBJECT_DONE;
    if (status != SLUICE_PERMISSION)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status is_nested(const char *url, bool *ret_nested, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    *ret_nested = false;
    for (const char *slash = strchr(url + strlen("s3://"), '/');
         slash && slash[strspn(slash, "/")] && !*ret_nested && status == SLUICE_OK; slash = strchr(slash + 1, '/')) {
        char *outer = strndup(url, (size_t)(slash - url));
        status = outer ? holds_graph(outer, ret_nested, err) : pf_fail_memory(err);
        free(outer);
    }
    return status;
}

sluice_status st_bucket_open_target(const char *url, pf_volume **ret_volume, sluice_error *err)
{
    bool nested = false;

    PF_TRY(st_bucket_open(url, PF_WRITE, ret_volume, err));
    sluice_status status = st_bucket_sequence(*ret_volume) ? SLUICE_OK : is_nested(url, &nested, err);
    if (nested) {
        status = pf_fail(err, SLUICE_USAGE, "the prefix is inside a graph");
        pf_hint(err, "choose a prefix that is not below another graph's");
    }
    if (status != SLUICE_OK)
        pf_volume_close(*ret_volume);
    return status;
}
