/* See host/copier/presence.h. */
#include "host/copier/presence.h"
#include "host/copier/child.h"
#include "host/copier/copier.h"
#include "host/copier/follow.h"
#include "host/copier/sweeps.h"
#include "host/failover/failover.h"
#include "host/failover/sentinel.h"
#include "host/failover/silence.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/s3/s3.h"

#define RESTART_MS    1000  /* between two starts of a sentinel */
#define LEAVE_MS      3000  /* for its last heartbeat */
#define FRESH_MS      1000  /* older findings start no promotion */
#define SLACK_MS      1000  /* for a slow heartbeat, before the primary is reported as silent */
#define OVERDUE_MS    20000 /* no check with an answering store takes so long */
#define REJOIN_MS     5000  /* between two attempts */
#define MAX_DOUBLINGS 4u    /* of the pause after a failed promotion */

typedef enum promoter_outcome {
    PROMOTER_DIED,
    PROMOTER_SUCCEEDED,
    PROMOTER_FAILED,
    PROMOTER_WITHDREW
} promoter_outcome;

typedef struct host_presence {
    co_background promoter; /* with a promoter_outcome */
    pf_child sentinel;      /* pid 0: none */
    int channel;
    uint64_t destination; /* a hash of the last sentinel's */
    bool has_withdrawn;   /* it was told that no heartbeats follow */
    int64_t start_ms;     /* the earliest time for the next sentinel */
    host_findings findings;
    uint64_t local_graphs;
    int64_t local_ns; /* when the settings last had any, or were first seen to have none */
    bool has_local_settings;
    int64_t logged_wait_ms;
    const char *logged;          /* the last obstacle in the log, or "" for none; NULL: nothing is logged yet */
    unsigned failures;           /* of promotions, in a row */
    int64_t retry_ms, rejoin_ms; /* the earliest times for the next attempts */
} host_presence;

static int64_t now_ms(void)
{
    return pf_monotonic_ns() / 1000000;
}

/* ---- arming ---- */

/* A host without graphs counts the one that it may be about to get. */
static uint64_t count_local_graphs(const host_server *host)
{
    uint64_t count = !host->graphs && host->listener >= 0 && host->config.backup.acknowledge != HOST_ACK_COPIED;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        count += !host_graph_is_leaving(graph) && !graph->config.read_only && !pf_is_s3_url(graph->config.path) &&
                 !host_acknowledges_copied(host, graph);
    return count;
}

/* After a change to "copied", the commits that were acknowledged before it are at risk until they are copied. */
static void update_local_graphs(host_server *host)
{
    host_presence *own = host->presence;
    uint64_t count = count_local_graphs(host);
    if (count > 0 || own->has_local_settings)
        own->local_ns = pf_monotonic_ns();
    own->has_local_settings = count > 0;
    if (count == 0 && own->local_graphs > 0 && host->role == HOST_PRIMARY)
        for (const host_graph *graph = host->graphs; graph; graph = graph->next)
            count +=
                graph->copy.followed && graph->copy.behind_since_ns && graph->copy.behind_since_ns <= own->local_ns;
    own->local_graphs = count;
}

static bool wants_promotion(const host_server *host)
{
    return host->promote_after_ms && host->role == HOST_STANDBY;
}

/* NULL: the standby is armed. Both hosts' settings count, since either may lack a tenant or have another default. */
static const char *find_obstacle(const host_server *host)
{
    const host_presence *own = host->presence;
    const host_findings *found = &own->findings;
    if (!host->config.backup.heartbeat_ms)
        return "this host has no heartbeat: set backup.lag_seconds and backup.heartbeat_seconds";
    if (host_follow_is_loading(host) || found->role != HOST_STANDBY)
        return "it has not fetched the copy yet";
    if (found->read_status != SLUICE_OK || !host_follow_is_connected(host))
        return "it cannot read the copy";
    if (!found->interval_ms)
        return "the primary announces no heartbeat: set backup.heartbeat_seconds there";
    if (found->write_status != SLUICE_OK)
        return "it cannot write to the copy: check the store and this host's credentials";
    if ((own->local_graphs || found->beat.local_graphs) && !host->config.backup.accept_loss && !found->resumes)
        return "a promotion could lose acknowledged writes: set acknowledge to copied for every tenant, or set "
               "backup.accept_loss";
    if (found->is_hindered || now_ms() - found->time_ms > OVERDUE_MS)
        return "its checks of the copy fail or lag too often to prove a silence: check the store, or raise "
               "--promote-after";
    if (own->failures > 0 && now_ms() < own->retry_ms)
        return "its last promotion failed, so other standbys may try first";
    return found->yields ? "it is late or cannot fetch every tenant, and yields to a standby that has more" : NULL;
}

static void log_arming(host_server *host, const char *obstacle)
{
    host_presence *own = host->presence;
    const bool is_prolonged = own->findings.wait_ms > (int64_t)host->promote_after_ms;
    if (own->logged && strcmp(own->logged, obstacle ? obstacle : "") == 0 &&
        (obstacle || own->logged_wait_ms == own->findings.wait_ms))
        return;
    own->logged_wait_ms = own->findings.wait_ms;
    own->logged = obstacle ? obstacle : "";
    if (obstacle)
        host_log("warn", "failover-unarmed", "reason=\"%s\"", obstacle);
    else
        host_log(is_prolonged ? "warn" : "info", "failover-armed", "wait_ms=%lld%s", (long long)own->findings.wait_ms,
                 is_prolonged ? " hint=\"it waits for three heartbeats until the primary sends them faster\"" : "");
}

/* ---- changes of the role ---- */

static void log_graph_failure(const char *key, const char *name, const sluice_error *error)
{
    (void)name;
    host_log("warn", "promotion-warning", "key=%s code=%s message=\"%s\"", key, sluice_status_name(error->code),
             error->message);
}

static promoter_outcome promote_host(host_server *host)
{
    const host_findings *found = &host->presence->findings;
    host_config config;
    host_backup_call call = {.config_file = host->config_file,
                             .config = &config,
                             .failed = log_graph_failure,
                             .supervised = true,
                             .silent_term = found->term,
                             .silent_nonce = found->beat.nonce};
    sluice_error error = {0};
    sluice_status status = host_copier_configure(host, &config, &error);
    config.backup.heartbeat_ms = host_silence_fit_interval_ms(config.backup.heartbeat_ms, host->promote_after_ms);
    if (status == SLUICE_OK)
        status = host_promote(&call, false, &error);
    if (status == SLUICE_OK)
        return PROMOTER_SUCCEEDED;
    if (call.term) { /* the host is the primary nonetheless */
        host_log("error", "promotion-incomplete", "code=%s message=\"%s\"", sluice_status_name(status), error.message);
        return PROMOTER_SUCCEEDED;
    }
    const bool withdrew = status == SLUICE_CANCELLED || status == SLUICE_FENCED;
    host_log(withdrew ? "info" : "error", withdrew ? "promotion-withdrawn" : "promotion-failed",
             "code=%s message=\"%s\"", sluice_status_name(status), error.message);
    return withdrew ? PROMOTER_WITHDREW : PROMOTER_FAILED;
}

static void run_promoter(host_server *host, void *context, void *outcome)
{
    (void)context;
    *(promoter_outcome *)outcome = promote_host(host);
}

/* The pause after a failure outlasts the wait of the other standbys. Any other only outlasts the old findings. */
static void delay_retry(host_presence *own, bool failed)
{
    own->failures = failed ? own->failures + (own->failures < MAX_DOUBLINGS) : 0;
    own->retry_ms = now_ms() + (failed ? own->findings.wait_ms << own->failures : FRESH_MS) + SLACK_MS;
}

static void start_promotion(host_server *host)
{
    host_presence *own = host->presence;
    PF_ALWAYS(wants_promotion(host) && own->findings.is_due && own->findings.term > 0 && !own->promoter.is_running);
    host_log("warn", "promotion-started", "silent_term=%llu silence_ms=%lld resumes=%d crashes=%llu",
             (unsigned long long)own->findings.term, (long long)(now_ms() - own->findings.heard_ms),
             own->findings.resumes, (unsigned long long)own->findings.beat.crashes);
    host_follow_abort_stalled(host); /* waiting for one would keep the other standbys from trying too */
    const sluice_status status =
        host_child_start(host, &own->promoter, run_promoter, NULL, sizeof(promoter_outcome), NULL);
    if (status == SLUICE_OK)
        return;
    host_log("error", "promotion-failed", "code=%s", sluice_status_name(status));
    delay_retry(own, true);
}

static void reap_promoter(host_server *host)
{
    host_presence *own = host->presence;
    if (!co_background_await(&own->promoter, PF_AT_ONCE))
        return;
    const promoter_outcome outcome = *(promoter_outcome *)own->promoter.results.address;
    co_background_end(&own->promoter);
    host_follow_refresh(host);
    if (outcome == PROMOTER_DIED)
        host_log("error", "promotion-failed", "code=INTERNAL message=\"its process died\"");
    delay_retry(own, host->role == HOST_STANDBY && outcome != PROMOTER_WITHDREW);
}

static void promote_if_due(host_server *host)
{
    const host_presence *own = host->presence;
    const host_findings *found = &own->findings;
    const char *obstacle = find_obstacle(host);
    if ((found->role == HOST_STANDBY && !host_follow_is_loading(host)) || !host->config.backup.heartbeat_ms ||
        host->copy_error.code != SLUICE_OK)
        log_arming(host, obstacle);
    if (!obstacle && found->is_due && found->term >= host->term && now_ms() - found->time_ms < FRESH_MS &&
        now_ms() >= own->retry_ms && !own->has_withdrawn)
        start_promotion(host);
}

/* A standby's fetches must neither meet a running write nor pass for the copy that a reply awaits. */
static void rejoin_if_idle(host_server *host)
{
    sluice_error error = {0};
    if (host->copying > 0 || host->edits || host->backups.child.is_running || host->presence->promoter.is_running ||
        now_ms() < host->presence->rejoin_ms)
        return;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (graph->writing > 0 || host_graph_is_changing(graph))
            return;
    if (host_follow_rejoin(host, &error) == SLUICE_OK)
        return;
    host_log("error", "not-rejoined", "code=%s message=\"%s\"", sluice_status_name(error.code), error.message);
    host->presence->rejoin_ms = now_ms() + REJOIN_MS;
}

/* ---- the sentinel ---- */

static uint64_t hash_destination(const host_server *host)
{
    const char *destination = host->config.backup.destination;
    return destination ? pf_xxh64_of(destination, strlen(destination)) : 0;
}

static host_sentinel_report make_report(const host_server *host, bool is_following)
{
    const host_presence *own = host->presence;
    const uint64_t failing = host_follow_count_failures(host);
    return (host_sentinel_report){.role = host->role,
                                  .term = host->term,
                                  .interval_ms =
                                      own->destination == hash_destination(host) ? host->config.backup.heartbeat_ms : 0,
                                  .restart_ms = host->config.backup.restart_ms,
                                  .hands_over = host->config.backup.hand_over,
                                  .promote_after_ms = host->promote_after_ms,
                                  .local_graphs = own->local_graphs,
                                  .missing_graphs = host->role != HOST_STANDBY ? 0
                                                    : failing                  ? failing
                                                                               : !is_following,
                                  .is_following = is_following,
                                  .is_armed = wants_promotion(host) && !host->draining && !find_obstacle(host),
                                  .is_starting = host->listener < 0};
}

static void stop_sentinel(host_presence *own, int64_t patience_ms)
{
    host_child_stop(&own->sentinel, pf_deadline_in_ms(patience_ms));
    pf_descriptor_close(&own->channel);
    own->findings = (host_findings){0};
}

/* An owner that has stopped copying continuously no longer rewrites host.json, which may still promise heartbeats. */
static bool needs_sentinel(const host_server *host)
{
    const host_backup_config *backup = &host->config.backup;
    return backup->heartbeat_ms || (backup->destination && !backup->lag_ms && host->role == HOST_PRIMARY &&
                                    host->term && !host->presence->has_withdrawn);
}

static sluice_status start_sentinel(host_server *host, sluice_error *err)
{
    host_presence *own = host->presence;
    bool in_child = false;
    own->start_ms = now_ms() + RESTART_MS;
    own->destination = hash_destination(host);
    const host_sentinel_report first = make_report(host, false);
    const sluice_status status = host_child_fork(host, &own->sentinel, &own->channel, &in_child, err);
    if (in_child)
        host_sentinel_run(&host->config, &first, own->channel);
    own->has_withdrawn = status == SLUICE_OK && !first.interval_ms;
    return status;
}

/* Messages are so small that each arrives in one piece. False if the sentinel has exited. */
static bool receive_findings(host_server *host)
{
    host_presence *own = host->presence;
    for (;;) {
        host_findings found;
        size_t got = 0;
        bool again = false;
        if (pf_pipe_read(own->channel, &found, sizeof found, &got, &again, NULL) != SLUICE_OK || got != sizeof found)
            return again && got == 0;
        own->findings = found;
        if (found.is_replaced || (host->role == HOST_STANDBY && found.term > host->term))
            host_follow_check_owner(host);
        else if (found.read_status == SLUICE_OK && found.write_status == SLUICE_OK && host_follow_is_connected(host))
            host_sweeps_request(host, &(co_sweep){.key = HOST_SWEEP_HEAD}, NULL, 0, false);
    }
}

/* False if the sentinel has exited. One that is busy for long misses reports. */
static bool send_report(host_presence *own, const host_sentinel_report *report)
{
    size_t sent = 0;
    own->has_withdrawn |= !report->interval_ms;
    return pf_socket_send(own->channel, report, sizeof *report, NULL, 0, &sent, NULL) == SLUICE_OK &&
           (sent == 0 || sent == sizeof *report);
}

/* ---- the host ---- */

sluice_status host_presence_check(const host_config *config, sluice_error *err)
{
    if (config->directory && config->backup.heartbeat_ms)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "--promote-after needs a continuous copy with heartbeats");
    pf_hint(err, "set \"directory\", and in \"backup\" set \"lag_seconds\" and a \"heartbeat_seconds\" above 0");
    return SLUICE_USAGE;
}

sluice_status host_presence_open(host_server *host, sluice_error *err)
{
    if (host->promote_after_ms)
        PF_TRY(host_presence_check(&host->config, err));
    if (!host->catalog)
        return SLUICE_OK;
    PF_TRY(PF_NEW(host->presence, 1, err));
    host->presence->channel = -1;
    /* A standby's starts at the first tick. Until its role is stored, the directory may look like the primary. */
    return host->role == HOST_PRIMARY && needs_sentinel(host) ? start_sentinel(host, err) : SLUICE_OK;
}

void host_presence_tick(host_server *host, bool is_following)
{
    host_presence *own = host->presence;
    sluice_error error = {0};
    if (!own)
        return;
    if (host->config.backup.heartbeat_ms)
        update_local_graphs(host);
    if (own->sentinel.pid != 0) {
        const bool runs = receive_findings(host);
        const host_sentinel_report report = make_report(host, is_following);
        if (!runs || !send_report(own, &report)) {
            if (!own->has_withdrawn)
                host_log("warn", "sentinel-died", "restarts=true");
            stop_sentinel(own, 0);
        }
    }
    if (own->sentinel.pid == 0 && needs_sentinel(host) && now_ms() >= own->start_ms &&
        start_sentinel(host, &error) != SLUICE_OK)
        host_log("error", "sentinel-not-started", "code=%s", sluice_status_name(error.code));
    reap_promoter(host);
    if (host->role == HOST_FENCED && !host->draining && (host->config.backup.rejoin || host->promote_after_ms))
        rejoin_if_idle(host);
    if (!wants_promotion(host))
        own->logged = NULL;
    else if (!own->promoter.is_running && !host->draining)
        promote_if_due(host);
}

host_presence_view host_presence_get(const host_server *host)
{
    const host_presence *own = host->presence;
    host_presence_view view = {0};
    if (!own)
        return view;
    const host_findings *found = &own->findings;
    if (host->role == HOST_PRIMARY && host->config.backup.heartbeat_ms) {
        view.counts_standbys = true;
        view.standbys = found->standbys;
        view.lacks_standby = found->lacks_standby;
        view.lacks_store = found->read_status != SLUICE_OK;
    }
    if (host->role == HOST_STANDBY && found->interval_ms) {
        const int64_t silence_ms = now_ms() - found->heard_ms;
        view.hears_primary = true;
        view.silence_seconds = (double)silence_ms / 1000;
        view.primary_is_silent =
            host->promote_after_ms &&
            silence_ms > (int64_t)(HOST_MISSED_BEATS * found->interval_ms + found->beat.grace_ms) + SLACK_MS;
    }
    if (wants_promotion(host)) {
        view.obstacle = own->promoter.is_running ? NULL : find_obstacle(host);
        view.failover = own->promoter.is_running ? "promoting" : view.obstacle ? "unarmed" : "armed";
        view.wait_seconds = (double)(found->wait_ms + (int64_t)found->beat.grace_ms) / 1000;
    }
    return view;
}

void host_presence_close(host_server *host, bool has_drained)
{
    host_presence *own = host->presence;
    if (!own)
        return;
    host_sentinel_report report = make_report(host, false);
    report.is_stopping = true;
    co_background_end(&own->promoter);
    const bool takes_leave = own->sentinel.pid != 0 && has_drained && send_report(own, &report);
    stop_sentinel(own, takes_leave ? LEAVE_MS : 0);
    free(own);
    host->presence = NULL;
}
