/* See host/runner/overdraft.h. */
#include "host/runner/overdraft.h"
#include "coord/gc/gc_fit.h"
#include "host/access/access.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "platform/volume/allowance.h"
#include <stdatomic.h>

#define UNLIMITED_KEY 2u /* in notes. The keys of limited tokens are odd */

uint64_t host_overdraft_key(const host_token *token)
{
    return token ? pf_xxh64_of(&token->digest, sizeof token->digest) | 1 : 0;
}

uint64_t host_overdraft_find(const co_host_task *task)
{
    const host_overdrafts *all = &task->account->overdrafts;
    if (!task->hosting.fits_quota || task->is_scheduled || !(task->has_waited || all->is_immediate))
        return 0;
    if (task->limited_token == 0)
        return all->unlimited;
    for (uint32_t i = 0; i < HOST_TOKENS_MAX; i++) {
        if (all->limited[i].token == task->limited_token)
            return all->limited[i].bytes;
    }
    return 0;
}

static uint64_t make_note_key(uint64_t limited_token)
{
    return limited_token != 0 ? limited_token : UNLIMITED_KEY;
}

static struct host_commit_note *find_note(host_overdrafts *all, uint64_t key)
{
    for (uint32_t i = 0; i < HOST_TOKENS_MAX; i++) {
        if (all->notes[i].key == key)
            return &all->notes[i];
    }
    return NULL;
}

/* A full list drops the note, as a crash would. */
static void add_note(host_overdrafts *all, uint64_t key, uint64_t written)
{
    for (uint32_t i = 0; i < HOST_TOKENS_MAX; i++) {
        uint64_t found = 0;
        if (atomic_compare_exchange_strong(&all->notes[i].key, &found, key) || found == key) {
            all->notes[i].written = written;
            return;
        }
    }
}

void host_overdraft_note_commit(const co_host_task *task, const op_call *call)
{
    host_account *account = task->account;
    const uint64_t key = make_note_key(task->limited_token), written = account->overdrafts.written;

    if (!co_is_near_quota(account->disk.used, task->quota))
        return;
    if (!find_note(&account->overdrafts, key)) {
        /* The count includes removed files. */
        const uint64_t used = pf_disk_recount(&account->disk, call->path, task->quota);
        if (!co_is_near_quota(used, task->quota))
            return;
    }
    add_note(&account->overdrafts, key, written);
}

static bool may_write(const void *token, const char *branch)
{
    return host_token_may_write(token, branch);
}

/* The first writer stands for all that have no limits. An expired or suspended token stays a writer, because its commits do. */
static sluice_status list_writers(const host_tokens *tokens, co_gc_fit *fit, sluice_error *err)
{
    PF_TRY(PF_NEW(fit->writers, tokens->count + 1, err));
    fit->writers[fit->writer_count++] = (co_fit_writer){0};
    for (uint32_t i = 0; i < tokens->count; i++) {
        const host_token *token = &tokens->items[i];
        if (token->role != HOST_READER && host_token_is_limited(token))
            fit->writers[fit->writer_count++] = (co_fit_writer){.limits = token};
    }
    return SLUICE_OK;
}

static void take_notes(host_overdrafts *all, co_gc_fit *fit)
{
    for (uint32_t i = 0; i < HOST_TOKENS_MAX; i++) {
        const uint64_t written = atomic_exchange(&all->notes[i].written, 0);
        const uint64_t key = atomic_exchange(&all->notes[i].key, 0);
        for (uint32_t at = 0; key != 0 && at < fit->writer_count; at++) {
            co_fit_writer *writer = &fit->writers[at];
            if (make_note_key(host_overdraft_key(writer->limits)) != key)
                continue;
            writer->has_committed = true;
            if (writer->written < written)
                writer->written = written;
        }
    }
}

static void return_notes(const co_gc_fit *fit, host_overdrafts *all)
{
    for (uint32_t i = 0; i < fit->writer_count; i++) {
        const uint64_t key = make_note_key(host_overdraft_key(fit->writers[i].limits));
        if (fit->writers[i].has_committed && !find_note(all, key))
            add_note(all, key, fit->writers[i].written);
    }
}

static void withdraw(host_overdrafts *all)
{
    all->unlimited = 0;
    for (uint32_t i = 0; i < HOST_TOKENS_MAX; i++)
        all->limited[i].token = 0;
}

static void publish(const co_gc_fit *fit, host_overdrafts *all)
{
    uint32_t count = 0;
    all->is_immediate = !fit->has_expired;
    all->unlimited = fit->writers[0].expirable;
    for (uint32_t i = 0; i < fit->writer_count; i++) {
        if (!fit->writers[i].limits || fit->writers[i].expirable == 0)
            continue;
        all->limited[count].bytes = fit->writers[i].expirable; /* before the key, by which a write finds it */
        all->limited[count++].token = host_overdraft_key(fit->writers[i].limits);
    }
}

sluice_status host_overdraft_run_gc(co_host_task *task, op_call *call, sluice_error *err)
{
    host_overdrafts *all = &task->account->overdrafts;
    co_gc_fit fit = {.folder = call->path,
                     .quota = task->quota,
                     .was_refused = task->hosting.after_refusal,
                     .may_write = may_write,
                     .written = &all->written};

    if (!op_given(call, "dry-run"))
        withdraw(all);
    if (!task->is_scheduled || !task->hosting.fits_quota)
        return op_run(call, err);
    PF_ASSERT(!task->executor); /* the runner was forked for this job, so its tokens are current */
    PF_TRY(list_writers(task->tokens, &fit, err));
    take_notes(all, &fit);
    task->hosting.fit = &fit;
    const sluice_status status = op_run(call, err);
    task->hosting.fit = NULL;
    if (status == SLUICE_OK)
        publish(&fit, all);
    if (status != SLUICE_OK || fit.is_postponed)
        return_notes(&fit, all);
    free(fit.writers);
    return status;
}
