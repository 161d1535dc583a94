/* See store/graph/guard.h. */
#include "store/graph/guard.h"
#include "platform/digest.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/format/document.h"
#include "store/graph/announce.h"
#include "store/graph/term.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GUARD_FILE    "cache/guard"
#define GUARD_MAX     512u
#define NUMBERS_BYTES 34u /* two of 16 hex digits, each followed by a space */
#define WAIT_MS       10000

static st_guard own; /* only its host */

void st_guard_act_for(const char *host)
{
    (void)snprintf(own.host, sizeof own.host, "%s", host);
}

uint64_t st_guard_hash_actor(void)
{
    return pf_xxh64_of(own.host, strlen(own.host));
}

bool st_guard_admits(const st_guard *guard)
{
    if (!guard->is_set)
        return true;
    return own.host[0] && (!guard->host[0] || strcmp(guard->host, own.host) == 0);
}

/* The number of a device can change at a reboot, and a path from one container to the next. An inode does neither. */
static sluice_status identify(pf_volume *volume, uint64_t *ret_identity, sluice_error *err)
{
    pf_stat directory;
    if (st_is_bucket(volume)) {
        *ret_identity = pf_s3_address_hash(st_bucket_objects(volume));
        return SLUICE_OK;
    }
    PF_TRY(pf_stat_path(volume, "", &directory, err));
    *ret_identity = directory.inode;
    return SLUICE_OK;
}

/* Leaves the guard as it is unless the text is complete. */
static void decode(const pf_buffer *text, uint64_t identity, st_guard *guard)
{
    if (text->length <= NUMBERS_BYTES)
        return;
    const char *numbers = (const char *)text->data, *host = numbers + NUMBERS_BYTES, *end = numbers + text->length;
    const char *host_end = memchr(host, '\0', (size_t)(end - host));
    if (!host_end || !memchr(host_end + 1, '\0', (size_t)(end - host_end - 1)) ||
        strspn(numbers, "0123456789abcdef ") < NUMBERS_BYTES)
        return;
    if (strtoull(numbers, NULL, 16) != identity) {
        guard->is_set = false;
        return;
    }
    guard->copied_since_us = strtoll(numbers + NUMBERS_BYTES / 2, NULL, 16);
    (void)snprintf(guard->host, sizeof guard->host, "%s", host);
    (void)snprintf(guard->name, sizeof guard->name, "%s", host_end + 1);
}

/* A damaged cache/ denies nothing. A simulated disk has no host, and its recorded schedules count every call. */
st_guard st_guard_read(pf_volume *volume)
{
    st_guard guard = {0};
    pf_buffer text = {0};
    uint64_t identity = 0;
    if (pf_volume_is_sim(volume) || pf_stat_path(volume, GUARD_FILE, &(pf_stat){0}, NULL) != SLUICE_OK)
        return guard;
    const sluice_status status = st_document_read(volume, GUARD_FILE, GUARD_MAX, &text, NULL);
    guard.is_set = status != SLUICE_NOT_FOUND;
    if (status == SLUICE_OK && identify(volume, &identity, NULL) == SLUICE_OK)
        decode(&text, identity, &guard);
    pf_buffer_free(&text);
    return guard;
}

typedef struct guard_change {
    pf_volume *volume;
    const st_guard *guard;
} guard_change;

/* A guard is overwritten in place, so the graph is never without one. */
static sluice_status write_guard(void *context, sluice_error *err)
{
    const guard_change *change = context;
    const st_guard *guard = change->guard;
    char text[GUARD_MAX];
    pf_file *file = NULL;
    uint64_t identity = 0;
    if (!guard->is_set)
        return pf_remove_if_there(change->volume, GUARD_FILE, err);
    PF_TRY(identify(change->volume, &identity, err));
    const int length = snprintf(text, sizeof text, "%016" PRIx64 " %016" PRIx64 " %s%c%s", identity,
                                (uint64_t)guard->copied_since_us, guard->host, '\0', guard->name);
    (void)pf_make_folder(change->volume, "cache", NULL); /* it usually exists; else the next step fails */
    if (pf_open(change->volume, GUARD_FILE, PF_WRITE, &file, NULL) != SLUICE_OK)
        PF_TRY(pf_create(change->volume, GUARD_FILE, &file, err));
    const sluice_status status = pf_write(file, 0, text, (size_t)length + 1, err);
    if (status == SLUICE_OK)
        return pf_close(file, err);
    (void)pf_close(file, NULL); /* the first error counts */
    return status;
}

sluice_status st_guard_store(pf_volume *volume, const st_guard *guard, sluice_error *err)
{
    const st_transaction transaction = {
        .context = &(guard_change){volume, guard}, .run = write_guard, .deadline = pf_deadline_in_ms(WAIT_MS)};
    if (!guard->is_set)
        return st_bucket_transact(volume, &transaction, err);
    (void)st_announce_to_writers(volume, NULL); /* a failure must not prevent the guard, and recurs below */
    PF_TRY(st_bucket_transact(volume, &transaction, err));
    return st_announce_to_writers(volume, err);
}

static sluice_status flush_content(pf_volume *volume, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(volume, GUARD_FILE, PF_WRITE, &file, err));
    const sluice_status status = pf_sync(file, err);
    (void)pf_close(file, NULL); /* nothing was written through it */
    return status;
}

sluice_status st_guard_flush(pf_volume *volume, sluice_error *err)
{
    bool has_folder = false, is_set = false;
    if (st_is_bucket(volume))
        return SLUICE_OK;
    PF_TRY(PF_FAILPOINT(GUARD_BEFORE_FLUSH, err));
    PF_TRY(pf_is_there(volume, GUARD_FILE, &is_set, err));
    if (is_set) {
        PF_TRY(st_announce_to_writers(volume, err)); /* a retry may have found the guard already stored */
        PF_TRY(flush_content(volume, err));
    }
    PF_TRY(pf_is_there(volume, "cache", &has_folder, err));
    if (has_folder)
        PF_TRY(pf_sync_dir(volume, "cache", err));
    return pf_sync_dir(volume, "", err); /* cache/ may be new */
}

sluice_status st_guard_check(pf_volume *volume, sluice_error *err)
{
    static const char message[] = "only the graph's host may write it";
    const st_guard guard = st_guard_read(volume);
    if (st_guard_admits(&guard))
        return SLUICE_OK;
    PF_TRY(st_fence_check_role(volume, err)); /* that host would refuse the write too */
    if (!guard.host[0]) {
        pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER, "%s", message);
        pf_hint(err, "write through that host; if the graph has left it, run `sluice host release GRAPH`");
        return SLUICE_FENCED;
    }
    const bool is_copied = guard.copied_since_us != 0;
    pf_fail_private(err, SLUICE_FENCED, message,
                    "only the host at %s may write this graph, which it calls \"%s\" and %s", guard.host, guard.name,
                    is_copied ? "copies for a failover" : "keeps read-only");
    pf_set_reason(err, PF_REASON_OTHER_OWNER);
    pf_hint(err,
            "%s through that host while it runs: set SLUICE_SOCKET, and give the command or sluice.connect that name; "
            "if the graph has left that host, run `sluice host release GRAPH`",
            is_copied ? "write" : "have its operator clear \"read_only\", then write");
    return SLUICE_FENCED;
}
