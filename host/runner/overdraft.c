/* See host/runner/overdraft.h. */
#include "host/runner/overdraft.h"
#include "coord/gc/gc_fit.h"
#include "host/access/access.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/digest.h"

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

static bool may_write(const void *token, const char *branch)
{
    return host_token_may_write(token, branch);
}

/* An expired or suspended token stays a writer, because its commits do. */
static sluice_status list_writers(const host_tokens *tokens, co_gc_fit *fit, sluice_error *err)
{
    _Static_assert(HOST_TOKENS_MAX <= CO_FIT_WRITERS_MAX, "each token can be a writer");
    PF_TRY(PF_NEW(fit->writers, tokens->count, err));
    for (uint32_t i = 0; i < tokens->count; i++) {
        const host_token *token = &tokens->items[i];
        if (token->role != HOST_READER)
            fit->writers[fit->writer_count++] =
                (co_fit_writer){.actor = token->name, .limits = host_token_is_limited(token) ? token : NULL};
    }
    return SLUICE_OK;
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
    all->unlimited = fit->expirable;
    for (uint32_t i = 0; i < fit->writer_count; i++) {
        if (fit->writers[i].expirable == 0)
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
                     .baselines = all->baselines,
                     .baseline_count = HOST_TOKENS_MAX};

    if (!op_given(call, "dry-run"))
        withdraw(all);
    if (!task->is_scheduled || !task->hosting.fits_quota)
        return op_run(call, err);
    PF_ASSERT(!task->executor); /* the runner was forked for this job, so its tokens are current */
    PF_TRY(list_writers(task->tokens, &fit, err));
    task->hosting.fit = &fit;
    const sluice_status status = op_run(call, err);
    task->hosting.fit = NULL;
    if (status == SLUICE_OK)
        publish(&fit, all);
    free(fit.writers);
    return status;
}
