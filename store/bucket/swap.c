/*
 * Reading and replacing ROOT.
 *
 * Any reply but success may hide one, so ROOT is then read again. If it has not moved, the same request is sent again.
 * If it has, the request can no longer take effect, and the nonces that ROOT keeps of its predecessors show whether it
 * did. "Not committed" is therefore reported only for a request that was never sent or can never land.
 *
 * A transaction that takes longer than the gaps between other commits would never win. After a few losses it asks for
 * a turn, with a swap that needs no work. Others then wait briefly. This is a courtesy: nothing relies on it.
 */
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include "platform/s3/store_failure.h"
#include "store/bucket/internal.h"
#include <string.h>

#define SENDS_MAX         3u /* each with the port's own retries */
#define LOSSES_UNTIL_TURN 3u
#define TURN_MAX_MS       5000
#define PAUSE_MAX_MS      1000
#define STALE_MS          1000
#define NS_PER_MS         INT64_C(1000000)

typedef enum swap_result { SWAP_FAILED, SWAP_WON, SWAP_LOST, SWAP_UNKNOWN } swap_result;

/* ---- reading ---- */

static sluice_status check_min_term(const bk_volume *bucket, const bk_header *header, sluice_error *err)
{
    if (header->fence <= 1 || header->fence > bucket->min_term)
        return SLUICE_OK;
    pf_fail(err, SLUICE_NOT_FOUND, "the copy was lost, and a replaced host has left an earlier state in its place");
    pf_hint(err,
            "run `sluice host backup` at the primary; if that is lost, `sluice backup GRAPH DEST` saves this state");
    return SLUICE_NOT_FOUND;
}

/* A missing ROOT reads as sequence 0. */
static sluice_status fetch(bk_volume *bucket, bk_root *ret_root, sluice_error *err)
{
    pf_buffer bytes = {0};
    pf_object_request get = {.verb = PF_OBJECT_GET, .key = ST_BUCKET_ROOT, .buffer = &bytes};
    const bk_header *known = &bucket->root.header;

    *ret_root = (bk_root){0};
    const int64_t began_ns = pf_monotonic_ns();
    sluice_status status = pf_objects_run(bucket->objects, &get, 1, err);
    bucket->latency_ns = pf_monotonic_ns() - began_ns;
    if (status == SLUICE_OK && get.outcome == PF_OBJECT_DONE)
        status = bk_root_decode(&bytes, ret_root, err);
    pf_buffer_free(&bytes);
    PF_TRY(status);
    memcpy(ret_root->etag, get.etag, sizeof get.etag);
    const bk_header *read = &ret_root->header;
    if (known->sequence > 0 &&
        (read->origin != known->origin || read->sequence < known->sequence || read->fence < known->fence))
        status = pf_fail(err, SLUICE_FENCED, "the graph was removed, replaced or set back since it was opened");
    else
        status = check_min_term(bucket, read, err);
    if (status != SLUICE_OK)
        pf_buffer_free(&ret_root->body);
    return status;
}

static sluice_status load_tree(bk_volume *bucket, const bk_root *root, sluice_error *err)
{
    bk_tree tree;
    PF_TRY(bk_body_decode(&root->body, &tree, err));
    bk_tree_replace(&bucket->tree, &tree);
    bucket->next_inode = root->header.next_inode;
    bucket->changed = bucket->expires = false;
    return SLUICE_OK;
}

static void take_root(bk_volume *bucket, bk_root *root)
{
    pf_buffer_free(&bucket->root.body);
    bucket->root = *root;
    bucket->has_turn = false;
    *root = (bk_root){0};
}

/* Frees `root` in any case. */
static sluice_status adopt(bk_volume *bucket, bk_root *root, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    bk_listing_forget(bucket);
    bucket->read_ns = pf_monotonic_ns();
    if (root->header.sequence > bucket->root.header.sequence && (status = load_tree(bucket, root, err)) == SLUICE_OK)
        take_root(bucket, root);
    pf_buffer_free(&root->body);
    return status;
}

/* Changes that could not be undone in memory must never be read or committed. */
static sluice_status check_clean(const bk_volume *bucket, sluice_error *err)
{
    return bucket->changed ? pf_fail(err, SLUICE_FENCED, "a failed write could not be undone: open the graph again")
                           : SLUICE_OK;
}

sluice_status bk_pull(bk_volume *bucket, sluice_error *err)
{
    bk_root root;
    PF_TRY(check_clean(bucket, err));
    const int64_t began_ns = pf_monotonic_ns();
    PF_TRY(fetch(bucket, &root, err));
    PF_TRY(adopt(bucket, &root, err));
    bucket->pulled_ns = began_ns;
    return SLUICE_OK;
}

sluice_status st_bucket_refresh(pf_volume *volume, sluice_error *err)
{
    if (!st_is_bucket(volume) || bk_of(volume)->in_transaction)
        return SLUICE_OK;
    st_bucket_release_copies(volume);
    PF_TRY(bk_cache_restore(bk_of(volume), err));
    bool fresh = bk_of(volume)->fresh || bk_of(volume)->holds_root;
    bk_of(volume)->fresh = false;
    return fresh ? SLUICE_OK : bk_pull(bk_of(volume), err);
}

void st_bucket_set_fresh(pf_volume *volume, bool fresh)
{
    if (st_is_bucket(volume))
        bk_of(volume)->fresh = fresh;
}

sluice_status bk_missed(bk_volume *bucket, sluice_error *err)
{
    uint64_t expiries = bucket->root.header.expiries;

    if (bucket->in_transaction) {
        bucket->missed = true;
        return SLUICE_OK;
    }
    for (const bk_file *file = bucket->files; file; file = file->next)
        if (file->base.held_count > 0 && file->expiries < expiries)
            expiries = file->expiries;
    PF_TRY(bk_pull(bucket, err));
    if (expiries == bucket->root.header.expiries)
        return SLUICE_OK;
    pf_fail(err, SLUICE_READ_SET_CHANGED, "the snapshot has expired: gc removed its files while it was being read");
    pf_hint(err, "try again; `gc --older-than` should exceed the longest read");
    return SLUICE_READ_SET_CHANGED;
}

/* ---- terms ---- */

sluice_status st_term_check(st_term copy, const st_term *writer, sluice_error *err)
{
    if (!copy.guarded || (writer && writer->number >= copy.number))
        return SLUICE_OK;
    if (writer && writer->guarded) {
        pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER, "another host has taken the copy over, with term %llu",
                    (unsigned long long)copy.number);
        pf_hint(err, "send writes to that host");
    } else {
        pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER,
                    "this is a host's copy of a graph, which only that host may write");
        pf_hint(err, "`sluice backup GRAPH DEST` makes a writable graph from it");
    }
    return SLUICE_FENCED;
}

st_term st_bucket_term(const pf_volume *volume)
{
    const uint64_t fence = ((const bk_volume *)volume)->root.header.fence;
    return (st_term){fence > 0, fence > 0 ? fence - 1 : 0};
}

void st_bucket_own(pf_volume *volume, st_term term)
{
    PF_ASSERT(term.number < UINT64_MAX);
    bk_of(volume)->is_backup = true;
    bk_of(volume)->term = term;
}

sluice_status st_bucket_check_term(const pf_volume *volume, sluice_error *err)
{
    const bk_volume *bucket = (const bk_volume *)volume;
    return st_term_check(st_bucket_term(volume), bucket->is_backup ? &bucket->term : NULL, err);
}

sluice_status st_bucket_require_term(pf_volume *volume, uint64_t min_term, sluice_error *err)
{
    if (!st_is_bucket(volume))
        return SLUICE_OK;
    bk_of(volume)->min_term = min_term;
    return check_min_term(bk_of(volume), &bk_of(volume)->root.header, err);
}

/* ---- swapping ---- */

/* Sends `next` until its outcome is known. *ret_newer: a later ROOT, if one was read. */
static sluice_status send_root(bk_volume *bucket, bk_root *next, const pf_buffer *bytes, swap_result *ret_result,
                               bk_root *ret_newer, sluice_error *err)
{
    const uint64_t sequence = next->header.sequence, slot = sequence % BK_NONCES;
    bool in_doubt = false;

    for (unsigned sends = 0; sends < SENDS_MAX; sends++) {
        pf_object_request put = {.verb = PF_OBJECT_PUT,
                                 .key = ST_BUCKET_ROOT,
                                 .bytes = bytes->data,
                                 .length = bytes->length,
                                 .if_match = sequence > 1 ? bucket->root.etag : NULL,
                                 .if_absent = sequence == 1};
        sluice_status status = pf_objects_run(bucket->objects, &put, 1, err);
        in_doubt |= put.outcome == PF_OBJECT_UNKNOWN;
        if (put.outcome == PF_OBJECT_DONE) {
            memcpy(next->etag, put.etag, sizeof put.etag);
            *ret_result = SWAP_WON;
            return SLUICE_OK;
        }
        if (in_doubt || put.outcome == PF_OBJECT_REFUSED)
            *ret_result = SWAP_UNKNOWN;
        if (status == SLUICE_OK) {
            pf_buffer_free(&ret_newer->body);
            status = fetch(bucket, ret_newer, err);
        }
        if (status == SLUICE_CANCELLED &&
            *ret_result == SWAP_UNKNOWN) /* CANCELLED would promise that nothing changed */
            break;
        PF_TRY(status);
        if (ret_newer->header.sequence < sequence)
            continue;
        bool remembered = ret_newer->header.sequence - sequence < BK_NONCES;
        if (!remembered && in_doubt)
            break;
        bool won = remembered && ret_newer->header.nonces[slot] == next->header.nonces[slot];
        memcpy(next->etag, ret_newer->etag, sizeof next->etag); /* of use only if that is this very ROOT */
        *ret_result = won ? SWAP_WON : SWAP_LOST;
        return SLUICE_OK;
    }
    pf_fail_store(err, SLUICE_TIMEOUT, "the object store did not confirm the commit");
    pf_hint(err, "check the network and the server, then retry with the same operation id");
    return SLUICE_TIMEOUT;
}

/* Commits the changes, or with `changed` false only moves ROOT on. A lost race is no error. */
static sluice_status swap(bk_volume *bucket, uint64_t turn_ms, swap_result *ret_result, bk_root *ret_newer,
                          sluice_error *err)
{
    const pf_volume *base = &bucket->base;
    bk_root next = {.header = bucket->root.header};
    pf_buffer bytes = {0};
    sluice_status status;

    *ret_result = SWAP_FAILED;
    PF_TRY(st_bucket_check_term(&bucket->base, err));
    if (bucket->term.guarded)
        next.header.fence = bucket->term.number + 1;
    PF_ALWAYS(next.header.fence >= bucket->root.header.fence); /* a term never falls */
    if (next.header.sequence++ == 0)
        next.header.origin = pf_random_u64();
    next.header.nonces[next.header.sequence % BK_NONCES] = pf_random_u64();
    next.header.next_inode = bucket->next_inode;
    next.header.expiries += bucket->expires;
    next.header.turn_ms = turn_ms;
    PF_GOTO(status, done,
            bucket->changed || next.header.sequence == 1
                ? bk_body_encode(bucket, &next.body, err)
                : pf_buffer_append(&next.body, bucket->root.body.data, bucket->root.body.length, err));
    PF_GOTO(status, done, bk_root_encode(&next.header, &next.body, &bytes, err));
    if (base->allowed && !base->allowed(base->allowed_context))
        PF_GOTO(status, done, pf_fail(err, SLUICE_FENCED, "this process was fenced"));
    PF_GOTO(status, done, PF_FAILPOINT(BUCKET_BEFORE_SWAP, err));
    PF_GOTO(status, done, send_root(bucket, &next, &bytes, ret_result, ret_newer, err));
    if (*ret_result != SWAP_WON)
        goto done;
    (void)PF_FAILPOINT(BUCKET_AFTER_SWAP, NULL);           /* nothing can fail a swap that has won */
    if (ret_newer->header.sequence > next.header.sequence) /* then no ETag matches, and the next swap reads ROOT */
        memcpy(next.etag, bucket->root.etag, sizeof next.etag);
    take_root(bucket, &next);
    bucket->has_turn = turn_ms > 0;
    bucket->changed = bucket->expires = false;
done:
    pf_buffer_free(&bytes);
    pf_buffer_free(&next.body);
    return status;
}

static void pause_at_random(int64_t most_ns)
{
    most_ns = most_ns < PAUSE_MAX_MS * NS_PER_MS ? most_ns : PAUSE_MAX_MS * NS_PER_MS;
    pf_sleep_until(pf_monotonic_ns() + (int64_t)(pf_random_u64() % (uint64_t)(most_ns + 1)));
}

/* Waits until another writer's turn has been used, which loses this race, or has run out. */
static sluice_status respect_turn(bk_volume *bucket, bk_root *ret_newer, sluice_error *err)
{
    uint64_t turn_ms = bucket->has_turn ? 0 : bucket->root.header.turn_ms;
    pf_deadline end = pf_deadline_in_ms(turn_ms < TURN_MAX_MS ? (int64_t)turn_ms : TURN_MAX_MS);

    for (int64_t pause_ns = 10 * NS_PER_MS; turn_ms > 0 && !pf_deadline_passed(end); pause_ns += pause_ns / 2) {
        pause_at_random(pause_ns);
        pf_buffer_free(&ret_newer->body);
        PF_TRY(fetch(bucket, ret_newer, err));
        if (ret_newer->header.sequence > bucket->root.header.sequence)
            break;
    }
    return SLUICE_OK;
}

static sluice_status commit(bk_volume *bucket, swap_result *ret_result, bk_root *ret_newer, sluice_error *err)
{
    PF_TRY(respect_turn(bucket, ret_newer, err));
    if (ret_newer->header.sequence <= bucket->root.header.sequence)
        return swap(bucket, 0, ret_result, ret_newer, err);
    *ret_result = SWAP_LOST;
    return SLUICE_OK;
}

static sluice_status fail_contended(sluice_error *err)
{
    pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "other writers kept committing first");
    pf_hint(err, "try again; on an object store, send small writes through one host or process, which groups them");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

/* One swap without changes. If it loses the race, ROOT has moved all the same. */
static sluice_status move_on(bk_volume *bucket, uint64_t turn_ms, sluice_error *err)
{
    bk_root newer = {0};
    swap_result result;
    sluice_status status = swap(bucket, turn_ms, &result, &newer, err);

    if (status == SLUICE_OK)
        return adopt(bucket, &newer, err);
    pf_buffer_free(&newer.body);
    return status;
}

sluice_status st_bucket_fence(pf_volume *volume, sluice_error *err)
{
    if (!st_is_bucket(volume))
        return SLUICE_OK;
    PF_ASSERT(!bk_of(volume)->in_transaction);
    PF_TRY(bk_pull(bk_of(volume), err));
    return move_on(bk_of(volume), 0, err);
}

sluice_status st_bucket_store_term(pf_volume *volume, pf_deadline deadline, sluice_error *err)
{
    bk_volume *bucket = bk_of(volume);
    PF_ALWAYS(bucket->term.guarded && !bucket->in_transaction);
    for (unsigned losses = 0; bucket->root.header.fence <= bucket->term.number; losses++) {
        if (pf_deadline_passed(deadline))
            return fail_contended(err);
        if (losses % LOSSES_UNTIL_TURN == LOSSES_UNTIL_TURN - 1) { /* to get out of step with the owner's rounds */
            pause_at_random(50 * NS_PER_MS);
            PF_TRY(bk_pull(bucket, err));
        } else {
            PF_TRY(move_on(bucket, 0, err));
        }
    }
    return st_bucket_check_term(&bucket->base, err);
}

/* The sequence goes on, so that a late collection takes no new image for garbage. */
sluice_status st_bucket_clear(pf_volume *volume, sluice_error *err)
{
    bk_volume *bucket = bk_of(volume);
    bk_root newer = {0};
    swap_result result;
    PF_ALWAYS(bucket->term.guarded && !bucket->in_transaction && !bucket->files);
    bk_tree_replace(&bucket->tree, &(bk_tree){0});
    bucket->changed = true;
    bucket->root.header.origin = pf_random_u64();
    const sluice_status status = swap(bucket, 0, &result, &newer, err);
    pf_buffer_free(&newer.body);
    return status == SLUICE_OK && result != SWAP_WON ? fail_contended(err) : status;
}

/* ---- transactions ---- */

static sluice_status undo(bk_volume *bucket, const st_transaction *transaction, sluice_error *err)
{
    PF_TRY(load_tree(bucket, &bucket->root, err));
    sluice_status status = transaction->undone ? transaction->undone(transaction->context, err) : SLUICE_OK;
    bucket->changed = status != SLUICE_OK;
    return status;
}

/* *ret_again: another writer was faster, and the handle is ready for the next try. */
static sluice_status try_once(bk_volume *bucket, const st_transaction *transaction, bool *ret_again, sluice_error *err)
{
    swap_result result = SWAP_FAILED;
    bk_root newer = {0};

    *ret_again = false;
    if (bucket->is_backup) /* before it uploads anything */
        PF_TRY(st_bucket_check_term(&bucket->base, err));
    bucket->missed = false;
    bucket->in_transaction = true;
    sluice_status status = transaction->run(transaction->context, err);
    bool changed = bucket->changed;
    if (status == SLUICE_OK && changed)
        status = commit(bucket, &result, &newer, err);
    bucket->in_transaction = false;
    if (status != SLUICE_OK && result == SWAP_FAILED && bucket->missed) {
        pf_buffer_free(&newer.body);
        if (fetch(bucket, &newer, NULL) == SLUICE_OK && newer.header.sequence > bucket->root.header.sequence) {
            pf_error_clear(err);
            status = SLUICE_OK;
            result = SWAP_LOST;
        }
    }
    if (bucket->changed) {
        sluice_status undone = undo(bucket, transaction, status == SLUICE_OK ? err : NULL);
        status = status == SLUICE_OK ? undone : status;
    }
    if (status == SLUICE_OK && result == SWAP_LOST) {
        status = adopt(bucket, &newer, err);
        *ret_again = status == SLUICE_OK;
    }
    pf_buffer_free(&newer.body);
    if (status == SLUICE_TIMEOUT && changed && result == SWAP_UNKNOWN)
        status = SLUICE_IO; /* not retryable: under a new operation id, a retry could commit it twice */
    if (status != SLUICE_OK && changed && err) {
        err->code = status;
        err->committed = err->acknowledged = result == SWAP_UNKNOWN ? SLUICE_UNKNOWN : SLUICE_FALSE;
        err->commit_id[0] = '\0';
    }
    return status;
}

sluice_status st_bucket_transact(pf_volume *volume, const st_transaction *transaction, sluice_error *err)
{
    bk_volume *bucket = bk_of(volume);

    if (!st_is_bucket(volume) || bucket->in_transaction)
        return transaction->run(transaction->context, err);
    PF_TRY(check_clean(bucket, err));
    /* A swap from far behind would lose, and without a reply could not even be looked up. */
    if (!bucket->is_backup && pf_monotonic_ns() - bucket->read_ns > STALE_MS * NS_PER_MS)
        PF_TRY(bk_pull(bucket, err));
    for (unsigned losses = 1;; losses++) {
        int64_t began = pf_monotonic_ns();
        bool again;
        PF_TRY(try_once(bucket, transaction, &again, err));
        if (!again)
            return SLUICE_OK;
        /* The first loss only shows that the handle was behind. */
        if (losses == 1)
            continue;
        if (pf_deadline_passed(transaction->deadline))
            return fail_contended(err);
        int64_t took_ns = pf_monotonic_ns() - began + NS_PER_MS;
        pause_at_random(took_ns * (losses < 8 ? losses : 8));
        PF_TRY(bk_pull(bucket, err));
        if (losses >= LOSSES_UNTIL_TURN && bucket->root.header.turn_ms == 0 && volume->access == PF_WRITE)
            PF_TRY(move_on(bucket, (uint64_t)(2 * took_ns / NS_PER_MS) + 50, err));
    }
}

uint64_t st_bucket_sequence(const pf_volume *volume)
{
    return ((const bk_volume *)volume)->root.header.sequence;
}

uint64_t st_bucket_origin(const pf_volume *volume)
{
    return ((const bk_volume *)volume)->root.header.origin;
}

bool st_bucket_has_changes(const pf_volume *volume)
{
    return ((const bk_volume *)volume)->changed;
}

void st_bucket_note_expiry(pf_volume *volume)
{
    PF_ASSERT(bk_of(volume)->changed);
    bk_of(volume)->expires = true;
}
