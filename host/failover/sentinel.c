/* See host/failover/sentinel.h. */
#include "host/failover/sentinel.h"
#include "host/failover/roster.h"
#include "host/failover/silence.h"
#include "platform/check.h"

#define HUNG_MS        10000 /* a supervisor that sends no report for so long has hung; a reload can take seconds */
#define START_MS       60000 /* the same while it opens its graphs */
#define READ_ONLY_MS   60000 /* between the heartbeats that a standby without the right to write attempts */
#define STABLE_MS      60000 /* a host that has run for so long forgets its crashes */
#define RECALLED_TERMS 4u    /* are searched for the last heartbeat, since a start may die before it sends one */
#define UNREAD_BEATS   12    /* after so long a silence, no primary reads or sweeps a standby's heartbeats */

typedef struct sentinel {
    const host_config *config;
    int channel;
    host_sentinel_report report;
    int64_t started_ms, reported_ms;
    host_contact reader, writer; /* a standby may be unable to open the second */
    pf_volume *catalog;
    host_findings findings;
    host_silence silence;
    int64_t round_began_ms;
    uint64_t earlier_retries; /* of requests, before this round */
    host_roster roster;
    sluice_status roster_status;
    uint64_t owned_term;    /* 0: the directory is not the primary */
    int64_t sent_ms;        /* when it last tried to send a standby's heartbeat; 0: never */
    int64_t followed_ms;    /* when a standby last followed; 0: none is expected */
    uint64_t asked_wait_ms; /* the shortest of this owner's standbys; 0: none */
    bool has_recalled;
    host_heartbeat recalled; /* the last that this directory sent as the owner, before this process began */
} sentinel;

static int64_t now_ms(void)
{
    return pf_monotonic_ns() / 1000000;
}

/* Logs the first failure of a series. */
static void note_status(sluice_status *last, sluice_status status, const char *event)
{
    if (status != SLUICE_OK && *last == SLUICE_OK)
        host_log("warn", event, "code=%s", sluice_status_name(status));
    *last = status;
}

static uint64_t choose_owner_interval(const sentinel *self)
{
    return host_silence_fit_interval_ms(self->report.interval_ms, self->asked_wait_ms);
}

static uint64_t count_crashes(const sentinel *self)
{
    return self->recalled.state == HOST_BEAT_PRIMARY && now_ms() - self->started_ms < STABLE_MS
               ? self->recalled.crashes + 1
               : 0;
}

static void send_heartbeat(sentinel *self, host_heartbeat_state state, uint64_t interval_ms)
{
    const host_sentinel_report *report = &self->report;
    const bool stops = state == HOST_BEAT_STOPPED;
    host_sender sender = {.term = self->owned_term};
    if (!self->owned_term)
        sender.standby = self->roster.own;
    /* A starting host has yet to count its graphs, which may have uncopied commits from its last run. */
    const uint64_t local_graphs = report->is_starting ? self->recalled.local_graphs : report->local_graphs;
    const host_heartbeat beat = {.state = state,
                                 .interval_ms = interval_ms,
                                 .grace_ms = stops && self->owned_term ? report->restart_ms : 0,
                                 .local_graphs = local_graphs,
                                 .missing_graphs = report->missing_graphs,
                                 .wait_ms = self->owned_term ? self->asked_wait_ms : report->promote_after_ms,
                                 .crashes = state == HOST_BEAT_PRIMARY ? count_crashes(self) : 0,
                                 .armed = report->is_armed && !stops};
    note_status(&self->findings.write_status, host_contact_send(&self->writer, sender, &beat, &(sluice_error){0}),
                "heartbeat-not-sent");
}

/* The claim of this start may already have raised the term. */
static sluice_status recall_last_run(sentinel *self, sluice_error *err)
{
    const host_archive *archive = &self->reader.archive;
    const uint64_t term = archive->owner.term;
    for (uint64_t age = 0; age < RECALLED_TERMS && age < term && self->recalled.state == HOST_BEAT_NONE; age++) {
        PF_TRY(host_contact_prepare(&self->reader, self->report.interval_ms, err));
        PF_TRY(host_heartbeat_read_from(archive, (host_sender){.term = term - age}, &self->recalled, err));
    }
    self->asked_wait_ms = self->recalled.wait_ms;
    return SLUICE_OK;
}

/* term.json is read last, because a new term is stored there first. */
static sluice_status read_owner(sentinel *self, host_standing *ret_standing, sluice_error *err)
{
    const host_owner *owner = &self->reader.archive.owner;
    if (!self->catalog)
        PF_TRY(pf_volume_open(self->config->directory, PF_READ, &self->catalog, err));
    PF_TRY(pf_volume_check_identity(self->catalog, err)); /* a host without its directory should be replaced */
    PF_TRY(host_contact_prepare(&self->reader, choose_owner_interval(self), err));
    PF_TRY(host_archive_refresh(&self->reader.archive, err));
    PF_TRY(host_standing_read(self->catalog, self->config, ret_standing, err));
    if (!host_standing_owns(ret_standing, owner))
        self->recalled.state = HOST_BEAT_NONE; /* a replaced host forgets its crashes */
    else if (!self->has_recalled && self->report.interval_ms)
        PF_TRY(recall_last_run(self, err));
    self->has_recalled = true;
    const bool owns = ret_standing->role == HOST_PRIMARY && host_standing_owns(ret_standing, owner);
    self->owned_term = owns && self->report.role != HOST_FENCED ? owner->term : 0;
    self->findings.term = owner->term;
    self->findings.is_replaced = self->report.role == HOST_PRIMARY && owner->term && !owns;
    return SLUICE_OK;
}

/* ---- on a primary ---- */

static void count_standbys(sentinel *self)
{
    host_roster *roster = &self->roster;
    roster->updated_ms = now_ms();
    self->findings.standbys = host_roster_count(roster, HOST_BEAT_FOLLOWING);
    if (host_roster_count(roster, HOST_BEAT_STOPPED) > 0)
        self->followed_ms = 0;
    if (self->findings.standbys > 0 && (self->followed_ms || self->asked_wait_ms || self->report.promote_after_ms))
        self->followed_ms = roster->updated_ms;
    self->findings.lacks_standby = self->followed_ms && roster->updated_ms - self->followed_ms >
                                                            HOST_MISSED_BEATS * (int64_t)self->report.interval_ms;
}

static void act_as_owner(sentinel *self)
{
    const uint64_t interval_ms = choose_owner_interval(self);
    sluice_error error = {0};
    host_silence_interrupt(&self->silence);
    self->findings.interval_ms = 0;
    send_heartbeat(self, HOST_BEAT_PRIMARY, interval_ms);
    if (self->findings.write_status != SLUICE_OK)
        return;
    sluice_status status = host_roster_update(&self->roster, &self->reader, interval_ms, &error);
    if (status == SLUICE_OK) {
        self->asked_wait_ms = host_roster_find_shortest_wait(&self->roster);
        status = host_roster_sweep(&self->roster, &self->writer, self->owned_term, interval_ms, &error);
    }
    note_status(&self->roster_status, status, "heartbeats-not-swept");
}

/* ---- on a standby ---- */

static int64_t choose_standby_interval(const sentinel *self)
{
    const uint64_t own_ms = self->report.interval_ms, owners_ms = self->findings.interval_ms;
    return (int64_t)(owners_ms && owners_ms < own_ms ? owners_ms : own_ms);
}

/* While a promotion approaches, each check writes. That shows whether the owner could have written too. */
static bool is_heartbeat_due(const sentinel *self)
{
    const host_findings *found = &self->findings;
    const int64_t since_ms = now_ms() - self->sent_ms;
    if (!self->report.term || !self->reader.archive.heartbeat_ms) /* that owner would never delete it */
        return false;
    const bool is_unread = found->heard_ms && now_ms() - found->heard_ms > UNREAD_BEATS * (int64_t)found->interval_ms;
    if (!self->report.promote_after_ms)
        return !is_unread && (found->write_status != SLUICE_PERMISSION || since_ms >= READ_ONLY_MS);
    if (found->write_status != SLUICE_OK && self->silence.trial_proven_ms + self->silence.proven_ms > 0)
        return true; /* or the one failure would count twice, as an outage */
    const bool may_promote = self->report.is_armed || found->is_hindered;
    return since_ms >= choose_standby_interval(self) * 3 / 4 ||
           (may_promote && self->silence.proven_ms > (int64_t)found->interval_ms);
}

static uint64_t count_retries(const sentinel *self)
{
    return host_contact_count_retries(&self->reader) + host_contact_count_retries(&self->writer);
}

static void judge_silence(sentinel *self, const host_standing *standing)
{
    host_findings *found = &self->findings;
    const host_silence *silence = &self->silence;
    const int64_t least_ms = HOST_MISSED_BEATS * (int64_t)found->interval_ms;
    const int64_t asked_ms = (int64_t)self->report.promote_after_ms;
    found->wait_ms = asked_ms > least_ms ? asked_ms : least_ms;
    host_silence_check check = {.term = found->term,
                                .nonce = found->beat.nonce,
                                .now_ms = now_ms(),
                                .interval_ms = (int64_t)found->interval_ms,
                                .wait_ms = found->wait_ms,
                                .cannot_write = found->write_status != SLUICE_OK};
    if (count_retries(self) != self->earlier_retries)
        check.doubtful_ms = check.now_ms - self->round_began_ms;
    host_silence_observe(&self->silence, &check);
    /* A disk image of the primary is held too, but it hears the original. */
    found->resumes =
        standing->held && host_standing_owns(standing, &self->reader.archive.owner) && !silence->has_changed;
    const int64_t needed_ms = !found->resumes                          ? found->wait_ms + (int64_t)found->beat.grace_ms
                              : found->beat.state == HOST_BEAT_STOPPED ? 0
                                                                       : least_ms;
    const bool is_crashing = !standing->held && host_heartbeat_shows_crash_loop(&found->beat);
    const bool has_left = self->report.hands_over && found->beat.state == HOST_BEAT_STOPPED && !found->beat.grace_ms;
    found->is_due = asked_ms && found->interval_ms && (is_crashing || has_left || silence->proven_ms >= needed_ms);
    found->is_hindered = silence->is_hindered && !found->is_due;
    found->heard_ms = silence->heard_ms;
    /* Only the owner's clock can date a silence that began before this process. */
    const int64_t dated_ms = now_ms() - (pf_wall_us() - found->beat.time_us) / 1000;
    if (!silence->has_changed && found->beat.time_us && now_ms() - silence->heard_ms > least_ms &&
        dated_ms < found->heard_ms)
        found->heard_ms = dated_ms;
}

static sluice_status act_as_standby(sentinel *self, const host_standing *standing, sluice_error *err)
{
    const host_sentinel_report *report = &self->report;
    const host_archive *archive = &self->reader.archive;
    host_findings *found = &self->findings;
    const uint64_t promised_ms = archive->heartbeat_ms;
    host_heartbeat beat = {0};
    self->followed_ms = 0;
    if (is_heartbeat_due(self)) {
        self->sent_ms = now_ms();
        send_heartbeat(self, report->is_following ? HOST_BEAT_FOLLOWING : HOST_BEAT_BEHIND,
                       (uint64_t)choose_standby_interval(self));
    }
    const bool may_yield = report->promote_after_ms && report->missing_graphs;
    if (may_yield)
        PF_TRY(host_roster_update(&self->roster, &self->reader, report->interval_ms, err));
    found->yields = may_yield && host_roster_has_better(&self->roster, report->missing_graphs);
    PF_TRY(host_contact_prepare(&self->reader, report->interval_ms, err));
    if (promised_ms)
        PF_TRY(host_heartbeat_read_from(archive, (host_sender){.term = found->term}, &beat, err));
    if (beat.state == HOST_BEAT_NONE || beat.state == HOST_BEAT_PROMOTING) /* it says nothing about the graphs */
        beat.local_graphs = found->beat.local_graphs;
    found->beat = beat;
    found->interval_ms = beat.state == HOST_BEAT_NONE ? promised_ms : beat.interval_ms;
    if (found->term)
        judge_silence(self, standing);
    return SLUICE_OK;
}

/* ---- rounds ---- */

/* Returns the time of the next one. */
static int64_t run_round(sentinel *self)
{
    host_findings *found = &self->findings;
    const int64_t began_ms = now_ms();
    const uint64_t last_interval_ms = choose_owner_interval(self);
    host_standing standing = {0};
    sluice_error error = {0};
    self->round_began_ms = began_ms;
    self->earlier_retries = count_retries(self);
    found->is_due = found->is_replaced = false;
    sluice_status status = read_owner(self, &standing, &error);
    const bool is_standby = !self->owned_term && self->report.role == HOST_STANDBY;
    if (status == SLUICE_OK && self->owned_term)
        act_as_owner(self);
    else if (status == SLUICE_OK && is_standby)
        status = act_as_standby(self, &standing, &error);
    if (self->owned_term)
        count_standbys(self);
    if (status != SLUICE_NOT_FOUND || found->term) /* else the archive is yet to be made */
        note_status(&found->read_status, status, "heartbeats-not-read");
    const bool failed = status != SLUICE_OK || found->write_status != SLUICE_OK;
    const bool can_prove = found->interval_ms && self->sent_ms;
    if (status != SLUICE_OK)
        host_silence_fail(&self->silence, now_ms());
    if (!can_prove)
        host_silence_reset(&self->silence);
    found->is_due &= can_prove && !failed;
    found->time_ms = now_ms();
    found->role = self->owned_term ? HOST_PRIMARY : self->report.role;
    if (!is_standby) {
        /* A policy may deny heartbeats for ever, so haste is only for a standby that waits for one. */
        const bool is_denied = status == SLUICE_PERMISSION || found->write_status == SLUICE_PERMISSION;
        if (last_interval_ms != choose_owner_interval(self)) /* the new one holds only once it is announced */
            return began_ms;
        return began_ms + (!found->term || (failed && (!is_denied || self->asked_wait_ms)) ? HOST_CONTACT_RETRY_MS
                                                                                           : (int64_t)last_interval_ms);
    }
    const int64_t interval_ms = choose_standby_interval(self),
                  check_ms = host_silence_check_interval_ms(found->wait_ms);
    return began_ms +
           (self->report.promote_after_ms && found->interval_ms && check_ms < interval_ms ? check_ms : interval_ms);
}

[[noreturn]] static void take_leave(sentinel *self)
{
    host_standing standing;
    unsigned repeats = 2;
    if (!self->owned_term || self->owned_term != self->report.term)
        note_status(&self->findings.read_status, read_owner(self, &standing, &(sluice_error){0}),
                    "heartbeats-not-read");
    if (self->owned_term ? self->reader.archive.heartbeat_ms > 0
                         : self->sent_ms && self->findings.write_status == SLUICE_OK)
        send_heartbeat(self, HOST_BEAT_STOPPED, choose_owner_interval(self));
    /* One slow request must not cost a restart its grace period. The supervisor limits the wait. */
    while (self->owned_term && self->asked_wait_ms && self->findings.write_status == SLUICE_IO && repeats-- > 0)
        send_heartbeat(self, HOST_BEAT_STOPPED, choose_owner_interval(self));
    pf_leave(0);
}

/* Returns whether the report calls for a round at once. */
static bool receive_report(sentinel *self)
{
    const host_sentinel_report last = self->report, *report = &self->report;
    bool again = false;
    for (size_t at = 0, got = 0; at < sizeof last; at += got)
        if (pf_pipe_read(self->channel, (char *)&self->report + at, sizeof last - at, &got, &again, NULL) !=
                SLUICE_OK ||
            (got == 0 && !again))
            pf_leave(1);
    self->reported_ms = now_ms();
    return report->role != last.role || report->term != last.term || report->interval_ms != last.interval_ms ||
           !report->local_graphs != !last.local_graphs || report->is_starting != last.is_starting;
}

static bool is_supervisor_alive(const sentinel *self)
{
    return now_ms() - self->reported_ms < (self->report.is_starting ? START_MS : HUNG_MS) && !pf_parent_is_stopped();
}

[[noreturn]] void host_sentinel_run(const host_config *config, const host_sentinel_report *first, int channel)
{
    sentinel self = {.config = config,
                     .channel = channel,
                     .report = *first,
                     .started_ms = now_ms(),
                     .reported_ms = now_ms(),
                     .reader = {.path = config->backup.destination, .access = PF_READ},
                     .writer = {.path = config->backup.destination, .access = PF_WRITE},
                     .roster.own = pf_id_new()};
    int64_t due_ms = 0, answered_ms = 0;
    while (self.report.interval_ms && !self.report.is_stopping) {
        const int64_t wait_ms = due_ms - now_ms();
        bool ready[2] = {false, false};
        (void)pf_await_input((int[2]){channel, -1}, -1, wait_ms > 0 ? (int)wait_ms : 0, ready); /* no socket hangs up */
        if (ready[0]) {
            due_ms = receive_report(&self) ? 0 : due_ms;
        } else if (is_supervisor_alive(&self)) {
            due_ms = self.report.role == HOST_FENCED ? now_ms() + HUNG_MS : run_round(&self);
        } else {
            host_silence_interrupt(&self.silence);
            due_ms = now_ms() + HOST_CONTACT_RETRY_MS;
        }
        /* Findings wait while the supervisor is busy, because a full socket would block the heartbeats. */
        if (self.findings.time_ms == answered_ms || now_ms() - self.reported_ms > 2 * HOST_TICK_MS)
            continue;
        answered_ms = self.findings.time_ms;
        if (pf_socket_send(channel, &self.findings, sizeof self.findings, NULL, 0, &(size_t){0}, NULL) != SLUICE_OK)
            pf_leave(1);
    }
    take_leave(&self);
}
