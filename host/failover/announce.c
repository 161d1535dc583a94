/* See host/failover/announce.h. */
#include "host/failover/announce.h"
#include "host/failover/contact.h"
#include "platform/check.h"

/* The swap succeeds only over the owner that is checked here. So of all standbys that found one term silent, one wins. */
static sluice_status confirm_silence(const host_transfer *transfer, sluice_error *err)
{
    host_heartbeat beat;
    PF_TRY(host_heartbeat_read(&transfer->archive, &beat, err));
    return transfer->archive.owner.term == transfer->call->silent_term &&
                   (beat.nonce == transfer->call->silent_nonce || host_heartbeat_shows_crash_loop(&beat))
               ? SLUICE_OK
               : pf_fail(err, SLUICE_CANCELLED, "a primary has been heard since the promotion began");
}

[[noreturn]] static void send_heartbeats(const host_archive *archive)
{
    host_contact contact = {.path = archive->path, .access = PF_WRITE};
    const host_heartbeat beat = {.state = HOST_BEAT_PROMOTING, .interval_ms = archive->own_heartbeat_ms};
    pf_close_other_descriptors(NULL, 0);
    pf_forbid_core();
    for (;;) { /* the promotion itself reports a store that fails */
        pf_deadline next = pf_deadline_in_ms((int64_t)beat.interval_ms);
        if (pf_parent_is_stopped() || host_contact_send(&contact, (host_sender){.term = archive->writer.term}, &beat,
                                                        &(sluice_error){0}) != SLUICE_OK)
            next = pf_deadline_in_ms(HOST_CONTACT_RETRY_MS);
        pf_sleep_until(next.monotonic_ns);
    }
}

sluice_status host_announce_term(host_transfer *transfer, sluice_error *err)
{
    pf_child child;
    bool in_child = false;
    PF_ALWAYS(transfer->announcer.pid == 0);
    if (transfer->call->silent_term)
        PF_TRY(confirm_silence(transfer, err));
    PF_TRY(host_term_begin(transfer, HOST_STANDBY, err));
    if (transfer->archive.own_heartbeat_ms == 0)
        return SLUICE_OK;
    PF_TRY(pf_fork(&child, &in_child, err));
    if (in_child)
        send_heartbeats(&transfer->archive);
    transfer->announcer = child;
    return SLUICE_OK;
}

void host_announce_end(host_transfer *transfer, bool promoted)
{
    const host_archive *archive = &transfer->archive;
    const host_heartbeat beat = {.state = HOST_BEAT_STOPPED,
                                 .interval_ms = archive->own_heartbeat_ms,
                                 .grace_ms = transfer->config.backup.restart_ms};
    sluice_error error = {0};
    if (transfer->announcer.pid == 0)
        return;
    pf_child_kill(&transfer->announcer);
    (void)pf_child_wait(&transfer->announcer, PF_FOREVER, &(bool){false}, &(int){0}, NULL); /* it cannot survive */
    transfer->announcer = (pf_child){0};
    if (promoted && !host_transfer_host_runs(transfer) &&
        host_heartbeat_write(archive, (host_sender){.term = archive->writer.term}, &beat, &error) != SLUICE_OK)
        host_log("warn", "heartbeat-not-sent", "code=%s", sluice_status_name(error.code));
}
