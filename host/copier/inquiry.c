/* See host/copier/inquiry.h. */
#include "host/copier/inquiry.h"
#include "host/backup/archive.h"
#include "host/copier/child.h"
#include "host/copier/follow.h"
#include "host/copier/presence.h"
#include "host/failover/term_proof.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/net/http_client.h"
#include <stdio.h>
#include <string.h>

#define ANSWER_MS 3000
#define PAUSE_MS  1000 /* before each question to a peer */

typedef struct peer_reply {
    bool is_complete; /* else the child died or was killed */
    sluice_status status;
    host_term_answer answer;
    bool names_asker; /* the term is this host's own, from a claim whose reply it has missed */
} peer_reply;

typedef struct peer_state {
    co_background child; /* with a peer_reply */
    pf_deadline due;     /* of its answer, or else of the next question */
    bool has_failed;     /* its last question, which is in the log */
    bool is_primary;     /* by its last answer */
} peer_state;

typedef struct host_inquiry {
    host_server_role role;
    bool has_asked;
    uint32_t peer_count;
    peer_state *peers; /* in the order of "peers" */
} host_inquiry;

/* ---- in the child ---- */

static sluice_status take_text(void *context, const void *bytes, size_t length, sluice_error *err)
{
    char *text = context;
    const size_t used = strlen(text);
    if (length >= HOST_TERM_ANSWER_BYTES - used)
        return pf_fail(err, SLUICE_NOT_FOUND, "the peer's answer is too long for a term");
    *(char *)mempcpy(text + used, bytes, length) = '\0';
    return SLUICE_OK;
}

static bool is_never_cancelled(void *context)
{
    (void)context;
    return false;
}

static sluice_status ask_at(const char *scheme, const char *peer, const pf_sha256 *key, host_term_answer *ret_answer,
                            sluice_error *err)
{
    char url[sizeof((host_api_config *)0)->peers + 128], digits[PF_SHA256_TEXT], text[HOST_TERM_ANSWER_BYTES] = "";
    pf_sha256 challenge;
    pf_random_bytes(challenge.bytes, sizeof challenge.bytes);
    pf_sha256_text(&challenge, digits);
    (void)snprintf(url, sizeof url, "%s://%.*s" HOST_TERM_PATH "%s", scheme, (int)strcspn(peer, "\n"), peer, digits);
    pf_http_post request = {.url = url,
                            .verb = "GET",
                            .headers = (const char *const[]){NULL},
                            .is_direct = true,
                            .trusts_any_certificate = true,
                            .context = text,
                            .receive = take_text,
                            .cancelled = is_never_cancelled};
    PF_TRY(pf_http_run(&request, err));
    if (request.status != 200)
        return pf_fail(err, SLUICE_NOT_FOUND, "the peer gives no term");
    return host_term_verify(key, &challenge, text, ret_answer, err);
}

static sluice_status ask(const host_server *host, const char *peer, peer_reply *reply, sluice_error *err)
{
    const host_api_config *bolt = &host->config.bolt;
    pf_volume *catalog = NULL;
    pf_id directory = {0};
    host_standing standing = {0};
    PF_TRY(pf_volume_open(host->config.directory, PF_READ, &catalog, err));
    sluice_status status = host_directory_read_id(catalog, &directory, err);
    if (status == SLUICE_OK)
        status = host_standing_read(catalog, &host->config, &standing, err);
    pf_volume_close(catalog);
    PF_TRY(status);
    if (pf_id_is_nil(&directory))
        return pf_fail(err, SLUICE_NOT_FOUND, "this host has never reached its copy");
    const pf_sha256 key = host_term_key(&directory, host->config.backup.destination);
    status = ask_at(bolt->key ? "https" : "http", peer, &key, &reply->answer, err);
    if (status != SLUICE_OK && !bolt->key && bolt->proxy) /* the proxy in front of the peer may speak TLS */
        status = ask_at("https", peer, &key, &reply->answer, err);
    reply->names_asker = reply->answer.owner == host_term_owner_tag(&standing.owner.id);
    return status;
}

static const char *find_peer(const host_server *host, uint32_t position) /* "" after the last one */
{
    const char *peer = host->config.bolt.peers;
    for (uint32_t i = 0; i < position && *peer; i++)
        peer += strcspn(peer, "\n") + 1;
    return peer;
}

static void run_child(host_server *host, void *context, void *results)
{
    const uint32_t *position = context;
    peer_reply *reply = results;
    reply->status = ask(host, find_peer(host, *position), reply, &(sluice_error){0});
    reply->is_complete = true;
}

/* ---- a superseded primary ---- */

static void supersede(host_server *host, uint64_t term)
{
    PF_ALWAYS(host->role == HOST_PRIMARY && term > host->term);
    host->superseded_ns = pf_monotonic_ns();
    host_status_forget(host);
    host_log("error", "primary-superseded", "term=%llu peer_term=%llu", (unsigned long long)host->term,
             (unsigned long long)term);
    host_jobs_refuse_superseded(host);
}

/* If the store names another owner, the role changes, which also ends this state. */
static void await_store(host_server *host)
{
    const host_head_check check = host_follow_last_check(host);
    PF_ALWAYS(host->role == HOST_PRIMARY);
    if (check.is_on && check.began_ns <= host->superseded_ns) {
        host_follow_request_check(host);
        return;
    }
    host->superseded_ns = 0;
    host_status_forget(host);
    host_log("info", "primary-confirmed", "term=%llu", (unsigned long long)host->term);
}

/* ---- questions ---- */

static bool has_question(const host_server *host, bool is_following)
{
    if (!host->config.bolt.peers[0] || host->draining || !host_follow_last_check(host).is_on)
        return false;
    if (host->role == HOST_STANDBY)
        return !is_following;
    return host_visible_role(host) == HOST_PRIMARY && host->term > 0 &&
           (host_follow_lacks_store(host) || host_presence_get(host).lacks_store);
}

static void take_reply(host_server *host, uint32_t position, const peer_reply *reply)
{
    peer_state *peer = &host->inquiry->peers[position];
    const sluice_status status = reply->is_complete ? reply->status : SLUICE_TIMEOUT;
    if (status != SLUICE_OK && !peer->has_failed)
        host_log("warn", "peer-not-heard", "peer=%u code=%s", position + 1, sluice_status_name(status));
    peer->has_failed = status != SLUICE_OK;
    peer->is_primary = false;
    peer->due = pf_deadline_in_ms(PAUSE_MS);
    if (status != SLUICE_OK)
        return;
    if (host->role == HOST_PRIMARY && reply->answer.term > host->term && !reply->names_asker)
        supersede(host, reply->answer.term);
    peer->is_primary = reply->answer.owner == HOST_OWNER_IS_SENDER && reply->answer.term >= host->term;
}

static void advance_peer(host_server *host, uint32_t position)
{
    peer_state *peer = &host->inquiry->peers[position];
    const bool was_asked = peer->child.is_running, has_exited = co_background_await(&peer->child, PF_AT_ONCE);
    if (!has_exited && !pf_deadline_passed(peer->due))
        return;
    if (was_asked) {
        const peer_reply reply = has_exited ? *(peer_reply *)peer->child.results.address : (peer_reply){0};
        co_background_end(&peer->child);
        take_reply(host, position, &reply);
        return;
    }
    host->inquiry->has_asked = true;
    peer->due = pf_deadline_in_ms(ANSWER_MS);
    const sluice_status status = host_child_start(host, &peer->child, run_child, &position, sizeof(peer_reply), NULL);
    if (status != SLUICE_OK)
        take_reply(host, position, &(peer_reply){.is_complete = true, .status = status});
}

static uint32_t count_peers(const host_server *host)
{
    uint32_t count = 0;
    while (*find_peer(host, count))
        count++;
    return count;
}

/* The first questions wait, since most faults pass at once. Without memory, the next tick tries again. */
static void open_inquiry(host_server *host)
{
    host_inquiry inquiry = {.role = host->role, .peer_count = count_peers(host)};
    if (PF_NEW(inquiry.peers, inquiry.peer_count, NULL) != SLUICE_OK || PF_NEW(host->inquiry, 1, NULL) != SLUICE_OK) {
        free(inquiry.peers);
        return;
    }
    for (uint32_t i = 0; i < inquiry.peer_count; i++)
        inquiry.peers[i] = (peer_state){.due = pf_deadline_in_ms(PAUSE_MS)};
    *host->inquiry = inquiry;
}

static host_readers choose_readers(const host_server *host)
{
    const host_inquiry *own = host->inquiry;
    if (host->role != HOST_STANDBY || !own || !own->has_asked)
        return HOST_READERS_STAY;
    for (uint32_t i = 0; i < own->peer_count; i++)
        if (own->peers[i].is_primary)
            return HOST_READERS_LEAVE;
    return HOST_READERS_MAY_LEAVE;
}

void host_inquiry_tick(host_server *host, bool is_following)
{
    if (host->superseded_ns)
        await_store(host);
    const bool asks = has_question(host, is_following);
    const host_inquiry *own = host->inquiry;
    if (own && (!asks || own->role != host->role || own->peer_count != count_peers(host))) /* a reload may add one */
        host_inquiry_close(host);
    if (asks && !host->inquiry)
        open_inquiry(host);
    for (uint32_t i = 0; host->inquiry && i < host->inquiry->peer_count && !host->superseded_ns; i++)
        advance_peer(host, i);
    host->readers = choose_readers(host);
}

void host_inquiry_close(host_server *host)
{
    host_inquiry *own = host->inquiry;
    if (!own)
        return;
    for (uint32_t i = 0; i < own->peer_count; i++)
        co_background_end(&own->peers[i].child);
    free(own->peers);
    free(own);
    host->inquiry = NULL;
}
