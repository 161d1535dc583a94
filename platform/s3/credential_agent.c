/*
 * The credential agent (credential_agent.h) and its mailbox in shared memory.
 *
 * A client takes a ticket and waits until an answer covers it. The agent alone writes answers, under a sequence lock,
 * so a client that is killed or stopped holds up nobody. The agent reads only two numbers from the mailbox: a confined
 * process cannot steer it.
 */
#include "platform/s3/credential_agent.h"
#include "platform/linux/kernel.h"
#include "platform/process/interruption.h"
#include "platform/process/process.h"
#include "platform/process/watch.h"
#include "platform/s3/s3_credentials.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define POLL_MS 200

typedef struct answer {
    uint32_t ticket; /* the last one that it covers */
    sluice_status status;
    pf_s3_credentials credentials;
    sluice_error failure;
} answer;

typedef struct mailbox {
    uint32_t tickets;
    uint32_t sequence; /* odd while `last` is being written */
    uint64_t denied;   /* a fingerprint */
    answer last;
} mailbox;

static struct {
    mailbox *box; /* NULL: there is no agent */
    pf_child child;
    pid_t parent;
    bool stale;
} agent;

[[noreturn]] static void serve(mailbox *box, const char *profile)
{
    pf_close_other_descriptors(NULL, 0);
    for (int descriptor = 0; descriptor <= STDERR_FILENO; descriptor++) /* their reader may wait for their end */
        (void)close(descriptor);
    pf_standard_occupy();
    for (uint32_t served = 0;;) {
        answer next = {.ticket = __atomic_load_n(&box->tickets, __ATOMIC_SEQ_CST)};
        if (next.ticket == served) {
            pf_futex_wait(&box->tickets, served, PF_FOREVER);
            continue;
        }
        served = next.ticket;
        next.status = pf_s3_credentials_obtain(profile, __atomic_exchange_n(&box->denied, 0, __ATOMIC_SEQ_CST),
                                               &next.credentials, &next.failure);
        (void)__atomic_add_fetch(&box->sequence, 1, __ATOMIC_SEQ_CST);
        __atomic_thread_fence(__ATOMIC_SEQ_CST);
        box->last = next;
        (void)__atomic_add_fetch(&box->sequence, 1, __ATOMIC_SEQ_CST);
        pf_futex_wake_all(&box->sequence);
    }
}

/* Only its parent can tell. */
static bool has_died(void)
{
    bool ended = false;
    int wait_status;

    if (agent.parent != pf_pid())
        return false;
    return agent.child.pidfd < 0 ||
           (pf_child_wait(&agent.child, PF_AT_ONCE, &ended, &wait_status, NULL) == SLUICE_OK && ended);
}

bool pf_s3_has_agent(void)
{
    return agent.box != NULL;
}

sluice_status pf_s3_ask_agent(uint64_t denied, pf_s3_credentials *ret_credentials, sluice_error *err)
{
    mailbox *box = agent.box;
    const pf_deadline deadline = pf_deadline_in_ms(PF_S3_PROCESS_MS + 10000);

    if (denied)
        __atomic_store_n(&box->denied, denied, __ATOMIC_SEQ_CST);
    const uint32_t ticket = __atomic_add_fetch(&box->tickets, 1, __ATOMIC_SEQ_CST);
    pf_futex_wake_all(&box->tickets);
    for (pf_deadline patience = pf_deadline_in_ms(1000);;) {
        uint32_t sequence = __atomic_load_n(&box->sequence, __ATOMIC_SEQ_CST);
        answer last = box->last;
        __atomic_thread_fence(__ATOMIC_SEQ_CST);
        if (sequence % 2 == 0 && sequence == __atomic_load_n(&box->sequence, __ATOMIC_SEQ_CST) &&
            last.ticket - ticket <= INT32_MAX) {
            *ret_credentials = last.credentials;
            if (last.status != SLUICE_OK && err)
                *err = last.failure;
            return last.status;
        }
        if (pf_deadline_passed(patience) && pf_is_interrupted())
            return pf_fail(err, SLUICE_CANCELLED, "cancelled while waiting for credentials");
        if (pf_deadline_passed(deadline) || has_died())
            return pf_fail(err, SLUICE_TIMEOUT, "the process that renews credentials does not answer");
        pf_futex_wait(&box->sequence, sequence, pf_deadline_in_ms(POLL_MS));
    }
}

static sluice_status fork_agent(const char *profile, sluice_error *err)
{
    pf_shared_memory memory;
    bool in_child = false;

    PF_TRY(pf_shared_memory_make(sizeof(mailbox), &memory, err));
    sluice_status status = pf_fork(&agent.child, &in_child, err);
    if (status != SLUICE_OK) {
        pf_shared_memory_free(&memory);
        return status;
    }
    if (in_child)
        serve(memory.address, profile);
    (void)close(memory.fd);
    agent.box = memory.address;
    agent.parent = pf_pid();
    return SLUICE_OK;
}

/* They may be another graph's. /proc/self/environ would still show a variable that is only unset. */
static void erase_secret_variables(void)
{
    static const char *const names[] = {"AWS_ACCESS_KEY_ID",
                                        "AWS_SECRET_ACCESS_KEY",
                                        "AWS_SESSION_TOKEN",
                                        "AWS_SECURITY_TOKEN",
                                        "AWS_CONTAINER_AUTHORIZATION_TOKEN",
                                        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char *value = getenv(names[i]);
        if (value)
            explicit_bzero(value, strlen(value));
    }
}

sluice_status pf_s3_agent_start(const char *profile, sluice_error *err)
{
    static const char *const settings[] = {"region",    "endpoint_url", "services",           "use_", "ignore_", "s3.",
                                           "ca_bundle", "max_attempts", "sluice_credentials", NULL};
    pf_s3_profile frozen;

    if (pf_s3_credentials_can_change(profile))
        PF_TRY(fork_agent(profile, err));
    if (agent.box || profile)
        erase_secret_variables();
    pf_s3_profile_freeze(profile, settings);
    agent.stale = pf_s3_profile_read(NULL, &frozen, NULL) != SLUICE_OK;
    /* Confinement allows the file that the variable names. */
    const char *authorities = pf_s3_setting(&frozen, "AWS_CA_BUNDLE", NULL, "ca_bundle");
    bool named = !authorities || setenv("AWS_CA_BUNDLE", authorities, 1) == 0;
    pf_buffer_free(&frozen.pairs);
    return named ? SLUICE_OK : pf_fail_memory(err);
}

bool pf_s3_agent_is_stale(void)
{
    const char *authorities = pf_s3_variable("AWS_CA_BUNDLE");
    int file = authorities ? open(authorities, O_RDONLY | O_CLOEXEC) : -1;
    bool replaced = authorities && file < 0 && errno == EACCES;

    if (file >= 0)
        (void)close(file);
    return agent.stale || replaced || (agent.box && has_died());
}

void pf_s3_agent_stop(void)
{
    bool ended;
    int wait_status;

    if (!agent.box || has_died())
        return;
    pf_child_kill(&agent.child);
    (void)pf_child_wait(&agent.child, PF_FOREVER, &ended, &wait_status, NULL); /* else it is reaped as an orphan */
}
